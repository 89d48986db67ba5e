/**
 * The parts of an event in a table. A stream, type or tag is a link to its other events.
 */
import type { VNode } from 'preact';
import { grouped, size } from '../core/format.ts';
import { here, link } from '../core/route.ts';
import type { StoredEvent } from '../core/shapes.ts';
import type { Column } from '../parts/table.tsx';
import { Badge, Text, Time } from '../parts/text.tsx';

/** How much of an event's data a row shows. */
export const PREVIEW_BYTES = 160;
const TAGS_MAX = 3;

/** Returns the address that opens an event over the current view. */
export function eventLink({ streamId, revision }: StoredEvent): string {
  return here({ stream: streamId, revision });
}

/** A link to a stream. */
export function StreamLink({ name }: { name: string }): VNode {
  return (
    <a href={link('stream', { name })}>
      <Text of={name} />
    </a>
  );
}

/** A link to all events of this event's type. */
export function TypeLink({ event: { type, streamId } }: { event: StoredEvent }): VNode {
  return (
    <a class="type" href={link('events', { type, system: streamId.startsWith('$') })}>
      <Text of={type} />
    </a>
  );
}

/** A link for each tag, to all events that have it. */
export function TagLinks({ tags }: { tags: readonly string[] }): VNode {
  return (
    <span class="chips">
      {tags.map((tag) => (
        <a class="chip" href={link('events', { tag })}>
          <Text of={tag} />
        </a>
      ))}
    </span>
  );
}

/** Returns the columns for the events of a stream, or for those of the whole store. */
export function eventColumns(place: 'revision' | 'position'): Column<StoredEvent>[] {
  return [
    [
      place === 'revision' ? 'Revision' : 'Position',
      (event) => <a href={eventLink(event)}>{grouped(event[place])}</a>,
      'place',
    ],
    ['Time', ({ createdAt }) => <Time of={createdAt} />, 'time'],
    place === 'position' && ['Stream', ({ streamId }) => <StreamLink name={streamId} />, 'name'],
    ['Type', (event) => <TypeLink event={event} />, 'name'],
    [
      'Tags',
      ({ tags }) => [
        <TagLinks tags={tags.slice(0, TAGS_MAX)} />,
        tags.length > TAGS_MAX && ` +${tags.length - TAGS_MAX}`,
      ],
      'tags',
    ],
    ['Data', (event) => <Preview event={event} />, 'preview'],
  ];
}

function Preview({ event }: { event: StoredEvent }): VNode {
  const { erased, dataText, dataBase64, dataBytes } = event;
  if (erased) return <Badge>erased</Badge>;
  const text =
    dataBase64 === undefined
      ? (dataText ?? '').replace(/\s+/g, ' ')
      : `binary, ${size(dataBytes ?? atob(dataBase64).length)}`;
  if (text.trim() === '') return <span class="note">{dataText === undefined ? 'no data' : 'blank'}</span>;
  return (
    <a href={eventLink(event)} tabIndex={-1}>
      <Text of={dataText !== undefined && dataBytes !== undefined ? `${text}…` : text} />
    </a>
  );
}
