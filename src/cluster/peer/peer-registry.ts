/**
 * Tracks which members are connected to this one. Accepts one process for each member: the first to
 * connect. A second process of the same member is a copy, and is refused while the first is
 * connected. The connections of a process that vanished end by themselves within seconds.
 */
import { StoreError } from '../../domain/errors.ts';
import { Purpose } from '../../wire/gen/graveyar/raft/v1/peer.ts';
import type { FrameConnection } from './frames/frame-connection.ts';
import type { Greeting } from './handshake/greeting.ts';

/**
 * Limit on connections of one member: two streams, a snapshot, requests, and as many again that are
 * being closed.
 */
const CONNECTIONS_MAX = 16;

/** Purposes for which a member has only one connection at a time. */
const STREAMS: ReadonlySet<Purpose> = new Set([
  Purpose.PURPOSE_APPENDS,
  Purpose.PURPOSE_CONTROL,
  Purpose.PURPOSE_SNAPSHOT,
]);

interface ConnectedMember {
  readonly startId: string;
  readonly connections: Map<FrameConnection, Purpose>;
}

export class PeerRegistry {
  readonly #members = new Map<number, ConnectedMember>();

  /**
   * Registers a connection of an authenticated member, until it ends. Throws IDENTITY_CONFLICT when
   * another process of the member is connected, and OVERLOADED.
   */
  add({ from, startId, purpose }: Greeting, connection: FrameConnection): void {
    const member = this.#members.get(from) ?? { startId, connections: new Map<FrameConnection, Purpose>() };
    if (member.startId !== startId) {
      const advice = 'stop one of the two processes';
      const message = `another process with the identity of member ${from} is connected: ${advice}`;
      throw new StoreError('IDENTITY_CONFLICT', message, { path: '', advice });
    }
    if (STREAMS.has(purpose)) {
      for (const [old, used] of member.connections) {
        if (used === purpose) old.close(new Error('the member has connected again'));
      }
    }
    if (member.connections.size >= CONNECTIONS_MAX) {
      const details = { queue: `connections of member ${from}`, limit: CONNECTIONS_MAX };
      throw new StoreError('OVERLOADED', `member ${from} already has ${CONNECTIONS_MAX} connections`, details);
    }
    this.#members.set(from, member);
    member.connections.set(connection, purpose);
    connection.onClosed(() => {
      member.connections.delete(connection);
      if (member.connections.size === 0 && this.#members.get(from) === member) this.#members.delete(from);
    });
  }

  /** Ends all connections. */
  close(error: Error): void {
    for (const { connections } of [...this.#members.values()]) {
      for (const connection of [...connections.keys()]) connection.close(error);
    }
  }
}
