/**
 * Members that consist only of a transport on loopback and a record of what it delivered.
 */
import { onTestFinished } from 'vitest';
import { createHash, randomUUID } from 'node:crypto';
import type { ClusterCredentials } from '../../../src/cluster/membership/cluster-secrets.ts';
import type { MemberInfo } from '../../../src/storage/ports/cluster-admin.ts';
import { MessageType } from '../../../src/raft/messages.ts';
import type { Message } from '../../../src/raft/messages.ts';
import type {
  Peer,
  SnapshotChunk,
  SnapshotReceiver,
  TransportReceivers,
  TransportSelf,
  JoinService,
} from '../../../src/cluster/transport.ts';
import type { InvariantViolation } from '../../../src/lib/assert.ts';
import type { ByteBudget } from '../../../src/lib/flow/byte-budget.ts';
import { systemClock } from '../../../src/lib/clock.ts';
import type { Clock } from '../../../src/lib/clock.ts';
import { fixedTls } from '../net/fixed-tls.ts';
import type { TlsMaterial } from '../../../src/runtime/net/tls/tls-source.ts';
import { PeerTransport } from '../../../src/cluster/peer/peer-transport.ts';
import { silentLogger } from '../../../src/runtime/telemetry/logger.ts';
import { eventually } from '../eventually.ts';

export interface RecordedMember {
  readonly peer: Peer;
  readonly transport: PeerTransport;
  readonly received: Message[];
  readonly connected: Peer[];
  readonly unreachable: number[];
  readonly fatal: InvariantViolation[];
  /** Connection events to other members, two connections each. */
  readonly connections: string[];
  /** Reasons of logged warnings. */
  readonly warnings: string[];
  /** Every chunk that was received, of all transfers. */
  readonly chunks: SnapshotChunk[];
  /** How transfers ended: the index of the MsgSnap, or the reason of the abort. */
  readonly transfers: (number | string)[];
  /** Members that asked to update their description. */
  readonly described: MemberInfo[];
  /** Clusters that it was asked to join. */
  readonly adopted: ClusterCredentials[];
  /** Kinds of refused connections. */
  readonly refused: string[];
  self: TransportSelf;
}

/** Test credentials of the cluster with this id. */
export function credentialsOf(clusterId: string): ClusterCredentials {
  return { clusterId, key: createHash('sha256').update(clusterId).digest() };
}

export interface RecordedMemberOptions {
  readonly id: number;
  readonly clusterId?: string | null;
  /** Member ids in its configuration. Default: 1 to 9. */
  readonly knownIds?: readonly number[];
  readonly startId?: string;
  readonly connectionsMax?: number;
  /** Default: an account of its own. */
  readonly snapshotMemory?: ByteBudget;
  readonly port?: number;
  readonly clock?: Clock;
  readonly electionMillis?: number;
  readonly tls?: TlsMaterial;
  readonly join?: JoinService['join'];
  /** Called with each chunk before it is recorded. */
  readonly take?: (chunk: SnapshotChunk) => Promise<void>;
}

/** Starts a member. Its transport stops with the test, or earlier. */
export async function startMember(options: RecordedMemberOptions): Promise<RecordedMember> {
  const { id, clusterId = 'c', port = 0, tls = null, startId = randomUUID() } = options;
  const refused: string[] = [];
  const fatal: InvariantViolation[] = [];
  const warnings: string[] = [];
  const logger = {
    ...silentLogger,
    warn: (_: string, fields: Readonly<Record<string, unknown>> = {}) => {
      warnings.push(String(fields['reason']));
    },
  };
  const onFatal = (error: InvariantViolation): void => {
    fatal.push(error);
  };
  const transport = new PeerTransport({
    host: '127.0.0.1',
    port,
    tls: tls === null ? null : fixedTls(tls),
    clock: options.clock ?? systemClock,
    electionMillis: options.electionMillis ?? 0,
    logger,
    onFatal,
    refused: (kind) => refused.push(kind),
    ...(options.connectionsMax === undefined ? {} : { connectionsMax: options.connectionsMax }),
    ...(options.snapshotMemory === undefined ? {} : { snapshotMemory: options.snapshotMemory }),
  });
  onTestFinished(() => transport.stop());
  const bound = await transport.listen();
  const peer = { id, address: `${tls === null ? '127.0.0.1' : 'localhost'}:${bound.port}` };
  const member: RecordedMember = {
    peer,
    transport,
    received: [],
    connected: [],
    connections: [],
    unreachable: [],
    fatal,
    warnings,
    chunks: [],
    transfers: [],
    described: [],
    adopted: [],
    refused,
    self: {
      introduction: {
        member: { id, name: `node-${id}`, peerAddress: peer.address, clientAddress: `clients-${id}:1` },
        startId,
        clusterId,
        initialMembers: [],
        knownIds: options.knownIds ?? [1, 2, 3, 4, 5, 6, 7, 8, 9],
        featureLevel: 1,
      },
      credentials: clusterId === null ? null : credentialsOf(clusterId),
    },
  };
  await transport.start(receiversOf(member, options), () => member.self);
  return member;
}

function receiversOf(member: RecordedMember, options: RecordedMemberOptions): TransportReceivers {
  return {
    messages: {
      receive: (message) => {
        member.received.push(message);
      },
      unreachable: (id) => {
        member.unreachable.push(id);
      },
    },
    snapshots: { begin: (message) => Promise.resolve(receiverOf(member, message, options)) },
    connections: {
      reached: (id) => {
        member.connections.push(`reached ${id}`);
      },
      disconnected: (id) => {
        member.connections.push(`disconnected from ${id}`);
      },
    },
    discovery: {
      greeted: (peer) => {
        member.connected.push(peer);
      },
    },
    joins: {
      join: options.join ?? (() => Promise.resolve(null)),
      describe: (described) => {
        member.described.push(described);
        return Promise.resolve();
      },
    },
    attestation: {
      attest: (from, request) => Promise.resolve(Buffer.from(`${from} says ${Buffer.from(request).toString()}`)),
    },
    adoption: {
      adopt: (credentials) => {
        member.adopted.push(credentials);
        member.self = { ...member.self, credentials };
        return Promise.resolve();
      },
    },
  };
}

function receiverOf(member: RecordedMember, message: Message, options: RecordedMemberOptions): SnapshotReceiver {
  return {
    get nextPosition() {
      return member.chunks.at(-1)?.endPosition ?? 0;
    },
    async take(chunk) {
      await options.take?.(chunk);
      member.chunks.push({ ...chunk, bytes: Buffer.from(chunk.bytes) });
      return chunk.endPosition;
    },
    complete: () => {
      member.transfers.push(message.snapshot?.index ?? -1);
      return Promise.resolve();
    },
    abort: (reason) => {
      member.transfers.push(reason);
    },
  };
}

/** A message from member `from` to member `to`. */
export function messageOf(from: number, to: number, changes: Partial<Message> = {}): Message {
  return {
    type: MessageType.MsgHeartbeat,
    to,
    from,
    term: 1,
    logTerm: 0,
    index: 0,
    entries: [],
    commit: 0,
    snapshot: null,
    reject: false,
    rejectHint: 0,
    context: new Uint8Array(0),
    ...changes,
  };
}

/** A MsgApp with one entry of `bytes` bytes at `index`. */
export function appendOf(from: number, to: number, index: number, bytes = 10): Message {
  const entries = [{ type: 0, term: 1, index, data: Buffer.alloc(bytes, index % 256) } as const];
  return messageOf(from, to, { type: MessageType.MsgApp, index: index - 1, logTerm: 1, entries });
}

/** Sends heartbeats until one arrives: the stream is then connected. */
export async function untilConnected(from: RecordedMember, to: RecordedMember): Promise<void> {
  const before = to.received.length;
  await eventually(`messages from ${from.peer.id} to ${to.peer.id}`, () => {
    from.transport.send([messageOf(from.peer.id, to.peer.id)]);
    return to.received.length > before;
  });
}
