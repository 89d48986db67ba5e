/**
 * The events of the whole store, filtered by stream, type and tags.
 */
import type { VNode } from 'preact';
import { listText, parseList } from '../core/format.ts';
import { useSession } from '../core/rights.ts';
import { go, link } from '../core/route.ts';
import type { Route } from '../core/route.ts';
import { CommandButton } from '../parts/copy.tsx';
import { Check, Field, valuesOf } from '../parts/form.tsx';
import { Heading } from '../parts/heading.tsx';
import { Empty } from '../parts/states.tsx';
import { FirstAppend } from './append.tsx';
import { eventColumns, PREVIEW_BYTES } from './event-cells.tsx';
import { EventList, listCommand } from './event-list.tsx';
import { hasQuery } from './read-events.ts';

/** Shows the events of the whole store, with the filter that the URL names. */
export function AllEvents({ params }: Route): VNode {
  const { administrator } = useSession();
  const source = {
    streamPrefix: params.get('prefix') ?? '',
    type: params.getAll('type'),
    tag: params.getAll('tag'),
    includeSystem: params.has('system'),
    payloadBytesMax: PREVIEW_BYTES,
  };
  const isFiltered = hasQuery(source) || source.streamPrefix !== '';
  const onSubmit = (event: SubmitEvent): void => {
    event.preventDefault();
    const values = valuesOf(new FormData(event.target as HTMLFormElement));
    const type = parseList(values('type'));
    const tag = parseList(values('tag'));
    go(link('events', { prefix: values('prefix'), type, tag, system: values('system') !== '' }));
  };
  return (
    <>
      <Heading title="All events">
        <CommandButton command={listCommand(source, params)}>
          {hasQuery(source) && source.streamPrefix !== '' && (
            <p>The CLI cannot combine a stream prefix with types and tags, so it shows those of all streams.</p>
          )}
        </CommandButton>
      </Heading>
      <form class="filters" role="search" onSubmit={onSubmit}>
        <Field label="Stream begins with" name="prefix" value={source.streamPrefix} />
        <Field label="Any of these types" name="type" value={listText(source.type)} />
        <Field label="All of these tags" name="tag" value={listText(source.tag)} />
        {administrator && (
          <Check key={source.includeSystem} name="system" checked={source.includeSystem}>
            System streams
          </Check>
        )}
        <button>Filter</button>
      </form>
      <EventList source={source} params={params} columns={eventColumns('position')}>
        {isFiltered ? (
          <Empty title="No event matches">
            <p>
              Types and tags must match exactly; separate several by commas.{' '}
              <a href={link('events')}>Show all events</a>
            </p>
          </Empty>
        ) : (
          <FirstAppend title="There are no events yet" />
        )}
      </EventList>
    </>
  );
}
