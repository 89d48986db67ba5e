/**
 * Checks that the lines of each stream come in the order of their revisions in the source.
 *
 * A revision must never go back. A column called `revision` may also be the version of a schema, so
 * it may stay the same, unless the user has said what the column means.
 *
 * Invariant: memory has only the newest run of consecutive revisions, and only of some streams.
 */
import { scratchDatabase } from '../../lib/scratch.ts';
import { EventLineError } from './event-line.ts';

/** A line is out of order, so the lines before it may have taken its place. */
export class OrderError extends EventLineError {}
/** The stream has had the revision before. */
export class RepeatError extends OrderError {}

type Run = readonly [first: number, last: number];

const TABLE = 'CREATE TABLE runs (stream BLOB, first, last, PRIMARY KEY (stream, first)) WITHOUT ROWID';
const FIND = 'SELECT first, last FROM runs WHERE stream = ? AND first <= ? ORDER BY first DESC LIMIT 1';
const ADVICE = "export each stream in the order of its events' versions, which must be unique";
const IGNORE = 'if "revision" means something else, use --ignore-revisions';

export class StreamOrder {
  readonly database = scratchDatabase(TABLE);
  readonly #select = this.database.prepare(FIND);
  readonly #insert = this.database.prepare('REPLACE INTO runs VALUES (?, ?, ?)');
  readonly #newest = new Map<string, Run>();
  #hasWarned = false;
  readonly isStrict: boolean;
  readonly #streamsMax: number;

  constructor(isStrict: boolean, streamsMax = 200_000) {
    this.isStrict = isStrict;
    this.#streamsMax = streamsMax;
  }

  /**
   * Takes the next revision of a stream, and may return a warning. Throws {@link OrderError} if it
   * goes back, or if it stays the same and the check is strict.
   */
  take(stream: string, revision: number): string | null {
    const [first, last] = this.#newest.get(stream) ?? this.#find(stream, Infinity) ?? [revision, revision - 1];
    if (revision > last) {
      if (revision > last + 1) this.#insert.run(Buffer.from(stream), first, last);
      this.#newest.set(stream, [revision > last + 1 ? revision : first, revision]);
      if (this.#newest.size <= this.#streamsMax) return null;
      for (const [name, run] of this.#newest) this.#insert.run(Buffer.from(name), ...run);
      this.#newest.clear();
      return null;
    }
    const isRepeated = revision >= first || revision <= (this.#find(stream, revision)?.[1] ?? -Infinity);
    const step = isRepeated ? `repeats revision ${revision}` : `goes back from revision ${last} to ${revision}`;
    const problem = `stream ${JSON.stringify(stream)} ${step}; ${ADVICE}${this.isStrict ? '' : `; ${IGNORE}`}`;
    if (this.isStrict || revision < last) throw isRepeated ? new RepeatError(problem) : new OrderError(problem);
    if (this.#hasWarned) return null;
    this.#hasWarned = true;
    return problem;
  }

  /** Returns the last saved run that begins at or before the revision. */
  #find(stream: string, revision: number): Run | undefined {
    const row = this.#select.get(Buffer.from(stream), revision);
    return row && [Number(row['first']), Number(row['last'])];
  }
}
