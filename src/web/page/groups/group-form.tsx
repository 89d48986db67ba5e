/**
 * The dialogs that create, change and delete a consumer group. The server validates the values.
 */
import type { VNode } from 'preact';
import { formatDuration, parseOffset } from '../../../runtime/config/duration.ts';
import { continuationText, waitsUntilDue } from '../../../domain/consumer-group.ts';
import { dueAtNamed } from '../../../domain/due-at.ts';
import { NEW_GROUP } from '../../../domain/parked-policy.ts';
import type { GroupNumbers, GroupSettings } from '../../../domain/consumer-group.ts';
import { counted } from '../../../lib/text/quantities.ts';
import { isView } from '../../../domain/access/default-acl.ts';
import { send } from '../core/api.ts';
import { parseList, parseTime } from '../core/format.ts';
import { useSession } from '../core/rights.ts';
import { go, link } from '../core/route.ts';
import type { Group } from '../core/shapes.ts';
import { Action } from '../parts/dialog.tsx';
import { Check, Field, Select } from '../parts/form.tsx';
import type { Values } from '../parts/form.tsx';
import { Notice } from '../parts/states.tsx';
import { Text } from '../parts/text.tsx';
import { requiredCount, requiredMillis } from './required-numbers.ts';
import { lookAgain } from './look-again.ts';
import { ShownSecret, WebhookFields, webhookOf } from './webhook.tsx';

const SOURCES: Readonly<Record<string, string>> = {
  streamPrefix: 'Stream prefix',
  streamId: 'Stream',
  query: 'Types and tags',
  typePrefix: 'Type prefix',
  streamRegex: 'Regular expression for streams',
  typeRegex: 'Regular expression for types',
  all: 'All events',
};
const STARTS = { first: 'With the first event', end: 'With new events', time: 'At a time', after: 'After an event' };
const STRATEGIES = {
  ordered: 'ordered: in order for each stream',
  'by-tag': 'by-tag: in order for each tag',
  'round-robin': 'round-robin: without order',
  single: 'single: one consumer, the others stand by',
};
const POLICIES = { continue: 'Deliver the later events', hold: 'Park the later events of its stream or tag' };
const NUMBERS: readonly (readonly [keyof GroupNumbers, string])[] = [
  ['retriesMax', 'Retries'],
  ['acknowledgeMillis', 'Time limit'],
  ['firstRetryMillis', 'First retry'],
  ['longestRetryMillis', 'Longest retry'],
  ['consumersMax', 'Most consumers'],
  ['inFlightMax', 'In flight per consumer'],
  ['checkpointEvents', 'Events per checkpoint'],
  ['checkpointMillis', 'Checkpoint interval'],
  ['bufferEvents', 'Buffered events'],
];

/** The action that creates a consumer group, perhaps with a webhook. */
export function NewGroup(): VNode {
  const { may } = useSession();
  const run = async (values: Values, id: string): Promise<string | VNode> => {
    const name = values('name');
    const settings = { ...changedSettings(values, NEW_GROUP), ...dueAtOf(values) };
    const source = waitsUntilDue(settings) ? 'delayedSource' : 'source';
    const group = { id, name, [source]: sourceOf(values), ...startOf(values), settings };
    if (values('pushes') !== '') {
      await send('POST', 'webhooks', {}, { group, webhook: webhookOf(values) });
      return <ShownSecret secret={values('secret')} />;
    }
    await send('POST', 'groups', {}, group);
    go(link('group', { name }));
    return `Created the consumer group ${name}`;
  };
  return (
    <Action label="New consumer group" title="New consumer group" button="Create" run={run}>
      {(values) => (
        <>
          <Field label="Name" name="name" required />
          <SourceFields values={values} />
          <SettingFields values={values} settings={NEW_GROUP} isNew />
          {may('group-push') && <Check name="pushes">Push the events to a webhook</Check>}
          {values('pushes') !== '' && <WebhookFields values={values} />}
        </>
      )}
    </Action>
  );
}

/** The actions that change and delete a consumer group. */
export function GroupActions({ group }: { group: Group }): VNode {
  const { name, settings, parked } = group;
  const change = async (values: Values): Promise<string> => {
    await lookAgain(group);
    await send('PATCH', 'groups/-', { name }, { settings: changedSettings(values, settings) });
    return `Saved the consumer group ${name}`;
  };
  const remove = async (): Promise<string> => {
    await lookAgain(group, (now) => now.parked <= parked);
    const { startFlags } = await send<{ startFlags?: string }>('DELETE', 'groups/-', { name });
    go(link('groups'), 'replace');
    return `Deleted the consumer group ${name}${startFlags === undefined ? '' : `. ${continuationText(startFlags)}`}`;
  };
  return (
    <>
      <Action label="Settings" title={<Text of={`Settings of ${name}`} />} button="Save" run={change}>
        {(values) => (
          <>
            <SettingFields values={values} settings={settings} isNew={false} />
            <p class="note">After a change, the consumers connect again.</p>
          </>
        )}
      </Action>
      <Action danger label="Delete" title={<Text of={`Delete the consumer group ${name}?`} />} run={remove}>
        <p>
          Its consumers stop. Its list of {counted(parked, 'parked event')} is lost for good, and the stream $groups
          records its last checkpoint. Your streams do not change.
        </p>
      </Action>
    </>
  );
}

function SourceFields({ values }: { values: Values }): VNode {
  const kind = values('source') || 'streamPrefix';
  return (
    <>
      <div class="columns pairs">
        <Select label="Select events by" name="source" options={SOURCES} />
        {kind === 'query' && <Field label="Types" name="types" hint="Any of these, separated by commas" />}
        {kind === 'query' && <Field label="Tags" name="tags" hint="All of these, separated by commas" />}
        {kind !== 'query' && kind !== 'all' && <Field label={SOURCES[kind] ?? ''} name={kind} required />}
      </div>
      {kind === 'streamId' && isView(values(kind)) && (
        <Notice tone="warning" title="This names an ordinary stream here, not KurrentDB’s view">
          Select events by a stream prefix for a category, by types and tags for a type, or select all events.
        </Notice>
      )}
      <StartFields label="Start" values={values} isStream={kind === 'streamId'} />
    </>
  );
}

/** The fields that choose where a consumer group begins or goes on. */
export function StartFields({ label, values, isStream }: { label: string; values: Values; isStream: boolean }): VNode {
  return (
    <div class="columns pairs">
      <Select label={label} name="start" options={STARTS} />
      {values('start') === 'time' && <Field label="Local time" name="time" type="datetime-local" required />}
      {values('start') === 'after' && (
        <Field label={isStream ? 'After revision' : 'After position'} name="after" required />
      )}
    </div>
  );
}

function sourceOf(values: Values): object {
  const kind = values('source');
  if (kind === 'streamId') return { streamId: values(kind) };
  if (kind === 'all') return { all: {} };
  if (kind !== 'query') return { all: { filter: { [kind]: values(kind) } } };
  // An empty list would select nothing, so it is left out.
  const lists = ['types', 'tags'].map((name) => [name, parseList(values(name))] as const);
  const given = lists.filter(([, list]) => list.length > 0);
  if (given.length === 0) throw new Error('name at least one type or one tag');
  return { all: { filter: { query: { items: [Object.fromEntries(given)] } } } };
}

/** The fields of a request for {@link StartFields}. The first event needs none. */
export function startOf(values: Values): object {
  const start = values('start');
  if (start === 'time') return { fromTime: parseTime(values('time')) };
  if (start === 'after') return { after: requiredCount(values('after'), 'the start') };
  return start === 'end' ? { end: true } : {};
}

function SettingFields(props: { values: Values; settings: GroupSettings; isNew: boolean }): VNode {
  const { values, settings, isNew } = props;
  return (
    <>
      <Select label="Strategy" name="strategy" options={STRATEGIES} value={settings.strategy} />
      {values('strategy') === 'by-tag' && (
        <Field label="Tag prefix" name="tagPrefix" value={settings.tagPrefix} placeholder="customer:" required />
      )}
      {['ordered', 'by-tag'].includes(values('strategy') || settings.strategy) && (
        <Select label="After an event is parked" name="parkedPolicy" options={POLICIES} value={settings.parkedPolicy} />
      )}
      {(isNew || settings.delayMillis !== undefined) && (
        <Field
          label="Delay"
          name="delayMillis"
          value={settings.delayMillis && formatDuration(settings.delayMillis)}
          required={!isNew}
          hint="Each event is delivered when it is this old, such as 30m or 14d. Later, you can change a delay, but not add or remove one."
        />
      )}
      {isNew && (
        <div class="columns pairs">
          <Field
            label="Due time"
            name="dueAt"
            hint="Or deliver each event at the time in a field, such as data.dueAt. This cannot change later."
          />
          {values('dueAt') !== '' && (
            <Field label="Offset" name="offsetMillis" hint="It is added to that time, such as 14d or -1h." />
          )}
        </div>
      )}
      <details open={!isNew}>
        <summary>Retries and limits</summary>
        <div class="columns pairs">
          {NUMBERS.map(([name, label]) => (
            <Field
              label={label}
              name={name}
              value={isDuration(name) ? formatDuration(settings[name]) : settings[name]}
            />
          ))}
        </div>
      </details>
    </>
  );
}

function dueAtOf(values: Values): Pick<GroupSettings, 'dueAt'> {
  if (values('dueAt') === '') return {};
  const offset = parseOffset(values('offsetMillis') || '0');
  if (offset === null) throw new Error('Offset must be a duration with a unit, like 14d or -1h');
  return { dueAt: dueAtNamed(values('dueAt'), offset, 'Due time') };
}

/** Returns only what the user has changed, so that the changes of other people stay. */
function changedSettings(values: Values, before: GroupSettings): object {
  const words = ['strategy', 'parkedPolicy', 'tagPrefix'] as const;
  const typed: (readonly [keyof GroupSettings, string | number])[] = [
    ...words.map((name) => [name, values(name) || before[name]] as const),
    ...NUMBERS.map(
      ([name, label]) => [name, (isDuration(name) ? requiredMillis : requiredCount)(values(name), label)] as const,
    ),
    ['delayMillis', requiredMillis(values('delayMillis') || '0', 'Delay')],
  ];
  return Object.fromEntries(typed.filter(([name, value]) => value !== (before[name] ?? 0)));
}

function isDuration(name: string): boolean {
  return name.endsWith('Millis');
}
