/**
 * The transport port over the simulated network, for one process of one machine.
 *
 * Messages are lost, duplicated, reordered and delayed. Calls (discovery, snapshots) lose their
 * connection instead. A connection breaks when the process at its other end ends, and sometimes
 * when a message is lost. Usually, the transport reports that. A message reaches only the member
 * that it names, not another member at the same address or one of another cluster. Invariant: code
 * of a process runs in an event of its machine, and only while the process runs.
 */
import type { ClusterCredentials } from '../../../../src/cluster/membership/cluster-secrets.ts';
import { isSameCluster } from '../../../../src/cluster/membership/cluster-secrets.ts';
import type {
  Introduced,
  Peer,
  SnapshotSource,
  Transport,
  TransportReceivers,
  TransportSelf,
} from '../../../../src/cluster/transport.ts';
import type { Message } from '../../../../src/raft/messages.ts';
import { refusalOf } from '../../../support/cluster/greeting.ts';
import type { GreetedEnd } from '../../../support/cluster/greeting.ts';
import type { SeededRandom } from '../../../support/seeded-random.ts';
import type { WholeMachine } from './machine.ts';
import type { NodeProcess } from './node-process.ts';
import { ReceivingEnd } from './receiving-end.ts';
import { machineAt } from './world.ts';
import type { WholeWorld } from './world.ts';

/** A transfer or call without progress for this long has lost its connection. */
const IDLE_MICROS = 400_000;

/** Where the network delivers to a process. */
export interface Listener extends GreetedEnd {
  readonly met: Set<number>;
}

export class SimulatedTransport implements Transport {
  listener: Listener | null = null;
  /** The members that have answered an attestation of this process. */
  readonly answered = new Set<number>();
  readonly #world: WholeWorld;
  readonly #machine: WholeMachine;
  readonly #process: NodeProcess;
  readonly #random: SeededRandom;
  /** Id of the member that sends through this transport. */
  #sender = 0;
  #addresses = new Map<number, string>();
  readonly #sending = new Set<number>();
  /**
   * Members to which a message was sent since the last loss, and the run of their machine at that
   * time.
   */
  readonly #connected = new Map<number, string>();
  /** Members to which an offer of the cluster is under way. */
  readonly #offering = new Set<number>();

  constructor(world: WholeWorld, machine: WholeMachine, process: NodeProcess) {
    this.#world = world;
    this.#machine = machine;
    this.#process = process;
    this.#random = machine.random;
  }

  start(receivers: TransportReceivers, self: () => TransportSelf): Promise<void> {
    this.listener = { receivers, self, met: new Set() };
    this.#sender = self().introduction.member.id;
    return Promise.resolve();
  }

  setPeers(peers: readonly Peer[]): void {
    this.#addresses = new Map(peers.map(({ id, address }) => [id, address]));
  }

  send(messages: readonly Message[]): void {
    const self = this.listener?.self();
    if (self === undefined) return;
    for (const message of messages) {
      const target = this.#targetOf(message.to);
      const sent =
        target !== null &&
        this.#world.network.send(this.#machine.number, target.number, () => {
          this.#arrive(target, message, self);
        });
      if (target !== null) this.#offer(target, message.to, self);
      if (sent) this.#connect(message.to, target);
      else if (this.#random.chance(0.3)) this.#tellUnreachable(message.to);
    }
  }

  sendSnapshot(message: Message, source: SnapshotSource, signal: AbortSignal): Promise<void> {
    if (this.#sending.has(message.to))
      return Promise.reject(new Error('a snapshot for the member is already under way'));
    const target = this.#targetOf(message.to);
    if (target === null) return Promise.reject(new Error('the address of the member is unknown'));
    this.#sending.add(message.to);
    return this.#transfer(target, message, source, signal).finally(() => {
      this.#sending.delete(message.to);
    });
  }

  introduce(address: string, cluster: ClusterCredentials | null, signal: AbortSignal): Promise<Introduced> {
    return this.#call(address, signal, ({ self }) => {
      const { introduction, credentials } = self();
      const proven = cluster !== null && credentials !== null && isSameCluster(cluster, credentials);
      return Promise.resolve({ introduction, proven });
    });
  }

  join(address: string, token: string, signal: AbortSignal): Promise<string | null> {
    const joining = this.listener?.self().introduction;
    if (joining === undefined) return Promise.reject(new Error('the transport has stopped'));
    return this.#call(address, signal, ({ receivers }) => receivers.joins.join(joining, token));
  }

  describe(id: number, signal: AbortSignal): Promise<void> {
    const own = this.listener?.self();
    const address = this.#addresses.get(id);
    if (own === undefined || address === undefined)
      return Promise.reject(new Error('the address of the member is unknown'));
    return this.#call(address, signal, (listener) => {
      const refusal = refusalOf(own, listener, id);
      if (refusal !== null) return Promise.reject(new Error(refusal));
      return listener.receivers.joins.describe(own.introduction.member, own.introduction.startId);
    });
  }

  attest(id: number, request: Uint8Array, signal: AbortSignal): Promise<Uint8Array> {
    const address = this.#addresses.get(id);
    if (address === undefined) return Promise.reject(new Error('the address of the member is unknown'));
    const from = this.#sender;
    const own = this.listener?.self();
    const target = this.#targetOf(id);
    if (own !== undefined && target !== null) this.#offer(target, id, own);
    const answer = this.#call(address, signal, (listener) => {
      const refusal = own === undefined ? 'stopped' : refusalOf(own, listener, id);
      if (refusal !== null) return Promise.reject(new Error(refusal));
      return listener.receivers.attestation.attest(from, request);
    });
    answer.then(
      () => this.answered.add(id),
      () => undefined,
    );
    return answer;
  }

  stop(): Promise<void> {
    this.listener = null;
    return Promise.resolve();
  }

  #targetOf(id: number): WholeMachine | null {
    const address = this.#addresses.get(id);
    return address === undefined ? null : machineAt(this.#world, address);
  }

  /**
   * Offers the cluster to a member that has none yet, as `src/cluster/peer/connector.ts` does when
   * it greets one.
   */
  #offer(target: WholeMachine, id: number, { introduction, credentials }: TransportSelf): void {
    const listener = target.process?.transport.listener ?? null;
    if (listener === null || credentials === null || this.#offering.has(id)) return;
    if (listener.self().credentials !== null || !introduction.knownIds.includes(id)) return;
    this.#offering.add(id);
    const { signal } = new AbortController();
    this.#call(target.address, signal, ({ receivers, self }) => {
      if (self().introduction.member.id !== id) return Promise.reject(new Error('another member has this address'));
      return receivers.adoption.adopt(credentials);
    })
      .catch(() => undefined)
      .finally(() => this.#offering.delete(id));
  }

  #arrive(target: WholeMachine, message: Message, self: TransportSelf): void {
    this.#world.trace.note('message', message.from * 100 + message.to, message.type, message.term, message.index);
    const { process } = target;
    const listener = process?.transport.listener ?? null;
    if (process === null || listener === null) return;
    target.perform(process, () => {
      if (refusalOf(self, listener, message.to) !== null) return;
      // `message.from` may name another member: a forwarded request keeps its origin.
      const sender = this.#sender;
      if (!listener.met.has(sender)) {
        listener.met.add(sender);
        listener.receivers.discovery.greeted({ id: sender, address: this.#machine.address });
      }
      this.#world.trace.note('delivered', message.to);
      listener.receivers.messages.receive(message, sender);
    });
  }

  #tellUnreachable(id: number): void {
    this.#process.later(this.#random.between(1_000, 20_000), () => {
      this.listener?.receivers.messages.unreachable(id);
    });
    if (this.#connected.has(id) && this.#random.chance(0.2)) this.#disconnect(id);
  }

  #connect(id: number, target: WholeMachine): void {
    const { run } = target;
    if (!target.up || this.#connected.get(id) === run) return;
    this.#connected.set(id, run);
    this.#process.later(this.#random.between(100, 10_000), () => {
      this.listener?.receivers.connections.reached(id);
    });
    target.onEnd(() => {
      if (this.#connected.get(id) === run && this.#random.chance(0.8)) this.#disconnect(id);
    });
  }

  #disconnect(id: number): void {
    this.#connected.delete(id);
    this.#process.later(this.#random.between(100, 10_000), () => {
      this.#world.trace.note('disconnected', this.#machine.number, id);
      this.listener?.receivers.connections.disconnected(id);
    });
  }

  async #transfer(target: WholeMachine, message: Message, source: SnapshotSource, signal: AbortSignal): Promise<void> {
    const end = new ReceivingEnd(target);
    const own = this.listener?.self();
    const step = <T>(work: (listener: Listener) => Promise<T>): Promise<T> => {
      return this.#call(target.address, signal, async (listener) => {
        const refusal = own === undefined ? 'stopped' : refusalOf(own, listener, message.to);
        if (refusal !== null) throw new Error(refusal);
        return end.guard(() => work(listener));
      });
    };
    let next = await step(async (listener) => {
      const receiver = await listener.receivers.snapshots.begin(message, this.#sender);
      end.begin(receiver);
      return receiver.nextPosition;
    });
    this.#machine.note('snapshot begins', `to ${message.to} from ${next}`);
    for await (const chunk of source.chunksFrom(next)) {
      if (chunk.consistentFrom > 0) this.#machine.note('snapshot lacks', `what is removed at ${chunk.consistentFrom}`);
      next = await step(() => end.receiver.take({ ...chunk, bytes: new Uint8Array(chunk.bytes) }));
    }
    await step(() => end.receiver.complete());
    end.over = true;
    this.#machine.note('snapshot ends', `to ${message.to} at ${next}`);
  }

  /**
   * Runs `work` in the process that listens at the address, and settles with its result. Rejects
   * when no answer arrives.
   */
  #call<T>(address: string, signal: AbortSignal, work: (listener: Listener) => Promise<T>): Promise<T> {
    const target = machineAt(this.#world, address);
    if (target === null) return Promise.reject(new Error(`no machine has the address ${address}`));
    const { network } = this.#world;
    return new Promise<T>((resolve, reject) => {
      if (!this.#process.alive()) return;
      const abort = (): void => {
        reject(signal.reason as Error);
      };
      if (signal.aborted) {
        abort();
        return;
      }
      signal.addEventListener('abort', abort, { once: true });
      const settle = (action: () => void): void => {
        network.call(target.number, this.#machine.number, () => {
          this.#machine.perform(this.#process, () => {
            signal.removeEventListener('abort', abort);
            action();
          });
        });
      };
      this.#process.later(IDLE_MICROS, () => {
        signal.removeEventListener('abort', abort);
        reject(new Error('the connection is lost'));
      });
      network.call(this.#machine.number, target.number, () => {
        const { process } = target;
        const listener = process?.transport.listener ?? null;
        if (process === null || listener === null) return;
        target.perform(process, () => {
          work(listener).then(
            (value) => {
              settle(() => {
                resolve(value);
              });
            },
            (error: unknown) => {
              settle(() => {
                reject(error instanceof Error ? error : new Error(String(error)));
              });
            },
          );
        });
      });
    });
  }
}
