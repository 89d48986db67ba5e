/**
 * Erases one page of a selection, with ordinary erasures. The caller checks the rights.
 *
 * Invariants:
 * - Nothing is kept between two pages, and the selection is never stored.
 * - A match is the only trace that leads to its stream. So whatever else must go from that stream
 *   is erased before the match or with it, and a repeat after a crash misses nothing.
 */
import { randomUUID } from 'node:crypto';
import { afterWrites, isStoreError } from '../../domain/errors.ts';
import { addNear, NONE_NEAR } from '../../domain/removal/erasure-sum.ts';
import { ERASURES_STREAM, erasureEvent } from '../../domain/removal/erasure.ts';
import { mapConcurrently } from '../../lib/flow/for-each-concurrently.ts';
import type { Visibility } from '../event-pipeline.ts';
import { lastEvent } from '../read/stream-reads.ts';
import { eraseSnapshots, eraseSnapshotsIn } from '../system/erase-snapshots.ts';
import { namedLikeSnapshots } from '../system/find-snapshots.ts';
import { findTargets, firstCursor } from './find-targets.ts';
import type { Cursor, ErasureContext, Found, Selection, Target } from './find-targets.ts';

export interface MatchingErasure extends Selection {
  readonly reason: string;
  readonly requestedBy: string;
  readonly dryRun: boolean;
}

/** What one page passes on to the next. */
export interface Resumption {
  readonly next: Cursor;
  /** The position of the erasure to wait for, or null if there is none. */
  readonly position: number | null;
}

/** A page ends with the batch that reaches this many erasures, which bounds its answer. */
const PAGE_ERASURES = 500;

/** One page. The caller may not read the `hidden` streams among its targets. */
export type MatchingPage = Found & Resumption & { readonly hidden: ReadonlySet<string> | undefined };

/**
 * `earlier` is null for the first page. Rejects like a read or an append. Once it has begun to
 * erase, the error says so, because a repetition does not find and report those events again.
 */
export async function eraseMatching(
  request: MatchingErasure,
  earlier: Resumption | null,
  context: ErasureContext,
  visibility: Visibility | undefined,
): Promise<MatchingPage> {
  const targets: Target[] = [];
  try {
    const page = await erasePage(request, earlier, context, targets);
    return { ...page, hidden: await visibility?.hidden(() => targets.map(({ streamId }) => streamId)) };
  } catch (error) {
    throw request.dryRun || targets.length === 0 ? error : afterWrites('the erasure', error);
  }
}

/** Adds each target to `targets` before it erases that target. */
async function erasePage(
  request: MatchingErasure,
  earlier: Resumption | null,
  context: ErasureContext,
  targets: Target[],
): Promise<Found & Resumption> {
  let { next, position } = earlier ?? { next: await firstCursor(request, context), position: null };
  const { end } = next;
  let found: Found;
  let near: Found['near'] = NONE_NEAR;
  do {
    found = await findTargets(request, next, context);
    next = found.next;
    near = addNear(near, found.near);
    targets.push(...found.targets);
    if (request.dryRun) continue;
    const positions = await mapConcurrently(found.targets, (target) => erase(target, request, end, context));
    for (const own of positions) if (own !== null) position = Math.max(position ?? 0, own);
  } while (next.phase !== 'done' && targets.length < PAGE_ERASURES && !context.isLate());
  if (next.phase === 'done' && position === (earlier?.position ?? null)) {
    // The status of the newest erasure covers those of an interrupted attempt, also of this page.
    position = (await lastEvent(context.system, ERASURES_STREAM, context.signal))?.position ?? null;
  }
  // After a match, the last batch has searched only what was appended meanwhile.
  return { ...found, targets, position, near, findings: targets.length === 0 ? found.findings : undefined };
}

async function erase(
  { streamId, ranges }: Target,
  { reason, requestedBy, condition }: MatchingErasure,
  beganAt: number,
  { system, signal }: ErasureContext,
): Promise<number | null> {
  const event = erasureEvent(randomUUID(), { requestedBy, beganAt });
  if (condition !== null) {
    const snapshots = await Array.fromAsync(namedLikeSnapshots(streamId, system, signal));
    await eraseSnapshotsIn(snapshots, { cause: { ...event, id: randomUUID() }, reason, system, signal });
  }
  const erasure = { streamId, ranges, reason };
  const part = { streamId: ERASURES_STREAM, events: [event], expectedVersion: { kind: 'any' }, erasure } as const;
  const [erased] = await system.append({ streams: [part], condition: null }, signal).catch((error: unknown) => {
    // A stream can get a tombstone without ever having had an event.
    if (isStoreError(error) && error.is('STREAM_NOT_FOUND')) return [];
    throw error;
  });
  if (erased === undefined) return null;
  // A command may have stored another snapshot since the first pass.
  return (await eraseSnapshots(streamId, erased, system, signal)).lastPosition;
}
