/**
 * An in-memory network that connects members in one process. Messages arrive in a later turn of the
 * event loop, in order. Links can be cut, also in one direction; messages in flight are then lost.
 * Snapshots and introductions use the same links.
 */
import { StoreError } from '../../../src/domain/errors.ts';
import type { ClusterCredentials } from '../../../src/cluster/membership/cluster-secrets.ts';
import { isSameCluster } from '../../../src/cluster/membership/cluster-secrets.ts';
import type {
  Introduced,
  Peer,
  SnapshotSource,
  Transport,
  TransportReceivers,
  TransportSelf,
} from '../../../src/cluster/transport.ts';
import type { Message } from '../../../src/raft/messages.ts';
import { greet, refusalOf } from './greeting.ts';
import type { GreetedEnd } from './greeting.ts';

export interface Endpoint extends GreetedEnd {
  readonly address: string;
}

export class MemoryNetwork {
  readonly #endpoints = new Map<string, Endpoint>();
  readonly #cut = new Set<string>();
  /** Called before each chunk of a snapshot. An error that it throws ends the transfer. */
  onChunk: ((to: string, firstPosition: number) => void) | null = null;
  /** Each chunk of a snapshot arrives when the result has resolved. */
  chunkDelay: (() => Promise<void>) | null = null;
  /** Records sent in snapshots, as [from position, to position). */
  readonly chunks: (readonly [number, number])[] = [];
  messages = 0;
  /** Messages for which this returns true are lost. */
  loses: (message: Message) => boolean = () => false;

  transport(address: string): MemoryTransport {
    return new MemoryTransport(this, address);
  }

  /** Cuts the link from one address to the other, in this direction. */
  cut(from: string, to: string): void {
    this.#cut.add(`${from}>${to}`);
  }

  /** Cuts all links to and from this address. */
  isolate(address: string): void {
    for (const other of this.#endpoints.keys()) {
      this.cut(address, other);
      this.cut(other, address);
    }
  }

  heal(): void {
    this.#cut.clear();
  }

  attach(endpoint: Endpoint): void {
    this.#endpoints.set(endpoint.address, endpoint);
  }

  detach(endpoint: Endpoint): void {
    if (this.#endpoints.get(endpoint.address) === endpoint) this.#endpoints.delete(endpoint.address);
  }

  /** Whether an older process with the same member id is connected to `address`. */
  hasOlder({ introduction }: TransportSelf, address: string): boolean {
    for (const { self, address: from } of this.#endpoints.values()) {
      const other = self().introduction;
      if (other.member.id !== introduction.member.id) continue;
      if (other.startId === introduction.startId) return false;
      if (!this.#cut.has(`${from}>${address}`)) return true;
    }
    return false;
  }

  reach(from: string, to: string): Endpoint | null {
    if (this.#cut.has(`${from}>${to}`)) return null;
    return this.#endpoints.get(to) ?? null;
  }
}

export class MemoryTransport implements Transport {
  readonly #network: MemoryNetwork;
  readonly #address: string;
  /** Start ids of members that know this one's address. */
  readonly #greeted = new Set<string>();
  /** Addresses with a pending offer to join. */
  readonly #offered = new Set<string>();
  #peers = new Map<number, string>();
  #endpoint: Endpoint | null = null;

  constructor(network: MemoryNetwork, address: string) {
    this.#network = network;
    this.#address = address;
  }

  start(receivers: TransportReceivers, self: () => TransportSelf): Promise<void> {
    this.#endpoint = { receivers, self, address: this.#address };
    this.#network.attach(this.#endpoint);
    return Promise.resolve();
  }

  setPeers(peers: readonly Peer[]): void {
    this.#peers = new Map(peers.map(({ id, address }) => [id, address]));
  }

  send(messages: readonly Message[]): void {
    setImmediate(() => {
      for (const message of messages) this.#deliver(message);
    });
  }

  async sendSnapshot(message: Message, source: SnapshotSource, signal: AbortSignal): Promise<void> {
    const target = this.#reach(message.to);
    await this.#greet(target, message.to);
    const receiver = await target.receivers.snapshots.begin(message, message.from);
    try {
      for await (const chunk of source.chunksFrom(receiver.nextPosition)) {
        signal.throwIfAborted();
        this.#reach(message.to);
        this.#network.onChunk?.(target.address, chunk.firstPosition);
        this.#network.chunks.push([chunk.firstPosition, chunk.endPosition]);
        if (this.#network.chunkDelay !== null) await this.#network.chunkDelay();
        await receiver.take({ ...chunk, bytes: Uint8Array.from(chunk.bytes) });
      }
      await receiver.complete();
    } catch (error) {
      receiver.abort(String(error));
      throw error;
    }
  }

  async introduce(address: string, cluster: ClusterCredentials | null): Promise<Introduced> {
    await Promise.resolve();
    const { introduction, credentials } = this.#at(address).self();
    const proven = cluster !== null && credentials !== null && isSameCluster(cluster, credentials);
    return { introduction, proven };
  }

  async join(address: string, token: string): Promise<string | null> {
    await Promise.resolve();
    return this.#at(address).receivers.joins.join(this.#own.self().introduction, token);
  }

  async describe(id: number): Promise<void> {
    await Promise.resolve();
    const target = this.#reach(id);
    await this.#greet(target, id);
    const { member, startId } = this.#own.self().introduction;
    await target.receivers.joins.describe(member, startId);
  }

  async attest(id: number, request: Uint8Array): Promise<Uint8Array> {
    await Promise.resolve();
    const own = this.#own.self();
    const from = own.introduction.member.id;
    const target = this.#reach(id);
    await this.#greet(target, id);
    if (this.#network.hasOlder(own, target.address)) {
      const advice = 'stop one of the two processes';
      const message = `another process that is member ${from} is connected`;
      throw new StoreError('IDENTITY_CONFLICT', message, { path: '', advice });
    }
    return target.receivers.attestation.attest(from, request);
  }

  stop(): Promise<void> {
    if (this.#endpoint !== null) this.#network.detach(this.#endpoint);
    this.#endpoint = null;
    return Promise.resolve();
  }

  #deliver(message: Message): void {
    const own = this.#endpoint;
    const address = this.#peers.get(message.to);
    if (own === null || address === undefined || this.#network.loses(message)) return;
    const target = this.#network.reach(this.#address, address);
    if (target === null) {
      own.receivers.messages.unreachable(message.to);
      return;
    }
    const self = own.self();
    const refusal = refusalOf(self, target, message.to);
    if (refusal !== null) {
      // Wait for the answer to a pending offer.
      if (refusal !== 'without a cluster' || this.#offered.has(address)) return;
      this.#offered.add(address);
      greet(self, target, message.to)
        .then((answer) => {
          if (answer === null) this.#deliver(message);
        })
        .catch(() => undefined)
        .finally(() => this.#offered.delete(address));
      return;
    }
    const { id } = self.introduction.member;
    const { startId } = target.self().introduction;
    if (!this.#greeted.has(startId)) {
      if (this.#network.hasOlder(self, address)) return;
      this.#greeted.add(startId);
      target.receivers.discovery.greeted({ id, address: this.#address });
    }
    this.#network.messages += 1;
    target.receivers.messages.receive(message, id);
  }

  get #own(): Endpoint {
    if (this.#endpoint === null) throw new Error('the transport has stopped');
    return this.#endpoint;
  }

  async #greet(target: Endpoint, id: number): Promise<void> {
    const refusal = await greet(this.#own.self(), target, id);
    if (refusal !== null) throw new StoreError('MEMBERSHIP_REFUSED', refusal, { reason: refusal });
  }

  #at(address: string): Endpoint {
    const target = this.#network.reach(this.#address, address);
    if (target === null) throw new Error(`${address} cannot be reached`);
    return target;
  }

  #reach(id: number): Endpoint {
    const address = this.#peers.get(id);
    const target = address === undefined ? null : this.#network.reach(this.#address, address);
    if (target !== null) return target;
    const reason = `member ${id} cannot be reached`;
    throw new StoreError('NOT_SERVING', reason, { reason });
  }
}
