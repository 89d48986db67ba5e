/**
 * Checks the event id index: every event has its entry where its hash requires, there are no other
 * entries, and no stream has an event id twice. Memory: two numbers per run, and the entries of one
 * in 256 hashes at a time.
 *
 * Records and entries are compared through sums over the events of a run, which do not depend on
 * their order. Any accidental difference changes a sum. Equal ids have equal hashes, so they become
 * neighbours when entries are sorted. Entries of forgotten events count for nothing.
 */
import { decodeRetention, KEEP_ALL } from '../../domain/removal/retention.ts';
import { partitionPoint } from '../../lib/collections/partition-point.ts';
import { hashId, hashIdBytes } from '../record/event-id-hash.ts';
import type { EventIdHash } from '../record/event-id-hash.ts';
import { checkedBucket, ENTRY_BYTES } from '../state/event-id-index/id-bucket.ts';
import { runEvents } from '../state/event-id-index/index-shape.ts';
import type { IndexProgress, IndexShape } from '../state/event-id-index/index-shape.ts';
import { liveRuns } from '../state/event-id-index/live-runs.ts';
import type { LiveRun } from '../state/event-id-index/live-runs.ts';
import { isForgottenRecord } from '../state/forgotten-records.ts';
import { itemWith } from '../state/state-view.ts';
import type { StateView } from '../state/state-view.ts';
import { readU32 } from '../../lib/big-endian.ts';
import { eventIdBucketKey, retentionKey } from '../state/keys.ts';
import { StoredRecord } from '../record/record.ts';
import { RecordStub, RemovedRange } from '../record/removed-records.ts';
import type { PageItem } from '../record/removed-records.ts';
import type { ProblemList } from './problem-list.ts';

const BUCKETS_AT_ONCE = 256;

interface Sum {
  a: number;
  b: number;
}

interface Entry {
  readonly high: number;
  readonly low: number;
  readonly position: number;
}

/**
 * Compares the runs of the event id index with the events: every event must have exactly one entry,
 * and every entry an event.
 */
export class EventIdCheck {
  readonly #view: StateView;
  readonly #problems: ProblemList;
  readonly #shape: IndexShape;
  readonly #runs: readonly LiveRun[];
  /** The first position that is in no run. */
  readonly #indexedEnd: number;
  /**
   * The ranges covered by a run, or by a set of runs that are being merged, in ascending order,
   * with their sums.
   */
  readonly #spans: { readonly first: number; readonly end: number; readonly records: Sum; readonly entries: Sum }[] =
    [];
  /** The newest events, which have no entries. */
  readonly #recent: Entry[] = [];
  /** The ranges of positions whose ids are forgotten, in ascending order. */
  readonly #forgotten: { readonly first: number; end: number }[] = [];
  readonly #hash: EventIdHash = { high: 0, low: 0 };

  /** The check expects all `view.end` events. */
  constructor(view: StateView, problems: ProblemList, shape: IndexShape, progress: IndexProgress) {
    this.#view = view;
    this.#problems = problems;
    this.#shape = shape;
    this.#runs = liveRuns(shape, progress);
    this.#indexedEnd = (progress.made[0] ?? 0) * runEvents(shape, 0);
    const cuts = new Set([0, this.#indexedEnd]);
    const inner = new Set<number>();
    for (const { level, first, end } of this.#runs) {
      cuts.add(end);
      const whole = this.#runs.find((other) => other.level === level + 1 && other.first <= first && end <= other.end);
      if (whole !== undefined && end < whole.end) inner.add(end);
    }
    const ends = [...cuts].filter((cut) => cut > 0 && !inner.has(cut)).sort((x, y) => x - y);
    let first = 0;
    for (const end of ends) {
      this.#spans.push({ first, end, records: { a: 0, b: 0 }, entries: { a: 0, b: 0 } });
      first = end;
    }
  }

  /** The expected number of buckets in the index. */
  get buckets(): number {
    return this.#runs.reduce((sum, { fromBucket, toBucket }) => sum + toBucket - fromBucket, 0);
  }

  /** Adds the next item of a page. */
  item(item: PageItem): void {
    if (item instanceof RemovedRange || (item instanceof RecordStub && !item.hasIds)) {
      const last = this.#forgotten.at(-1);
      if (last?.end === item.firstPosition) last.end += item.count;
      else this.#forgotten.push({ first: item.firstPosition, end: item.firstPosition + item.count });
      return;
    }
    for (let ordinal = 0; ordinal < item.count; ordinal += 1) {
      if (item instanceof StoredRecord) {
        hashIdBytes(item.streamNumber, item.bytes, item.eventIdOffset(ordinal), this.#hash);
      } else hashId(item.streamNumber, item.eventId(ordinal), this.#hash);
      const position = item.firstPosition + ordinal;
      const { high, low } = this.#hash;
      if (position >= this.#indexedEnd) this.#recent.push({ high, low, position });
      else this.#add('records', high, low, position);
    }
  }

  /** Compares the index with the records added so far. Reports the finished fraction. */
  async finish(onProgress: (fraction: number) => void): Promise<void> {
    const prefixes = 2 ** this.#shape.bucketBits;
    for (let prefix = 0; prefix < prefixes; prefix += 1) {
      await this.#prefix(prefix);
      onProgress((prefix + 1) / prefixes);
    }
    for (const { first, end, records, entries } of this.#spans) {
      if (records.a !== entries.a || records.b !== entries.b) {
        this.#problems.add('index', `the event id index does not match the events at positions ${first} to ${end - 1}`);
      }
    }
  }

  /** Checks the buckets of all hashes that begin with `prefix`. */
  async #prefix(prefix: number): Promise<void> {
    const shift = 32 - this.#shape.bucketBits;
    const entries = this.#recent.filter(({ high }) => high >>> shift === prefix);
    for (const run of this.#runs) {
      const share = 2 ** (run.level * this.#shape.mergeBits);
      const to = Math.min(run.toBucket, (prefix + 1) * share);
      for (let bucket = Math.max(run.fromBucket, prefix * share); bucket < to; bucket += BUCKETS_AT_ONCE) {
        await this.#buckets(run, bucket, Math.min(to, bucket + BUCKETS_AT_ONCE), entries);
      }
    }
    entries.sort((x, y) => x.high - y.high || x.low - y.low || x.position - y.position);
    for (const [i, entry] of entries.entries()) {
      const before = entries[i - 1];
      if (before?.high === entry.high && before.low === entry.low) await this.#compare(before, entry);
    }
  }

  async #buckets(run: LiveRun, from: number, to: number, entries: Entry[]): Promise<void> {
    const keys = Array.from({ length: to - from }, (_, i) => eventIdBucketKey(run.level, run.run, from + i));
    const values = await this.#problems.guard(() => this.#view.keyValue.getMany(keys));
    for (const [i, value] of (values ?? []).entries()) {
      const name = `bucket ${from + i} of run ${run.run} of level ${run.level} of the event id index`;
      if (value === null) {
        this.#problems.add('index', `${name} is missing`);
        continue;
      }
      await this.#problems.guard(async () => {
        this.#bucket(run, from + i, await Promise.resolve(checkedBucket(value)), name, entries);
      });
    }
  }

  #bucket(run: LiveRun, bucket: number, value: Uint8Array, name: string, entries: Entry[]): void {
    let last = -1;
    for (let at = 0; at < value.length; at += ENTRY_BYTES) {
      const high = readU32(value, at);
      const low = readU32(value, at + 4);
      const place = readU32(value, at + 8);
      const position = run.first + place;
      if (high >>> run.shift !== bucket || place <= last || position >= run.end) {
        this.#problems.add('index', `${name} has an entry that does not belong there`);
        return;
      }
      last = place;
      if (this.#isForgotten(position)) continue;
      entries.push({ high, low, position });
      this.#add('entries', high, low, position);
    }
  }

  /** Whether the event's id is forgotten. Its entry may still exist. */
  #isForgotten(position: number): boolean {
    const found = partitionPoint(this.#forgotten.length, (at) => (this.#forgotten[at]?.end ?? 0) <= position);
    return (this.#forgotten[found]?.first ?? Infinity) <= position;
  }

  /** Checks two events with equal hashes: they must not have the same id in the same stream. */
  async #compare(one: Entry, other: Entry): Promise<void> {
    await this.#problems.guard(async () => {
      const first = await itemWith(this.#view, one.position);
      const second = await itemWith(this.#view, other.position);
      if (first instanceof RemovedRange || second instanceof RemovedRange) return;
      const id = first.eventId(one.position - first.firstPosition);
      if (first.streamNumber !== second.streamNumber || second.eventId(other.position - second.firstPosition) !== id)
        return;
      const [value = null] = await this.#view.keyValue.getMany([retentionKey(first.streamId)]);
      const { forgottenBelow } = value === null ? KEEP_ALL : decodeRetention(value);
      const revision = first.firstRevision + one.position - first.firstPosition;
      if (revision < forgottenBelow || (await isForgottenRecord(this.#view, first))) return;
      const places = `at positions ${one.position} and ${other.position}`;
      this.#problems.add('index', `stream "${first.streamId}" has the event id ${id} twice, ${places}`);
    });
  }

  #add(side: 'records' | 'entries', high: number, low: number, position: number): void {
    const span = this.#spans.find(({ end }) => position < end);
    if (span === undefined) return;
    const sum = span[side];
    const place = position - span.first;
    sum.a = (sum.a + Math.imul(high ^ Math.imul(place, 0x9e37_79b1), 0x85eb_ca6b)) | 0;
    sum.b = (sum.b + Math.imul(low ^ Math.imul(place, 0xc2b2_ae35), 0x27d4_eb2f)) | 0;
  }
}
