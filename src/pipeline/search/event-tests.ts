/**
 * Turns the conditions of a search into tests of an encoded event. A test decodes only the fields
 * that it needs.
 */
import { compileFilter } from '../../domain/query/compiled-filter.ts';
import type { Filter } from '../../domain/query/filter.ts';
import { comparedKind, isComparison, valueTest } from '../../domain/query/field-condition.ts';
import { FieldValues } from '../../domain/query/field-value.ts';
import type { ShapeTest, WantedValue } from '../../domain/query/field-value.ts';
import { JsonPaths } from '../../domain/query/json-paths.ts';
import type { ScalarVisitor } from '../../domain/query/json-paths.ts';
import { formsOf, nearTest } from '../../domain/query/near-value.ts';
import type { Nearby, Search, SearchCondition } from '../../domain/query/search.ts';
import { TextFinder } from '../../domain/query/text-finder.ts';
import { isSystemStream } from '../../domain/removal/stream-metadata.ts';
import { FieldCursor } from '../../lib/field-cursor.ts';
import { KiB } from '../../lib/sizes.ts';
import {
  CREATED_AT,
  DATA,
  ERASED,
  ID,
  METADATA,
  POSITION,
  STREAM_ID,
  TAGS,
  TYPE,
} from '../../lib/protobuf/event-fields.ts';
import { readEvent, readFacts } from '../../storage/record/read-event.ts';
import { readUtf8 } from '../../storage/record/utf8.ts';
import type { FieldWatch, Skipped, WatchedField } from './field-watch.ts';

/** A search examines this many bytes between two chances to pause. */
export const BYTES_AT_ONCE = 64 * KiB;

/** Resolves when the search may go on. Rejects when it was cancelled. */
export type Pause = () => Promise<void>;

/** One condition, ready for many events. It tests one event at a time. */
export interface EventTest {
  /** Tests the RecordedEvent message in the range. Only a large event needs the promise. */
  readonly matches: (wire: Uint8Array, start: number, end: number) => boolean | Promise<boolean>;
  /** Whether the test looks only at the stream id, and so applies to removal notices too. */
  readonly isOfStream?: boolean;
  /** The most work for each byte of an event, relative to that of finding a text. */
  readonly cost: number;
}

/** Parsing JSON takes this much longer than finding a text in it. */
const JSON_COST = 8;
/** A search remembers this many types. It passes every event of further types. */
const SEEN_TYPES_MAX = 2000;
/** These say that a field has no value, so a comparison misses nothing by skipping them. */
const BLANKS = new Set(['null', '', '[]']);

/**
 * Returns the tests that an event must pass, in this order. Without `pause`, no test returns a
 * promise. Throws INVALID_ARGUMENT for an invalid regular expression.
 */
export function testsOf({ conditions, nearby }: Search, pause: Pause | null, watch: FieldWatch): EventTest[] {
  // A scan overshoots its times only if they contain events, which may be hidden. So the times come
  // first, and the findings know nothing beyond them.
  const rank = ({ kind }: SearchCondition): number => (kind === 'since' || kind === 'before' ? 0 : 1);
  const tests = [...conditions.entries()]
    .sort(([, one], [, other]) => rank(one) - rank(other))
    .map(([at, condition]) =>
      nearby !== undefined && at === conditions.length - 1
        ? nearbyTest(condition, nearby, pause, watch)
        : testOf(condition, `filter.search.conditions[${at}]`, pause, watch),
    );
  if (watch.comparisons.length === 0) return tests;
  // Only a match may mark its type as found.
  const at = conditions.at(-1)?.kind === 'first-of-type' ? -1 : tests.length;
  return tests.toSpliced(at, 0, {
    matches: (wire, start, end) => watch.settle(() => numberOf(POSITION, wire, start, end)),
    cost: 0,
  });
}

function testOf(condition: SearchCondition, field: string, pause: Pause | null, watch: FieldWatch): EventTest {
  switch (condition.kind) {
    case 'stream-id':
      return { matches: fieldEquals(STREAM_ID, condition.streamId), isOfStream: true, cost: 1 };
    case 'event-id':
      return { matches: fieldEquals(ID, condition.id), cost: 1 };
    case 'since':
      return { matches: (wire, start, end) => numberOf(CREATED_AT, wire, start, end) >= condition.micros, cost: 1 };
    case 'before':
      return { matches: (wire, start, end) => numberOf(CREATED_AT, wire, start, end) < condition.micros, cost: 1 };
    case 'data':
    case 'metadata': {
      const { kind, keys, value, ignoresCase } = condition;
      if (ignoresCase) return { matches: hasValue(watch.field(kind, keys), inAnyCase(value)), cost: JSON_COST };
      return testOf(
        { kind: 'where', source: kind, keys, op: '=', values: [value], negated: false },
        field,
        pause,
        watch,
      );
    }
    case 'any-value':
      return { matches: hasValue(watch.field(condition.source, condition.keys), () => true), cost: JSON_COST };
    case 'where':
      return { matches: whereTest(condition, watch), cost: JSON_COST };
    case 'first-of-type':
      return { matches: firstOfType(condition.found), cost: 1 };
    case 'text':
      return { matches: hasText(condition.text, pause), cost: 1 };
    default:
      return filterTest(condition, field);
  }
}

/** Returns the number in the field with this tag. A field with the value 0 is not encoded. */
export function numberOf(tag: number, wire: Uint8Array, start: number, end: number): number {
  return fieldOf(tag, wire, start, end)?.number ?? 0;
}

function fieldOf(tag: number, wire: Uint8Array, start: number, end: number): FieldCursor | null {
  const field = new FieldCursor(wire, start, end);
  while (field.step()) if (field.tag === tag) return field;
  return null;
}

function fieldEquals(tag: number, text: string): EventTest['matches'] {
  const wanted = Buffer.from(text);
  return (wire, start, end) => {
    const field = fieldOf(tag, wire, start, end);
    return field !== null && equals(wire, field, wanted);
  };
}

function equals(wire: Uint8Array, { start, end }: Pick<FieldCursor, 'start' | 'end'>, wanted: Uint8Array): boolean {
  if (end - start !== wanted.length) return false;
  for (let at = start; at < end; at += 1) if (wire[at] !== wanted[at - start]) return false;
  return true;
}

function filterTest(condition: Filter, path: string): EventTest {
  const filter = compileFilter(condition, path);
  const isOfStream = filter.scope === 'stream';
  const matches: EventTest['matches'] = (wire, start, end) => {
    if (filter.scope === 'query') {
      const event = filter.hasFields ? readEvent(wire, start, end) : null;
      return filter.test(event === null || isSystemStream(event.streamId) ? readFacts(wire, start, end, '') : event);
    }
    const field = fieldOf(isOfStream ? STREAM_ID : TYPE, wire, start, end);
    return field !== null && filter.test(readUtf8(wire, field.start, field.end));
  };
  return { matches, isOfStream, cost: 1 + filter.cost };
}

function firstOfType(seen: Set<string>): EventTest['matches'] {
  return (wire, start, end) => {
    const { type } = readFacts(wire, start, end, '');
    if (seen.has(type)) return false;
    if (seen.size < SEEN_TYPES_MAX) seen.add(type);
    return true;
  };
}

function inAnyCase(value: string): WantedValue {
  const lowered = (text: string): string => text.replace(/[A-Z]+/gu, (letters) => letters.toLowerCase());
  const wanted = lowered(value);
  return (one) => one.length === wanted.length && lowered(one) === wanted;
}

function scalarTest(value: WantedValue): ScalarVisitor {
  if (typeof value !== 'string') return (bytes, start, end) => value(readUtf8(bytes, start, end));
  const wanted = Buffer.from(value);
  return (bytes, start, end) => equals(bytes, { start, end }, wanted);
}

function whereTest(condition: SearchCondition & { kind: 'where' }, watch: FieldWatch): EventTest['matches'] {
  const { source, keys, op, values, negated } = condition;
  const field = watch.field(source, keys);
  field.isNegated ||= negated;
  const skipped: Skipped = { field, expected: comparedKind(values), isNear: false, negated, count: 0, example: '' };
  const near: Skipped = { ...skipped, isNear: true };
  watch.comparisons.push(skipped, near);
  const skip = (value: string): boolean => {
    if (!BLANKS.has(value) && skipped.count++ === 0) skipped.example = value;
    return false;
  };
  const [passes, nearness] = [valueTest(op, values, skip), nearTest(condition)];
  let refused = '';
  const passesOrNotes = (value: string): boolean => {
    if (passes(value)) return true;
    if (!field.hasSample) refused = value;
    const kind = nearness(value);
    if (kind !== null && near.count++ === 0) [near.expected, near.example] = [kind, value];
    return false;
  };
  const clear = (): void => {
    skipped.count = 0;
    near.count = 0;
    refused = '';
  };
  const shapeTest = isComparison(op) ? skip : (): boolean => op === 'has' || op === '!=';
  const holds = hasValue(field, negated ? passes : passesOrNotes, shapeTest, clear);
  return (wire, start, end) => {
    clear();
    if (holds(wire, start, end) === true) {
      clear();
      return !negated;
    }
    if (refused !== '') watch.sample(field, refused, numberOf(POSITION, wire, start, end), BLANKS.has(refused));
    // Nobody knows what an erased event had, so it meets neither a condition nor its opposite.
    // An event with skipped values goes on to `FieldWatch.settle`.
    return negated ? numberOf(ERASED, wire, start, end) === 0 : skipped.count + near.count > 0;
  };
}

/** The condition is on a value or a tag. Unlike {@link whereTest}, this notes no stored value. */
function nearbyTest(condition: SearchCondition, nearby: Nearby, pause: Pause | null, watch: FieldWatch): EventTest {
  const nearness = nearTest({ op: '=', values: [nearby.text] });
  const field = 'value' in condition ? watch.field(condition.kind, condition.keys) : null;
  const isMatch = field ? hasValue(field, nearby.text) : testOf(condition, 'tag', pause, watch).matches;
  const isSpelling = field && hasValue(field, (value) => nearness(value) !== null);
  const mentions = formsOf(nearby.text)
    .map((form) => hasText(form, pause))
    .reduce(either);
  const matches: EventTest['matches'] = (wire, start, end) => {
    if (isMatch(wire, start, end) === true) return true;
    const kind = isSpelling?.(wire, start, end) === true ? 'otherSpelling' : 'elsewhere';
    const note = (isNear: boolean): boolean => {
      if (isNear) nearby.found.set(numberOf(POSITION, wire, start, end), kind);
      return isNear;
    };
    const result = kind === 'otherSpelling' || mentions(wire, start, end);
    return typeof result === 'boolean' ? note(result) : result.then(note);
  };
  return { matches, cost: 2 * JSON_COST };
}

function either(first: EventTest['matches'], second: EventTest['matches']): EventTest['matches'] {
  return (wire, start, end) => {
    const result = first(wire, start, end);
    return typeof result === 'boolean'
      ? result || second(wire, start, end)
      : result.then((found) => found || second(wire, start, end));
  };
}

/** `onParse` is called before the tests get the values of an event for the second time. */
function hasValue(
  watched: WatchedField,
  value: WantedValue,
  shapeTest?: ShapeTest,
  onParse?: () => void,
): EventTest['matches'] {
  const { source, keys } = watched;
  const tag = source === 'data' ? DATA : METADATA;
  const paths = new JsonPaths(keys);
  const values = new FieldValues(keys);
  const passes = (text: string): number => Number(typeof value === 'string' ? text === value : value(text));
  const isWanted = scalarTest(value);
  const visit: ScalarVisitor = (bytes, start, end, path) => {
    watched.isSeen = true;
    return isWanted(bytes, start, end, path);
  };
  const visitShape: ShapeTest = (shape) => {
    watched.isSeen = true;
    return shapeTest?.(shape) === true;
  };
  return (wire, start, end) => {
    watched.isTested = true;
    const field = fieldOf(tag, wire, start, end);
    // Only a likely match is parsed.
    if (field === null || !paths.some(wire, field.start, field.end, visit, visitShape)) return false;
    onParse?.();
    return values.passed(wire.subarray(field.start, field.end), passes, shapeTest) !== 0;
  };
}

function hasText(text: string, pause: Pause | null): EventTest['matches'] {
  const finder = new TextFinder(text);
  // Only a whole id matches, because a short number is part of many random ids.
  const id = Buffer.from(text.toLowerCase());
  const matches: EventTest['matches'] = (wire, start, end) => {
    const field = new FieldCursor(wire, start, end);
    while (field.step()) {
      const { tag } = field;
      if (tag === ID && equals(wire, field, id)) return true;
      if (tag !== DATA && tag !== METADATA && tag !== STREAM_ID && tag !== TYPE && tag !== TAGS) continue;
      finder.begin(field.start, field.end);
      const isFound = finder.proceed(wire, pause === null ? end : BYTES_AT_ONCE);
      if (isFound !== false) return isFound ?? finishLargeField(wire, field.end, end);
    }
    return false;
  };
  const finishLargeField = async (wire: Uint8Array, nextField: number, end: number): Promise<boolean> => {
    for (;;) {
      await pause?.();
      const isFound = finder.proceed(wire, BYTES_AT_ONCE);
      if (isFound !== null) return isFound || matches(wire, nextField, end);
    }
  };
  return matches;
}
