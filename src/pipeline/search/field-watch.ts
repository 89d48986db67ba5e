/**
 * Collects the findings of one search from its tests: which fields they have met, and which values
 * they could not compare or have nearly matched. It reads no event itself, so it adds no pass over
 * the data.
 *
 * Invariant: a value counts only if no other condition rules out its event. So the counts depend
 * neither on the order of the conditions, nor on indexes.
 */
import { keyHints, valueHints } from '../../domain/query/key-warnings.ts';
import type { NotedValues, SearchFindings } from '../../domain/query/search-findings.ts';
import type { Search } from '../../domain/query/search.ts';

const EXAMPLE_LENGTH_MAX = 80;
const UNKNOWN = { isTested: false, isSeen: false, isIndexed: false, isNegated: false, hasSample: false };

/** What the tests know about a field. All conditions on the field share it. */
export interface WatchedField {
  readonly source: string;
  readonly keys: readonly string[];
  isTested: boolean;
  isSeen: boolean;
  /** With an index, the tests do not meet the events that have other values. */
  isIndexed: boolean;
  isNegated: boolean;
  hasSample: boolean;
}

/** What one condition could not read in the current event, or has nearly matched. */
export interface Skipped {
  readonly field: WatchedField;
  readonly isNear: boolean;
  expected: string;
  readonly negated: boolean;
  count: number;
  example: string;
}

type Noted = Omit<NotedValues, 'source' | 'key'> & { readonly field: WatchedField };

export class FieldWatch {
  readonly comparisons: Skipped[] = [];
  readonly #conditions: Search['conditions'];
  readonly #fields = new Map<string, WatchedField>();
  readonly #totals: (Noted & Skipped)[] = [];
  readonly #samples = new Map<WatchedField, Noted>();
  #hasMatch = false;

  constructor({ conditions }: Search) {
    this.#conditions = conditions.filter(({ kind }) => kind !== 'first-of-type');
  }

  /** Whether {@link take} would report skipped values. */
  get hasSkipped(): boolean {
    return this.#totals.length > 0;
  }

  /** Returns the state of a field, for its tests to update. */
  field(source: string, keys: readonly string[]): WatchedField {
    const name = JSON.stringify([source, keys]);
    return this.#fields.getOrInsertComputed(name, () => ({ source, keys, ...UNKNOWN }));
  }

  /** Notes a value that a condition has refused. A blank one serves only until there is another. */
  sample(field: WatchedField, value: string, examplePosition: number, isBlank: boolean): void {
    field.hasSample = !isBlank;
    this.#samples.set(field, { field, expected: '', count: 0, example: shortened(value), examplePosition });
  }

  /**
   * A comparison that has skipped a value lets the event pass on to the other tests. Call this when
   * those have passed too. It counts the values, and returns whether the event matches.
   */
  settle(positionOf: () => number): boolean {
    const undecided = this.comparisons.filter(({ count }) => count > 0);
    for (const skipped of undecided) {
      const isSame = ({ field, expected, isNear }: Skipped): boolean =>
        field === skipped.field && expected === skipped.expected && isNear === skipped.isNear;
      // Both bounds of a range skip the same values.
      if (undecided.find(isSame) !== skipped) continue;
      const total = this.#totals.find(isSame);
      if (total === undefined)
        this.#totals.push({ ...skipped, example: shortened(skipped.example), examplePosition: positionOf() });
      else total.count += skipped.count;
    }
    const isMatch = undecided.every(({ negated }) => negated);
    this.#hasMatch ||= isMatch;
    return isMatch;
  }

  /** Returns the findings since the last call, or undefined if the search tests no field. */
  take(): SearchFindings | undefined {
    if (this.#fields.size === 0) return undefined;
    const fields = [...this.#fields.values()];
    const unseen = fields.filter(({ isSeen }) => !isSeen);
    const usesIndex = fields.some(({ isIndexed }) => isIndexed);
    const narrowed = this.#conditions.length > 1;
    const totals = this.#totals.splice(0);
    const samples = [...this.#samples.values()].filter(({ field }) => !this.#hasMatch && !field.isIndexed);
    this.#samples.clear();
    return {
      unreadable: totals.filter(({ isNear }) => !isNear).map(reported),
      near: totals.filter(({ isNear }) => isNear).map(reported),
      samples: samples.map(reported),
      missing: unseen.flatMap((one) =>
        one.isIndexed ? [] : { ...named(one), tested: one.isTested, narrowed, negated: one.isNegated },
      ),
      hints: [...keyHints(unseen.flatMap(({ keys }) => keys)), ...valueHints(this.#conditions, usesIndex)],
    };
  }
}

function named({ source, keys }: WatchedField): { source: string; key: string } {
  return { source, key: keys.join() };
}

function reported({ field, expected, count, example, examplePosition }: Noted): NotedValues {
  return { ...named(field), expected, count, example, examplePosition };
}

function shortened(value: string): string {
  return (value.length > EXAMPLE_LENGTH_MAX ? `${value.slice(0, EXAMPLE_LENGTH_MAX)}…` : value).toWellFormed();
}
