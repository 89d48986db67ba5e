/**
 * A trial is the first round of a projection that is never stored. It reports each step of that
 * round, and drops the transaction.
 *
 * Invariant: the round alone decides what the script gets and causes. A trial only ends it early.
 */
import { trialLimits } from '../../../domain/projection-trial.ts';
import type { ServerProjectionStep, ServerProjectionTrial } from '../../../domain/projection-trial.ts';
import { projectionError } from '../../../domain/server-projection.ts';
import { Feed } from '../feed.ts';
import type { FeedBatch } from '../feed.ts';
import { OwnerRights } from '../owner-rights.ts';
import { ReadAhead } from '../read-ahead.ts';
import { firstCheckpoint } from '../records.ts';
import type { Definition } from '../records.ts';
import { Round } from '../round.ts';
import type { RoundObserver } from '../round.ts';
import type { RunnerParts } from '../runner-parts.ts';
import type { Runner } from '../runner.ts';
import { faultText, stateJson } from '../sandbox/script.ts';
import type { Script, ScriptInput, Step } from '../sandbox/script.ts';
import { ErasedState, StateCache, States } from '../states.ts';
import { scriptWarnings } from '../status/script-warnings.ts';
import type { Output } from '../transaction.ts';
import { editWarnings, whyNoStep } from './trial-warnings.ts';

/** The position at which a trial begins without states, and the most steps that it reports. */
export interface TrialRange {
  readonly from: number;
  readonly limit: number;
  /** Whether it begins at the checkpoint of the saved projection instead, with its states. */
  readonly resume: boolean;
}

export class Trial implements RoundObserver {
  readonly #parts: RunnerParts;
  readonly #range: TrialRange;
  readonly #deadline: number;
  readonly #steps: ServerProjectionStep[] = [];
  #reportBytes = 0;

  /** The trial's time begins here. The signal of `parts` cancels the trial. */
  constructor(parts: RunnerParts, range: TrialRange) {
    this.#parts = parts;
    this.#range = range;
    this.#deadline = parts.clock.monotonicMillis() + trialLimits.seconds * 1000;
  }

  /**
   * Call it once. The definition must have a new id, under which the store has no states. `saved`
   * is the projection with the same name, which the trial only reads.
   */
  async run(given: Definition, script: Script, saved: Runner | undefined): Promise<ServerProjectionTrial> {
    const { store, access, signal } = this.#parts;
    const resumed = this.#range.resume ? standingStill(given.name, saved) : undefined;
    const definition = resumed ? { ...resumed.definition, ...given, id: resumed.definition.id } : given;
    const from = resumed?.checkpoint.end ?? this.#range.from;
    const end = resumed?.checkpoint.backlog?.until ?? store.appliedEnd;
    const parts = {
      definition,
      checkpoint: resumed?.checkpoint ?? firstCheckpoint({ isStarted: true, emptyAt: end, erasuresEnd: 0 }),
      liveFrom: end,
      feed: new Feed(definition.name, script, this.#parts),
      states: new States(definition.id, store, new StateCache(0)),
      rights: new OwnerRights(definition.name, access.actingFor(definition.owner)),
    };
    const round = new Round({ ...parts, store, signal, tombstoned: null, observer: this }, from);
    const reader = new ReadAhead();
    reader.open(() => this.#batches(parts.feed, from, end), end);
    try {
      await round.run(reader, this.isLate);
    } catch (error) {
      throw error instanceof ErasedState ? notResumed(given.name, error.message) : error;
    } finally {
      await reader.close();
    }
    signal.throwIfAborted();
    if (resumed && standingStill(given.name, saved).checkpoint.end !== from)
      throw notResumed(given.name, 'its position changed during the trial');
    const outcome = this.#outcomeOf(round, end);
    const warnings = [...(await scriptWarnings(parts, store)), ...editWarnings(saved, given.script, from, round)];
    if (this.#steps.length === 0 && round.fault === null && !this.isLate())
      warnings.push(await whyNoStep(parts, from, this.#parts));
    const { fault } = round;
    return {
      steps: this.#steps,
      outcome,
      nextPosition: round.end,
      error: fault && faultText(fault),
      fault,
      faultLogs: [...(fault?.logs ?? [])],
      warnings,
    };
  }

  get stepsLeft(): number {
    return this.#reportBytes < trialLimits.reportBytes ? this.#range.limit - this.#steps.length : 0;
  }

  readonly isLate = (): boolean => this.#parts.signal.aborted || this.#parts.clock.monotonicMillis() >= this.#deadline;

  observe(input: ScriptInput, { partition, state, result, shared, logs }: Step, output: readonly Output[]): void {
    const step = {
      position: input.position,
      streamId: input.streamId,
      revision: input.revision,
      type: input.isDeletion === true ? '$deleted' : input.type,
      partition,
      state: stateJson(state),
      result: result ?? undefined,
      sharedState: shared && stateJson(shared.state),
      emitted: output.map(({ streamId, event: { type, data, metadata } }) => {
        return { streamId, type, data: Buffer.from(data).toString(), metadata: Buffer.from(metadata).toString() };
      }),
      logs: [...logs],
    };
    this.#steps.push(step);
    this.#reportBytes += Buffer.byteLength(JSON.stringify(step));
  }

  /**
   * A round would read on until it makes progress, however many removed events come first. There
   * are no statistics, so the index of types gets its turn after the source's own has used its
   * share.
   */
  async *#batches(feed: Feed, from: number, end: number): AsyncGenerator<FeedBatch, void> {
    const { source, types } = feed.script.definition;
    const halfTime = this.#deadline - (trialLimits.seconds * 1000) / 2;
    let next = from;
    if (source !== null || types === null) {
      for await (const batch of feed.from(from, end, end)) {
        yield batch;
        next = batch.end;
        const yields = types !== null && this.#steps.length === 0 && this.#parts.clock.monotonicMillis() >= halfTime;
        if (feed.scannedBytes >= trialLimits.scannedBytes || this.isLate() || yields) break;
      }
    }
    if (types === null || this.isLate()) return;
    feed.readByTypes(types);
    feed.scannedBytes = 0;
    for await (const batch of feed.from(next, end, end)) {
      yield batch;
      if (feed.scannedBytes >= trialLimits.scannedBytes || this.isLate()) return;
    }
  }

  #outcomeOf(round: Round, end: number): ServerProjectionTrial['outcome'] {
    if (round.fault !== null) return 'fault';
    if (round.end >= end) return 'complete';
    if (this.#steps.length === this.#range.limit) return 'event-limit';
    if (round.isFull) return 'size-limit';
    return this.isLate() ? 'time-limit' : 'scan-limit';
  }
}

/** The states of a running projection would include the events that the trial handles again. */
function standingStill(name: string, saved: Runner | undefined): Runner {
  if (saved?.status === 'faulted' || saved?.status === 'stopped') return saved;
  throw notResumed(name, `it is ${saved?.status ?? 'deleted'}, and must be faulted or stopped`);
}

function notResumed(name: string, reason: string): Error {
  return projectionError('PROJECTION_NOT_READY', name, `cannot be resumed in a trial: ${reason}`);
}
