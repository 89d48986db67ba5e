/**
 * Fourth stage: decides the appends of a group in order. Each decision sees everything decided
 * before it. Accepted appends are added to the in-flight state. Synchronous: nothing happens
 * between two decisions.
 */
import type { Append, AppendResult, DecidedAppend, DecisionFacts } from '../../domain/append.ts';
import { decide } from '../../domain/decide.ts';
import type { StoreError } from '../../domain/errors.ts';
import { notServing } from '../../domain/errors.ts';
import { subjectOfPart } from '../../domain/removal/decide-metadata.ts';
import { isSystemStream, readMetadataRules } from '../../domain/removal/stream-metadata.ts';
import type { Store } from '../../storage/ports/store.ts';
import type { GroupImports } from '../import/group-imports.ts';
import { DecisionOverlay } from './decision-overlay.ts';
import type { GroupTime } from './event-clock.ts';
import type { InFlightState } from './in-flight-state.ts';
import { locateDuplicate, positionSources } from './locate-duplicate.ts';
import type { Answer, PendingAppend, Veto } from './pending-append.ts';

/** An append with the answer that its caller gets once the group is durable. */
export interface AppendDecision {
  readonly pending: PendingAppend;
  readonly answer: Answer;
}

export interface DecidedGroup {
  /** In the order of the group, without appends that were answered before. */
  readonly decisions: readonly AppendDecision[];
  /** All accepted appends, in the order of positions. May be empty. */
  readonly accepted: readonly DecidedAppend[];
  /** Appends that are not decided yet, because their conditions need a search of the store. */
  readonly postponed: readonly PendingAppend[];
}

/**
 * Decides the group; accepted events get their time from `time`. `facts` are what the group
 * needs, loaded after the last `dropApplied` of `inFlight`.
 */
export function decideGroup(
  group: readonly PendingAppend[],
  inFlight: InFlightState,
  facts: DecisionFacts,
  { time, imports }: { readonly time: GroupTime; readonly imports: GroupImports },
  store: Store,
): DecidedGroup {
  const view = new DecisionOverlay(inFlight, facts, store.removals);
  const decisions: AppendDecision[] = [];
  const accepted: DecidedAppend[] = [];
  const postponed: PendingAppend[] = [];
  let { mark } = time;
  const sources = positionSources(view, inFlight, store);

  const accept = (parts: readonly DecidedAppend[]): void => {
    for (const part of parts) {
      view.add(part);
      accepted.push(part);
    }
  };

  /**
   * Returns null if the condition of the append needs a search. `pending` is null for the store's
   * own appends, which no limit may refuse.
   */
  const decideOne = (append: Append, pending: PendingAppend | null, veto?: Veto): Answer | null => {
    const keptTime = imports.keptTime(append, inFlight.lastCreatedAt, time.clock);
    const createdAt = keptTime ?? Math.max(time.now, inFlight.lastCreatedAt);
    const decision = decide(append, view, { nextPosition: inFlight.nextPosition, createdAt });
    if (decision.kind === 'condition-unknown') return null;
    if (decision.kind === 'rejected') return decision.error;
    if (decision.kind === 'duplicate') return locateDuplicate(decision, sources);
    const refusal =
      refusalOfOldTime(append, view, time.clock.doubt) ??
      veto?.(decision, createdAt) ??
      (pending === null ? null : refusalByStore(append, pending.bytes, store));
    if (refusal !== null) return refusal;
    if (keptTime === null) imports.noteCurrentTime();
    // The mark has the current time, so no event that keeps an earlier time could follow it.
    if (keptTime === null && mark !== null) {
      const first = mark;
      mark = null;
      void decideOne(first, null);
      return decideOne(append, pending, veto);
    }
    const { jump, parts } = decision;
    accept(jump === null ? parts : [jump, ...parts]);
    return parts.map((part) => acceptedResult(part, view));
  };

  for (const pending of group) {
    if (pending.answered) continue;
    view.condition = pending.condition;
    const { append, sequence } = pending;
    const answer =
      sequence === null
        ? decideOne(append, pending)
        : imports.decideSequence(append, sequence.importer, view, (one, veto) => decideOne(one, pending, veto));
    pending.decided = answer !== null;
    if (answer === null) postponed.push(pending);
    else decisions.push({ pending, answer });
  }
  if (imports.lastAppend !== null) void decideOne(imports.lastAppend, null);
  return { decisions, accepted, postponed };
}

/** Events with an old time would expire early, or at once, in a stream with a maximum age. */
function refusalOfOldTime({ streams }: Append, view: DecisionOverlay, doubt: string | null): StoreError | null {
  if (doubt === null) return null;
  const hasMaxAge = (streamId: string): boolean => view.retention(streamId).maxAge !== null;
  for (const part of streams) {
    const streamId = subjectOfPart(part);
    if (part.createdAt !== undefined || part.erasure !== undefined || isSystemStream(streamId)) continue;
    // Only a stream without a maximum age can have got events with an old time.
    const setsFirstAge =
      part.change === 'set' &&
      !hasMaxAge(streamId) &&
      view.stream(streamId) !== undefined &&
      part.events.some(({ data }) => readMetadataRules(data).maxAgeSeconds !== null);
    if (setsFirstAge || (part.change === undefined && hasMaxAge(streamId))) {
      const problem = `new events of stream "${streamId}" could get an old time and expire too early: ${doubt}`;
      return notServing(`${setsFirstAge ? 'the maximum age was not set' : 'nothing was appended'}, because ${problem}`);
    }
  }
  return null;
}

/** Why an append that is otherwise accepted must wait; null: it need not. */
function refusalByStore(append: Append, bytes: number, store: Store): StoreError | null {
  const outdated = append.level === undefined ? null : store.refusalAtLevel(append.level);
  const isErasure = append.streams.some(({ erasure }) => erasure !== undefined);
  const isMaintenance = append.streams.every(({ streamId }) => isSystemStream(streamId));
  const overloaded = isErasure ? store.refuseErasure() : null;
  return outdated ?? overloaded ?? store.refuseAppend(bytes, isMaintenance ? 'maintenance' : 'events');
}

function acceptedResult(part: DecidedAppend, view: DecisionOverlay): AppendResult {
  const last = part.events.length - 1;
  const result = {
    firstRevision: part.firstRevision,
    lastRevision: part.firstRevision + last,
    firstPosition: part.firstPosition,
    lastPosition: part.firstPosition + last,
    duplicate: false,
  };
  const { state, removedBelow } = view.retention(part.streamId);
  return state === 'deleted' && part.firstRevision === removedBelow ? { ...result, recreated: true } : result;
}
