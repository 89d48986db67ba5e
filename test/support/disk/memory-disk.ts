/**
 * An in-memory disk for a whole store: the log's file system, and a state that can lose unflushed
 * writes. Tests can simulate a power loss and reopen the store.
 */
import type { OpenReplicatedStoreOptions } from '../../../src/cluster/member-options.ts';
import { openMemberAt } from '../../../src/cluster/open-member-at.ts';
import { newClusterKey } from '../../../src/cluster/membership/cluster-secrets.ts';
import type { ReplicatedNode } from '../../../src/storage/ports/replicated-node.ts';
import type { Rejoining } from '../../../src/cluster/self-repair.ts';
import { StoreError } from '../../../src/domain/errors.ts';
import { corruption } from '../../../src/storage/record/corruption.ts';
import type { KeyValue, WriteBatch } from '../../../src/storage/key-value/key-value.ts';
import { MemoryKeyValue } from '../../../src/storage/key-value/memory-key-value.ts';
import type { Store } from '../../../src/storage/ports/store.ts';
import { SettableDisk } from '../cluster/settable-disk.ts';
import { MemoryFileSystem } from './memory-file-system.ts';
import { SeededRandom } from '../seeded-random.ts';

const DATA = '/data';
const LOG = `${DATA}/log`;

/** Number of starts of all members, independent of their disks. */
let processes = 0;

type Fill = (batch: WriteBatch) => void;

export class MemoryDisk {
  readonly fileSystem: MemoryFileSystem;
  readonly #random: SeededRandom;
  /** All writes to the state, and how many of them are flushed. */
  #writes: Fill[] = [];
  #flushed = 0;
  /** Number of starts of the member, as stored on the disk. */
  generation = 0;
  /** The free space, which the test sets. */
  readonly space = new SettableDisk();
  /** While true, reads of the state report corruption. */
  isDamaged = false;
  /** While set, scans of the state fail with it. */
  scanFailure: Error | null = null;
  /** If set, each lookup in the state and each write to it waits for this first. */
  beforeLookup: (() => Promise<void>) | null = null;
  beforeWrite: (() => Promise<void>) | null = null;
  /** How the next member is to join, once the member has given up its data. */
  discarded: Rejoining | null = null;
  /** The damage that the member has recorded. */
  damage: string | null = null;
  #created = false;
  #off = false;
  readonly memberId: number;
  #clusterId: string | null = null;

  constructor(seed: number, memberId = 1) {
    this.memberId = memberId;
    this.fileSystem = new MemoryFileSystem(seed);
    this.#random = new SeededRandom(seed + 1);
  }

  /** Number of writes to the state that a power loss can destroy. */
  get unflushedWrites(): number {
    return this.#writes.length - this.#flushed;
  }

  /** Opens the store on this disk as a single node. */
  async open(options: OpenReplicatedStoreOptions = {}): Promise<Store> {
    return (await this.openMember(options)).store;
  }

  /**
   * Opens the member on this disk. A new disk creates a new member with the id that was passed to
   * the constructor.
   */
  async openMember(options: OpenReplicatedStoreOptions = {}): Promise<ReplicatedNode> {
    const createLog = !this.#created;
    for (const path of createLog ? [DATA, LOG] : []) await this.fileSystem.makeDirectory(path);
    this.#created = true;
    const { beginning = { kind: 'alone' } } = options;
    if (createLog && beginning.kind === 'alone') this.#clusterId = `cluster-of-${this.memberId}`;
    const places = {
      fileSystem: this.fileSystem,
      path: DATA,
      disk: this.space,
      damage: this.damage,
      noteDamage: (finding: string) => {
        this.damage = finding;
        return Promise.resolve();
      },
      start: { generation: (this.generation += 1), startId: `process-${(processes += 1)}` },
      logPath: LOG,
      logId: 7,
      createLog,
      statePath: '/data/state',
      memberId: this.memberId,
      clusterId: this.#clusterId,
      joinCluster: (clusterId: string) => {
        this.#clusterId = clusterId;
        return Promise.resolve();
      },
      openState: () => this.#openState(),
      release: () => Promise.resolve(),
      discard: (rejoining: Rejoining | null) => {
        this.discarded = rejoining;
      },
      newClusterId: () => `founded-by-${this.memberId}`,
      newClusterKey,
    };
    // This disk takes no time, so the event loop may not turn while a test appends.
    const nextTurn = (): Promise<void> => Promise.resolve();
    return openMemberAt(places, { segmentBytes: 64 * 1024, nextTurn, ...options });
  }

  /**
   * Simulates a power loss: from now on, no write reaches the disk, even if a store is still
   * running. Call {@link crash} once that store has settled.
   */
  powerOff(): void {
    this.#off = true;
    this.fileSystem.failAt(this.fileSystem.operations + 1);
  }

  /**
   * Restores power. Each unsynced part of the log is kept or lost at random; the state keeps a
   * prefix of its unflushed writes.
   */
  crash(): void {
    this.#off = false;
    this.fileSystem.crash();
    const kept = this.#flushed + this.#random.below(this.unflushedWrites + 1);
    this.#writes = this.#writes.slice(0, kept);
  }

  /** After {@link crash}: the state keeps none of its unflushed writes. */
  loseUnflushed(): void {
    this.#writes = this.#writes.slice(0, this.#flushed);
  }

  /**
   * Copies the current contents. Returns a function that restores the copy to a disk without a
   * running store, this one or another.
   */
  image(): (target: MemoryDisk) => void {
    const copy = this.fileSystem.image();
    const { generation } = this;
    const writes = [...this.#writes];
    const clusterId = this.#clusterId;
    return (target) => {
      copy(target.fileSystem);
      target.generation = generation;
      target.#created = true;
      target.#writes = [...writes];
      target.#flushed = writes.length;
      target.#clusterId = clusterId;
    };
  }

  /** Deletes the state, including flushed writes, to simulate damage. */
  loseState(): void {
    this.#writes = [];
    this.#flushed = 0;
  }

  async #openState(): Promise<KeyValue> {
    const memory = new MemoryKeyValue();
    for (const fill of this.#writes) await memory.write(fill);
    const powered = (): void => {
      if (this.#off) throw new StoreError('STORAGE_IO', 'the power is off', { path: '/data/state', reason: 'off' });
    };
    return {
      getMany: (keys) =>
        this.isDamaged
          ? Promise.reject(corruption('a page', 'a bit is flipped'))
          : (this.beforeLookup?.().then(() => memory.getMany(keys)) ?? memory.getMany(keys)),
      scan: (range, options) => {
        const failure = this.isDamaged ? corruption('a page', 'a bit is flipped') : this.scanFailure;
        return failure === null ? memory.scan(range, options) : Promise.reject(failure);
      },
      compact: () => memory.compact(),
      renew: () => memory.renew(),
      approximateSize: (range) => memory.approximateSize(range),
      gauges: () => memory.gauges(),
      write: async (fill) => {
        if (this.beforeWrite !== null) await this.beforeWrite();
        powered();
        // The caller may reuse its buffers: record the values that the batch puts, not the
        // callback.
        const changes: Fill[] = [];
        await memory.write((batch) => {
          fill({
            put: (key, value) => {
              changes.push((later) => later.put(key, value));
              batch.put(key, value);
            },
            delete: (key) => {
              changes.push((later) => later.delete(key));
              batch.delete(key);
            },
          });
        });
        powered();
        this.#writes.push((batch) => {
          for (const change of changes) change(batch);
        });
      },
      flush: async () => {
        const written = this.#writes.length;
        await memory.flush();
        powered();
        this.#flushed = written;
      },
      close: async () => {
        if (!this.#off) this.#flushed = this.#writes.length;
        await memory.close();
      },
    };
  }
}
