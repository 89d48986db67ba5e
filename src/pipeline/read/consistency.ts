/**
 * The first stage of a read: waits until this member's state is as consistent with the cluster as
 * the caller requested. Each wait is bounded, and fails at once while no leader is known.
 *
 * Also rejects requests whose position or revision the store has not reached. Such a position was
 * recorded from another store, or before this store was wiped or restored. A reader that waited for
 * it would miss every event until the store had grown that far. Because a member may lag behind the
 * others, it applies everything that was acknowledged before the request, and only then rejects it.
 */
import { beyondEnd } from '../../domain/beyond-end.ts';
import { StoreError } from '../../domain/errors.ts';
import { unreachable } from '../../lib/assert.ts';
import type { Clock } from '../../lib/clock.ts';
import { waitAtMost, withAnySignal, withDeadline } from '../../lib/flow/deadline.ts';
import { describeDuration } from '../../lib/text/quantities.ts';
import type { StoreReads } from '../../storage/ports/store-reads.ts';
import type { Contact } from '../contact.ts';
import { outOfTouch } from '../contact.ts';
import type { ReadConsistency } from '../event-pipeline.ts';

/** What a wait needs. */
export interface ConsistencyParts {
  readonly store: StoreReads;
  readonly clock: Clock;
  readonly contact: Contact;
  /** Longest wait, in milliseconds. */
  readonly waitMillis: number;
}

/**
 * Resolves when the store may be read. Rejects like {@link awaitLinearizable} and, for `at-least`,
 * like {@link awaitPositions}.
 */
export async function awaitConsistency(
  parts: ConsistencyParts,
  consistency: ReadConsistency,
  signal: AbortSignal,
): Promise<void> {
  switch (consistency.kind) {
    case 'local':
      await (parts.store.caughtUp ? awaitGathered(parts, signal) : awaitCatchUp(parts, signal));
      return;
    case 'at-least':
      if (!parts.store.caughtUp) await awaitCatchUp(parts, signal);
      await awaitPositions(parts, consistency.position + 1, consistency.position, signal);
      // A snapshot may have brought the position. Then the member must catch up again.
      if (!parts.store.caughtUp) await awaitCatchUp(parts, signal);
      return;
    case 'linearizable':
      await awaitLinearizable(parts, 'the newest acknowledged state', signal);
      return;
    default:
      unreachable(consistency, 'read consistency');
  }
}

/**
 * Resolves when everything that was acknowledged before the call is visible here, or earlier, when
 * `enough` positions are visible. Rejects with NOT_SERVING when no leader is known, with
 * DEADLINE_EXCEEDED after `waitMillis`, and with the signal's reason when it is aborted. `wanted`
 * names the awaited state in errors.
 */
export function awaitLinearizable(
  parts: ConsistencyParts,
  wanted: string,
  signal: AbortSignal,
  enough: number | null = null,
): Promise<void> {
  const { store } = parts;
  if (enough === null) return bounded(parts, wanted, signal, (own) => store.awaitLinearizable(own));
  return bounded(parts, wanted, signal, async (own) => {
    const over = new AbortController();
    const either = [own, over.signal];
    const waits = [
      withAnySignal(either, (one) => store.waitForApplied(enough, one)),
      withAnySignal(either, (one) => store.awaitLinearizable(one)),
    ];
    // The slower wait is aborted below; ignore its rejection.
    for (const wait of waits) wait.catch(() => undefined);
    try {
      await Promise.race(waits);
    } finally {
      over.abort(new Error('the other wait has ended'));
    }
  });
}

/**
 * Resolves when this member has caught up with the cluster. Reads and subscriptions wait for it
 * unless `store.caughtUp`, whatever their consistency: otherwise a member that was away could show
 * events that were erased meanwhile. Rejects like {@link awaitLinearizable}.
 */
export async function awaitCatchUp(parts: ConsistencyParts, signal: AbortSignal): Promise<void> {
  await awaitLinearizable(parts, 'the changes that this member missed while it was offline', signal);
}

/** A local read promises nothing about new events, so a stalled disk must not hold it up. */
export const GATHERED_WAIT_MILLIS = 100;

/** On the leader, waits briefly until the entries that it has gathered are applied. */
async function awaitGathered({ store, clock }: ConsistencyParts, signal: AbortSignal): Promise<void> {
  const applied = store.applyGathered?.(signal) ?? null;
  if (applied !== null) await waitAtMost(clock, GATHERED_WAIT_MILLIS, applied);
}

/**
 * Resolves when the store has `end` positions. Rejects with BEYOND_END, naming `requested`, when
 * fewer are acknowledged. Rejects like {@link awaitLinearizable} when this member cannot determine
 * that.
 */
export async function awaitPositions(
  parts: ConsistencyParts,
  end: number,
  requested: number,
  signal: AbortSignal,
): Promise<void> {
  const { store } = parts;
  if (store.appliedEnd >= end) return;
  const wanted = `position ${end - 1} (this member has applied ${store.appliedEnd} positions)`;
  await awaitLinearizable(parts, wanted, signal, end);
  if (store.appliedEnd < end) throw beyondEnd(null, requested, store.appliedEnd);
}

/**
 * Like {@link awaitPositions}, for the revisions of one stream, which may be deleted. A stream
 * without events has none.
 */
export async function awaitRevisions(
  parts: ConsistencyParts,
  streamId: string,
  end: number,
  requested: number,
  signal: AbortSignal,
): Promise<void> {
  if (end === 0 || (await revisionsOf(parts, streamId)) >= end) return;
  await awaitLinearizable(parts, `revision ${end - 1} of stream ${JSON.stringify(streamId)}`, signal);
  const found = await revisionsOf(parts, streamId);
  if (found < end) throw beyondEnd(streamId, requested, found);
}

async function bounded(
  { clock, contact, waitMillis }: ConsistencyParts,
  wanted: string,
  signal: AbortSignal,
  work: (signal: AbortSignal) => Promise<void>,
): Promise<void> {
  const expired = (): StoreError => {
    const reason = `waited ${describeDuration(waitMillis)} for ${wanted}`;
    return new StoreError('DEADLINE_EXCEEDED', `the request ${reason}: another member may be more up to date`, {
      reason,
    });
  };
  const left = new AbortController();
  const look = (): void => {
    if (contact.state !== 'in-touch') left.abort(outOfTouch(contact, `it cannot wait for ${wanted}`));
  };
  const stop = contact.onChange(look);
  try {
    look();
    await withAnySignal([signal, left.signal], (either) => withDeadline(clock, waitMillis, either, expired, work));
  } finally {
    stop();
  }
}

/** A deleted stream keeps its revisions: its next append continues behind them. */
async function revisionsOf({ store }: ConsistencyParts, streamId: string): Promise<number> {
  const summary = await store.stream(streamId);
  if (summary !== null) return summary.lastRevision + 1;
  const { heads } = await store.loadForDecision({ streams: new Map([[streamId, []]]) });
  return (heads.get(streamId)?.lastRevision ?? -1) + 1;
}
