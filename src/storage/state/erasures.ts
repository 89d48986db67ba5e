/**
 * The erasures that this member has not carried out yet. Until then, reads use them to leave out
 * erased content; afterwards the content is in no file. Reads that began earlier may still have it
 * in memory, so they go on to leave it out.
 *
 * They are carried out in rounds: {@link Erasures.beginRound} takes all that are applied, and
 * {@link Erasures.finishRound} forgets them. Their memory is counted, but not limited here, because
 * a member must apply every committed erasure. Instead, the leader refuses new ones while any
 * member has too many (`src/cluster/checks/erasure-check.ts`).
 *
 * Invariants: every applied `$erasure` event at or above {@link Erasures.through} has an entry in
 * the state and in memory, and no other has.
 *
 * They are held in memory because every read would otherwise need a lookup in the engine while any
 * erasure is pending.
 */
import { addLosses } from '../../domain/removal/erased-fields.ts';
import type { Losses } from '../../domain/removal/erased-fields.ts';
import { decodeErasure, ERASURE_EVENT_TYPE, ERASURES_STREAM } from '../../domain/removal/erasure.ts';
import type { Erasure } from '../../domain/removal/erasure.ts';
import { hashText } from '../record/event-id-hash.ts';
import type { KeyValue, KeyValueEntry, KeyValueReader, WriteBatch } from '../key-value/key-value.ts';
import { erasureKey, keyAfter, kindRange, metaKeys, positionOfKey, readTextKey } from './keys.ts';
import type { StoredAppend } from '../record/stored-append.ts';
import { decodePendingErasure, decodePosition, encodePendingErasure, encodePosition } from './values.ts';
import { ErasedRevisions } from './erased-revisions.ts';

/** An erasure, by the position of its event. */
export interface AppliedErasure extends Omit<Erasure, 'reason'> {
  readonly position: number;
}

/** The events that one read must return without their content. */
export interface ErasedForRead {
  /** Whether there are any. */
  any(): boolean;
  /** See {@link Erasures.of}. */
  of(streamId: string): Losses | null;
}

/**
 * The time between two rounds. A read holds the one in which it began, and with it the revisions of
 * all rounds that finish while it lasts. Nothing else holds them.
 */
interface Interval {
  end: { readonly erased: ErasedRevisions; readonly next: Interval } | null;
}

const SCAN_LIMIT = 1024;
/** Streams share this many groups, by the hash of their ids. */
const STREAM_GROUPS = 16_384;

export class Erasures {
  /** Applied since the round began. */
  #waiting = new ErasedRevisions();
  /** Being carried out. */
  #round = new ErasedRevisions();
  #interval: Interval = { end: null };
  #through: number;
  #changes = 0;
  /** The position of the newest erasure, and of the newest one in the round. */
  #newest = -1;
  #newestInRound = -1;
  /** For each group of streams, the position after its newest erasure. */
  readonly #ends = new Map<number, number>();

  private constructor(through: number) {
    this.#through = through;
  }

  static async open(keyValue: KeyValueReader): Promise<Erasures> {
    const [through] = await keyValue.getMany([metaKeys.erased]);
    const erasures = new Erasures(through ? decodePosition(through) : 0);
    for await (const entries of entriesIn(keyValue, false)) {
      erasures.take(
        entries.map(({ key, value }) => ({
          position: positionOfKey(key),
          streamId: readTextKey(key),
          ...decodePendingErasure(value),
        })),
      );
    }
    return erasures;
  }

  /** Whether any erasure is not carried out. */
  get any(): boolean {
    return this.pending > 0;
  }

  /** Number of erasures that are not carried out. */
  get pending(): number {
    return this.#waiting.additions + this.#round.additions;
  }

  /** Approximate memory of the pending erasures. */
  get bytes(): number {
    return this.#waiting.bytes + this.#round.bytes;
  }

  /** Increases whenever an erasure was applied. */
  get changes(): number {
    return this.#changes;
  }

  /** The stored position below which every erasure has been carried out. */
  get through(): number {
    return this.#through;
  }

  /** Adds erasures, which must have been written to the engine. */
  take(applied: readonly AppliedErasure[]): void {
    if (applied.length === 0) return;
    this.#changes += 1;
    for (const { position, streamId, ranges, fields } of applied) {
      this.#waiting.add(streamId, ranges, fields);
      this.#newest = Math.max(this.#newest, position);
      this.#ends.set(groupOf(streamId), this.#newest + 1);
    }
  }

  /**
   * Returns the lowest erasure epoch at which a cached copy of the stream's records is still valid.
   * The epoch of a copy is the value of {@link through} before the copy was fetched.
   */
  oldestValidEpoch(streamId: string): number {
    return this.#ends.size === 0 ? 0 : Math.min(this.#through, this.#ends.get(groupOf(streamId)) ?? 0);
  }

  /** What the revisions of the stream lose; null if none loses anything. */
  of(streamId: string): Losses | null {
    const waiting = this.#waiting.of(streamId);
    const round = this.#round.of(streamId);
    return waiting === null ? round : addLosses([waiting, round]);
  }

  /** For a read that begins now. Call it before the read fetches anything. */
  forRead(): ErasedForRead {
    const began = this.#interval;
    return {
      any: () => this.any || began.end !== null,
      of: (streamId) => {
        const found = [this.of(streamId)];
        for (let { end } = began; end !== null; { end } = end.next) found.push(end.erased.of(streamId));
        return addLosses(found);
      },
    };
  }

  /**
   * Begins to carry out all erasures that are applied. Returns their revisions, which do not change
   * until {@link finishRound}. A round that was not finished is continued.
   */
  beginRound(): ErasedRevisions {
    this.#round.addAll(this.#waiting);
    this.#waiting = new ErasedRevisions();
    this.#newestInRound = this.#newest;
    return this.#round;
  }

  /**
   * Ends the round. `end`: the number of events that were applied when it began. The write needs no
   * flush: if a crash loses it, the round is repeated.
   */
  async finishRound(keyValue: KeyValue, end: number): Promise<void> {
    const done: Uint8Array[] = [];
    for await (const entries of entriesIn(keyValue, true)) {
      for (const { key } of entries) if (positionOfKey(key) < end) done.push(key);
    }
    await keyValue.write((batch) => {
      for (const key of done) batch.delete(key);
      batch.put(metaKeys.erased, encodePosition(end));
    });
    this.#endRound(end);
  }

  /**
   * Notes that another server has carried out all erasures below `end`, which must be applied here.
   * Repeated calls forget these erasures, round by round.
   */
  forgetBelow(end: number): void {
    if (this.#round.additions === 0) this.beginRound();
    if (this.any && end > this.#newestInRound) this.#endRound(end);
  }

  #endRound(end: number): void {
    const next: Interval = { end: null };
    this.#interval.end = { erased: this.#round, next };
    this.#interval = next;
    this.#round = new ErasedRevisions();
    this.#through = end;
  }
}

function groupOf(streamId: string): number {
  const hash = { high: 0, low: 0 };
  hashText(streamId, hash);
  return hash.low % STREAM_GROUPS;
}

/** The stored entries of erasures, in chunks. */
async function* entriesIn(reader: KeyValueReader, keysOnly: boolean): AsyncGenerator<readonly KeyValueEntry[]> {
  for (let range = kindRange('erasure'); ;) {
    const entries = await reader.scan(range, { limit: SCAN_LIMIT, keysOnly });
    yield entries;
    const last = entries.at(-1);
    if (last === undefined || entries.length < SCAN_LIMIT) return;
    range = { gte: keyAfter(last.key), lt: range.lt };
  }
}

/** Writes the entries of erasures that become visible with the same write. */
export function writeErasures(batch: WriteBatch, applied: readonly AppliedErasure[]): void {
  for (const one of applied) batch.put(erasureKey(one.streamId, one.position), encodePendingErasure(one));
}

/** The erasures that appends request. */
export function erasuresIn(appends: readonly StoredAppend[]): readonly AppliedErasure[] {
  const found: AppliedErasure[] = [];
  for (const append of appends) {
    if (!append.isSystem || append.streamId !== ERASURES_STREAM) continue;
    for (let ordinal = 0; ordinal < append.count; ordinal += 1) {
      const event = append.event(ordinal);
      const erasure = event.type === ERASURE_EVENT_TYPE ? decodeErasure(event.data) : null;
      if (erasure !== null) found.push({ position: event.position, ...erasure });
    }
  }
  return found;
}
