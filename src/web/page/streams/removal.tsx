/**
 * Deletion and erasure. Each dialog names what is lost.
 */
import type { VNode } from 'preact';
import { describeWork } from '../../../domain/removal/erasure-work.ts';
import type { ErasureWork } from '../../../domain/removal/erasure-work.ts';
import { HIDDEN_NAME } from '../../../domain/removal/erasure.ts';
import { counted } from '../../../lib/text/quantities.ts';
import { get, randomId, send } from '../core/api.ts';
import { grouped, size } from '../core/format.ts';
import type { StoredEvent } from '../core/shapes.ts';
import { useLoad } from '../core/use-load.ts';
import { Action } from '../parts/dialog.tsx';
import { Check, Field } from '../parts/form.tsx';
import type { Values } from '../parts/form.tsx';
import { Await, Notice } from '../parts/states.tsx';
import { Text } from '../parts/text.tsx';
import { countOf } from './stream-facts.ts';
import type { StreamFacts } from './stream-facts.ts';

const POLL_MILLIS = 1_000;
const STAYS = 'Id, type, position and time stay. This cannot be undone.';

interface Erasure {
  readonly done: boolean;
  readonly caveat?: string;
  readonly projectionsToReset?: readonly string[];
  readonly sweepingProjections?: readonly string[];
  readonly deletedProjections?: readonly string[];
  readonly members: readonly {
    readonly name: string;
    readonly done: boolean;
    readonly active: boolean;
    readonly work?: ErasureWork;
  }[];
  readonly archive?: { readonly done: boolean; readonly error: string; readonly caveat: string };
}

/** The action that deletes a stream. */
export function DeleteStream({ facts }: { facts: StreamFacts }): VNode {
  const { name } = facts;
  const run = async (values: Values): Promise<string> => {
    await send('DELETE', 'streams/-', { streamId: name, id: randomId(), tombstone: values('tombstone') !== '' });
    return `Deleted ${name}`;
  };
  return (
    <Action danger label="Delete" button="Delete stream" title={['Delete ', <Text of={name} />, '?']} run={run}>
      <p>
        You lose all its events: <strong>{counted(countOf(facts), 'event')}</strong> at the moment. They never come
        back. The next append creates the stream again, and continues its revisions.
      </p>
      <Check name="tombstone">Delete for good: it can never be read or appended to again</Check>
    </Action>
  );
}

/** The action that erases all events of a stream. `facts` is null if it is tombstoned. */
export function EraseStream({
  name,
  facts,
  mayDelete,
}: {
  name: string;
  facts: StreamFacts | null;
  mayDelete: boolean;
}): VNode {
  const run = (values: Values): Promise<VNode> =>
    values('delete') === '' ? erase('erase-events', name, values, { all: true }) : erase('erase', name, values, {});
  return (
    <Action danger label="Erase" button="Erase events" title={['Erase ', <Text of={name} />, '?']} run={run}>
      <p>
        You lose the data, metadata and tags of all its events, on every member:{' '}
        <strong>{counted(facts === null ? 0 : countOf(facts), 'event')}</strong> at the moment, and those that were
        removed before. {STAYS}
      </p>
      <Reason />
      {facts !== null && mayDelete && <Check name="delete">Also delete the stream</Check>}
    </Action>
  );
}

/** The action that erases one event. It stays while its dialog shows the progress. */
export function EraseEvent({ event: { streamId, revision, type } }: { event: StoredEvent }): VNode {
  const run = (values: Values): Promise<VNode> =>
    erase('erase-events', streamId, values, { ranges: [{ from: revision, to: revision }] });
  return (
    <Action danger label="Erase" button="Erase event" title="Erase this event?" run={run}>
      <p>
        You lose the data, metadata and tags of revision {grouped(revision)} (<Text of={type} />) of{' '}
        <Text of={streamId} />, on every member. {STAYS}
      </p>
      <Reason />
    </Action>
  );
}

function Reason(): VNode {
  return (
    <Field
      label="Reason"
      name="reason"
      required
      hint="For the audit. It is kept forever, so do not repeat what you erase."
    />
  );
}

async function erase(path: string, streamId: string, values: Values, what: object): Promise<VNode> {
  const body = { ...what, id: randomId(), reason: values('reason') };
  const { position } = await send<{ position: number }>('POST', `streams/-/${path}`, { streamId }, body);
  return <Progress position={position} />;
}

function Progress({ position }: { position: number }): VNode {
  const loaded = useLoad((signal) => get<Erasure>(`erasures/${position}`, {}, signal), position, POLL_MILLIS);
  return (
    <Await on={loaded}>
      {({ done, members, archive, caveat: ofStore, ...named }) => {
        const { projectionsToReset = [], sweepingProjections = [], deletedProjections = [] } = named;
        const until = (name: string): string => {
          if (sweepingProjections.includes(name)) return 'its old states are swept';
          return name === HIDDEN_NAME ? 'an administrator resets it' : 'you reset it';
        };
        const copies = [
          ...projectionsToReset.map(
            (name) => `Server projection "${name}" may hold derived data until ${until(name)}.`,
          ),
          ...deletedProjections.map(
            (name) => `The output of deleted server projection "${name}" may hold derived data.`,
          ),
          ...(archive?.caveat ? [`The archive may keep it: ${archive.caveat}`] : []),
        ].join(' ');
        const caveat = copies && <Text of={copies} />;
        if (done && ofStore)
          return (
            <Notice tone="warning" title="The content is gone from the database">
              <Text of={`But ${ofStore}. `} />
              {caveat}
            </Notice>
          );
        if (done)
          return (
            <Notice tone={caveat ? 'warning' : 'good'} title="The content is gone from the disks of all members">
              {caveat}
            </Notice>
          );
        const busy = members.flatMap(({ name, done, active, work }) => {
          if (work !== undefined) return `${name} (${describeWork(work, size)})`;
          return done ? [] : [active ? name : `${name} (does not answer)`];
        });
        if (archive?.done === false) busy.push(archive.error === '' ? 'the archive' : `the archive (${archive.error})`);
        return (
          <Notice tone="plain" title="No reader sees the content any more">
            It is still being removed from <Text of={busy.join(', ') || 'the disks'} />. You can close this dialog;{' '}
            <code>graveyar stream erasure {position}</code> shows the progress too.
          </Notice>
        );
      }}
    </Await>
  );
}
