/**
 * Implements the transport port over framed connections: a link to each peer, and a server for what
 * the peers send. Keeps the links in step with the list of peers.
 */
import { randomBytes } from 'node:crypto';
import type { ClusterCredentials } from '../membership/cluster-secrets.ts';
import type { Introduced, Peer, SnapshotSource, Transport, TransportReceivers, TransportSelf } from '../transport.ts';
import { notServing } from '../../domain/errors.ts';
import type { ByteBudget } from '../../lib/flow/byte-budget.ts';
import { withAnySignal } from '../../lib/flow/deadline.ts';
import type { BoundAddress } from '../../runtime/net/listen.ts';
import type { Message } from '../../raft/messages.ts';
import { Introduction as IntroductionMessage, Purpose } from '../../wire/gen/graveyar/raft/v1/peer.ts';
import type { AuditEntry } from '../../wire/gen/graveyar/raft/v1/peer.ts';
import { decodeRequest } from '../../wire/request-reader.ts';
import { Connector } from './connector.ts';
import type { FrameConnection } from './frames/frame-connection.ts';
import { toIntroduction, toIntroductionMessage } from './handshake/introduction-codec.ts';
import { requestOf } from './member-requests.ts';
import { PeerLink } from './peer-link.ts';
import type { PeerServerOptions } from './peer-server.ts';
import { PeerServer, snapshotMemoryOf } from './peer-server.ts';
import { NONCE_BYTES, provenKey } from './handshake/proof.ts';
import { SnapshotSender } from './snapshot-sender.ts';

export type PeerTransportOptions = PeerServerOptions;

/** How long a link to a removed member stays open, so that the member can learn of its removal. */
const LINGER_MILLIS = 2_000;

/**
 * Call {@link PeerTransport.listen} before {@link PeerTransport.start}, whose caller needs the
 * bound address.
 */
export class PeerTransport implements Transport {
  readonly #options: PeerTransportOptions;
  readonly #snapshotMemory: ByteBudget;
  readonly #connector: Connector;
  readonly #server: PeerServer;
  readonly #links = new Map<number, PeerLink>();
  /** Links to former peers, which will be closed soon. */
  readonly #leaving = new Set<PeerLink>();
  /** Ends all pending operations. */
  readonly #stopping = new AbortController();
  #self: (() => TransportSelf) | null = null;
  #receivers: TransportReceivers | null = null;
  /** The cluster whose key the links prove; null: none yet. */
  #clusterId: string | null = null;
  #stopped: Promise<void> | null = null;

  constructor(options: PeerTransportOptions) {
    this.#snapshotMemory = snapshotMemoryOf(options);
    this.#options = { ...options, snapshotMemory: this.#snapshotMemory };
    this.#connector = new Connector(options);
    this.#server = new PeerServer(this.#options);
  }

  /**
   * Listens; connections are refused (NOT_SERVING) until {@link start}. Rejects with the system's
   * error (EADDRINUSE).
   */
  listen(): Promise<BoundAddress> {
    return this.#server.listen();
  }

  start(receivers: TransportReceivers, self: () => TransportSelf): Promise<void> {
    this.#receivers = receivers;
    this.#self = self;
    this.#server.start({ receivers, self });
    return Promise.resolve();
  }

  setPeers(peers: readonly Peer[]): void {
    if (this.#stopped !== null) return;
    const wanted = new Map(peers.map((peer) => [peer.id, peer]));
    for (const [id, link] of this.#links) {
      if (wanted.get(id)?.address === link.peer.address) continue;
      this.#links.delete(id);
      this.#leaving.add(link);
      this.#options.clock.setTimer(LINGER_MILLIS, () => {
        this.#leaving.delete(link);
        link.close();
      });
    }
    const clusterId = this.#self?.().credentials?.clusterId ?? null;
    // In a cluster, this member can greet others that it could not greet before.
    if (clusterId !== this.#clusterId) for (const link of this.#links.values()) link.retry();
    this.#clusterId = clusterId;
    for (const peer of peers) {
      if (this.#links.has(peer.id)) continue;
      // A member accepts only one link: two would keep closing each other.
      for (const link of this.#leaving) if (link.peer.id === peer.id) link.close();
      this.#links.set(peer.id, this.#link(peer));
    }
  }

  send(messages: readonly Message[]): void {
    let last: PeerLink | null = null;
    for (const message of messages) {
      const link = this.#links.get(message.to);
      if (link === undefined) continue;
      // Messages for one peer are mostly adjacent, so flush when the peer changes.
      if (last !== null && last !== link) last.flush();
      link.push(message);
      last = link;
    }
    last?.flush();
  }

  async sendSnapshot(message: Message, source: SnapshotSource, signal: AbortSignal): Promise<void> {
    await this.#withConnection(message.to, Purpose.PURPOSE_SNAPSHOT, signal, (connection, either) =>
      new SnapshotSender(connection, this.#options.clock, this.#snapshotMemory).send(message, source, either),
    );
  }

  async introduce(address: string, cluster: ClusterCredentials | null, signal: AbortSignal): Promise<Introduced> {
    const nonce = randomBytes(NONCE_BYTES);
    const { introduce } = await this.#connector.ask(address, { $case: 'introduce', introduce: { nonce } }, signal);
    const { introduction, proof } = introduce;
    const proven = cluster !== null && provenKey(proof, cluster, 'introduction', nonce, introduction) !== null;
    return { introduction: toIntroduction(decodeRequest(IntroductionMessage, introduction)), proven };
  }

  async join(address: string, token: string, signal: AbortSignal): Promise<string | null> {
    const joining = toIntroductionMessage(this.#own().introduction);
    const answer = await this.#connector.ask(address, { $case: 'join', join: { joining, token } }, signal);
    const { leaderAddress } = answer.join;
    return leaderAddress === '' ? null : leaderAddress;
  }

  async describe(id: number, signal: AbortSignal): Promise<void> {
    const describe = this.#own().introduction.member;
    await this.#withConnection(id, Purpose.PURPOSE_REQUEST, signal, (connection, either) =>
      requestOf(connection, { $case: 'describe', describe }, either),
    );
  }

  async attest(id: number, request: Uint8Array, signal: AbortSignal): Promise<Uint8Array> {
    const attest = Buffer.from(request);
    const answer = await this.#withConnection(id, Purpose.PURPOSE_REQUEST, signal, (connection, either) =>
      requestOf(connection, { $case: 'attest', attest }, either),
    );
    return answer.attest;
  }

  /** Asks the leader, member `id`, to store audit entries. Durable when it resolves. */
  async sendAudit(id: number, entries: readonly AuditEntry[], signal: AbortSignal): Promise<void> {
    await this.#withConnection(id, Purpose.PURPOSE_REQUEST, signal, (connection, either) =>
      requestOf(connection, { $case: 'audit', audit: { entries: [...entries] } }, either),
    );
  }

  stop(): Promise<void> {
    this.#stopped ??= this.#stop();
    return this.#stopped;
  }

  async #stop(): Promise<void> {
    this.#stopping.abort(notServing('the member is stopping'));
    for (const link of [...this.#links.values(), ...this.#leaving]) link.close();
    this.#links.clear();
    await this.#server.stop();
  }

  #own(): TransportSelf {
    if (this.#self === null) throw notServing('the member is starting');
    return this.#self();
  }

  #link(peer: Peer): PeerLink {
    const { clock, logger } = this.#options;
    const { connections, messages } = this.#receivers ?? {};
    return new PeerLink({
      peer,
      connect: async (purpose, signal) => this.#connector.connect(this.#own(), peer, purpose, signal),
      clock,
      logger,
      onUnreachable: () => {
        if (this.#links.has(peer.id)) messages?.unreachable(peer.id);
      },
      onConnected: () => {
        connections?.reached(peer.id);
      },
      onDisconnected: () => {
        if (this.#links.has(peer.id)) connections?.disconnected(peer.id);
      },
    });
  }

  /** Runs `work` with a new connection to a peer, then closes the connection. */
  async #withConnection<T>(
    id: number,
    purpose: Purpose,
    signal: AbortSignal,
    work: (connection: FrameConnection, signal: AbortSignal) => Promise<T>,
  ): Promise<T> {
    const peer = this.#links.get(id)?.peer;
    if (peer === undefined) throw notServing(`the address of member ${id} is not known`);
    return withAnySignal([signal, this.#stopping.signal], async (either) => {
      const connection = await this.#connector.connect(this.#own(), peer, purpose, either);
      try {
        return await work(connection, either);
      } finally {
        connection.close(new Error('done'));
      }
    });
  }
}
