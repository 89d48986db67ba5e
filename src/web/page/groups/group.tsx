/**
 * One consumer group: its lag, its consumers or webhook, and its parked events.
 */
import type { VNode } from 'preact';
import { removalWarning, waitsUntilDue } from '../../../domain/consumer-group.ts';
import { describeDueAt } from '../../../domain/due-at.ts';
import { counted, describeDuration } from '../../../lib/text/quantities.ts';
import { get } from '../core/api.ts';
import { age, grouped } from '../core/format.ts';
import { useSession } from '../core/rights.ts';
import { link } from '../core/route.ts';
import type { PageRoute } from '../core/route.ts';
import type { Group } from '../core/shapes.ts';
import { useLoad } from '../core/use-load.ts';
import { Chart } from '../overview/charts.tsx';
import { isUnattended } from '../overview/problems.ts';
import { CommandButton, CommandLine } from '../parts/copy.tsx';
import { Heading } from '../parts/heading.tsx';
import { Await, Empty, Notice } from '../parts/states.tsx';
import { Table } from '../parts/table.tsx';
import { Facts, Text, Time } from '../parts/text.tsx';
import { GroupActions } from './group-form.tsx';
import { lagText, sourceText } from './groups.tsx';
import { ParkedEvents } from './parked.tsx';
import { Steering } from './steering.tsx';
import { WebhookSection } from './webhook.tsx';

const POLL_MILLIS = 2_000;
const HISTORY_POLL_MILLIS = 5_000;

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
        {loaded.value && mayChange(loaded.value.group) && <Steering group={loaded.value.group} />}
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
            {group.stopped && <Notice tone="warning" title="This consumer group is stopped, and delivers nothing" />}
            {group.startWarning && <Notice tone="warning" title={group.startWarning} />}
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
            {(group.replaying ?? 0) > 0 && <p>A replay has {counted(group.replaying ?? 0, 'event')} left.</p>}
            <Delay group={group} />
            <LagCharts name={name} />
            {(group.webhook === undefined || group.consumers.length > 0) && (
              <>
                <h2>Consumers</h2>
                <Consumers group={group} />
              </>
            )}
            <ParkedEvents group={group} params={params} />
            <WebhookSection group={group} />
          </>
        )}
      </Await>
    </>
  );
}

/** With a delay or due times, the lag counts only due events, and others may wait. */
function lagDetail({ lagMillis, settings }: Group): string {
  if (!waitsUntilDue(settings)) return lagMillis === 0 ? 'no event waits' : `the oldest has waited ${age(lagMillis)}`;
  return lagMillis === 0 ? 'no event is due' : `the oldest has been due for ${age(lagMillis)}`;
}

function Delay({ group }: { group: Group }): VNode | null {
  const { settings, nextDueTime, waitingEvents } = group;
  if (!waitsUntilDue(settings)) return null;
  const { dueAt, delayMillis = 0 } = settings;
  const warning = removalWarning(group);
  return (
    <>
      <p>
        Events are delivered <Text of={dueAt ? describeDueAt(dueAt) : `after ${describeDuration(delayMillis)}`} />.
        {waitingEvents !== undefined && ` Not due yet: ${counted(waitingEvents, 'event')}.`}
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
    // The view above reports the errors.
    (signal) => get<Answer>('groups/-', { name, includeHistory: true }, signal),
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
