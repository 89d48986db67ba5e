/**
 * The parked events of a consumer group: their list, their reasons, and the actions on them.
 */
import type { ComponentChildren, VNode } from 'preact';
import { useRef, useState } from 'preact/hooks';
import { counted } from '../../../lib/text/quantities.ts';
import { get, OLD_LEADER, send } from '../core/api.ts';
import type { QueryParameters } from '../core/api.ts';
import { grouped } from '../core/format.ts';
import { refresh } from '../core/refresh.ts';
import { useSession } from '../core/rights.ts';
import { go, here } from '../core/route.ts';
import type { Group, StoredEvent } from '../core/shapes.ts';
import { useLoad } from '../core/use-load.ts';
import { eventLink } from '../events/event-cells.tsx';
import { Action } from '../parts/dialog.tsx';
import { Check, Field, Form } from '../parts/form.tsx';
import type { Values } from '../parts/form.tsx';
import { Await, Empty } from '../parts/states.tsx';
import { PagerBelow, Table } from '../parts/table.tsx';
import { Text, Time } from '../parts/text.tsx';

/**
 * Parked events are polled rarely, because the server reads them in full. When their number
 * changes, they are loaded at once.
 */
const PARKED_POLL_MILLIS = 10_000;
/** The URL's `stream` names the event that is open. */
const FIELDS = [
  ['of', 'Stream'],
  ['type', 'Type'],
  ['reason', 'Reason contains'],
] as const;
const PAGE_EVENTS = 50;

/** A search may read all parked events, so it takes less than a tenth of the leader's time. */
const searchPause = (tookMillis: number): number => 2_000 + 10 * tookMillis;

interface Parked {
  readonly id: number;
  readonly event?: StoredEvent;
  readonly attempts: number;
  readonly reason: string;
  readonly parkedAt: string;
}

/** The conditions that are set. `exact` is a whole reason, which only the page compares. */
type Conditions = Readonly<Partial<Record<'of' | 'type' | 'reason' | 'exact', string>>> | undefined;

interface Matches {
  readonly events: readonly Parked[];
  readonly reasons: readonly { readonly reason: string; readonly count: number; readonly ids: readonly number[] }[];
  readonly next?: number;
}

/** Shows the parked events that the URL selects. */
export function ParkedEvents({ group, params }: { group: Group; params: URLSearchParams }): VNode {
  const mayChange = useSession().mayChange(group);
  const after = params.get('after');
  const given = [...params].filter(([name, text]) => ['of', 'type', 'reason', 'exact'].includes(name) && text !== '');
  const filter = given.length === 0 ? undefined : Object.fromEntries(given);
  const loaded = useLoad(
    (signal) => loadParked(group.name, filter, after, signal),
    [group.name, after, filter ?? group.parked],
    filter === undefined ? PARKED_POLL_MILLIS : searchPause,
  );
  const none = `No ${after === null ? '' : 'further '}${filter === undefined ? '' : 'such '}event is parked`;
  return (
    <>
      <div class="heading">
        <h2>Parked events</h2>
        {mayChange && group.parked > 0 && <Settle group={group} filter={filter} />}
      </div>
      {(group.parked > 0 || filter !== undefined) && <ParkedSearch group={group} filter={filter} />}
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
          <PagerBelow
            rows={events.length}
            isOnly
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
  const found = await get<Matches>('groups/-/parked/search', { ...query, ...queryOf(filter) }, signal);
  const [events, next] = [found.events.filter(({ reason }) => reason === (filter.exact ?? reason)), found.next];
  if (events.length === 0 && next !== undefined) return loadParked(group, filter, next, signal);
  return { events, more: next !== undefined };
}

function queryOf({ of: stream, type, reason, exact }: Conditions = {}): QueryParameters {
  return { stream, type, reason: exact ?? reason };
}

/** Returns the ids of all matching events by their reasons. */
async function loadIds(group: string, filter: Conditions, signal: AbortSignal): Promise<Map<string, number[]>> {
  const found = new Map<string, number[]>();
  let after: number | undefined;
  do {
    const query = { group, ...queryOf(filter), after, summary: true };
    const part: Matches = await get('groups/-/parked/search', query, signal);
    for (const { reason, count, ids } of part.reasons) {
      if (ids.length !== count) throw new Error(OLD_LEADER);
      if (reason === (filter?.exact ?? reason)) found.set(reason, [...(found.get(reason) ?? []), ...ids]);
    }
    after = part.next;
  } while (after !== undefined);
  return found;
}

function ParkedSearch({ group, filter }: { group: Group; filter: Conditions }): VNode {
  const [showsReasons, setShowsReasons] = useState(false);
  const submit = (values: Values): Promise<void> => {
    go(here({ after: null, ...Object.fromEntries(FIELDS.map(([name]) => [name, values(name) || null])) }));
    refresh();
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
          {FIELDS.map(([name, label]) =>
            name === 'reason' && filter?.exact !== undefined ? (
              <p>
                The reason is exactly “<Text of={filter.exact} />
                ”. <a href={here({ exact: null, after: null })}>Any reason</a>
              </p>
            ) : (
              <Field label={label} name={name} value={filter?.[name]} />
            ),
          )}
        </div>
      </Form>
      {showsReasons && <Reasons group={group} filter={filter} />}
    </>
  );
}

function Reasons({ group: { name }, filter }: { group: Group; filter: Conditions }): VNode {
  const load = async (signal: AbortSignal): Promise<(readonly [string, number])[]> =>
    [...(await loadIds(name, filter, signal))]
      .map(([reason, ids]) => [reason, ids.length] as const)
      .sort((a, b) => b[1] - a[1]);
  const linkTo = (reason: string): VNode => (
    <a href={here({ exact: reason, reason: null, after: null })}>
      <Text of={reason} />
    </a>
  );
  return (
    <Await on={useLoad(load, [name, filter], searchPause)}>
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
  const all = parked === undefined ? ` ${filter === undefined ? 'all' : 'matching'}` : '';
  const mayHold = group.settings.parkedPolicy === 'hold' && (parked ?? filter) !== undefined;
  const selected = (sentence: (what: VNode) => ComponentChildren): VNode =>
    parked === undefined ? (
      <Counted group={group.name} filter={filter} sentence={sentence} />
    ) : (
      <p>
        {sentence(
          <strong>
            <Text of={parked.event === undefined ? 'this event' : eventText(parked.event)} />
          </strong>,
        )}
      </p>
    );
  const run = async (values: Values, discard: boolean): Promise<string> => {
    if (parked === undefined && values('ids') === '') throw new Error('the events are not counted yet');
    const releaseHeld = values('release') !== '';
    const ids = parked === undefined ? (JSON.parse(values('ids')) as number[]) : [parked.id];
    const body = { selection: { ids }, discard, releaseHeld };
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
      <Action label={`Replay${all}`} title="Deliver again?" run={(values) => run(values, false)}>
        {selected((what) => ['The consumers of ', <Text of={group.name} />, ' get ', what, ' again.'])}
        {mayHold && (
          <p>They also get the events that are held behind these, unless an earlier failed event still holds them.</p>
        )}
      </Action>
      <Action danger label={`Discard${all}`} title="Discard for good?" run={(values) => run(values, true)}>
        {selected((what) => [
          'The consumers of ',
          <Text of={group.name} />,
          ' will never get ',
          what,
          '. The streams do not change.',
        ])}
        {mayHold && <Check name="release">Deliver the held events that no longer wait behind a failed event</Check>}
      </Action>
    </div>
  );
}

/** Names the number of the selected events, and puts exactly their ids into the form. */
function Counted(props: { group: string; filter: Conditions; sentence: (what: VNode) => ComponentChildren }): VNode {
  const { group, filter, sentence } = props;
  // The load is repeated when the tab returns, but the events that were shown must stay the same.
  const first = useRef<number[] | null>(null);
  const load = async (signal: AbortSignal): Promise<number[]> =>
    (first.current ??= [...(await loadIds(group, filter, signal)).values()].flat());
  return (
    <Await on={useLoad(load, null)}>
      {(ids) => (
        <p>
          {sentence(<strong>{counted(ids.length, filter === undefined ? 'parked event' : 'matching event')}</strong>)}
          <input type="hidden" name="ids" value={JSON.stringify(ids)} />
        </p>
      )}
    </Await>
  );
}

function eventText({ streamId, revision }: StoredEvent): string {
  return `${streamId}, revision ${grouped(revision)}`;
}
