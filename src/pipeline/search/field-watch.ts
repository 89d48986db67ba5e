/**
 * Collects the findings of one search from its tests: which fields they have met, and which values
 * they could not compare. It reads no event itself, so it adds no pass over the data.
 *
 * Invariant: a value counts only if no other condition rules out its event. So the counts depend
 * neither on the order of the conditions, nor on indexes.
 */
import { keyHints, valueHints } from '../../domain/query/key-warnings.ts';
import type { SearchFindings } from '../../domain/query/search-findings.ts';
import type { Search } from '../../domain/query/search.ts';

const EXAMPLE_LENGTH_MAX = 80;

/** What the tests know about a field. All conditions on the field share it. */
export interface WatchedField {
  readonly source: string;
  readonly keys: readonly string[];
  isTested: boolean;
  isSeen: boolean;
  /** With an index, the tests do not meet the events that have other values. */
  isIndexed: boolean;
}

/** What one comparison could not read in the current event. */
export interface Skipped {
  readonly field: WatchedField;
  readonly expected: string;
  readonly negated: boolean;
  count: number;
  example: string;
}

export class FieldWatch {
  readonly comparisons: Skipped[] = [];
  readonly #conditions: Search['conditions'];
  readonly #fields = new Map<string, WatchedField>();
  readonly #totals: (Skipped & { readonly examplePosition: number })[] = [];

  constructor({ conditions }: Search) {
    this.#conditions = conditions.filter(({ kind }) => kind !== 'first-of-type');
  }

  /** Whether {@link take} would report unreadable values. */
  get hasSkipped(): boolean {
    return this.#totals.length > 0;
  }

  /** Returns the state of a field, for its tests to update. */
  field(source: string, keys: readonly string[]): WatchedField {
    const name = JSON.stringify([source, keys]);
    const field = this.#fields.get(name) ?? { source, keys, isTested: false, isSeen: false, isIndexed: false };
    this.#fields.set(name, field);
    return field;
  }

  /**
   * A comparison that has skipped a value lets the event pass on to the other tests. Call this when
   * those have passed too. It counts the values, and returns whether the event matches.
   */
  settle(positionOf: () => number): boolean {
    const undecided = this.comparisons.filter(({ count }) => count > 0);
    for (const skipped of undecided) {
      const isSame = ({ field, expected }: Skipped): boolean =>
        field === skipped.field && expected === skipped.expected;
      // Both bounds of a range skip the same values.
      if (undecided.find(isSame) !== skipped) continue;
      const total = this.#totals.find(isSame);
      if (total === undefined)
        this.#totals.push({ ...skipped, example: shortened(skipped.example), examplePosition: positionOf() });
      else total.count += skipped.count;
    }
    return undecided.every(({ negated }) => negated);
  }

  /** Returns the findings since the last call, or undefined if the search tests no field. */
  take(): SearchFindings | undefined {
    if (this.#fields.size === 0) return undefined;
    const named = ({ source, keys }: WatchedField): { source: string; key: string } => ({ source, key: keys.join() });
    const unseen = [...this.#fields.values()].filter(({ isSeen }) => !isSeen);
    const narrowed = this.#conditions.length > 1;
    const totals = this.#totals.splice(0);
    return {
      unreadable: totals.map(({ field, expected, count, example, examplePosition }) => ({
        ...named(field),
        expected,
        count,
        example,
        examplePosition,
      })),
      missing: unseen.flatMap((one) => (one.isIndexed ? [] : { ...named(one), tested: one.isTested, narrowed })),
      hints: [...keyHints(unseen.flatMap(({ keys }) => keys)), ...valueHints(this.#conditions)],
    };
  }
}

function shortened(value: string): string {
  return (value.length > EXAMPLE_LENGTH_MAX ? `${value.slice(0, EXAMPLE_LENGTH_MAX)}…` : value).toWellFormed();
}
