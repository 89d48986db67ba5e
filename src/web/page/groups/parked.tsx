/**
 * The parked events of a consumer group: their list, their reasons, and the actions on them.
 */
import type { VNode } from 'preact';
import { useState } from 'preact/hooks';
import { counted } from '../../../lib/text/quantities.ts';
import { get, send } from '../core/api.ts';
import { grouped } from '../core/format.ts';
import { useSession } from '../core/rights.ts';
import { go, here } from '../core/route.ts';
import type { Group, StoredEvent } from '../core/shapes.ts';
import { useLoad } from '../core/use-load.ts';
import { eventLink } from '../events/event-cells.tsx';
import { Action } from '../parts/dialog.tsx';
import { Check, Field, Form } from '../parts/form.tsx';
import type { Values } from '../parts/form.tsx';
import { Await, Empty } from '../parts/states.tsx';
import { Pager, Table } from '../parts/table.tsx';
import { Text, Time } from '../parts/text.tsx';

/**
 * Parked events are polled rarely, because the server reads them in full. When their number
 * changes, they are loaded at once.
 */
const PARKED_POLL_MILLIS = 10_000;
const FILTERS = Object.entries({ stream: 'Stream', type: 'Type', reason: 'Reason contains' });
const PAGE_EVENTS = 50;

interface Parked {
  readonly id: number;
  readonly event?: StoredEvent;
  readonly attempts: number;
  readonly reason: string;
  readonly parkedAt: string;
}

/** The conditions by their names. Undefined: there are none. */
type Conditions = Readonly<Record<string, string>> | undefined;

interface Matches {
  readonly events: readonly Parked[];
  readonly reasons: readonly { readonly reason: string; readonly count: number }[];
  readonly next?: number;
}

/** Shows the parked events that the URL selects. */
export function ParkedEvents({ group, params }: { group: Group; params: URLSearchParams }): VNode {
  const mayChange = useSession().mayChange(group);
  const after = params.get('after');
  const given = FILTERS.map(([name]) => [name, params.get(name) ?? ''] as const).filter(([, text]) => text !== '');
  const filter = given.length === 0 ? undefined : Object.fromEntries(given);
  const loaded = useLoad(
    (signal) => loadParked(group.name, filter, after, signal),
    // A filter may have to read all parked events, so it is not repeated unasked.
    [group.name, after, filter ?? group.parked],
    filter === undefined ? PARKED_POLL_MILLIS : undefined,
  );
  const none = `No ${after === null ? '' : 'further '}${filter === undefined ? '' : 'such '}event is parked`;
  return (
    <>
      <div class="heading">
        <h2>Parked events</h2>
        {mayChange && group.parked > 0 && <Settle group={group} filter={filter} />}
      </div>
      {(group.parked > 0 || filter !== undefined) && <ParkedSearch group={group.name} filter={filter} />}
      <Await on={loaded}>
        {({ events, more }) => [
          events.length === 0 ? (
            <Empty title={none} />
          ) : (
            <Table
              label="Parked events"
              rows={events}
              keyOf={({ id }) => id}
              columns={[
                [
                  'Event',
                  ({ event }) =>
                    event ? (
                      <a href={eventLink(event)}>
                        <Text of={eventText(event)} />
                      </a>
                    ) : (
                      'removed'
                    ),
                  'lead parked-event',
                ],
                ['Type', ({ event }) => <Text of={event?.type ?? ''} />, 'parked-type'],
                ['Reason', ({ reason }) => <Text of={reason} />],
                ['Attempts', ({ attempts }) => grouped(attempts), 'number'],
                ['Parked', ({ parkedAt }) => <Time of={parkedAt} />, 'time'],
                mayChange && ['Actions', (parked) => <Settle group={group} parked={parked} />, 'actions'],
              ]}
            />
          ),
          <Pager
            to={{ First: after !== null && here({ after: null }), Next: more && here({ after: events.at(-1)?.id }) }}
          />,
        ]}
      </Await>
    </>
  );
}

async function loadParked(
  group: string,
  filter: Conditions,
  after: string | number | null,
  signal: AbortSignal,
): Promise<{ events: readonly Parked[]; more: boolean }> {
  const query = { group, after, pageSize: PAGE_EVENTS, payloads: 'text', payloadBytesMax: 1 };
  if (filter === undefined) return get('groups/-/parked', query, signal);
  const { events, next } = await get<Matches>('groups/-/parked/search', { ...query, ...filter }, signal);
  if (events.length === 0 && next !== undefined) return loadParked(group, filter, next, signal);
  return { events, more: next !== undefined };
}

function ParkedSearch({ group, filter }: { group: string; filter: Conditions }): VNode {
  const [showsReasons, setShowsReasons] = useState(false);
  const submit = (values: Values): Promise<void> => {
    go(here({ after: null, ...Object.fromEntries(FILTERS.map(([name]) => [name, values(name) || null])) }));
    return Promise.resolve();
  };
  const toggle = (): VNode => (
    <button type="button" aria-expanded={showsReasons} onClick={() => setShowsReasons(!showsReasons)}>
      Count by reason
    </button>
  );
  return (
    <>
      <Form button="Filter" submit={submit} beside={toggle}>
        <div class="columns">
          {FILTERS.map(([name, label]) => (
            <Field label={label} name={name} value={filter?.[name]} />
          ))}
        </div>
      </Form>
      {showsReasons && <Reasons group={group} filter={filter} />}
    </>
  );
}

function Reasons({ group, filter }: { group: string; filter: Conditions }): VNode {
  const load = async (signal: AbortSignal): Promise<[string, number][]> => {
    const counts = new Map<string, number>();
    let after: number | undefined;
    do {
      const part: Matches = await get('groups/-/parked/search', { group, ...filter, after, summary: true }, signal);
      for (const { reason, count } of part.reasons) counts.set(reason, (counts.get(reason) ?? 0) + count);
      after = part.next;
    } while (after !== undefined);
    return [...counts].sort((a, b) => b[1] - a[1]);
  };
  const linkTo = (reason: string): VNode => (
    <a href={here({ reason, after: null })}>
      <Text of={reason} />
    </a>
  );
  return (
    <Await on={useLoad(load, [group, filter])}>
      {(counts) => [
        <Table
          label="Reasons"
          rows={counts.slice(0, PAGE_EVENTS)}
          keyOf={([reason]) => reason}
          columns={[
            ['Reason', ([reason]) => (reason === '' ? 'without a reason' : linkTo(reason)), 'lead'],
            ['Events', ([, count]) => grouped(count), 'number'],
          ]}
        />,
        counts.length > PAGE_EVENTS && <p>These are the most frequent of {grouped(counts.length)} reasons.</p>,
      ]}
    </Await>
  );
}

/** Replays or discards one parked event, those of a filter, or all. */
function Settle({ group, parked, filter }: { group: Group; parked?: Parked; filter?: Conditions }): VNode {
  const conditions = Object.entries(filter ?? {}).map(([name, text]) => `${name} "${text}"`);
  const [scope, many] =
    filter === undefined
      ? [' all', `all parked events (${grouped(group.parked)} at the moment)`]
      : [' matching', `all parked events with ${conditions.join(' and ')}`];
  const all = parked === undefined ? scope : '';
  const one = parked?.event === undefined ? 'this event' : eventText(parked.event);
  const what = (
    <strong>
      <Text of={parked === undefined ? many : one} />
    </strong>
  );
  const mayHold = group.settings.parkedPolicy === 'hold' && (parked ?? filter) !== undefined;
  const run = async (verb: 'replay' | 'discard', releaseHeld: boolean): Promise<string> => {
    const selection = parked === undefined ? { all: filter === undefined } : { ids: [parked.id] };
    const discard = verb === 'discard';
    const body = { selection, filter, discard, releaseHeld };
    const { replayed, discarded } = await send<Record<'replayed' | 'discarded', number>>(
      'POST',
      'groups/-/parked/unpark',
      { group: group.name },
      body,
    );
    if (!discard) return `Replayed ${counted(replayed, 'event')}`;
    return `Discarded ${counted(discarded, 'event')}${releaseHeld ? `, and released ${grouped(replayed)}` : ''}`;
  };
  return (
    <div class="buttons">
      <Action label={`Replay${all}`} title="Deliver again?" run={() => run('replay', false)}>
        <p>
          The consumers of <Text of={group.name} /> get {what} again.
          {mayHold && ' They also get the held events that no failed event precedes then.'}
        </p>
      </Action>
      <Action
        danger
        label={`Discard${all}`}
        title="Discard for good?"
        run={(values) => run('discard', values('release') !== '')}
      >
        <p>
          The consumers of <Text of={group.name} /> will never get {what}. The streams do not change.
        </p>
        {mayHold && <Check name="release">Deliver the held events that no failed event precedes then</Check>}
      </Action>
    </div>
  );
}

function eventText({ streamId, revision }: StoredEvent): string {
  return `${streamId}, revision ${grouped(revision)}`;
}
