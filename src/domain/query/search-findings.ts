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

interface UnreadableValues extends Field {
  readonly expected: string;
  readonly count: number;
  readonly example: string;
  readonly examplePosition: number;
}

interface MissingField extends Field {
  readonly tested: boolean;
  readonly narrowed: boolean;
}

/** Why a search may have missed events. An example is content of an event. */
export interface SearchFindings {
  readonly unreadable: UnreadableValues[];
  readonly missing: MissingField[];
  readonly hints: string[];
}

const SKIPPED = 'A comparison skipped';
const NO_FINDINGS: SearchFindings = { unreadable: [], missing: [], hints: [] };

/** Returns the new total. Begin with undefined, and add every part, even one without findings. */
export function addFindings(total: SearchFindings | undefined, part: SearchFindings = NO_FINDINGS): SearchFindings {
  if (total === undefined) return part;
  const unreadable = new Map<string, UnreadableValues>();
  for (const values of [...total.unreadable, ...part.unreadable]) {
    const name = `${values.expected} ${nameOf(values)}`;
    const earlier = unreadable.get(name);
    unreadable.set(name, earlier === undefined ? values : { ...earlier, count: earlier.count + values.count });
  }
  const missing = total.missing.flatMap((field) => {
    const again = part.missing.find((other) => nameOf(other) === nameOf(field));
    return again === undefined ? [] : [again.tested ? again : field];
  });
  const hints = total.hints.filter((hint) => part.hints.includes(hint));
  return { unreadable: [...unreadable.values()], missing, hints };
}

/** Returns sentences for people. `isEmpty` says that the search is complete, and has no match. */
export function findingWarnings(findings: SearchFindings | undefined, isEmpty: boolean): string[] {
  const { unreadable, missing, hints } = findings ?? NO_FINDINGS;
  const tested = missing.filter((field) => field.tested);
  // After `not`, a mistaken key matches every event.
  const reasons = isEmpty ? [...tested.map(missingText), ...hints] : keyHints(tested.map(({ key }) => key));
  return [...unreadable.map(unreadableText), ...reasons];
}

/**
 * Whether a sentence of {@link findingWarnings} still holds if an earlier part had matches.
 * It takes a sentence, because the SDK gives its callers no findings.
 */
export function holdsAfterMatches(warning: string): boolean {
  return warning.startsWith(SKIPPED);
}

function unreadableText(values: UnreadableValues): string {
  const form = values.expected === 'time' ? 'a time like 2026-01-31T13:45Z' : 'a number like 1234.5';
  const example = values.example === '' ? '' : `, such as ${JSON.stringify(values.example)}`;
  return `${SKIPPED} ${counted(values.count, 'value')} of ${nameOf(values)}${example}. It needs ${form}.`;
}

function missingText(field: MissingField): string {
  return `No searched event ${field.narrowed ? 'that meets the other conditions ' : ''}has ${nameOf(field)}.`;
}

function nameOf({ source, key }: Field): string {
  return `the ${source} field ${JSON.stringify(key)}`;
}
