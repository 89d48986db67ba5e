/**
 * The streams and the business processes whose names contain the text of a search, and the event
 * that has it as its id.
 */
import type { VNode } from 'preact';
import { get, unless } from '../core/api.ts';
import { link } from '../core/route.ts';
import type { StoredEvent, StreamPageJson } from '../core/shapes.ts';
import { useLoad } from '../core/use-load.ts';
import { eventLink, Marked } from '../events/event-cells.tsx';
import { contains } from '../events/event-text.ts';
import { readPage } from '../events/read-events.ts';
import { correlationIds, PAYLOAD_BYTES, UUID } from './correlation.ts';

const LINKS_MAX = 6;
const POLL_MILLIS = 5_000;

/** Links to what the results name. What an index finds need not wait for the scan. */
export function Shortcuts({ text, events }: { text: string; events: readonly StoredEvent[] }): VNode {
  // The text may be too long for a stream id.
  const load = (signal: AbortSignal): Promise<StreamPageJson | null> =>
    get<StreamPageJson>('streams', { prefix: text, pageSize: LINKS_MAX + 1 }, signal).catch(unless('INVALID_ARGUMENT'));
  const listed = useLoad(load, text, POLL_MILLIS).value?.streams ?? [];
  const indexed = useLoad((signal) => findById(text, signal), text, POLL_MILLIS).value ?? [];
  const own = indexed.find(({ id }) => id === text.toLowerCase());
  const links = (label: string, all: readonly string[], addressOf: (name: string) => string): VNode | false => {
    const names = [...new Set(all)].filter((name) => contains(name, text));
    return (
      names.length > 0 && (
        <div role="group" aria-label={label}>
          <span class="note">{label}</span>
          {names.slice(0, LINKS_MAX).map((name) => (
            <a key={name} class="chip" href={addressOf(name)}>
              <Marked text={name} sought={text} />
            </a>
          ))}
          {names.length > LINKS_MAX && <span class="note">and more</span>}
        </div>
      )
    );
  };
  const streams = [...listed, ...events].map(({ streamId }) => streamId);
  return (
    <div class="shortcuts">
      {own && links('Event', [own.id], () => eventLink(own))}
      {links('Streams', streams, (name) => link('stream', { name }))}
      {links('Timelines', [...indexed, ...events].flatMap(correlationIds), (name) => link('timeline', { name }))}
    </div>
  );
}

/** For a UUID, returns the newest event with this correlation id, and the newest with this id. */
async function findById(text: string, signal: AbortSignal): Promise<StoredEvent[]> {
  const conditions = UUID.test(text) ? [{ correlationId: text }, { eventId: text }] : [];
  const query = { direction: 'backwards', limit: 1 };
  const pages = await Promise.all(
    conditions.map((one) => readPage({ ...one, payloadBytesMax: PAYLOAD_BYTES }, undefined, query, signal)),
  );
  return pages.flatMap(({ events }) => events);
}
