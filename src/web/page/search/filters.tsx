/**
 * The form of a search, and the source that its parameters in the URL stand for.
 *
 * Invariant: the URL has times in UTC, so a shared link selects the same events in every zone.
 */
import type { Ref, VNode } from 'preact';
import { useState } from 'preact/hooks';
import { errorMessage } from '../../../lib/error-message.ts';
import type { QueryParameters } from '../core/api.ts';
import { listText, parseList, parseTime, timeText } from '../core/format.ts';
import { useSession } from '../core/rights.ts';
import { go, link } from '../core/route.ts';
import type { Source } from '../events/read-events.ts';
import { Check, Field, valuesOf } from '../parts/form.tsx';
import { Help } from '../parts/text.tsx';
import { Conditions } from './conditions.tsx';
import { TypeField } from './type-field.tsx';

const TIMES = ['start', 'end'];
const CONDITIONS = ['prefix', 'type', 'tag', 'data', 'metadata', ...TIMES];
const HELP = {
  'state=paid': 'has exactly this value, in the same case',
  'state in new,paid': 'has one of these values',
  'amount==35': 'is this number, also if it is written 35.0',
  'amount>=100': 'is at least this number; times work too',
  'due between 2026-03-01 and 2026-03-31T23:59:59Z': 'is in this range',
  'has customer.email': 'exists; a dot leads into an object or a list',
  'not state=paid': 'has another value, or is missing',
};

/** Returns the conditions that the URL names. */
export function filterOf(params: URLSearchParams): Omit<Source, 'payloadBytesMax'> {
  return {
    where: filled(params, 'data'),
    whereMetadata: filled(params, 'metadata'),
    text: filled(params, 'text'),
    streamPrefix: params.get('prefix') ?? '',
    type: params.getAll('type'),
    tag: params.getAll('tag'),
    since: params.get('start') ?? '',
    before: params.get('end') ?? '',
    includeSystem: params.has('system'),
  };
}

/** Returns the parameters that begin a new search in the order that the user has chosen. */
export function firstPage(params: URLSearchParams): QueryParameters {
  return { order: params.get('order'), since: params.get('order') === 'oldest' && 0, to: null };
}

interface FiltersProps {
  params: URLSearchParams;
  form: Ref<HTMLFormElement>;
  /** The only stream to search. */
  stream: string | undefined;
}

/** Shows the form. On a phone, a button opens it, so that the results come first. */
export function Filters({ params, form, stream }: FiltersProps): VNode {
  const { administrator } = useSession();
  const [isOpen, setOpen] = useState(false);
  const system = params.has('system');
  const applied = CONDITIONS.flatMap((name) => filled(params, name)).length;
  const onSubmit = (event: SubmitEvent): void => {
    event.preventDefault();
    const typed = typedFilter(event.target as HTMLFormElement);
    if (typed === null) return;
    setOpen(false);
    go(
      link(stream === undefined ? 'events' : 'stream', {
        name: stream,
        text: params.get('text'),
        ...typed,
        ...firstPage(params),
      }),
    );
  };
  return (
    <>
      <button class="fold" aria-expanded={isOpen} onClick={() => setOpen(!isOpen)}>
        Conditions and columns{applied > 0 && ` (${applied})`}
      </button>
      <form class="question" role="search" ref={form} onSubmit={onSubmit} onFocusIn={() => setOpen(true)} noValidate>
        {stream === undefined && <Field label="Stream begins with" name="prefix" value={params.get('prefix') ?? ''} />}
        <TypeField value={listText(params.getAll('type'))} includeSystem={system} />
        <Field
          label="Appended since"
          name="start"
          placeholder="2026-08-01"
          value={timeText(params.get('start') ?? '')}
        />
        <Field
          label="Appended before"
          name="end"
          placeholder="2026-09-01 12:00"
          value={timeText(params.get('end') ?? '')}
        />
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
          <Help title="How to write conditions" of={HELP} />
          {administrator && stream === undefined && (
            <Check key={system} name="system" checked={system}>
              System streams
            </Check>
          )}
          <button>Filter</button>
        </div>
      </form>
    </>
  );
}

/**
 * Applies what the user has typed, and returns whether it is valid. An unchanged filter is not
 * submitted, so that the list keeps its page and its order.
 */
export function submitIfChanged(form: HTMLFormElement, params: URLSearchParams): boolean {
  const typed = typedFilter(form);
  if (typed === null) return false;
  const applied = Object.fromEntries(Object.keys(typed).map((name) => [name, params.getAll(name)]));
  if (link('', typed) !== link('', applied)) form.requestSubmit();
  return true;
}

/** Returns null if a time is invalid. The browser then shows the error at its field. */
function typedFilter(form: HTMLFormElement): QueryParameters | null {
  const data = new FormData(form);
  const values = valuesOf(data);
  const times: string[] = [];
  for (const name of TIMES) {
    const input = form.elements.namedItem(name) as HTMLInputElement;
    try {
      const time = input.value.trim() && parseTime(input.value.trim());
      if (Date.parse(time) <= Date.parse(times[0] ?? ''))
        throw new Error('The end time must be later than the start time.');
      times.push(time);
      input.setCustomValidity('');
    } catch (error) {
      input.setCustomValidity(errorMessage(error));
    }
  }
  if (!form.reportValidity()) return null;
  return {
    prefix: values('prefix'),
    type: parseList(values('type')),
    tag: parseList(values('tag')),
    data: filled(data, 'data'),
    metadata: filled(data, 'metadata'),
    start: times[0],
    end: times[1],
    column: parseList(values('column')),
    system: values('system') !== '',
  };
}

function filled(values: FormData | URLSearchParams, name: string): string[] {
  return values.getAll(name).filter((value): value is string => typeof value === 'string' && value.trim() !== '');
}
