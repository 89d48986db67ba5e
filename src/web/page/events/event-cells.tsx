/**
 * The parts of an event in a table. A stream, type or tag is a link to its other events.
 */
import type { VNode } from 'preact';
import { useMemo } from 'preact/hooks';
import { isNumber } from '../../../domain/query/near-value.ts';
import { printable } from '../../../lib/text/printable.ts';
import { grouped, size } from '../core/format.ts';
import { here, link } from '../core/route.ts';
import type { StoredEvent } from '../core/shapes.ts';
import type { Column } from '../parts/table.tsx';
import { Badge } from '../parts/text.tsx';
import { columnName, fieldText } from '../search/fields.ts';
import type { EventField } from '../search/fields.ts';
import { nowMillis } from '../time.ts';
import { contains, exactTime, excerpt, relativeTime, splitAt } from './event-text.ts';

/** How much of an event's data a row shows. */
export const PREVIEW_BYTES = 240;
export const TIME_ZONE = new Intl.DateTimeFormat().resolvedOptions().timeZone;
export const TIME_TITLE = `Time (${TIME_ZONE})`;
const TAGS_MAX = 2;

/** The text of the search, which is marked wherever it occurs. */
interface Sought {
  sought?: string;
}

/** Returns the address that opens an event over the current view. */
export function eventLink({ streamId, revision }: StoredEvent): string {
  return here({ stream: streamId, revision });
}

/** Like `Text`, but with the matches of a search marked. */
export function Marked({ text, sought = '' }: { text: string } & Sought): VNode {
  const parts = splitAt(text, sought).map(printable);
  return <bdi>{parts.map((part, at) => (at % 2 === 0 ? part : <mark>{part}</mark>))}</bdi>;
}

export function StreamLink({ name, sought = '' }: { name: string } & Sought): VNode {
  return (
    <a href={link('stream', { name })} title={printable(name)}>
      <Marked text={name} sought={sought} />
    </a>
  );
}

/** A link to all events of this event's type. */
export function TypeLink({ event: { type, streamId }, sought = '' }: { event: StoredEvent } & Sought): VNode {
  return (
    <a class="type" href={link('events', { type, system: streamId.startsWith('$') })} title={printable(type)}>
      <Marked text={type} sought={sought} />
    </a>
  );
}

/** A link for each tag, to all events that have it. */
export function TagLinks({
  tags,
  sought = '',
  max = Infinity,
}: { tags: readonly string[]; max?: number } & Sought): VNode {
  return (
    <span class="chips">
      {tags.slice(0, max).map((tag) => (
        <a class="chip" href={link('events', { tag })} title={printable(tag)}>
          <Marked text={tag} sought={sought} />
        </a>
      ))}
      {tags.length > max && <span class="note">+{tags.length - max}</span>}
    </span>
  );
}

/** A time with its milliseconds, and how long ago it was. */
export function EventTime({ of, zone }: { of: string; zone?: string }): VNode {
  return (
    <>
      <time dateTime={of} title={of}>
        {exactTime(of)} {zone}
      </time>{' '}
      <span class="note">{relativeTime(of, nowMillis())}</span>
    </>
  );
}

/**
 * Returns the columns for the events of a stream, or for those of the whole store. Fields that the
 * user has chosen take the place of the tags and the raw data, unless those show a sought text.
 */
export function eventColumns(
  place: 'revision' | 'position',
  sought = '',
  fields: readonly EventField[] = [],
  areChosen = false,
): Column<StoredEvent>[] {
  const showsAll = !areChosen || sought !== '';
  return [
    [
      place === 'revision' ? 'Revision' : 'Position',
      (event) => <a href={eventLink(event)}>{grouped(event[place])}</a>,
      'place',
    ],
    ['Type', (event) => <TypeLink event={event} sought={sought} />, 'name'],
    place === 'position' && ['Stream', ({ streamId }) => <StreamLink name={streamId} sought={sought} />, 'name stream'],
    ...fields.map((field): Column<StoredEvent> => [
      printable(columnName(field)),
      (event) => <FieldValue event={event} field={field} sought={sought} />,
      'value',
    ]),
    showsAll && ['Tags', ({ tags }) => <TagLinks tags={tags} sought={sought} max={TAGS_MAX} />, 'tags'],
    showsAll && ['Data', (event) => <Preview event={event} sought={sought} />, 'preview'],
    [TIME_TITLE, ({ createdAt }) => <EventTime of={createdAt} />, 'when'],
  ];
}

function FieldValue({ event, field, sought = '' }: { event: StoredEvent; field: EventField } & Sought): VNode {
  const value = useMemo(() => fieldText(event, field), [event, field.part, field.key]);
  const isCut = event[`${field.part}Bytes`] !== undefined;
  if (event.erased) return <Badge>erased</Badge>;
  if (isWithheld(event)) return <Badge>fields erased</Badge>;
  if (value === null) return <span class="note">{isCut ? 'large event: open it' : '–'}</span>;
  const text = excerpt(value, sought, false);
  return (
    <span class={isNumber(value) ? 'digits' : 'words'} title={printable(text)}>
      <Marked text={text} sought={sought} />
    </span>
  );
}

/** A row drops its payloads when it learns of an erasure. Opening the event shows what is left. */
function isWithheld({ erasedFields, dataText, dataBase64, metadataText }: StoredEvent): boolean {
  return erasedFields !== undefined && !dataText && !dataBase64 && !metadataText;
}

/** One line of the data, or of the id or the metadata if only that explains a match. */
export function Preview({ event, sought = '' }: { event: StoredEvent } & Sought): VNode {
  const { erased, dataText = '', dataBase64, dataBytes, metadataText = '' } = event;
  if (erased) return <Badge>erased</Badge>;
  if (isWithheld(event)) return <Badge>fields erased</Badge>;
  const isExplained = [dataText, event.streamId, event.type, ...event.tags].some((part) => contains(part, sought));
  let text = excerpt(dataText, sought, dataBytes !== undefined).trim() || (dataText === '' ? 'no data' : 'blank');
  if (dataBase64 !== undefined) text = `binary, ${size(dataBytes ?? atob(dataBase64).length)}`;
  if (event.id === sought.toLowerCase()) text = `id: ${event.id} ${text}`;
  else if (!isExplained && contains(metadataText, sought)) text = `metadata: ${excerpt(metadataText, sought, false)}`;
  return (
    <div class="excerpt">
      <Marked text={text} sought={sought} />
    </div>
  );
}
