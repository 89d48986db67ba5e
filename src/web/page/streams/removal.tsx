/**
 * Deletion and erasure. Each dialog names what is lost.
 */
import type { VNode } from 'preact';
import { counted } from '../../../lib/text/quantities.ts';
import { randomId, send } from '../core/api.ts';
import { grouped } from '../core/format.ts';
import { useSession } from '../core/rights.ts';
import type { StoredEvent } from '../core/shapes.ts';
import { ErasureProgress } from '../erasure/erasure-progress.tsx';
import { fieldFlags, FieldNames, fieldsAndReason } from '../erasure/field-names.tsx';
import { Action } from '../parts/dialog.tsx';
import { Check, Field } from '../parts/form.tsx';
import type { Values } from '../parts/form.tsx';
import { Text } from '../parts/text.tsx';
import { countOf } from './stream-facts.ts';
import type { StreamFacts } from './stream-facts.ts';

export const STAYS = 'Id, type, position and time stay. This cannot be undone.';
const ONLY_FIELDS = 'If you name fields, you lose only those.';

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
  const erase = useErase();
  const run = async (values: Values): Promise<VNode> => {
    if (values('delete') === '') return erase('erase-events', name, values, { all: true });
    if (fieldFlags(values) !== null) throw new Error('Deleting the stream erases whole events, so name no fields.');
    return erase('erase', name, values, {});
  };
  return (
    <Action danger label="Erase" button="Erase events" title={['Erase ', <Text of={name} />, '?']} run={run}>
      <p>
        You lose the data, metadata and tags of all its events, on every member:{' '}
        <strong>{counted(facts === null ? 0 : countOf(facts), 'event')}</strong> at the moment, and those that were
        removed before. {ONLY_FIELDS} {STAYS}
      </p>
      <FieldNames />
      <Reason />
      {facts !== null && mayDelete && <Check name="delete">Also delete the stream</Check>}
    </Action>
  );
}

/** The action that erases one event. It stays while its dialog shows the progress. */
export function EraseEvent({ event: { streamId, revision, type } }: { event: StoredEvent }): VNode {
  const erase = useErase();
  const run = (values: Values): Promise<VNode> =>
    erase('erase-events', streamId, values, { ranges: [{ from: revision, to: revision }] });
  return (
    <Action danger label="Erase" button="Erase event" title="Erase this event?" run={run}>
      <p>
        You lose the data, metadata and tags of revision {grouped(revision)} (<Text of={type} />) of{' '}
        <Text of={streamId} />, on every member. {ONLY_FIELDS} {STAYS}
      </p>
      <FieldNames />
      <Reason />
    </Action>
  );
}

/** The field for the reason of an erasure. */
export function Reason(): VNode {
  return (
    <Field
      label="Reason"
      name="reason"
      required
      hint="For the audit. It is kept forever, so do not repeat what you erase."
    />
  );
}

function useErase(): (path: string, streamId: string, values: Values, what: object) => Promise<VNode> {
  const { user: requestedBy } = useSession();
  return async (path, streamId, values, what) => {
    const body = { ...what, id: randomId(), ...fieldsAndReason(values), requestedBy };
    const { position } = await send<{ position: number }>('POST', `streams/-/${path}`, { streamId }, body);
    return <ErasureProgress position={position} />;
  };
}
