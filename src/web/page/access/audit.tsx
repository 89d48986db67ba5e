/**
 * The audit trail: the events of the stream `$audit`, one column for each field.
 */
import type { VNode } from 'preact';
import { parseObject } from '../../../lib/text/raw-members.ts';
import { grouped } from '../core/format.ts';
import { go, link } from '../core/route.ts';
import type { PageRoute } from '../core/route.ts';
import type { StoredEvent } from '../core/shapes.ts';
import { eventLink } from '../events/event-cells.tsx';
import { EventList, listCommand } from '../events/event-list.tsx';
import { CommandButton } from '../parts/copy.tsx';
import { Field, Select, valuesOf } from '../parts/form.tsx';
import { Heading } from '../parts/heading.tsx';
import { Empty } from '../parts/states.tsx';
import type { Column } from '../parts/table.tsx';
import { Badge, Text, Time } from '../parts/text.tsx';

/** An entry is shorter than this. */
const SOURCE = { streamId: '$audit', payloadBytesMax: 4_096 };
const OUTCOMES = { '': 'any', ok: 'ok', denied: 'denied', limited: 'limited' };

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
export function Audit({ params }: PageRoute): VNode {
  const [user = '', outcome = '', text = ''] = ['user', 'outcome', 'text'].map((name) => params.get(name) ?? '');
  // The server writes entries as compact JSON, so a search for text can match a whole field.
  const texts = [user && `"user":${JSON.stringify(user)}`, outcome && `"outcome":${JSON.stringify(outcome)}`, text];
  const isFiltered = texts.some(Boolean);
  const { streamId: stream, payloadBytesMax } = SOURCE;
  const source = isFiltered ? { stream, includeSystem: true, text: texts.filter(Boolean), payloadBytesMax } : SOURCE;
  const onSubmit = (event: SubmitEvent): void => {
    event.preventDefault();
    const values = valuesOf(new FormData(event.target as HTMLFormElement));
    go(link('audit', { user: values('user').trim(), outcome: values('outcome'), text: values('text').trim() }));
  };
  return (
    <>
      <Heading title="Audit trail">
        <CommandButton command={listCommand(source, params)} />
      </Heading>
      <form class="filters" onSubmit={onSubmit}>
        <Field label="User" name="user" value={user} />
        <Select label="Outcome" name="outcome" value={outcome} options={OUTCOMES} />
        <Field label="Text" name="text" value={text} placeholder="Method, target or address" />
        <button>Filter</button>
      </form>
      <EventList source={source} params={params} columns={COLUMNS}>
        {isFiltered ? (
          <Empty title="No audit entry matches" />
        ) : (
          <Empty title="The store has no audit entries">
            <p>
              Start all members with <code>--authentication --audit-retention 90d</code> to keep refusals and
              administrative calls here. Without a retention, they are only in the members’ logs.
            </p>
          </Empty>
        )}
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
