/**
 * Counts the events of the whole store that a consumer group has not read yet. A filter may match
 * nothing in millions of events, so each call counts for a limited time, and the next one resumes.
 *
 * The counts are kept for a few ranges of positions. A range is counted again only when the
 * consumer group has moved into it, or when its events may have been removed.
 *
 * Invariant: the ranges are adjacent and ascending. The count of a stale one is an upper bound.
 */
import { isStoreError } from '../../../domain/errors.ts';
import type { GroupEvents } from '../feed/event-source.ts';
import type { SourceRemovals } from '../feed/removals.ts';
import { NO_EVENTS, sum, tallyOf } from './tally.ts';
import type { Tally } from './tally.ts';

/** What one call may use. */
export interface Counting {
  readonly source: GroupEvents;
  readonly removals: SourceRemovals;
  /** It is called before each read, and ends the count by returning false. */
  readonly hasTime: () => boolean;
  readonly signal: AbortSignal;
}

/** The positions above `after`, up to `upTo`. */
interface Range {
  readonly after: number;
  readonly upTo: number;
  readonly tally: Tally;
  /**
   * The {@link SourceRemovals.version} at which the range was counted, and the number of that call.
   */
  readonly version: number;
  readonly call: number;
  /** Whether the range has events of a stream with a maximum age or count. */
  readonly mayExpire: boolean;
}

const RANGES_MAX = 16;
/** Neighbours with at most this many events together become one range. */
const SMALL_RANGE_EVENTS = 4_096;

export class UnreadEvents {
  #ranges: readonly Range[] = [];
  #calls = 0;

  /** Counts the events above position `after`, up to `upTo`. Calls must not overlap. */
  async count(after: number, upTo: number, counting: Counting): Promise<Tally> {
    const now = { version: counting.removals.version + counting.source.rightsVersion, call: ++this.#calls };
    const isStale = ({ tally, version, call, mayExpire }: Range): boolean =>
      // Only a change of an ACL or of roles can add events to a range.
      (tally.count > 0 || counting.source.dependsOnAcls) &&
      (!tally.isExact || version !== now.version || (mayExpire && call !== now.call));
    this.#cover(after, upTo);
    for (const range of this.#ranges.filter(isStale).sort((a, b) => a.call - b.call)) {
      if (!counting.hasTime()) break;
      const parts = await recount(range, now, counting).catch((error: unknown) => {
        // The limit of subscriptions also stalls consumer groups, whose status must then say so.
        if (isStoreError(error) && error.is('OVERLOADED')) return [range];
        throw error;
      });
      this.#ranges = this.#ranges.flatMap((other) => (other === range ? parts : other));
    }
    const found = this.#ranges.filter(({ tally }) => tally.count > 0);
    const total = found.map(({ tally }) => tally).reduce(sum, NO_EVENTS);
    this.#ranges = merged(this.#ranges, isStale);
    return { ...total, isExact: !found.some(isStale) };
  }

  /** Drops the counts that include a position above this one. */
  forgetAbove(position: number): void {
    this.#ranges = this.#ranges.filter(({ upTo }) => upTo <= position);
  }

  #cover(after: number, upTo: number): void {
    const kept = this.#ranges.filter((range) => range.upTo > after).map((range) => above(range, after, 0));
    const start = kept[0]?.after ?? after;
    const end = kept.at(-1)?.upTo ?? after;
    this.#ranges = [uncounted(after, start), ...kept, uncounted(end, upTo)].filter((one) => one.upTo > one.after);
  }
}

function uncounted(after: number, upTo: number): Range {
  const tally = { count: upTo - after, first: after + 1, last: upTo, oldest: Infinity, isExact: false };
  return { after, upTo, tally, version: -1, call: 0, mayExpire: false };
}

/** The part of a range above a position. At least `below` of its events are not in that part. */
function above(range: Range, after: number, below: number): Range {
  const { count, first, last } = range.tally;
  if (after < first) return { ...range, after: Math.max(after, range.after) };
  const left = Math.max(0, Math.min(count - below, last - after));
  const tally = left === 0 ? NO_EVENTS : { count: left, first: after + 1, last, oldest: Infinity, isExact: false };
  return { ...range, after, tally };
}

/** Counts a range again, in parts. If time runs out, the last part is the uncounted rest. */
async function recount(range: Range, now: Pick<Range, 'version' | 'call'>, counting: Counting): Promise<Range[]> {
  const { source, removals, hasTime, signal } = counting;
  const parts: Range[] = [];
  let after = range.after;
  let counted = 0;
  for await (const step of source.follow(after === -1 ? null : after, signal)) {
    const events = step.events.splice(0).filter(({ place }) => place <= range.upTo);
    const upTo = Math.min(range.upTo, step.examined ?? after);
    const mayExpire = await removals.mayExpire(events);
    if (upTo > after) parts.push({ after, upTo, tally: tallyOf(events), ...now, mayExpire });
    after = Math.max(after, upTo);
    counted += events.length;
    if (after === range.upTo) return parts;
    if (step.isLive === true || !hasTime()) break;
  }
  return [...parts, above(range, after, counted)];
}

/** Joins the smallest neighbours, while they are small or there are too many ranges. */
function merged(ranges: readonly Range[], isStale: (range: Range) => boolean): readonly Range[] {
  const left = [...ranges];
  for (;;) {
    const isCrowded = left.length > RANGES_MAX;
    let best: { readonly at: number; readonly range: Range } | null = null;
    for (const [at, a] of left.entries()) {
      const b = left[at + 1];
      if (b === undefined) break;
      const count = a.tally.count + b.tally.count;
      if (!isCrowded && (count > SMALL_RANGE_EVENTS || isStale(a) !== isStale(b))) continue;
      if (count < (best?.range.tally.count ?? Infinity)) best = { at, range: joined(a, b) };
    }
    if (best === null) return left;
    left.splice(best.at, 2, best.range);
  }
}

function joined(a: Range, b: Range): Range {
  return {
    after: a.after,
    upTo: b.upTo,
    tally: sum(a.tally, b.tally),
    version: Math.min(a.version, b.version),
    call: Math.min(a.call, b.call),
    mayExpire: a.mayExpire || b.mayExpire,
  };
}
