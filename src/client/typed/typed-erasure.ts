/**
 * The erasures of a typed view, which also cover the former names of fields.
 *
 * Invariant: a former key is erased only in its own type. The server tests the same keys in all
 * selected events, so the erasure is refused if an event of another type has such a key.
 */
import { callOf, checkList, checkObject, checkText, invalid } from '../arguments.ts';
import { ERASE_MATCHING_KEYS } from '../erase-matching.ts';
import type { ErasedMatches, EraseMatchingOptions, EraseSelector } from '../erase-matching.ts';
import { ERASE_KEYS, eraseEventsRequest } from '../erasure.ts';
import type { EraseEventsOptions, Revisions } from '../erasure.ts';
import type { FieldsToErase } from '../erased-fields.ts';
import { StreamNotFoundError, StreamTombstonedError } from '../errors.ts';
import type { EventStream } from '../read/event-stream.ts';
import type { RecordedEvent } from '../read/recorded-event.ts';
import { checkField } from '../read/request-fields.ts';
import { dataOf } from './event-codec.ts';
import type { EventCodec } from './event-codec.ts';
import type { FormerNameTable } from './former-names.ts';
import { membersAt } from './json-members.ts';
import type { DomainEvent } from './typed-event.ts';
import type { UntypedClient } from './untyped-client.ts';

type Names = Pick<EventCodec<DomainEvent>, 'names' | 'queries'>;

/** Some keys of the data, and the further ones that stand for them in some type. */
interface Keys {
  readonly named: readonly string[];
  readonly former: readonly string[];
}

/** See `TypedClient.eraseMatching`. */
export async function eraseMatching(
  client: UntypedClient,
  codec: Names,
  given: EraseSelector,
  options: EraseMatchingOptions,
): Promise<ErasedMatches> {
  const call = callOf(options, ERASE_MATCHING_KEYS);
  checkObject(given, 'selector');
  if ('data' in given || 'metadata' in given) codec.queries.checkDeclared('selector');
  const match = 'data' in given ? checkField(given.data, 'selector.data') : null;
  const selected = keysOf(codec.names, match?.key ?? []);
  const selector = match === null ? given : { ...given, data: { ...match, key: [...match.key, ...selected.former] } };
  const { erased, widened } = withFormerFields(codec, options);
  const former = [...new Set([...selected.former, ...erased.former])];
  if (former.length > 0) {
    const trial = { ...call, dryRun: true, fields: { optional: { data: former } } };
    for (const { type, fields } of (await client.eraseMatching(selector, trial)).types ?? []) {
      const has = (key: string): boolean => fields.some(({ name, events }) => name === `data.${key}` && events > 0);
      checkOwner(codec.names, type, selected, has, 'selector.data.key');
      checkOwner(codec.names, type, erased, has, 'fields.data');
    }
  }
  return client.eraseMatching(selector, widened);
}

/** See `TypedClient.eraseEvents`. */
export async function eraseEvents(
  client: UntypedClient,
  codec: Names,
  [streamId, revisions]: readonly [string, readonly Revisions[] | 'all'],
  options: EraseEventsOptions,
): Promise<number> {
  const call = callOf(options, [...ERASE_KEYS, 'fields']);
  const { all, ranges } = eraseEventsRequest(streamId, revisions, options);
  const { erased, widened } = withFormerFields(codec, options);
  for await (const event of erased.former.length === 0 ? [] : readable(client.readStream(streamId, call))) {
    const { revision, type, erasedFields } = event;
    if (event.erased || (!all && !ranges.some(({ from, to }) => from <= revision && revision <= to))) continue;
    const has = (key: string): boolean =>
      erasedFields?.data.includes(key) !== true && membersAt(dataOf(event), key.split('.')).length > 0;
    checkOwner(codec.names, type, erased, has, 'fields.data');
  }
  return client.eraseEvents(streamId, revisions, widened);
}

/** A deleted stream has no readable events, but its removed ones can still be erased. */
async function* readable(read: EventStream): AsyncGenerator<RecordedEvent> {
  try {
    yield* read;
  } catch (error) {
    if (!(error instanceof StreamNotFoundError || error instanceof StreamTombstonedError)) throw error;
  }
}

/** A renamed field is optional, because a person may have events of only one shape. */
function withFormerFields<Options extends { readonly fields?: FieldsToErase }>(
  { names, queries }: Names,
  options: Options,
): { erased: Keys; widened: Options } {
  const { fields } = options;
  if (fields !== undefined) queries.checkDeclared('fields');
  const required = checkList(fields?.data ?? [], 'fields.data', checkText);
  const optional = checkList(fields?.optional?.data ?? [], 'fields.optional.data', checkText);
  const erased = keysOf(names, [...required, ...optional]);
  const data = required.filter((key) => keysOf(names, [key]).former.length === 0);
  if (erased.former.length === 0 && data.length === required.length) return { erased, widened: options };
  const others = [...erased.named, ...erased.former].filter((key) => !data.includes(key));
  return {
    erased,
    widened: { ...options, fields: { ...fields, data, optional: { ...fields?.optional, data: others } } },
  };
}

function keysOf(names: FormerNameTable, named: readonly string[]): Keys {
  const stored = names.all.flatMap(({ names: [type] }) => names.erasedKeys(type, named));
  return { named, former: [...new Set(stored)].filter((key) => !named.includes(key)) };
}

function checkOwner(
  names: FormerNameTable,
  type: string,
  keys: Keys,
  has: (key: string) => boolean,
  field: string,
): void {
  const own = names.erasedKeys(type, keys.named);
  const foreign = keys.former.find((key) => !own.includes(key) && has(key));
  if (foreign === undefined) return;
  const problem = `covers the former key "${foreign}" of a renamed field, but selected events of the type "${type}" have an unrelated field with that name; nothing was erased`;
  throw invalid(
    field,
    problem,
    `a list of fields that also names "${foreign}", to erase that field too, or a narrower selection of events`,
  );
}
