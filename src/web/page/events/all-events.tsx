/**
 * The events of the whole store, filtered by stream, type, tags, data and the search box.
 */
import type { VNode } from 'preact';
import { listText, parseList } from '../core/format.ts';
import { useSession } from '../core/rights.ts';
import { go, link } from '../core/route.ts';
import type { PageRoute } from '../core/route.ts';
import { CommandButton } from '../parts/copy.tsx';
import { Check, Field, valuesOf } from '../parts/form.tsx';
import { Heading } from '../parts/heading.tsx';
import { Empty } from '../parts/states.tsx';
import { Shortcuts } from '../search/shortcuts.tsx';
import { TypeChoice } from '../search/type-choice.tsx';
import { FirstAppend } from './append.tsx';
import { eventColumns, PREVIEW_BYTES } from './event-cells.tsx';
import { EventList, listCommand } from './event-list.tsx';
import { isFiltered } from './read-events.ts';

/** A row can show the match of a search if it lies within this many bytes. */
const SEARCHED_BYTES = 16 * 1024;

/** Shows the events of the whole store, with the filter that the URL names. */
export function AllEvents({ params }: PageRoute): VNode {
  const { administrator } = useSession();
  const text = params.get('text') ?? '';
  const data = params.get('data') ?? '';
  const source = {
    where: data,
    text: text === '' ? [] : [text],
    streamPrefix: params.get('prefix') ?? '',
    type: params.getAll('type'),
    tag: params.getAll('tag'),
    includeSystem: params.has('system'),
    payloadBytesMax: text === '' ? PREVIEW_BYTES : SEARCHED_BYTES,
  };
  const onSubmit = (event: SubmitEvent): void => {
    event.preventDefault();
    const values = valuesOf(new FormData(event.target as HTMLFormElement));
    const type = parseList(values('type'));
    const tag = parseList(values('tag'));
    go(
      link('events', {
        text,
        prefix: values('prefix'),
        type,
        tag,
        data: values('data'),
        system: values('system') !== '',
      }),
    );
  };
  return (
    <>
      <Heading title={text === '' ? 'All events' : `Search for “${text}”`}>
        <CommandButton command={listCommand(source, params)} />
      </Heading>
      <form class="filters" role="search" onSubmit={onSubmit}>
        <Field label="Stream begins with" name="prefix" value={source.streamPrefix} />
        <Field label="Any of these types" name="type" value={listText(source.type)} />
        <Field label="All of these tags" name="tag" value={listText(source.tag)} />
        <Field label="Data meets" placeholder="amount>=100" name="data" value={data} />
        {administrator && (
          <Check key={source.includeSystem} name="system" checked={source.includeSystem}>
            System streams
          </Check>
        )}
        <button>Filter</button>
      </form>
      <TypeChoice includeSystem={source.includeSystem} />
      <EventList
        source={source}
        params={params}
        columns={eventColumns('position', text)}
        summary={(events) => text !== '' && <Shortcuts text={text} events={events} />}
      >
        {isFiltered(source) ? (
          <Empty title="No event matches">
            <p>
              {text === ''
                ? 'Types, tags and keys must match exactly. Commas separate several of them, so put a key that has a comma in double quotes.'
                : 'The search covers the stream, type, tags, data, metadata and whole id of the events that you may read.'}{' '}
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
