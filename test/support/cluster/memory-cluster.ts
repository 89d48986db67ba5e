/**
 * Several members in one process, with in-memory network and disks, and an append pipeline each.
 * The basis of the cluster tests. Ticks are short, so elections take tens of milliseconds.
 */
import type { Beginning, OpenReplicatedStoreOptions } from '../../../src/cluster/member-options.ts';
import type { ReplicatedNode } from '../../../src/storage/ports/replicated-node.ts';
import type { DriverSettings } from '../../../src/cluster/driver/settings.ts';
import { isStoreError } from '../../../src/domain/errors.ts';
import type { AppendResult } from '../../../src/domain/append.ts';
import { FEATURE_LEVEL } from '../../../src/domain/feature-level.ts';
import type { Clock } from '../../../src/lib/clock.ts';
import { delay, systemClock } from '../../../src/lib/clock.ts';
import type { Logger } from '../../../src/runtime/telemetry/logger.ts';
import { silentLogger } from '../../../src/runtime/telemetry/logger.ts';
import { AppendPipeline } from '../../../src/pipeline/append/append-pipeline.ts';
import { append } from '../events.ts';
import { MemoryDisk } from '../disk/memory-disk.ts';
import { MemoryNetwork } from './memory-transport.ts';
import { eventually } from '../eventually.ts';

export interface Member {
  readonly name: string;
  readonly disk: MemoryDisk;
  readonly node: ReplicatedNode;
  readonly pipeline: AppendPipeline;
}

const SIGNAL = new AbortController().signal;
export const FAST: Partial<DriverSettings> = { tickMillis: 10, electionTicks: 10, leaderWaitTimeouts: 2 };

export class MemoryCluster {
  readonly network = new MemoryNetwork();
  readonly members = new Map<string, Member>();
  /**
   * By name: how far a member's wall clock is ahead of the machine's, in microseconds. Applies to
   * members opened later.
   */
  readonly skews = new Map<string, number>();
  /** By name: the feature level of members opened later, if not that of this version. */
  readonly levels = new Map<string, number>();
  /** By name: the settings and the client address of members opened later, if they differ. */
  readonly ownSettings = new Map<string, Partial<DriverSettings>>();
  readonly clientAddresses = new Map<string, string>();
  /** For members opened later; see `OpenReplicatedStoreOptions`. */
  healsItself = false;
  /** Time and randomness of members opened later. */
  ports: Pick<OpenReplicatedStoreOptions, 'clock' | 'random'> = {};
  readonly #settings: Partial<DriverSettings>;
  readonly #logger: Logger;
  readonly #disks = new Map<string, MemoryDisk>();
  #disksMade = 0;

  /** All members log to `logger`. */
  constructor(settings: Partial<DriverSettings> = {}, logger: Logger = silentLogger) {
    this.#settings = { ...FAST, ...settings };
    this.#logger = logger;
  }

  /** Starts a cluster with these initial members, and waits for a leader. */
  static async start(names: readonly string[], settings: Partial<DriverSettings> = {}): Promise<MemoryCluster> {
    const cluster = new this(settings);
    await Promise.all(names.map((name) => cluster.open(name, cluster.initial(names))));
    await cluster.leader();
    return cluster;
  }

  initial(names: readonly string[]): Beginning {
    return { kind: 'initial-members', members: names.map((name) => ({ name, address: name })) };
  }

  /** The disk of the member with this name, created on first use. */
  disk(name: string): MemoryDisk {
    const found = this.#disks.get(name);
    if (found !== undefined) return found;
    this.#disksMade += 1;
    const disk = new MemoryDisk(this.#disksMade, 100 + this.#disksMade);
    this.#disks.set(name, disk);
    return disk;
  }

  /** Gives this disk to the next member with this name. */
  useDisk(name: string, disk: MemoryDisk): void {
    this.#disks.set(name, disk);
  }

  /**
   * Opens a member on its disk, or on a new one if it has none. Its address defaults to its name.
   */
  async open(
    name: string,
    beginning: Beginning = { kind: 'join', addresses: [] },
    address: string = name,
  ): Promise<Member> {
    const disk = this.disk(name);
    const node = await disk.openMember({
      beginning,
      ...this.ports,
      name,
      peerAddress: address,
      clientAddress: this.clientAddresses.get(name) ?? `${address}:client`,
      transport: this.network.transport(address),
      settings: { ...this.#settings, ...this.ownSettings.get(name) },
      logger: this.#logger,
      featureLevel: this.levels.get(name) ?? FEATURE_LEVEL,
      healsItself: this.healsItself,
    });
    const member = { name, disk, node, pipeline: new AppendPipeline(node.store, { clock: this.#clock(name) }) };
    this.members.set(name, member);
    return member;
  }

  #clock(name: string): Clock {
    return { ...systemClock, nowMicros: () => systemClock.nowMicros() + (this.skews.get(name) ?? 0) };
  }

  member(name: string): Member {
    const member = this.members.get(name);
    if (member === undefined) throw new Error(`no member ${name}`);
    return member;
  }

  /** Simulates kill -9 with a power loss. */
  async crash(name: string): Promise<void> {
    const { disk, node } = this.member(name);
    disk.powerOff();
    this.members.delete(name);
    await node.close().catch(() => undefined);
    disk.crash();
  }

  /** Discards the disk: the member's next start uses a new one. */
  wipe(name: string): void {
    this.#disks.delete(name);
  }

  /**
   * Waits until one of the running members, except `without`, is the leader and may decide appends.
   */
  async leader(without: readonly string[] = []): Promise<Member> {
    let found: Member | undefined;
    await eventually('a leader', () => {
      const running = [...this.members.values()].filter(({ name }) => !without.includes(name));
      found = running.find(({ node }) => node.admin.leader().self);
      return found !== undefined;
    });
    return found as Member;
  }

  /**
   * Appends one event at the leader, and retries with the same id until it succeeds. The leader
   * then shows the event.
   */
  async append(id: number, streamId = 's', without: readonly string[] = []): Promise<AppendResult> {
    for (let attempt = 0; attempt < 200; attempt += 1) {
      const { pipeline, node } = await this.leader(without);
      try {
        const [result] = await pipeline.append(append(streamId, [id], { kind: 'any' }), SIGNAL);
        if (result === undefined) continue;
        await node.store.waitForApplied(result.firstPosition + 1, SIGNAL);
        return result;
      } catch (error) {
        if (!isStoreError(error) || !error.retryable) throw error;
      }
    }
    throw new Error(`event ${id} was not appended`);
  }

  /** Ids of all events that are visible on a member, by position. */
  async contents(name: string): Promise<string[]> {
    const ids: string[] = [];
    for await (const chunk of this.member(name).node.store.readAll(0, 'forwards')) {
      for (const one of chunk) for (let i = 0; i < one.count; i += 1) ids.push(one.eventId(i));
    }
    return ids;
  }

  /** Waits until all running members have applied `events` events. */
  async level(events: number): Promise<void> {
    await eventually(`${events} events everywhere`, () =>
      [...this.members.values()].every(({ node }) => node.store.appliedEnd >= events),
    );
  }

  async stop(): Promise<void> {
    await Promise.all([...this.members.values()].map(({ node }) => node.close()));
  }
}

/** Retries a membership change while it is refused. */
export async function untilNotRefused(change: () => Promise<unknown>): Promise<void> {
  const end = performance.now() + 20_000;
  for (;;) {
    try {
      await change();
      return;
    } catch (error) {
      if (performance.now() > end || !isStoreError(error) || !error.is('MEMBERSHIP_REFUSED')) throw error;
      await delay(systemClock, 10);
    }
  }
}
