/**
 * The streams of a user who reads by the default ACL alone. Listings and searches need the right
 * to `$all`, so such a user names a stream, a category or a type.
 */
import type { VNode } from 'preact';
import { get } from '../core/api.ts';
import { go, here, link } from '../core/route.ts';
import type { PageRoute } from '../core/route.ts';
import type { EventPage } from '../core/shapes.ts';
import { useLoad } from '../core/use-load.ts';
import { eventColumns, PREVIEW_BYTES } from '../events/event-cells.tsx';
import { EventTable } from '../events/event-table.tsx';
import { CHECK_MILLIS } from '../events/event-window.ts';
import { PAGE_EVENTS } from '../events/read-events.ts';
import { Field, Select, valuesOf } from '../parts/form.tsx';
import { Heading } from '../parts/heading.tsx';
import { Await, Empty } from '../parts/states.tsx';
import { Pager, PagerBelow } from '../parts/table.tsx';

const KINDS = { stream: 'A stream', category: 'A category', type: 'An event type' };

/** Asks for a name, and shows the events of the category or type that the URL names. */
export function OpenByName({ params }: PageRoute): VNode {
  const kind = ['category', 'type'].find((one) => params.has(one));
  const name = params.get(kind ?? '') ?? '';
  const onSubmit = (event: SubmitEvent): void => {
    event.preventDefault();
    const values = valuesOf(new FormData(event.target as HTMLFormElement));
    const typed = values('name');
    go(values('kind') === 'stream' ? link('stream', { name: typed }) : link('streams', { [values('kind')]: typed }));
  };
  const filter = kind === 'type' ? { type: name } : { streamPrefix: `${name}-` };
  return (
    <>
      <Heading title="Streams" />
      <form class="filters" onSubmit={onSubmit}>
        <Select label="Show" name="kind" options={KINDS} value={kind} />
        <Field label="Name" name="name" value={name} required />
        <button>Open</button>
      </form>
      {kind === undefined ? (
        <Empty title="Open a stream by its name">
          <p>To list or search streams, you need the right to read $all, or a role that may read.</p>
        </Empty>
      ) : (
        <Events filter={filter} to={params.get('to')} />
      )}
    </>
  );
}

function Events({ filter, to }: { filter: object; to: string | null }): VNode {
  const page = { direction: 'backwards', fromPosition: to, limit: PAGE_EVENTS };
  const query = { ...filter, ...page, payloads: 'text', payloadBytesMax: PREVIEW_BYTES };
  const loaded = useLoad((signal) => get<EventPage>('events', query, signal), query, CHECK_MILLIS);
  const pagesAround = (next?: number): Record<string, string | false> => ({
    Newest: to !== null && here({ to: null }),
    Older: next !== undefined && here({ to: next }),
  });
  return (
    <Await on={loaded}>
      {({ events, next }) => (
        <>
          <Pager to={pagesAround(next)} />
          {events.length === 0 ? (
            <Empty title="There are no events here that you may read" />
          ) : (
            <EventTable label="Events" rows={events} columns={eventColumns('position')} />
          )}
          <PagerBelow rows={events.length} to={pagesAround(next)} />
        </>
      )}
    </Await>
  );
}
