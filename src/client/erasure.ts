/**
 * Erasing events: the requests, and waiting until all members have carried out an erasure.
 */
import { APPENDED_MEANWHILE } from '../domain/removal/erasure-advice.ts';
import { isRemainderName, remaindersIn } from '../domain/removal/erasure-remainders.ts';
import { selectsNothing } from '../domain/removal/erasure-sum.ts';
import type { ErasurePage } from '../domain/removal/erasure-sum.ts';
import type { Clock } from '../lib/clock.ts';
import type { EraseEventsRequest, EraseStreamRequest } from '../wire/gen/graveyar/v1/event_store.ts';
import { CHANGE_KEYS } from './append/append-options.ts';
import type { ChangeOptions } from './append/append-options.ts';
import { removalId } from './append/removal-id.ts';
import { callOf, checkBoolean, checkList, checkText, checkWhole, invalid } from './arguments.ts';
import type { CallOptions } from './client-options.ts';
import type { ClusterClient, ErasureProgress } from './cluster-client.ts';
import { fieldsAndReason } from './erased-fields.ts';
import type { FieldsToErase } from './erased-fields.ts';
import { ErasureIncompleteError } from './errors.ts';
import { expectedMessage } from './new-event.ts';
import { checkStore } from './read/read-requests.ts';
import { pause } from './connection/pause.ts';
import { timeLeft } from './connection/time-left.ts';

/** One revision, or the first and the last of a range. */
export type Revisions = number | readonly [from: number, to: number];

/** Options of an erasure in one stream. */
export interface EraseOptions extends ChangeOptions {
  /** Why, for the audit. Kept forever, so it must not contain what is erased. */
  readonly reason: string;
  /** Who asks, for the audit. Default: unknown. */
  readonly requestedBy?: string;
  /**
   * Any text that identifies this erasure. A repeated call with the same text gets the first
   * answer, and keeps the events that were appended since. By default, each call erases anew.
   */
  readonly erasureId?: string | undefined;
}

/** Options of {@link GraveyarClient.eraseEvents}. */
export interface EraseEventsOptions extends EraseOptions {
  /** Erases only these fields, and leaves the rest of each event. */
  readonly fields?: FieldsToErase;
}

/** The keys that {@link EraseOptions} add to those of every call. */
export const ERASE_KEYS = ['reason', 'requestedBy', 'erasureId', ...CHANGE_KEYS] as const;

/** Options of {@link GraveyarClient.eraseStream}. */
export interface EraseStreamOptions extends EraseOptions {
  /** Deletes the stream permanently: it can never be read or appended to again. Default: false. */
  readonly tombstone?: boolean;
}

/** Options of {@link GraveyarClient.untilErased}. */
export interface UntilErasedOptions extends CallOptions {
  /** The names of the remainders that may stay, such as `projection:totals`. */
  readonly accept?: readonly string[] | undefined;
  /** Called after each question. */
  readonly onProgress?: (progress: ErasureProgress) => void;
}

/** Time between two questions about the progress. */
const POLL_MILLIS = 500;

/** Builds an EraseEventsRequest. Every attempt sends the same id, so retries erase once. */
export function eraseEventsRequest(
  streamId: string,
  revisions: readonly Revisions[] | 'all',
  options: EraseEventsOptions,
): EraseEventsRequest {
  const common = commonFields(streamId, options);
  return {
    ...common,
    ...fieldsAndReason(options, common.reason),
    ranges: revisions === 'all' ? [] : checkList(revisions, 'revisions', toRange),
    all: revisions === 'all',
    id: removalId(options.erasureId, 'erasureId', { streamId, revisions }),
  };
}

/** Builds an EraseStreamRequest. Every attempt sends the same id, so retries erase once. */
export function eraseStreamRequest(streamId: string, options: EraseStreamOptions): EraseStreamRequest {
  const tombstone = checkBoolean(options.tombstone ?? false, 'tombstone');
  return {
    ...commonFields(streamId, options),
    tombstone,
    id: removalId(options.erasureId, 'erasureId', { streamId, tombstone }),
  };
}

/**
 * Resolves when the store no longer has the data. Rejects with {@link ErasureIncompleteError}, and
 * as `cluster.erasure` does. The deadline covers the whole wait.
 */
export async function untilErased(
  cluster: ClusterClient,
  position: number | null,
  clock: Clock,
  all: UntilErasedOptions,
): Promise<ErasureProgress | undefined> {
  const options = callOf(all, ['accept', 'onProgress']);
  const accepted = checkAccepted(all.accept);
  const left = timeLeft(clock, options, 'the erasure');
  if (position === null) return undefined;
  const { onProgress } = all;
  let progress = await cluster.erasure(position, options);
  onProgress?.(progress);
  while (!hasEnded(progress)) {
    await pause(clock, POLL_MILLIS, options.signal);
    progress = await cluster.erasure(position, { ...options, ...left() });
    onProgress?.(progress);
  }
  const remainders = progress.remainders?.filter(({ name }) => !accepted.includes(name)) ?? [];
  if (remainders.length > 0) throw new ErasureIncompleteError(position, remainders);
  return progress;
}

/** An erasure that must be repeated need not wait for the archive, which may be the cause. */
function hasEnded({ done, sweepingProjections = [], remainders = [], members }: ErasureProgress): boolean {
  if (remainders.some(({ name }) => name === '')) return members.every((member) => member.done);
  return done && sweepingProjections.length === 0;
}

/** Throws if an older leader has answered a selection. There may be no position to ask for. */
export function checkReach(erased: { readonly position: number | null; readonly kept?: readonly string[] }): void {
  const remainders = remaindersIn(erased);
  if (remainders.length > 0) throw new ErasureIncompleteError(erased.position, remainders);
}

/** Validates the option `accept`. */
export function checkAccepted(accept: readonly string[] = []): readonly string[] {
  return checkList(accept, 'accept', (name, field) => {
    const text = checkText(name, field);
    if (isRemainderName(text)) return text;
    throw invalid(
      field,
      'is not the name of something that may keep erased data',
      'projection:NAME, output:NAME or lineage:ID',
    );
  });
}

/** Returns the warning at the end of a wait, if it needs one. `selection`: what was erased. */
export function warningsAfter(
  progress: ErasureProgress | undefined,
  position: number | null,
  selection?: ErasurePage,
): string[] {
  if (progress === undefined) return [];
  const left = leftBy(progress);
  if (selection?.appendedMeanwhile)
    return [[`the erasure is incomplete, because ${APPENDED_MEANWHILE}`, ...left].join('; ')];
  if (selection && selectsNothing(selection)) {
    return [['no event matches, so this call has only waited for earlier erasures', ...left].join('; ')];
  }
  return left.length === 0 ? [] : [`the erasure at position ${position} is done, but ${left.join('; ')}`];
}

/** Names each place outside the store that may keep content although the erasure is done. */
function leftBy({ archive, caveat }: ErasureProgress): string[] {
  return [
    ...(archive?.caveat == null ? [] : [`the archive ${archive.target} may keep the content: ${archive.caveat}`]),
    ...(caveat === undefined ? [] : [caveat]),
  ];
}

function commonFields(
  streamId: string,
  { reason, requestedBy = '', expectedVersion = 'any', store }: EraseOptions,
): Pick<EraseEventsRequest, 'streamId' | 'reason' | 'requestedBy' | 'expectedVersion' | 'store'> {
  return {
    streamId: checkText(streamId, 'streamId'),
    reason: checkText(reason, 'reason'),
    requestedBy: checkText(requestedBy, 'requestedBy'),
    expectedVersion: expectedMessage(expectedVersion),
    store: checkStore(store),
  };
}

function toRange(revisions: unknown, field: string): { from: number; to: number } {
  if (typeof revisions === 'number') return { from: checkWhole(revisions, field), to: revisions };
  if (!Array.isArray(revisions) || revisions.length !== 2) {
    throw invalid(field, 'is neither a revision nor a range', 'a revision, or [first, last]');
  }
  const [first, last] = revisions as readonly unknown[];
  const from = checkWhole(first, `${field}[0]`);
  return { from, to: checkWhole(last, `${field}[1]`, from) };
}
