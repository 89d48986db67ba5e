/**
 * Erasing events: the requests, and waiting until all members have carried out an erasure.
 */
import { APPENDED_MEANWHILE, describeRemovedOutput, projectionLabel } from '../domain/removal/erasure-advice.ts';
import { selectsNothing } from '../domain/removal/erasure-sum.ts';
import type { ErasurePage } from '../domain/removal/erasure-sum.ts';
import { HIDDEN_NAME } from '../domain/removal/erasure.ts';
import type { Clock } from '../lib/clock.ts';
import type { EraseEventsRequest, EraseStreamRequest } from '../wire/gen/graveyar/v1/event_store.ts';
import type { ChangeOptions } from './append/append-options.ts';
import { removalId } from './append/removal-id.ts';
import { checkBoolean, checkList, checkText, checkWhole, invalid } from './arguments.ts';
import type { CallOptions } from './client-options.ts';
import type { ClusterClient, ErasureProgress } from './cluster-client.ts';
import { expectedMessage } from './new-event.ts';
import { checkStore } from './read/read-requests.ts';
import { pause } from './connection/pause.ts';
import { timeLeft } from './connection/time-left.ts';

/** One revision, or the first and the last of a range. */
export type Revisions = number | readonly [from: number, to: number];

/** Options of {@link GraveyarClient.eraseEvents}. */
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

/** Options of {@link GraveyarClient.eraseStream}. */
export interface EraseStreamOptions extends EraseOptions {
  /** Deletes the stream permanently: it can never be read or appended to again. Default: false. */
  readonly tombstone?: boolean;
}

/** Options of {@link GraveyarClient.untilErased}. */
export interface UntilErasedOptions extends CallOptions {
  /** Called after each question. */
  readonly onProgress?: (progress: ErasureProgress) => void;
}

/** Time between two questions about the progress. */
const POLL_MILLIS = 500;

/** Builds an EraseEventsRequest. Every attempt sends the same id, so retries erase once. */
export function eraseEventsRequest(
  streamId: string,
  revisions: readonly Revisions[] | 'all',
  options: EraseOptions,
): EraseEventsRequest {
  return {
    ...commonFields(streamId, options),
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
 * Resolves when all members have carried out the erasure. Rejects as `cluster.erasure` does. The
 * deadline covers the whole wait.
 */
export async function untilErased(
  cluster: ClusterClient,
  position: number | null,
  clock: Clock,
  all: UntilErasedOptions,
): Promise<ErasureProgress | undefined> {
  const left = timeLeft(clock, all, 'the erasure');
  if (position === null) return undefined;
  const { onProgress, ...options } = all;
  let progress = await cluster.erasure(position, options);
  onProgress?.(progress);
  while (!progress.done) {
    await pause(clock, POLL_MILLIS, options.signal);
    progress = await cluster.erasure(position, { ...options, ...left() });
    onProgress?.(progress);
  }
  return progress;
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

/** Names each place that may keep content or derived data although the erasure is done. */
function leftBy({
  projectionsToReset = [],
  sweepingProjections = [],
  deletedProjections = [],
  removedOutput = [],
  archive,
  caveat,
}: ErasureProgress): string[] {
  const until = (name: string): string => {
    if (sweepingProjections.includes(name)) return 'its old states are swept';
    return name === HIDDEN_NAME ? 'an administrator resets it' : 'you reset it';
  };
  return [
    ...projectionsToReset.map((name) => `${projectionLabel(name)} may hold derived data until ${until(name)}`),
    ...deletedProjections.map(
      (name) => `the output of ${projectionLabel(name, 'deleted server projection')} may hold derived data`,
    ),
    ...removedOutput.map(describeRemovedOutput),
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
