/**
 * Offers the event types of the store as filters. Listing them may scan the store, so it runs
 * only while the list is open.
 */
import type { VNode } from 'preact';
import { useState } from 'preact/hooks';
import { get } from '../core/api.ts';
import { here } from '../core/route.ts';
import type { EventPage, StoredEvent } from '../core/shapes.ts';
import { useFeed } from '../core/use-load.ts';
import { eventLink, EventTime } from '../events/event-cells.tsx';
import { onlyIn, SEARCH_MILLIS } from '../events/read-events.ts';
import { Await } from '../parts/states.tsx';
import { Text } from '../parts/text.tsx';

const TYPES_MAX = 1000;
/** Each request finds the frequent types again, so it needs time to get beyond them. */
const SEARCH_MILLIS_MAX = 5000;

/** A closed list of the types, each with a link to its newest event. */
export function TypeChoice({ includeSystem }: { includeSystem: boolean }): VNode {
  const [isOpen, setOpen] = useState(false);
  return (
    <details class="types" onToggle={(event) => setOpen(event.currentTarget.open)}>
      <summary>Event types</summary>
      {isOpen && <Types includeSystem={includeSystem} />}
    </details>
  );
}

function Types({ includeSystem }: { includeSystem: boolean }): VNode {
  const loaded = useFeed<{ events: StoredEvent[]; note: string }>(async (signal, show) => {
    const newest = new Map<string, StoredEvent>();
    const query = { includeSystem, searchMillis: SEARCH_MILLIS, payloadBytesMax: 0 };
    let page: EventPage = { events: [] };
    do {
      page = await get<EventPage>('event-types', { ...query, fromPosition: page.next, ...onlyIn(page.store) }, signal);
      query.searchMillis = Math.min(4 * query.searchMillis, SEARCH_MILLIS_MAX);
      for (const event of page.events)
        if (newest.size < TYPES_MAX && !newest.has(event.type)) newest.set(event.type, event);
      const progress = page.next === undefined ? '' : 'Searching older events…';
      const rest = newest.size < TYPES_MAX ? progress : 'The command “graveyar types” lists all.';
      show({ events: [...newest.values()], note: `${newest.size} found. ${rest}` });
    } while (page.next !== undefined && newest.size < TYPES_MAX);
  }, includeSystem);
  const item = (event: StoredEvent): VNode => (
    <li key={event.type}>
      <a class="type" href={here({ type: event.type, to: null, since: null })}>
        <Text of={event.type} />
      </a>{' '}
      <a class="note" href={eventLink(event)}>
        newest: <EventTime of={event.createdAt} />
      </a>
    </li>
  );
  return (
    <Await on={loaded}>
      {({ events, note }) => (
        <>
          <ul>{events.map(item)}</ul>
          <p class="note">{note}</p>
        </>
      )}
    </Await>
  );
}
