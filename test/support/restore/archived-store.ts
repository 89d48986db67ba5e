/**
 * A store in memory with a real pipeline, consumer groups and reclaimer, and its archive in memory.
 */
import { randomUUID } from 'node:crypto';
import type { StreamAppend } from '../../../src/domain/append.ts';
import { DEFAULT_GROUP_SETTINGS } from '../../../src/domain/consumer-group.ts';
import { isStoreError } from '../../../src/domain/errors.ts';
import type { RevisionRange } from '../../../src/domain/removal/erasure.ts';
import { deletionOf } from '../../../src/grpc/native/metadata-request.ts';
import { ConsumerGroups } from '../../../src/jobs/consumer-groups/consumer-groups.ts';
import { createPipeline } from '../../../src/pipeline/create-pipeline.ts';
import { recordSource } from '../../../src/storage/ports/record-source.ts';
import { encodeChange, streamOf } from '../../../src/security/access-events.ts';
import type { AccessChange } from '../../../src/security/access-events.ts';
import { MemoryKeyValue } from '../../../src/storage/key-value/memory-key-value.ts';
import { StoredRecord } from '../../../src/storage/record/record.ts';
import { EventState } from '../../../src/storage/state/event-state.ts';
import { appendRecords } from '../../../src/backup/append-records.ts';
import type { Archive } from '../../../src/backup/archive.ts';
import { openOrCreateArchive } from '../../../src/backup/open-archive.ts';
import type { CopyPurpose, CopyTarget } from '../../../src/tools/copy/ports.ts';
import { ownEvent } from '../../../src/tools/own-events.ts';
import { restoreStore } from '../../../src/tools/restore/restore-store.ts';
import type { RestoreReport, WantedRestorePoint } from '../../../src/tools/restore/restore-store.ts';
import { memoryTarget } from '../backup/memory-target.ts';
import { ManualClock } from '../manual-clock.ts';
import { MemoryStore } from '../store/memory-store.ts';
import { reclaimerOf } from '../store/state-twins.ts';

export const { signal: NEVER } = new AbortController();
const ANY = { kind: 'any' } as const;
const SHAPE = { runBits: 3, bucketBits: 1, mergeBits: 1 };

/** A state whose reads take the time of its newest event for now. */
export function openState(keyValue = new MemoryKeyValue()): Promise<EventState> {
  return EventState.open(keyValue, undefined, SHAPE, { clock: Object.assign(new ManualClock(), { micros: 0 }) });
}

export class ArchivedStore {
  readonly clock = new ManualClock();
  readonly state: EventState;
  readonly store: MemoryStore;
  readonly archive: Archive;
  /** Everything that was committed here, as it was then. */
  readonly log: StoredRecord[] = [];
  readonly #pipeline;
  readonly #groups;
  #hasGroup = false;

  private constructor(state: EventState, store: MemoryStore, archive: Archive) {
    [this.state, this.store, this.archive] = [state, store, archive];
    this.#pipeline = createPipeline(store, { clock: this.clock });
    this.#groups = new ConsumerGroups({ pipeline: this.#pipeline, store, clock: this.clock });
    store.onApplied((appends) => this.log.push(...appends.map(({ bytes }) => new StoredRecord(Buffer.from(bytes)))));
  }

  /** Serves a state, by default an empty one, as a new lineage. */
  static async open(given?: EventState): Promise<ArchivedStore> {
    const state = given ?? (await openState());
    const store = MemoryStore.over(state);
    const archive = await openOrCreateArchive(memoryTarget(new Map()), { ...store.identity, ancestors: [] }, null);
    return new ArchivedStore(state, store, archive);
  }

  /** One transaction. */
  append(...parts: readonly (readonly [streamId: string, count: number, bytes?: number])[]): Promise<void> {
    const event = (tag: string, bytes: number) => ({ ...ownEvent('t', Buffer.alloc(bytes, 7)), tags: [tag] });
    return this.#append(
      parts.map(([streamId, length, bytes = 10]) => {
        return { streamId, expectedVersion: ANY, events: Array.from({ length }, () => event(streamId, bytes)) };
      }),
    );
  }

  link(streamId: string, target: string): Promise<void> {
    return this.#append([{ streamId, events: [ownEvent('$>', Buffer.from(target))], expectedVersion: ANY }]);
  }

  setMetadata(streamId: string, document: object): Promise<void> {
    const events = [ownEvent('$metadata', Buffer.from(JSON.stringify(document)))];
    return this.#append([{ streamId: `$$${streamId}`, events, expectedVersion: ANY, change: 'set' }]);
  }

  delete(streamId: string, tombstone = false): Promise<void> {
    return this.#append([deletionOf({ streamId, tombstone, expectedVersion: ANY, id: '' }, '')]);
  }

  erase(streamId: string, range: RevisionRange | null): Promise<void> {
    const erasure = { streamId, ranges: range === null ? null : [range], reason: 'asked' };
    const events = [ownEvent('$erasure', new Uint8Array(0))];
    return this.#append([{ streamId: '$erasures', events, expectedVersion: ANY, erasure }]);
  }

  change(change: AccessChange): Promise<void> {
    return this.#append([{ streamId: streamOf(change), events: [encodeChange(change, null)], expectedVersion: ANY }]);
  }

  /** A consumer of a group takes events and acknowledges them, which stores a checkpoint. */
  async consume(): Promise<void> {
    const source = { kind: 'stream', streamId: 'work' } as const;
    const group = { name: 'g', source, start: { kind: 'beginning' }, settings: DEFAULT_GROUP_SETTINGS } as const;
    if (!this.#hasGroup) await this.#groups.create({ ...group, id: randomUUID() }, NEVER);
    this.#hasGroup = true;
    await this.append(['work', 1]);
    const end = this.store.appliedEnd;
    const consumer = await this.#groups.join('g', 'c');
    consumer.request(100);
    consumer.acknowledge((await consumer.next()).map(({ delivery }) => delivery));
    consumer.leave(true);
    while (this.store.appliedEnd === end) {
      this.clock.advance(1000);
      await new Promise(setImmediate);
    }
  }

  async reclaim(): Promise<void> {
    const reclaimer = reclaimerOf(this.state, this.clock);
    if (this.state.reclaimable.erasures.any) await reclaimer.erase(NEVER);
    await reclaimer.pass('full', NEVER);
  }

  async backUp(fileBytes = 2000): Promise<void> {
    const source = recordSource((from) => this.state.records(from, 'forwards'), this.state.appliedEnd);
    await appendRecords(this.archive, source, { fileBytes });
  }

  async stop(): Promise<void> {
    await this.#groups.stop();
    await this.#pipeline.stop();
  }

  /** What the store refuses, such as an append to a tombstoned stream, changes nothing. */
  async #append(streams: readonly StreamAppend[]): Promise<void> {
    this.clock.advance(1000);
    await this.#pipeline.append({ streams, condition: null }, NEVER).catch((error: unknown) => {
      if (!isStoreError(error)) throw error;
    });
  }
}

/** A store that was restored in memory. */
export interface Restored {
  readonly state: EventState;
  readonly keyValue: MemoryKeyValue;
  readonly report: RestoreReport;
}

export async function restoreInMemory(
  archive: Archive,
  moment: WantedRestorePoint,
  restore = restoreStore,
  keyValue = new MemoryKeyValue(),
): Promise<Restored> {
  const state = await openState(keyValue);
  const done = (): Promise<void> => Promise.resolve();
  const open = ({ kept }: CopyPurpose): Promise<CopyTarget> =>
    Promise.resolve({
      identity: kept ?? archive.manifest,
      state,
      groupsEndAt: { bytes: 2000, positions: Infinity },
      verified: 0,
      tail: () => state.tail(),
      add: (group) => state.applyRecords(group).then(done),
      ...{ flush: done, noteVerified: done, complete: done, close: done },
    });
  const report = await restore(archive, open, { moment, signal: NEVER, onProgress: () => undefined });
  return { state, keyValue, report };
}
