/**
 * The audit trail: the events of the stream `$audit`, one column for each field.
 */
import type { VNode } from 'preact';
import { parseObject } from '../../../lib/text/raw-members.ts';
import { grouped } from '../core/format.ts';
import type { Route } from '../core/route.ts';
import type { StoredEvent } from '../core/shapes.ts';
import { eventLink } from '../events/event-cells.tsx';
import { EventList, listCommand } from '../events/event-list.tsx';
import { CommandButton } from '../parts/copy.tsx';
import { Heading } from '../parts/heading.tsx';
import { Empty } from '../parts/states.tsx';
import type { Column } from '../parts/table.tsx';
import { Badge, Text, Time } from '../parts/text.tsx';

/** An entry is shorter than this. */
const SOURCE = { streamId: '$audit', payloadBytesMax: 4_096 };

const COLUMNS: Column<StoredEvent>[] = [
  ['Entry', (event) => <a href={eventLink(event)}>{grouped(event.revision)}</a>, 'place'],
  ['Time', ({ createdAt }) => <Time of={createdAt} />, 'time'],
  ['User', (event) => <Text of={field(event, 'user') || '–'} />],
  ['Method', (event) => <Text of={field(event, 'method').split('/').at(-1) ?? ''} />],
  ['Target', (event) => <Text of={field(event, 'target')} />],
  ['Address', (event) => <Text of={field(event, 'address')} />],
  ['Outcome', (event) => <Outcome outcome={field(event, 'outcome')} count={field(event, 'count')} />],
];

/** Shows the audit trail. */
export function Audit({ params }: Route): VNode {
  return (
    <>
      <Heading title="Audit trail">
        <CommandButton command={listCommand(SOURCE, params)} />
      </Heading>
      <EventList source={SOURCE} params={params} columns={COLUMNS}>
        <Empty title="The store has no audit entries">
          <p>
            Start all members with <code>--authentication --audit-retention 90d</code> to keep refusals and
            administrative calls here. Without a retention, they are only in the members’ logs.
          </p>
        </Empty>
      </EventList>
    </>
  );
}

function Outcome({ outcome, count }: { outcome: string; count: string }): VNode {
  return (
    <Badge tone={outcome === 'ok' ? 'good' : 'bad'}>
      <Text of={Number(count) > 1 ? `${outcome} × ${count}` : outcome} />
    </Badge>
  );
}

function field({ dataText = '' }: StoredEvent, name: string): string {
  const value = parseObject(dataText)?.[name];
  return typeof value === 'string' || typeof value === 'number' ? String(value) : '';
}
