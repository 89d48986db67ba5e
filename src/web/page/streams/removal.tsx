/**
 * Deletion and erasure. Each dialog names what is lost.
 */
import type { VNode } from 'preact';
import { KEPT } from '../../../domain/removal/erasure-remainders.ts';
import { counted } from '../../../lib/text/quantities.ts';
import { HttpApiError, send } from '../core/api.ts';
import { grouped } from '../core/format.ts';
import { useSession } from '../core/rights.ts';
import type { StoredEvent } from '../core/shapes.ts';
import { ErasureProgress } from '../erasure/erasure-progress.tsx';
import { fieldFlags, FieldNames, fieldsAndReason } from '../erasure/field-names.tsx';
import { Action } from '../parts/dialog.tsx';
import { Check, Field } from '../parts/form.tsx';
import type { Values } from '../parts/form.tsx';
import { Text } from '../parts/text.tsx';
import { countOf, loadFacts } from './stream-facts.ts';
import type { StreamFacts } from './stream-facts.ts';

export const STAYS = `The store keeps ${KEPT.join('; ')}. This cannot be undone.`;
const ONLY_FIELDS = 'If you name fields, you lose only those.';

/** Null: the stream is tombstoned. Undefined: the user may not read it. */
type Known = StreamFacts | null | undefined;

/** The action that deletes a stream. */
export function DeleteStream({ name, facts }: { name: string; facts: Known }): VNode {
  const run = async (values: Values, id: string): Promise<string> => {
    const query = { streamId: name, id, tombstone: values('tombstone') !== '' };
    await asCounted(facts, (expectedVersion) => send('DELETE', 'streams/-', { ...query, expectedVersion }));
    return `Deleted ${name}`;
  };
  return (
    <Action danger label="Delete" button="Delete stream" title={['Delete ', <Text of={name} />, '?']} run={run}>
      <p>
        You lose all its events: <Count of={facts} />. They never come back. The next append creates the stream again,
        and continues its revisions.
      </p>
      <Check name="tombstone">Delete for good: it can never be read or appended to again</Check>
    </Action>
  );
}

/** The action that erases all events of a stream. */
export function EraseStream({ name, facts, mayDelete }: { name: string; facts: Known; mayDelete: boolean }): VNode {
  const erase = useErase();
  const run = async (values: Values, id: string): Promise<VNode> => {
    const deletes = values('delete') !== '';
    if (deletes && fieldFlags(values) !== null)
      throw new Error('Deleting the stream erases whole events, so name no fields.');
    return asCounted(facts, (expectedVersion) =>
      erase(deletes ? 'erase' : 'erase-events', name, values, { id, expectedVersion, ...(!deletes && { all: true }) }),
    );
  };
  return (
    <Action danger label="Erase" button="Erase events" title={['Erase ', <Text of={name} />, '?']} run={run}>
      <p>
        You lose the data, metadata and tags of all its events, and its custom metadata, on every member:{' '}
        <Count of={facts} />, and those that were removed before. {ONLY_FIELDS} {STAYS}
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
  const run = (values: Values, id: string): Promise<VNode> =>
    erase('erase-events', streamId, values, { id, ranges: [{ from: revision, to: revision }] });
  return (
    <Action danger label="Erase" button="Erase event" title="Erase this event?" run={run}>
      <p>
        You lose the data, metadata and tags of revision {grouped(revision)} (<Text of={type} />) of{' '}
        <Text of={streamId} />, on every member. {ONLY_FIELDS} The stream’s custom metadata stays. {STAYS}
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

/** Runs `remove` on the condition that no event was appended since the dialog has counted them. */
async function asCounted<T>(facts: Known, remove: (expectedVersion?: number | string) => Promise<T>): Promise<T> {
  if (!facts) return remove();
  try {
    return await remove(facts.kept?.last ?? 'no-stream');
  } catch (error) {
    // Only the refusal tells the revision of a stream whose events have all been removed.
    const last = error instanceof HttpApiError ? error.details.actualRevision : undefined;
    if (facts.kept !== null || last === undefined || (await loadFacts(facts.name))?.kept) throw error;
    return remove(last);
  }
}

function Count({ of }: { of: Known }): VNode {
  if (of === undefined) return <strong>an unknown number, because you may not read them</strong>;
  return <strong>{counted(of === null ? 0 : countOf(of), 'event')}</strong>;
}

function useErase(): (path: string, streamId: string, values: Values, what: object) => Promise<VNode> {
  const { user: requestedBy } = useSession();
  return async (path, streamId, values, what) => {
    const body = { ...what, ...fieldsAndReason(values), requestedBy };
    const { position } = await send<{ position: number }>('POST', `streams/-/${path}`, { streamId }, body);
    return <ErasureProgress position={position} />;
  };
}
