/**
 * Applies the source's metadata, deletions and tombstones, and then compares reads of these streams
 * in both stores. It comes last, because the source can undo a removal and this store cannot.
 *
 * Invariant: a repetition writes only what differs, and removes no event that was appended here.
 */
import { isDeepStrictEqual } from 'node:util';
import { PermissionDeniedError, WrongExpectedVersionError } from '../../../client/index.ts';
import type { GraveyarClient, StreamMetadata } from '../../../client/index.ts';
import { commonLists } from '../../../domain/removal/acl-lists.ts';
import { stopIfInterrupted } from '../../../runtime/exit/failure.ts';
import { forEachConcurrently } from '../../../lib/flow/for-each-concurrently.ts';
import { stringifyWithDigits } from '../../../lib/text/exact-json.ts';
import { counted } from '../../../lib/text/quantities.ts';
import { readEdge } from '../read-streams.ts';
import { firstDifference, isCopy } from './compare-stream.ts';
import type { Edge } from '../read-streams.ts';
import { fitName } from './fit-event.ts';
import type { MoveContext } from './move.ts';
import { CLOCK_SLACK_MICROS, planStream } from './stream-plan.ts';
import type { PlanContext, StreamPlan } from './stream-plan.ts';

export interface SettledStreams {
  streams: number;
  /** The number of streams whose reads differ between the stores. */
  differences: number;
  /** Streams without events whose next revision the source does not tell. */
  readonly renumbered: string[];
}

/** Unless `writes` is true, it only reports what cannot be carried over. */
export async function settleStreams(move: MoveContext & PlanContext, writes: boolean): Promise<SettledStreams> {
  const { ledger, findings, interrupted, onStatus } = move;
  const settled: SettledStreams = { streams: 0, differences: 0, renumbered: [] };
  let deleted = 0;
  const settle = async (stream: string): Promise<void> => {
    stopIfInterrupted(interrupted);
    const plan = await planStream(move, stream);
    onStatus(`metadata of ${counted(++settled.streams, 'stream')}`);
    if (plan.deletes || plan.state === 'tombstoned') deleted += 1;
    const { truncateBefore = 0 } = plan.metadata ?? {};
    if (plan.last === null && truncateBefore > (plan.lastRevision ?? Infinity) + 1) {
      findings.needsAttention(
        'metadata',
        `stream "${stream}" has a $tb (truncate before) beyond its last revision; in this store, that setting does not hide events that are appended later`,
      );
    }
    if (!writes) return;
    const outcome = await apply(move, fitName(stream), plan);
    if (outcome === 'renumbered') {
      settled.renumbered.push(stream);
      const effect = 'in this store, the stream begins again at revision 0, and old links would lead to its new events';
      findings.needsAttention(
        'revision',
        `the source does not report the last revision of the deleted stream "${stream}"; ${effect}`,
      );
    }
    const hidden = (): null => {
      findings.needsAttention(
        'hidden',
        `stream "${stream}" has an ACL that hides it from you, so only its events were compared`,
      );
      return null;
    };
    const difference =
      outcome === 'in-use'
        ? 'an application has appended to it here'
        : await unlessHidden(compare(move, stream, plan), hidden);
    if (difference === null) return;
    settled.differences += 1;
    findings.needsAttention('difference', `stream "${stream}" differs from the source: ${difference}`);
  };
  await forEachConcurrently(ledger.entries('metadata'), settle);
  await forEachConcurrently(ledger.entries('suspect'), async (stream) => {
    if (!ledger.has('metadata', stream)) await settle(stream);
  });
  if (deleted > 0) {
    const loss =
      'in this store, the $ce- streams contain no entries for deletions, so their readers do not learn of them';
    findings.needsAttention('deletion', `the source has ${counted(deleted, 'deleted stream')}; ${loss}`);
  }
  return settled;
}

/** Returns the result of the read, or that of `otherwise` if this user may not make the read. */
export function unlessHidden<T>(read: Promise<T>, otherwise: () => null): Promise<T | null> {
  return read.catch((error: unknown) => {
    if (error instanceof PermissionDeniedError) return otherwise();
    throw error;
  });
}

async function apply(
  { client }: MoveContext,
  name: string,
  plan: StreamPlan,
): Promise<'applied' | 'renumbered' | 'in-use'> {
  const { state, event } = await readEdge(client, name);
  const isInUse = event !== null && event.sourcePosition === undefined;
  const outcome = isInUse ? 'in-use' : 'applied';
  if (state === 'tombstoned') return outcome;
  if (plan.state === 'tombstoned' && !isInUse) await client.deleteStream(name, { tombstone: true });
  if (plan.metadata === null) return outcome;
  // Only a graveyar_db as the source drops the last event of a stream from `$all`.
  if (plan.state === 'found' && plan.last === null && !isInUse) await advance(client, name, plan.lastRevision);
  const stored = await client.streamMetadata(name);
  // An application that has appended here may also have restricted the stream.
  const acl = commonLists(stored.metadata.acl, plan.metadata.acl);
  const metadata: StreamMetadata = isInUse ? { acl } : plan.metadata;
  const isSet = isSame(stored.metadata, metadata) && stored.metadata.truncateBefore === metadata.truncateBefore;
  if (!isSet) await client.setStreamMetadata(name, { acl: {}, ...metadata });
  if (!plan.deletes || isInUse || stored.deleted) return outcome;
  if (state === 'missing') return 'renumbered';
  await client.deleteStream(name, { expectedVersion: event?.revision ?? 'any' });
  return outcome;
}

/** Leaves the stream empty at this revision, unless it has reached the revision. */
async function advance(client: GraveyarClient, streamId: string, lastRevision: number | null): Promise<void> {
  if (lastRevision === null) return;
  try {
    await client.transaction([{ streamId, events: [], firstRevision: lastRevision + 1 }], { sequence: true });
  } catch (error) {
    if (!(error instanceof WrongExpectedVersionError)) throw error;
  }
}

/** Returns how reads of the stream differ, or null. */
async function compare(move: MoveContext, stream: string, plan: StreamPlan): Promise<string | null> {
  const { client, ledger } = move;
  const name = fitName(stream);
  if (plan.state === 'unreadable') return null;
  const last = await readEdge(client, name);
  if (last.state !== plan.state) return `it is ${last.state} here, and ${plan.state} there`;
  if (last.state === 'tombstoned') return null;
  const [first, { metadata }] = await Promise.all([
    last.event === null ? last : readEdge(client, name, { direction: 'forwards' }),
    client.streamMetadata(name),
  ]);
  if (plan.metadata !== null && !isSame(metadata, plan.metadata)) return 'its metadata is not what was set';
  if (isExpiring(move, plan, first)) return null;
  if (!isCopy(move, first.event, plan.first) || !isCopy(move, last.event, plan.last)) {
    return `it shows ${span(first.event, last.event)} here, and ${span(plan.first, plan.last)} there`;
  }
  // The events in between were compared while they were copied.
  if (plan.first === null || !ledger.has('suspect', stream)) return null;
  const revision = await firstDifference(move, stream, plan.first.revision);
  return revision === null ? null : `reads differ from revision ${revision} on`;
}

/** Whether `$maxAge` explains that the stream begins at different events in the two stores. */
function isExpiring({ clock }: MoveContext, { metadata, first }: StreamPlan, { event }: Edge): boolean {
  if (metadata?.maxAgeSeconds === undefined) return false;
  // An event whose time has changed expires later here.
  if (first === null || (event?.revision ?? Infinity) < first.revision) return true;
  return first.createdAt + metadata.maxAgeSeconds * 1e6 < clock.nowMicros() + CLOCK_SLACK_MICROS;
}

function span(first: Edge['event'], last: Edge['event']): string {
  return first === null || last === null ? 'no events' : `the revisions ${first.revision} to ${last.revision}`;
}

/** Ignores the truncation, because the store shows that only as far as it took effect. */
function isSame(stored: StreamMetadata, wanted: StreamMetadata): boolean {
  const plain = ({ custom = {}, ...rules }: StreamMetadata): unknown => [
    { acl: {}, ...rules, truncateBefore: 0 },
    stringifyWithDigits(custom),
  ];
  return isDeepStrictEqual(plain(stored), plain(wanted));
}
