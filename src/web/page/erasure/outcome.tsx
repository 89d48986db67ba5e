/**
 * The outcome of a request of this browser.
 *
 * Invariant: only a complete request that has selected events in this store can show success.
 */
import type { VNode } from 'preact';
import { counted } from '../../../lib/text/quantities.ts';
import { grouped } from '../core/format.ts';
import { useSession } from '../core/rights.ts';
import { Notice } from '../parts/states.tsx';
import { Facts, Text, Time } from '../parts/text.tsx';
import { ErasureProgress } from './erasure-progress.tsx';
import { Limits, Reminder, saveRequest, specificWarnings, useRequests } from './requests.tsx';

/** Shows the saved request with this id. */
export function Outcome({ id }: { id: string }): VNode {
  const { lineage = '', user = '' } = useSession();
  const request = useRequests().find((one) => one.id === id);
  if (request === undefined) return <Notice tone="warning" title="This browser has no record of this erasure" />;
  if (request.lineage !== lineage) {
    return <Notice tone="warning" title="The store was restored or replaced after this erasure, so repeat it" />;
  }
  const { outcome, events, expected, warnings, startedAt, requester, reason, isClosed } = request;
  if (outcome === undefined) return <Reminder {...request} />;
  const facts: Parameters<typeof Facts>[0]['of'] = [['Time', <Time of={startedAt} />]];
  if (requester === user && reason !== '') facts.push(['Reason', <Text of={reason} />]);
  if (requester === user && user !== '') facts.push(['Requester', <Text of={user} />]);
  const ownScope = specificWarnings(warnings).length > 0 ? 'limited' : 'whole';
  const onDone = (isClean: boolean): void => saveRequest({ ...request, isDone: true, isClosed: isClosed || isClean });
  return (
    <>
      <p>
        <strong>{outcome.isOwn ? `Erased ${counted(events, 'event')}.` : 'No event was left to erase.'}</strong>
        {events !== expected &&
          ` The dry run found ${grouped(expected)}. The store has changed since, or another attempt has erased the others.`}
      </p>
      <Facts as="list" of={facts} />
      <Limits of={warnings} />
      {outcome.position !== undefined && (
        <ErasureProgress position={outcome.position} scope={outcome.isOwn ? ownScope : 'earlier'} onDone={onDone} />
      )}
    </>
  );
}
