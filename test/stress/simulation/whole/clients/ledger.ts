/**
 * All appends that members have applied. The first member that applies a position fixes its content
 * for all members, for ever.
 *
 * Invariants, checked whenever a member applies appends: it leaves out no position, unless the
 * event was removed for good; records are byte-equal on all members, except for erased contents;
 * revisions have no gaps; each event id occurs once in streams that are never deleted; `createdAt`
 * never decreases.
 */
import type { StoredAppend } from '../../../../../src/storage/record/stored-append.ts';
import { ensure } from '../../virtual/violation.ts';
import { isPlain } from '../life/record.ts';
import type { LifeRecord } from '../life/record.ts';

interface Fixed {
  readonly append: StoredAppend;
  readonly by: string;
}

export class Ledger {
  readonly #life: LifeRecord;
  /** By first position. */
  readonly #appends = new Map<number, Fixed>();
  readonly #nextRevisions = new Map<string, number>();
  readonly #ids = new Set<string>();
  /** Positions of the events that are never removed. */
  readonly #plain: number[] = [];
  #end = 0;
  #createdAt = 0;

  /** `life` knows what was removed and erased, and gets every append. */
  constructor(life: LifeRecord) {
    this.#life = life;
  }

  /** Number of events that at least one member has applied. */
  get end(): number {
    return this.#end;
  }

  /** The time of the newest event, in microseconds. */
  get newestTime(): number {
    return this.#createdAt;
  }

  /** Of the events that are never removed, ascending. */
  get plainPositions(): readonly number[] {
    return this.#plain;
  }

  /** The position after the last event that is never removed. */
  get plainEnd(): number {
    return (this.#plain.at(-1) ?? -1) + 1;
  }

  /** The number of events below a position that are never removed. */
  rankOf(position: number): number {
    let [low, high] = [0, this.#plain.length];
    while (low < high) {
      const middle = (low + high) >> 1;
      if ((this.#plain[middle] ?? 0) < position) low = middle + 1;
      else high = middle;
    }
    return low;
  }

  /**
   * Checks appends that a member has applied. `next` is the position at which they must begin.
   * Returns the position after them.
   */
  shown(member: string, next: number, appends: readonly StoredAppend[]): number {
    let expected = next;
    for (const append of appends) {
      const { firstPosition, count } = append;
      ensure(firstPosition >= expected, 'positions are dense', () => {
        return `${member} has position ${firstPosition} where ${expected} must follow`;
      });
      for (let position = expected; position < firstPosition; position++) this.#checkLacking(member, position);
      const fixed = this.#appends.get(firstPosition);
      if (fixed === undefined) this.#fix(member, append);
      else {
        ensure(this.#isSame(fixed.append, append), 'replicas are equal', () => {
          return `position ${firstPosition} is ${describe(append)} on ${member} and ${describe(fixed.append)} on ${fixed.by}`;
        });
      }
      expected = firstPosition + count;
    }
    return expected;
  }

  #checkLacking(member: string, position: number): void {
    ensure(position < this.#end && this.#life.isGone(position), 'only removed events are gone', () => {
      return `${member} lacks position ${position} of ${this.#end}, which was not removed`;
    });
  }

  /** Whether the appends are equal, except for contents that were erased since. */
  #isSame(fixed: StoredAppend, found: StoredAppend): boolean {
    if (Buffer.compare(fixed.bytes, found.bytes) === 0) return true;
    if (fixed.streamId !== found.streamId || fixed.count !== found.count) return false;
    for (let i = 0; i < found.count; i++) {
      const isErased = fixed.event(i).erased === true || found.event(i).erased === true;
      if (
        isErased
          ? !this.#life.isErasedNow(found.firstPosition + i)
          : !isEqual(fixed.wire(i, i + 1), found.wire(i, i + 1))
      )
        return false;
    }
    return true;
  }

  #fix(member: string, append: StoredAppend): void {
    const { streamId, firstRevision, firstPosition, count, createdAt } = append;
    ensure(firstPosition === this.#end, 'replicas are equal', () => {
      return `${member} has an append at ${firstPosition}, inside another one or after the end ${this.#end}`;
    });
    const revision = this.#nextRevisions.get(streamId) ?? 0;
    ensure(firstRevision === revision, 'revisions are gap-free', () => {
      return `${member} has revision ${firstRevision} of ${streamId} at ${firstPosition}, where ${revision} must follow`;
    });
    ensure(createdAt >= this.#createdAt, 'time never goes back', () => {
      return `${member} has ${createdAt} at ${firstPosition}, after ${this.#createdAt}`;
    });
    if (isPlain(streamId)) this.#fixPlain(member, append);
    this.#nextRevisions.set(streamId, revision + count);
    this.#createdAt = createdAt;
    this.#end += count;
    this.#appends.set(firstPosition, { append, by: member });
    this.#life.fixed(append);
  }

  #fixPlain(member: string, append: StoredAppend): void {
    for (let ordinal = 0; ordinal < append.count; ordinal++) {
      const id = append.eventId(ordinal);
      const position = append.firstPosition + ordinal;
      ensure(!this.#ids.has(id), 'every event once', () => `${member} has ${id} again, at ${position}`);
      this.#ids.add(id);
      this.#plain.push(position);
    }
  }
}

function isEqual(one: Uint8Array, other: Uint8Array): boolean {
  return Buffer.compare(one, other) === 0;
}

function describe({ streamId, firstRevision, count, createdAt, bytes }: StoredAppend): string {
  return `${streamId} ${firstRevision}..${firstRevision + count - 1} of ${createdAt}, ${bytes.length} bytes`;
}
