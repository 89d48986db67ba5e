/**
 * Erases one page of a selection, with ordinary erasures. The caller checks the rights.
 *
 * Invariants:
 * - Nothing is kept between two pages, and the selection is never stored.
 * - A match is the only trace that leads to its stream. So whatever else must go from that stream
 *   is erased before the match or with it, and a repeat after a crash misses nothing.
 * - With fields, the whole selection is checked before the first erasure.
 */
import { randomUUID } from 'node:crypto';
import { afterWrites, isStoreError } from '../../domain/errors.ts';
import type { StoreError } from '../../domain/errors.ts';
import type { ProposedEvent } from '../../domain/event.ts';
import { levelOf } from '../../domain/removal/decide-erasure.ts';
import { addNear, NONE_NEAR } from '../../domain/removal/erasure-sum.ts';
import { ERASURES_STREAM, erasureEvent, unreachedIn } from '../../domain/removal/erasure.ts';
import { mapConcurrently } from '../../lib/flow/for-each-concurrently.ts';
import { decodeObject } from '../../lib/text/raw-members.ts';
import type { Visibility } from '../event-pipeline.ts';
import { lastEvent } from '../read/stream-reads.ts';
import { closeRequest, eraseMetadata } from '../system/erase-metadata.ts';
import { eraseSnapshots, eraseSnapshotsIn } from '../system/erase-snapshots.ts';
import { namedLikeSnapshots } from '../system/find-snapshots.ts';
import type { Cursor, ErasureContext } from './cursor.ts';
import { FieldCheck } from './field-check.ts';
import type { NamedFields } from './field-check.ts';
import { cursorAt, findTargets, firstCursor } from './find-targets.ts';
import type { Found, Selection, Target } from './find-targets.ts';
import { sharedListings } from './shared-listings.ts';

export interface MatchingErasure extends Selection {
  readonly reason: string;
  readonly requestedBy: string;
  readonly dryRun: boolean;
  readonly fields?: NamedFields | undefined;
}

/** What one page passes on to the next. */
export interface Resumption {
  readonly next: Cursor;
  /** The position of the erasure to wait for, or null if there is none. */
  readonly position: number | null;
}

/** A page ends with the batch that reaches this many erasures, which bounds its answer. */
const PAGE_ERASURES = 500;

export interface MatchingPage extends Found, Resumption {
  /** The caller may not read these streams. */
  readonly hidden: ReadonlySet<string> | undefined;
  /** With fields: what this page has found out about them. */
  readonly check: FieldCheck | undefined;
  /** In a dry run: why the erasure would be refused. */
  readonly refusal: StoreError | null;
}

interface PageContext extends ErasureContext {
  readonly check: FieldCheck | undefined;
  readonly visibility: Visibility | undefined;
}

/**
 * `earlier` is null for the first page. Rejects like a read or an append. Once it has begun to
 * erase, the error says so, because a repetition does not find and report those events again.
 */
export async function eraseMatching(
  request: MatchingErasure,
  earlier: Resumption | null,
  given: ErasureContext,
  visibility: Visibility | undefined,
): Promise<MatchingPage> {
  const { fields, condition, text, dryRun } = request;
  const check = fields && new FieldCheck(fields, condition && text, earlier?.next.check);
  const system = { ...given.system, listStreams: sharedListings(given.system) };
  const context = { ...given, system, check, visibility };
  const targets: Target[] = [];
  try {
    const from = earlier ?? { next: { ...(await firstCursor(request, context)), check: check?.state }, position: null };
    const next = check && from.next.check && !dryRun ? await checkPage(request, from.next, check, context) : from.next;
    // The erasure counts the events again.
    check?.types.clear();
    const page =
      next.check && !dryRun
        ? { targets, next, position: null, near: NONE_NEAR }
        : await erasePage(request, { ...from, next }, context, targets);
    const refusal = dryRun ? await refusalOf(context, page.next.phase === 'done') : null;
    const hidden = await visibility?.hidden(() => [...targets.map(({ streamId }) => streamId), ...(check?.last ?? [])]);
    return { ...page, check, refusal, hidden };
  } catch (error) {
    const hasErased = !dryRun && targets.length > 0 && !(isStoreError(error) && error.is('MEMBER_OUTDATED'));
    throw hasErased ? afterWrites('the erasure', error) : error;
  }
}

/** Returns where the erasure begins that takes only what this finished dry run has counted. */
export function afterDryRun(request: MatchingErasure, { end }: Cursor): Resumption {
  const check = request.fields && new FieldCheck(request.fields).state;
  return { next: { ...cursorAt(request, end), check, isCounted: true }, position: null };
}

/** Checks until it is late. After the last event, it returns the cursor at which to erase. */
async function checkPage(request: Selection, from: Cursor, check: FieldCheck, context: PageContext): Promise<Cursor> {
  for (let next = from; ;) {
    const found = await findTargets(request, next, context);
    if (found.targets.length > 0) check.takeStream();
    next = { ...found.next, check: check.state };
    // Removed events can only show that a field exists, and their search reads the whole store.
    const isDone = next.phase === 'done' || (next.phase === 'removed' && check.state.missing.length === 0);
    const refusal = await refusalOf(context, isDone);
    if (refusal !== null) throw refusal;
    if (isDone) return { ...cursorAt(request, from.end), isCounted: from.isCounted };
    if (context.isLate()) return next;
  }
}

async function refusalOf({ check, visibility }: PageContext, isDone: boolean): Promise<StoreError | null> {
  if (check?.notJson == null) return isDone ? (check?.refusalOfMissing() ?? null) : null;
  const { streamId } = check.notJson;
  return check.refusalOfContent((await visibility?.hidden(() => [streamId]))?.has(streamId));
}

/** Adds each target to `targets` before it erases that target. */
async function erasePage(
  request: MatchingErasure,
  earlier: Resumption,
  context: PageContext,
  targets: Target[],
): Promise<Found & Resumption> {
  let { next, position } = earlier;
  const { end } = next;
  let found: Found;
  let near: Found['near'] = NONE_NEAR;
  let findings: Found['findings'];
  let isInOtherMetadata = false;
  do {
    const { phase } = next;
    found = await findTargets(request, next, context);
    next = found.next;
    near = addNear(near, found.near);
    isInOtherMetadata ||= found.isInOtherMetadata === true;
    if (phase === 'search') ({ findings } = found);
    if (found.targets.length > 0) context.check?.takeStream();
    // A selected stream may have got another event since the check.
    const refusal = request.dryRun ? null : await refusalOf(context, false);
    if (refusal !== null) throw refusal;
    targets.push(...found.targets);
    if (request.dryRun) {
      next = { ...next, check: context.check?.state };
      continue;
    }
    for (const own of await mapConcurrently(found.targets, (target) => erase(target, request, end, context))) {
      if (own.position !== null) position = Math.max(position ?? 0, own.position);
      if (own.isOutdated) next = { ...next, unreached: next.unreached ?? 'members' };
    }
  } while (next.phase !== 'done' && targets.length < PAGE_ERASURES && !context.isLate());
  if (next.phase === 'done') ({ next, position } = await finish(request, next, position, earlier, context));
  // After a match, the last batch has searched only what was appended meanwhile.
  return {
    ...found,
    next,
    targets,
    position,
    near,
    isInOtherMetadata,
    findings: targets.length === 0 ? findings : undefined,
  };
}

/** Returns the position to wait for. Its status says what the selection has not reached. */
async function finish(
  { dryRun, reason, requestedBy }: MatchingErasure,
  next: Cursor,
  position: number | null,
  earlier: Resumption,
  { system, signal }: ErasureContext,
): Promise<Resumption> {
  // The status of the newest erasure covers those of an interrupted attempt, also of this page.
  const isEarlier = position === earlier.position;
  const newest = isEarlier ? await lastEvent(system, ERASURES_STREAM, signal) : null;
  // A repetition that finds nothing more must not inherit the failure of its first attempt.
  const hasFailed = newest !== null && unreachedIn(decodeObject(newest.metadata)) !== undefined;
  const needsClosing = hasFailed || next.passedReclaimed === true || next.unreached !== undefined;
  if (dryRun || !needsClosing) return { next, position: isEarlier ? (newest?.position ?? null) : position };
  const origin = { requestedBy, beganAt: next.end, unreached: next.unreached };
  const closed = await closeRequest(origin, { reason, system, signal });
  return { next: { ...next, unreached: closed.unreached }, position: closed.result.lastPosition };
}

async function erase(
  target: Target,
  request: MatchingErasure,
  beganAt: number,
  context: ErasureContext,
): Promise<{ readonly position: number | null; readonly isOutdated: boolean }> {
  const { streamId, ranges, isOfMetadata = false } = target;
  const event = erasureEvent(randomUUID(), { requestedBy: request.requestedBy, beganAt });
  const position = isOfMetadata ? null : await eraseEvents(target, request, event, context);
  if (!isOfMetadata && (request.condition ?? request.fields) !== undefined) return { position, isOutdated: false };
  const erased = await eraseMetadata(streamId, ranges, { ...context, cause: event, reason: request.reason });
  if (erased === 'outdated') return { position, isOutdated: true };
  return { position: erased?.lastPosition ?? position, isOutdated: false };
}

async function eraseEvents(
  { streamId, ranges, checkedTo }: Target,
  { reason, condition, fields }: MatchingErasure,
  event: ProposedEvent,
  { system, signal }: ErasureContext,
): Promise<number | null> {
  if (condition !== null) {
    const snapshots = await Array.fromAsync(namedLikeSnapshots(streamId, system, signal));
    await eraseSnapshotsIn(snapshots, { cause: { ...event, id: randomUUID() }, reason, system, signal });
  }
  const erasure = { streamId, ranges, checkedTo, fields: fields?.all, reason };
  const part = { streamId: ERASURES_STREAM, events: [event], expectedVersion: { kind: 'any' }, erasure } as const;
  const append = { streams: [part], condition: null, level: levelOf(erasure) };
  const [erased] = await system.append(append, signal).catch((error: unknown) => {
    // A stream can get metadata or a tombstone without ever having had an event.
    if (isStoreError(error) && error.is('STREAM_NOT_FOUND')) return [];
    throw error;
  });
  if (erased === undefined) return null;
  // A command may have stored another snapshot since the first pass.
  return (await eraseSnapshots(streamId, erased, system, signal)).lastPosition;
}
