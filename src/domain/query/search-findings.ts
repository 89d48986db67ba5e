/**
 * Adds up what the parts of a search have noticed, and words it for people. Pure, and used by the
 * web page too. The message SearchFindings describes the fields.
 *
 * Invariant: a field is called missing only if every part says so. So a part from an older member,
 * which has no findings, withdraws that claim.
 */
import { counted } from '../../lib/text/quantities.ts';
import { keyHints } from './key-warnings.ts';

interface Field {
  readonly source: string;
  readonly key: string;
}

/** Values of one kind, with an example. */
export interface NotedValues extends Field {
  readonly expected: string;
  readonly count: number;
  readonly example: string;
  readonly examplePosition: number;
}

interface MissingField extends Field {
  readonly tested: boolean;
  readonly narrowed: boolean;
  readonly negated: boolean;
}

/** Why a search may have missed events. An example is content of an event. */
export interface SearchFindings {
  readonly unreadable: NotedValues[];
  readonly missing: MissingField[];
  readonly hints: string[];
  readonly near: NotedValues[];
  readonly samples: NotedValues[];
}

const NO_FINDINGS: SearchFindings = { unreadable: [], missing: [], hints: [], near: [], samples: [] };
const NEAR_ADVICE: Readonly<Record<string, string>> = {
  case: 'Case matters, except in a search for text, and so does the Unicode form of an accent.',
  number: 'To match a number however it is written, such as 7 and 7.0, compare with == instead of =.',
  day: 'A date alone means the start of that day, so compare with < and the next day.',
};

/** Returns the new total. Begin with undefined, and add every part, even one without findings. */
export function addFindings(total: SearchFindings | undefined, part = NO_FINDINGS): SearchFindings {
  if (total === undefined) return part;
  const missing = total.missing.flatMap((field) => {
    const again = part.missing.find((other) => nameOf(other) === nameOf(field));
    return again === undefined ? [] : [again.tested ? again : field];
  });
  const hints = total.hints.filter((hint) => part.hints.includes(hint));
  return { ...mapValues(total, (values, list) => addValues([...values, ...part[list]])), missing, hints };
}

function addValues(all: readonly NotedValues[]): NotedValues[] {
  const sums = new Map<string, NotedValues>();
  for (const values of all) {
    const name = `${values.expected} ${nameOf(values)}`;
    const earlier = sums.get(name);
    sums.set(name, earlier === undefined ? values : { ...earlier, count: earlier.count + values.count });
  }
  return [...sums.values()];
}

/** Replaces each list that has examples. */
export function mapValues(
  findings: SearchFindings,
  change: (values: NotedValues[], list: 'unreadable' | 'near' | 'samples') => NotedValues[],
): SearchFindings {
  const { unreadable, near, samples } = findings;
  return {
    ...findings,
    unreadable: change(unreadable, 'unreadable'),
    near: change(near, 'near'),
    samples: change(samples, 'samples'),
  };
}

/** Removes the examples, except those of the events at the kept positions. */
export function withoutExamples(findings: SearchFindings, kept: readonly number[] = []): SearchFindings {
  return mapValues(findings, (values) =>
    values.map((one) => (kept.includes(one.examplePosition) ? one : { ...one, example: '' })),
  );
}

/** Returns sentences for people. `isEmpty` says that the search is complete, and has no match. */
export function findingWarnings(findings: SearchFindings | undefined, isEmpty: boolean): string[] {
  const { missing, hints, samples } = findings ?? NO_FINDINGS;
  const tested = missing.filter((field) => field.tested);
  const skipped = skippedWarnings(findings);
  if (isEmpty) {
    const isExplained = skipped.length > 0 || tested.some((field) => !field.negated);
    const examples = samples.filter(({ example }) => example !== '' && !isExplained);
    return [...skipped, ...tested.map(missingText), ...hints, ...examples.map(sampleText)];
  }
  // After `not`, a mistaken key matches every event.
  const negated = tested.filter((field) => field.negated);
  return [...skipped, ...negated.map(missingText), ...keyHints(tested.map(({ key }) => key))];
}

/**
 * Returns those sentences of {@link findingWarnings} that are about skipped values. They hold even
 * if an earlier search had matches, or if no match was expected.
 */
export function skippedWarnings(findings: SearchFindings | undefined): string[] {
  const { unreadable, near } = findings ?? NO_FINDINGS;
  return [...unreadable.map(unreadableText), ...near.map(nearText)];
}

function unreadableText(values: NotedValues): string {
  const form = values.expected === 'time' ? 'a time like 2026-01-31T13:45Z' : 'a number like 1234.5';
  return `A comparison skipped ${counted(values.count, 'value')} of ${withExample(values)}. The comparison needs ${form}.`;
}

function nearText(values: NotedValues): string {
  const advice = NEAR_ADVICE[values.expected] ?? '';
  return `The search left out ${counted(values.count, 'value')} of ${withExample(values)}. ${advice}`;
}

function sampleText(values: NotedValues): string {
  return `Events have other values in ${withExample(values)}.`;
}

function withExample(values: NotedValues): string {
  return nameOf(values) + (values.example === '' ? '' : `, such as ${JSON.stringify(values.example)}`);
}

function missingText(field: MissingField): string {
  const events = `No searched event${field.narrowed ? ' that meets the other conditions' : ''}`;
  return `${events} has ${nameOf(field)}${field.negated ? ', so "not" excludes nothing' : ''}.`;
}

function nameOf({ source, key }: Field): string {
  return `the ${source} field ${JSON.stringify(key)}`;
}
