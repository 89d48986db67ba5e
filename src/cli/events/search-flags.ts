/**
 * The flags of commands that read events and do not store their filter. They can be combined.
 *
 * Invariant: flags that fit one plain filter are not sent as a search.
 */
import type { Command } from 'commander';
import type { FieldCondition, MetadataMatch, ReadFilter, Search } from '../../client/index.ts';
import type { OnFindings } from '../../client/read/read-requests.ts';
import { searchWarning } from '../../client/read/search.ts';
import { listArgument } from '../../runtime/config/warnings/flag-warnings.ts';
import type { RecordedEvent } from '../../domain/event.ts';
import { parseCondition } from '../../domain/query/parse-condition.ts';
import { findingWarnings, skippedWarnings } from '../../domain/query/search-findings.ts';
import { EXIT } from '../../runtime/exit/exit-code.ts';
import { CommandFailure } from '../../runtime/exit/failure.ts';
import { printable } from '../../lib/text/printable.ts';
import { warningsTo } from '../terminal.ts';
import type { Terminal } from '../terminal.ts';
import type { FilterSelection } from './combine-filters.ts';
import { eventTimeOf } from './event-time.ts';
import { addFilterFlags, selectionOf, TEXT_FLAGS } from './filter-flags.ts';
import type { FilterFlags } from './filter-flags.ts';

/** The flags, as commander passes them. */
export interface SearchFlags extends FilterFlags {
  readonly stream?: string;
  readonly since?: string;
  readonly before?: string;
  readonly eventId?: string;
  readonly correlationId?: string;
  readonly data?: readonly string[];
  readonly metadata?: readonly string[];
  readonly where?: readonly string[];
  readonly whereMetadata?: readonly string[];
  readonly text?: readonly string[];
}

/** The events that the flags select. */
export interface SearchSelection {
  readonly filter: ReadFilter | null;
  /** Tests what the filter leaves to the command. */
  readonly matches?: (event: RecordedEvent) => boolean;
}

/** A selection that keeps its warnings until the command has removed its status line. */
export interface CommandSearch extends SearchSelection {
  /** Pass this to the read. */
  readonly onWarning: (warning: string) => void;
  /** A search that may continue an earlier one needs this instead of `onWarning`. */
  readonly onFindings: OnFindings;
  /**
   * Prints the warnings. `isEmpty` says that the search is complete, and has no match.
   * `hadMatches` says that it continues an earlier search, which had some.
   */
  readonly printWarnings: (isEmpty: boolean, hadMatches?: boolean) => void;
}

type Test = NonNullable<FilterSelection['matches']>;

/** Adds the flags, including those of {@link addFilterFlags}. */
export function addSearchFlags(command: Command): Command {
  return addFilterFlags(command)
    .option('--stream <id>', 'only events of this stream')
    .option('--since <time>', 'only events created at or after this time (ISO 8601)')
    .option('--before <time>', 'only events created before this time (ISO 8601)')
    .option('--event-id <uuid>', 'only events with this id')
    .option('--correlation-id <id>', 'only events with this correlation id in their JSON metadata, under any usual key')
    .option('--data <key=value>', 'like --metadata, for the JSON data: customer.id=7', listArgument)
    .option(
      '--metadata <key=value>',
      'only events with this value in their JSON metadata; separate alternative keys with commas; repeat to require all',
      listArgument,
    )
    .option(
      '--where <condition>',
      "only events whose JSON data meets this: 'amount>=100', 'state in new,paid', 'not has email'; repeat to require all",
      listArgument,
    )
    .option('--where-metadata <condition>', 'like --where, for the JSON metadata', listArgument)
    .option(
      '--text <text>',
      'only events with this text in data, metadata, stream id, type or tags, ignoring case; repeat to require all',
      listArgument,
    );
}

/**
 * Returns what the flags select. `stream` is the command's argument. Its events are tested here,
 * because a search in the server knows no revisions. Throws a CommandFailure or INVALID_ARGUMENT.
 */
export async function searchOf(
  flags: SearchFlags,
  stream: string | undefined,
  terminal: Terminal,
): Promise<CommandSearch> {
  const selection = await selectionInStore(flags, terminal);
  const warning = selection.filter?.kind === 'search' ? searchWarning(selection.filter) : undefined;
  if (warning !== undefined) warningsTo(terminal)(warning);
  warnOfEmptyValue('--data', flags.data, '--where', terminal);
  warnOfEmptyValue('--metadata', flags.metadata, '--where-metadata', terminal);
  const isLocal = stream !== undefined && selection.filter !== null;
  // This loads parts of the server, which other reads do not need.
  const passes = isLocal ? (await import('./local-filter.ts')).localFilter(selection.filter) : null;
  const warnings = new Set<string>();
  const skipped = new Set<string>();
  const onFindings: OnFindings = (findings, isEmpty) => {
    for (const text of findingWarnings(findings, isEmpty)) warnings.add(text);
    for (const text of skippedWarnings(findings)) skipped.add(text);
  };
  return {
    ...(passes
      ? { filter: null, matches: (event) => selection.matches?.(event) !== false && passes(event) }
      : selection),
    onWarning: (text) => void warnings.add(text),
    onFindings,
    printWarnings: (isEmpty, hadMatches = false) => {
      onFindings(passes?.findings?.(), isEmpty);
      for (const text of hadMatches ? skipped : warnings) warningsTo(terminal)(printable(text));
    },
  };
}

/** An unset shell variable leaves `key=`. Conditions refuse it, but these flags must accept it. */
function warnOfEmptyValue(flag: string, texts: readonly string[] | undefined, where: string, terminal: Terminal): void {
  if (texts?.some((text) => matchOf(flag, text).value === '') !== true) return;
  warningsTo(terminal)(`${flag} has no value, so it finds only empty text; if you mean that, write ${where} 'key=""'`);
}

async function selectionInStore(flags: SearchFlags, terminal: Terminal): Promise<SearchSelection> {
  const own = {
    stream: flags.stream,
    since: timeOf('--since', flags.since),
    before: timeOf('--before', flags.before),
    eventId: flags.eventId,
    correlationId: flags.correlationId,
    data: flags.data?.map((text) => matchOf('--data', text)),
    metadata: flags.metadata?.map((text) => matchOf('--metadata', text)),
    where: whereOf(flags),
    text: flags.text,
  };
  if (own.since !== undefined && own.before !== undefined && own.since.createdAt > own.before.createdAt) {
    throw new CommandFailure('--since is later than --before, so no event can match', EXIT.usage);
  }
  const hasOwn = Object.values(own).some((value) => value !== undefined);
  const kinds = givenTextKeys(flags).length + ((flags.type ?? flags.tag) === undefined ? 0 : 1);
  if (!hasOwn && kinds <= 1) return selectionOf(flags, undefined, terminal);
  return withTextFlags({ kind: 'search', ...own, types: flags.type, tags: flags.tag }, flags, terminal);
}

function givenTextKeys(flags: SearchFlags): (typeof TEXT_FLAGS)[number][0][] {
  return TEXT_FLAGS.map(([key]) => key).filter((key) => flags[key] !== undefined);
}

/** Adds the prefixes and patterns to a search. The command itself tests those that do not fit. */
async function withTextFlags(base: Search, flags: SearchFlags, terminal: Terminal): Promise<SearchSelection> {
  const textKeys = givenTextKeys(flags);
  let search = base;
  const tests: Test[] = [];
  for (const key of textKeys) {
    const { filter, matches } = await selectionOf({ [key]: flags[key] }, undefined, terminal);
    if (matches !== undefined) tests.push(matches);
    if (filter === null || filter.kind === 'query') continue;
    const field = TEXT_FLAGS.find(([, kind]) => kind === filter.kind)?.[0] ?? key;
    // Repeated prefixes have become a pattern, but a search has room for only one.
    if (field !== key && textKeys.includes(field)) tests.push(hasPrefix(key, flags[key] ?? []));
    else search = { ...search, [field]: 'prefix' in filter ? filter.prefix : filter.pattern };
  }
  return { filter: search, ...(tests.length > 0 && { matches: (event) => tests.every((test) => test(event)) }) };
}

function hasPrefix(key: keyof FilterFlags, prefixes: readonly string[]): Test {
  return ({ streamId, type }) =>
    prefixes.some((prefix) => (key === 'streamPrefix' ? streamId : type).startsWith(prefix));
}

function timeOf(flag: string, text: string | undefined): { readonly createdAt: number } | undefined {
  return text === undefined ? undefined : { createdAt: eventTimeOf(flag, text) };
}

/** Returns what to say when the flags have selected no event. */
export function noMatchText({ data = [], metadata = [], where = [], whereMetadata = [] }: SearchFlags): string {
  const hasComma = [...data, ...metadata, ...where, ...whereMetadata].some((text) => /^[^="]*,.*[<>=]/u.test(text));
  const advice = `; a comma separates alternative keys, except in quotes: --where '"Weight, kg"=40'`;
  return `no event matches${hasComma ? advice : ''}\n`;
}

/** Warns if the flags may have selected other events in 0.5.0, for an export that may be so old. */
export function warnOfOldMeaning(path: string, flags: SearchFlags, terminal: Terminal): void {
  if (whereOf(flags)?.some(({ op }) => op === '!=') !== true) return;
  warningsTo(terminal)(
    `${path} may be from release 0.5.0, in which the operator != did not match objects and some lists, so the part that is already exported may lack events; to correct that, begin a new export`,
  );
}

function whereOf({ where = [], whereMetadata = [] }: SearchFlags): FieldCondition[] | undefined {
  const conditions = [...where, ...whereMetadata].map((text, at): FieldCondition => {
    const isOfData = at < where.length;
    const { keys, op, values, negated } = parseCondition(text, isOfData ? '--where' : '--where-metadata');
    return {
      ...(isOfData ? { data: keys } : { metadata: keys }),
      op,
      ...(op !== 'has' && { value: values }),
      not: negated,
    };
  });
  return conditions.length === 0 ? undefined : conditions;
}

/** Parses `key=value`. Everything after the first `=` is the value, as released programs expect. */
export function matchOf(flag: string, text: string): MetadataMatch {
  const equals = text.indexOf('=');
  if (equals < 1)
    throw new CommandFailure(
      `${flag}: "${text}" is not like customer.id=7; for other comparisons than =, search with --where`,
      EXIT.usage,
    );
  return { key: text.slice(0, equals).split(/, */u), value: text.slice(equals + 1) };
}
