/**
 * A trial is the first round of a projection that is never stored. It reports each step of that
 * round, and drops the transaction.
 *
 * Invariant: the round alone decides what the script gets and causes. A trial only ends it early.
 */
import { trialLimits } from '../../../domain/projection-trial.ts';
import type { ServerProjectionStep, ServerProjectionTrial } from '../../../domain/projection-trial.ts';
import { Feed } from '../feed.ts';
import type { FeedBatch } from '../feed.ts';
import { OwnerRights } from '../owner-rights.ts';
import { ReadAhead } from '../read-ahead.ts';
import { firstCheckpoint } from '../records.ts';
import type { Definition } from '../records.ts';
import { Round } from '../round.ts';
import type { RoundObserver } from '../round.ts';
import type { RunnerParts } from '../runner.ts';
import { faultText, stateJson } from '../sandbox/script.ts';
import type { Script, ScriptInput, Step } from '../sandbox/script.ts';
import { StateCache, States } from '../states.ts';
import { scriptWarnings } from '../status/script-warnings.ts';
import type { Output } from '../transaction.ts';

/** The position at which a trial begins without states, and the most steps that it reports. */
export interface TrialRange {
  readonly from: number;
  readonly limit: number;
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

  /** Call it once. The definition must have a new id, under which the store has no states. */
  async run(definition: Definition, script: Script): Promise<ServerProjectionTrial> {
    const { store, access, signal } = this.#parts;
    const end = store.appliedEnd;
    const parts = {
      definition,
      checkpoint: firstCheckpoint({ isStarted: true, emptyAt: end, erasuresEnd: 0 }),
      liveFrom: end,
      feed: new Feed(definition.name, script, this.#parts),
      states: new States(definition.id, store, new StateCache(0)),
      rights: new OwnerRights(definition.name, access.actingFor(definition.owner)),
    };
    const round = new Round({ ...parts, store, signal, tombstoned: null, observer: this }, this.#range.from);
    const reader = new ReadAhead();
    reader.open(() => this.#batches(parts.feed, end), end);
    await round.run(reader, this.isLate).finally(() => reader.close());
    signal.throwIfAborted();
    const { fault } = round;
    return {
      steps: this.#steps,
      outcome: this.#outcomeOf(round, end),
      nextPosition: round.end,
      error: fault && faultText(fault),
      fault,
      faultLogs: [...(fault?.logs ?? [])],
      warnings: await scriptWarnings(parts, store),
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

  /** A round would read on until it makes progress, however many removed events come first. */
  async *#batches(feed: Feed, end: number): AsyncGenerator<FeedBatch, void> {
    for await (const batch of feed.from(this.#range.from, end, end)) {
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
