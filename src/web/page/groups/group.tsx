/**
 * One consumer group: its lag, its consumers or webhook, and its parked events.
 */
import type { VNode } from 'preact';
import { removalWarning } from '../../../domain/consumer-group.ts';
import { counted, describeDuration } from '../../../lib/text/quantities.ts';
import { get, send, unless } from '../core/api.ts';
import { age, grouped } from '../core/format.ts';
import { useSession } from '../core/rights.ts';
import { here, link } from '../core/route.ts';
import type { PageRoute } from '../core/route.ts';
import type { Group, StoredEvent } from '../core/shapes.ts';
import { useLoad } from '../core/use-load.ts';
import { eventLink } from '../events/event-cells.tsx';
import { Chart } from '../overview/charts.tsx';
import { isUnattended } from '../overview/problems.ts';
import { CommandButton, CommandLine } from '../parts/copy.tsx';
import { Action } from '../parts/dialog.tsx';
import { Heading } from '../parts/heading.tsx';
import { Await, Empty, Notice } from '../parts/states.tsx';
import { Pager, Table } from '../parts/table.tsx';
import { Facts, Text, Time } from '../parts/text.tsx';
import { GroupActions } from './group-form.tsx';
import { lagText, sourceText } from './groups.tsx';
import { WebhookSection } from './webhook.tsx';

const POLL_MILLIS = 2_000;
/**
 * Parked events are polled rarely, because the server reads them in full. When their number
 * changes, they are loaded at once.
 */
const PARKED_POLL_MILLIS = 10_000;
const HISTORY_POLL_MILLIS = 5_000;
const PAGE_EVENTS = 50;

interface Parked {
  readonly id: number;
  readonly event?: StoredEvent;
  readonly attempts: number;
  readonly reason: string;
  readonly parkedAt: string;
}

/** Shows the consumer group that the URL names. */
export function GroupView({ params }: PageRoute): VNode {
  const { mayChange } = useSession();
  const name = params.get('name') ?? '';
  const loaded = useLoad((signal) => get<{ group: Group }>('groups/-', { name }, signal), name, POLL_MILLIS);
  return (
    <>
      <Heading title={name || 'Consumer group'} above={<a href={link('groups')}>Consumer groups</a>}>
        <CommandButton command={{ verb: 'groups show', name }}>
          <CommandLine command={{ verb: 'groups parked', name }} />
        </CommandButton>
        {loaded.value && mayChange(loaded.value.group) && <GroupActions group={loaded.value.group} />}
      </Heading>
      <Await on={loaded}>
        {({ group }) => (
          <>
            {group.stall && (
              <Notice tone="bad" title="This consumer group is stalled">
                <Text of={group.stall.message} />
              </Notice>
            )}
            {group.sourceWarning && (
              <Notice tone="warning" title="Check the stream of this consumer group">
                <Text of={group.sourceWarning} />
              </Notice>
            )}
            {isUnattended(group) && <Notice tone="warning" title="This consumer group has work, but no consumer" />}
            <Facts
              as="tiles"
              of={[
                ['Lag', lagText(group), lagDetail(group)],
                ['In flight', grouped(group.inFlight), `${grouped(group.delayed)} waiting for a retry`],
                [
                  'Parked',
                  grouped(group.parked),
                  `after at most ${counted(group.settings.retriesMax, 'retry', 'retries')}`,
                ],
                ['Strategy', group.settings.strategy, <Text of={sourceText(group)} />],
              ]}
            />
            <Delay group={group} />
            <LagCharts name={name} />
            {(group.webhook === undefined || group.consumers.length > 0) && (
              <>
                <h2>Consumers</h2>
                <Consumers group={group} />
              </>
            )}
            <ParkedEvents group={group} after={params.get('after')} />
            <WebhookSection group={group} />
          </>
        )}
      </Await>
    </>
  );
}

/** With a delay, the lag counts only due events, and others may wait. */
function lagDetail({ lagMillis, settings }: Group): string {
  if (settings.delayMillis === undefined)
    return lagMillis === 0 ? 'no event waits' : `the oldest has waited ${age(lagMillis)}`;
  return lagMillis === 0 ? 'no event is due' : `the oldest has been due for ${age(lagMillis)}`;
}

function Delay({ group }: { group: Group }): VNode | null {
  const { settings, nextDueTime } = group;
  if (settings.delayMillis === undefined) return null;
  const warning = removalWarning(group);
  return (
    <>
      <p>
        Events are delivered after {describeDuration(settings.delayMillis)}.
        {nextDueTime && (
          <>
            {' '}
            Next due: <Time of={nextDueTime} />
          </>
        )}
      </p>
      {warning && <Notice tone="warning" title={`Events were ${warning}`} />}
    </>
  );
}

function LagCharts({ name }: { name: string }): VNode {
  type Answer = { history?: Record<'time' | 'lagEvents' | 'lagMillis', number[]> };
  const { value } = useLoad(
    // A member of an older release refuses the parameter. The view above reports all other errors.
    (signal) => get<Answer>('groups/-', { name, includeHistory: true }, signal).catch(unless('INVALID_ARGUMENT')),
    name,
    HISTORY_POLL_MILLIS,
  );
  const { time = [], lagEvents = [], lagMillis = [] } = value?.history ?? {};
  const blank = 'The leader has no samples yet';
  return (
    <div class="charts">
      <Chart title="Lag, events" blank={blank} time={time} values={lagEvents} />
      <Chart title="Oldest waiting, seconds" blank={blank} time={time} values={lagMillis.map((one) => one / 1000)} />
    </div>
  );
}

function Consumers({ group: { name, consumers } }: { group: Group }): VNode {
  return consumers.length === 0 ? (
    <Empty title="No consumer is connected">
      <p>Events wait until one joins. Start your application, or handle them in a shell:</p>
      <CommandLine command={{ verb: 'consume', name, flags: { exec: './handle-event' } }} />
    </Empty>
  ) : (
    <Table
      label="Consumers"
      rows={consumers}
      keyOf={(_, at) => at}
      columns={[
        ['Name', (consumer) => <Text of={consumer.name || 'without a name'} />, 'lead'],
        ['In flight', ({ inFlight }) => grouped(inFlight), 'number'],
      ]}
    />
  );
}

function ParkedEvents({ group, after }: { group: Group; after: string | null }): VNode {
  const mayChange = useSession().mayChange(group);
  const query = { group: group.name, after, pageSize: PAGE_EVENTS, payloads: 'text', payloadBytesMax: 1 };

  const loaded = useLoad(
    (signal) => get<{ events: Parked[]; more: boolean }>('groups/-/parked', query, signal),
    [query, group.parked],
    PARKED_POLL_MILLIS,
  );
  return (
    <>
      <div class="heading">
        <h2>Parked events</h2>
        {mayChange && group.parked > 0 && <Settle group={group} />}
      </div>
      <Await on={loaded}>
        {({ events, more }) => [
          events.length === 0 ? (
            <Empty title={after === null ? 'No event is parked' : 'No further event is parked'} />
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

/** Replays or discards one parked event, or all. */
function Settle({ group, parked }: { group: Group; parked?: Parked }): VNode {
  const all = parked === undefined ? ' all' : '';
  const one = parked?.event === undefined ? 'this event' : eventText(parked.event);
  const what = (
    <strong>
      <Text of={parked === undefined ? `all parked events (${grouped(group.parked)} at the moment)` : one} />
    </strong>
  );
  const run = (verb: string, done: string) => async (): Promise<string> => {
    const body = parked === undefined ? {} : { selection: { ids: [parked.id] } };
    const { count } = await send<{ count: number }>('POST', `groups/-/parked/${verb}`, { group: group.name }, body);
    return `${done} ${counted(count, 'event')}`;
  };
  return (
    <div class="buttons">
      <Action label={`Replay${all}`} title="Deliver again?" run={run('replay', 'Replayed')}>
        <p>
          The consumers of <Text of={group.name} /> get {what} again.
        </p>
      </Action>
      <Action danger label={`Discard${all}`} title="Discard for good?" run={run('discard', 'Discarded')}>
        <p>
          The consumers of <Text of={group.name} /> will never get {what}. The streams do not change.
        </p>
      </Action>
    </div>
  );
}

function eventText({ streamId, revision }: StoredEvent): string {
  return `${streamId}, revision ${grouped(revision)}`;
}
