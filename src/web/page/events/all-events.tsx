/**
 * The events of the whole store, filtered by stream, type, tags, fields and the search box.
 */
import type { Ref, VNode } from 'preact';
import { useLayoutEffect, useRef, useState } from 'preact/hooks';
import { KiB } from '../../../lib/sizes.ts';
import type { QueryParameters } from '../core/api.ts';
import { listText, parseList } from '../core/format.ts';
import { useSession } from '../core/rights.ts';
import { currentRoute, go, link } from '../core/route.ts';
import type { PageRoute } from '../core/route.ts';
import { CommandButton } from '../parts/copy.tsx';
import { Dialog } from '../parts/dialog.tsx';
import { Check, Field, valuesOf } from '../parts/form.tsx';
import { Heading } from '../parts/heading.tsx';
import { Empty } from '../parts/states.tsx';
import { Conditions } from '../search/conditions.tsx';
import { fieldsOf } from '../search/fields.ts';
import { SaveResults } from '../search/save-results.tsx';
import { ScanStatus, useScan } from '../search/scan.tsx';
import { Shortcuts } from '../search/shortcuts.tsx';
import { TypeField } from '../search/type-field.tsx';
import { Warnings } from '../search/warnings.tsx';
import { FirstAppend } from './append.tsx';
import { eventColumns, PREVIEW_BYTES } from './event-cells.tsx';
import { EventList, listCommand } from './event-list.tsx';
import type { Shown } from './event-window.ts';
import { isFiltered } from './read-events.ts';

/** A row can show the match of a search if it lies within this many bytes. */
const SEARCHED_BYTES = 16 * KiB;
/** A row can show the fields of a payload of up to this many bytes. */
const FIELD_BYTES = 256 * KiB;

/** Shows the events of the whole store, with the filter that the URL names. */
export function AllEvents({ params }: PageRoute): VNode {
  const text = params.get('text') ?? '';
  const fields = fieldsOf(params);
  const previewBytes = text === '' ? PREVIEW_BYTES : SEARCHED_BYTES;
  const source = {
    where: filled(params, 'data'),
    whereMetadata: filled(params, 'metadata'),
    text: text === '' ? [] : [text],
    streamPrefix: params.get('prefix') ?? '',
    type: params.getAll('type'),
    tag: params.getAll('tag'),
    includeSystem: params.has('system'),
    payloadBytesMax: fields.length > 0 ? FIELD_BYTES : previewBytes,
  };
  const count = useScan(source);
  const [isSaving, setSaving] = useState(false);
  const [wantsCount, setWantsCount] = useState(false);
  const form = useRef<HTMLFormElement>(null);
  const applyTypedFilter = (): void => submitIfChanged(form.current as HTMLFormElement, params);
  const withTypedFilter = (begin: (value: true) => void) => (): void => {
    applyTypedFilter();
    begin(true);
  };
  useLayoutEffect(() => {
    // A new filter ends a count, so the count waits until this view has the filter of the URL.
    if (!wantsCount || params.toString() !== currentRoute().params.toString()) return;
    setWantsCount(false);
    count.start('events/count', {});
  });
  const summary = (shown: Shown | undefined): VNode => {
    // A count has searched the whole store, and the list only as far as its page reaches.
    const counted = count.state?.status === 'done' ? count.state : null;
    const beginsAtEnd = !params.get('to') && Number(params.get('since')) === 0;
    const isEmpty = beginsAtEnd && shown?.progress === null && shown.events.length === 0;
    return (
      <>
        <Warnings findings={(counted ?? shown)?.findings} advice={shown?.advice} isEmpty={isEmpty} />
        {text !== '' && <Shortcuts text={text} events={shown?.events ?? []} />}
      </>
    );
  };
  return (
    <>
      <Heading title={text === '' ? 'All events' : `Search for “${text}”`}>
        <button onClick={count.isRunning ? count.cancel : withTypedFilter(setWantsCount)}>
          {count.isRunning ? 'Cancel' : 'Count'}
        </button>
        <button onClick={withTypedFilter(setSaving)}>Save results</button>
        <CommandButton command={listCommand(source, params)} onOpen={applyTypedFilter} />
      </Heading>
      {isSaving && (
        <Dialog title="Save the results" onClose={() => setSaving(false)}>
          <SaveResults source={source} fields={fields} />
        </Dialog>
      )}
      <Filters params={params} form={form} />
      <ScanStatus of={count} done="counted" />
      <EventList source={source} params={params} columns={eventColumns('position', text, fields)} summary={summary}>
        {isFiltered(source) ? <NoMatch text={text} /> : <FirstAppend title="There are no events yet" />}
      </EventList>
    </>
  );
}

function NoMatch({ text }: { text: string }): VNode {
  return (
    <Empty title="No event matches">
      <p>
        {text === ''
          ? 'Types, tags and keys must match exactly. Commas separate several of them, so put a key that has a comma in double quotes.'
          : 'The search covers the stream, type, tags, data, metadata and whole id of the events that you may read.'}{' '}
        <a href={link('events')}>Show all events</a>
      </p>
    </Empty>
  );
}

function Filters({ params, form }: { params: URLSearchParams; form: Ref<HTMLFormElement> }): VNode {
  const { administrator } = useSession();
  const system = params.has('system');
  const onSubmit = (event: SubmitEvent): void => {
    event.preventDefault();
    go(link('events', { text: params.get('text'), ...typedFilter(event.target as HTMLFormElement) }));
  };
  return (
    <form class="question" role="search" ref={form} onSubmit={onSubmit}>
      <Field label="Stream begins with" name="prefix" value={params.get('prefix') ?? ''} />
      <TypeField value={listText(params.getAll('type'))} includeSystem={system} />
      <Field label="All of these tags" name="tag" value={listText(params.getAll('tag'))} />
      <Conditions label="Data meets" name="data" placeholder="amount>=100" of={filled(params, 'data')} />
      <Conditions label="Metadata meets" name="metadata" placeholder="has userId" of={filled(params, 'metadata')} />
      <Field
        label="More columns"
        name="column"
        placeholder="items.sku, metadata:userId"
        value={listText(params.getAll('column'))}
      />
      <div class="submit">
        {administrator && (
          <Check key={system} name="system" checked={system}>
            System streams
          </Check>
        )}
        <button>Filter</button>
      </div>
    </form>
  );
}

/** An unchanged filter is not submitted, so that the list keeps its page and its order. */
function submitIfChanged(form: HTMLFormElement, params: URLSearchParams): void {
  const typed = typedFilter(form);
  const applied = Object.fromEntries(Object.keys(typed).map((name) => [name, params.getAll(name)]));
  if (link('events', typed) !== link('events', applied)) form.requestSubmit();
}

function typedFilter(form: HTMLFormElement): QueryParameters {
  const data = new FormData(form);
  const values = valuesOf(data);
  return {
    prefix: values('prefix'),
    type: parseList(values('type')),
    tag: parseList(values('tag')),
    data: filled(data, 'data'),
    metadata: filled(data, 'metadata'),
    column: parseList(values('column')),
    system: values('system') !== '',
  };
}

function filled(values: FormData | URLSearchParams, name: string): string[] {
  return values.getAll(name).filter((value): value is string => typeof value === 'string' && value.trim() !== '');
}
