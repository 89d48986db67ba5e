/**
 * What a member would have reclaimed at a moment: the heads and retentions that a prune has learnt
 * from the archive, given to the reclaimer's own rule. Pure.
 *
 * Invariant: a rule that is not _standing_ removes a fixed set of events, which stay removed. So it
 * is safe before the later metadata is known, and can be dropped once it is applied.
 */
import type { StreamHead } from '../../domain/append.ts';
import { liesBefore } from '../../domain/removal/kept-ids.ts';
import { decodeRetention, KEEP_ALL, keepsAll, visibleFrom } from '../../domain/removal/retention.ts';
import type { Retention } from '../../domain/removal/retention.ts';
import { subjectOf } from '../../domain/removal/stream-metadata.ts';
import { fnv1a } from '../../lib/fnv.ts';
import { endOf } from '../../storage/ports/record-source.ts';
import { recordsIn } from '../../storage/record/removed-records.ts';
import type { StreamItem } from '../../storage/record/removed-records.ts';
import { retentionsIn } from '../../storage/state/retentions.ts';

type Extent = Pick<StreamItem, 'firstRevision' | 'count' | 'createdAt'>;

/** Every retention removes this extent, so a rule that has it as its oldest record is due. */
export const UNEXAMINED: Extent = { firstRevision: 0, count: 0, createdAt: 0 };
/** These fields decide what is left of the records that are removed already. */
const FORGETTING = ['state', 'forgottenBelow', 'forgetsIds', 'idsRemovedBelow', 'idsRemovedBefore'] as const;

/** The retention of a stream, and how far it has been applied. Summaries store this as JSON. */
export interface Rule {
  readonly streamId: string;
  readonly retention: Retention;
  /** The position of the metadata event that has set the retention. */
  readonly setAt: number;
  /** Null means that no record of the stream has been seen. */
  head: StreamHead | null;
  /** No item of the stream below this position can change. Null means that no known item can. */
  from: number | null;
  /** The oldest record that was not removed yet, if there is one. */
  oldest: Extent | null;
  /** How many times a file was seen to keep stubs with the ids of the stream. */
  stubFiles: number;
}

/** Returns the hash by which stream indexes know a stream. */
export function hashOf(streamId: string): number {
  return fnv1a(Buffer.from(streamId));
}

/** Returns whether later appends or the passing of time remove further events. */
export function isStanding({ retention }: Rule): boolean {
  return retention.maxCount !== null || retention.maxAge !== null;
}

/** Returns whether all events of the record are removed at the time `now`. */
export function removes({ retention, head }: Rule, record: Extent, now: number): boolean {
  return liesBefore(record, visibleFrom(retention, head?.lastRevision ?? -1, now));
}

/** Returns the head of a stream that ends with this item. */
export function headAt(item: StreamItem): StreamHead {
  const { streamNumber, firstRevision, count } = item;
  return { streamNumber, lastRevision: firstRevision + count - 1, lastPosition: endOf(item) - 1 };
}

/** Copies the numbers, because an item is a view of its whole file. */
export function extentOf({ firstRevision, count, createdAt }: Extent): Extent {
  return { firstRevision, count, createdAt };
}

/** Rules by stream id, which can be matched against the stream index of a file. */
export class RemovalRules {
  readonly #rules = new Map<string, Rule>();
  /** The number of rules with each hash. */
  readonly #hashes = new Map<number, number>();

  constructor(rules: readonly Rule[] = []) {
    for (const rule of rules) this.set(rule);
  }

  get size(): number {
    return this.#rules.size;
  }

  get all(): readonly Rule[] {
    return [...this.#rules.values()];
  }

  get(streamId: string): Rule | undefined {
    return this.#rules.get(streamId);
  }

  hasAnyOf(hashes: readonly number[]): boolean {
    return hashes.some((hash) => this.#hashes.has(hash));
  }

  set(rule: Rule): void {
    if (!this.#rules.has(rule.streamId)) this.#count(rule, 1);
    this.#rules.set(rule.streamId, rule);
  }

  delete(rule: Rule): void {
    if (this.#rules.delete(rule.streamId)) this.#count(rule, -1);
  }

  /** Takes the next item of the archive. Only the wanted streams get new rules. */
  learn(item: StreamItem, isWanted: (streamId: string) => boolean): void {
    const subject = subjectOf(item.streamId);
    if (subject !== null && subjectOf(subject) === null && isWanted(subject)) this.#learnMetadata(subject, item);
    const rule = this.get(item.streamId);
    if (rule === undefined) return;
    rule.head = headAt(item);
    rule.from ??= item.firstPosition;
    rule.oldest ??= extentOf(item);
  }

  #learnMetadata(subject: string, item: StreamItem): void {
    const encoded = retentionsIn(recordsIn([item])).get(subject);
    if (encoded === undefined) {
      // A removed or erased document may have lifted the limit of an earlier one.
      const earlier = this.get(subject);
      if (earlier !== undefined && isStanding(earlier)) this.delete(earlier);
      return;
    }
    const retention = decodeRetention(encoded);
    this.#change(subject, retention, item.firstPosition);
    // Only the newest document counts, and a tombstone forgets the others.
    const removedBelow = headAt(item).lastRevision;
    const forgottenBelow = retention.state === 'tombstoned' ? removedBelow : 0;
    this.#change(item.streamId, { ...KEEP_ALL, removedBelow, forgottenBelow }, item.firstPosition);
  }

  #change(streamId: string, retention: Retention, setAt: number): void {
    const earlier = this.get(streamId);
    const goesOn = earlier !== undefined && FORGETTING.every((field) => earlier.retention[field] === retention[field]);
    const rule = goesOn
      ? { ...earlier, retention, setAt }
      : { streamId, retention, setAt, head: earlier?.head ?? null, from: 0, oldest: UNEXAMINED, stubFiles: 0 };
    if (keepsAll(retention)) this.delete(rule);
    else this.set(rule);
  }

  #count({ streamId }: Rule, change: number): void {
    const hash = hashOf(streamId);
    const count = (this.#hashes.get(hash) ?? 0) + change;
    if (count === 0) this.#hashes.delete(hash);
    else this.#hashes.set(hash, count);
  }
}
