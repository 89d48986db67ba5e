/**
 * Works on the schedule of a consumer group while this member leads, also without consumers. So the
 * first consumer finds its events at once, and the status knows how many wait.
 */
import { isStoreError } from '../../../domain/errors.ts';
import { delay } from '../../../lib/clock.ts';
import { waitAtMost, withAnySignal } from '../../../lib/flow/deadline.ts';
import { keepTrying } from '../../../runtime/telemetry/keep-trying.ts';
import type { DueRange } from '../delay/due-status.ts';
import { GroupMemory } from '../group-memory.ts';
import type { GroupParts } from '../group-runner.ts';
import { NO_EVENTS } from '../lag/tally.ts';
import type { Tally } from '../lag/tally.ts';
import type { GroupDefinition } from '../state/records.ts';
import { StoredSchedule } from './schedule-state.ts';
import { Schedule } from './schedule.ts';
import type { ScheduleProgress } from './schedule.ts';

/** The status of a schedule. */
export interface ScheduleStatus extends DueRange {
  readonly progress: ScheduleProgress;
  /** The events that may be due, but are not moved yet. */
  readonly unmoved: Tally;
  /** Why the schedule does not work, or null. */
  readonly problem: string | null;
}

/** Events that fall due or are appended within this time share a pass. */
const PASS_MILLIS = 100;
const PASS_MILLIS_MAX = 400;
const RETRY_MILLIS = 1_000;
/** A stop lets a pass end for this long, because an aborted write may still take effect later. */
const STOP_MILLIS = 1_000;
const WAIT_ENDED = new Error('the next pass begins');
const NO_PROGRESS: ScheduleProgress = {
  until: 0,
  filedEnd: 0,
  dueFirst: 0,
  dueEnd: 0,
  movedUntil: 0,
  waiting: 0,
  nextAt: 0,
};

export class Scheduler {
  readonly #parts: GroupParts;
  readonly #signal: AbortSignal;
  #running: { readonly done: Promise<void>; readonly aborter: AbortController } | null = null;
  #isStopping = false;
  #progress = NO_PROGRESS;
  /** Whether the source is known to have got no event since the last pass. */
  #isFiled = false;
  #problem: string | null = null;
  /** Resolves after the next pass that begins. It is null unless somebody waits for that. */
  #asked: PromiseWithResolvers<undefined> | null = null;
  #wake = (): void => undefined;

  /** `signal` ends everything when this member no longer leads. */
  constructor(parts: GroupParts, signal: AbortSignal) {
    this.#parts = parts;
    this.#signal = signal;
  }

  /** Does nothing if the work goes on already. */
  start(definition: GroupDefinition): void {
    if (this.#running !== null) return;
    const aborter = new AbortController();
    this.#progress = NO_PROGRESS;
    const done = withAnySignal([this.#signal, aborter.signal], (signal) => this.#run(definition, signal));
    this.#running = { aborter, done };
  }

  /** Resolves when the scheduler writes nothing more. */
  async stop(): Promise<void> {
    if (this.#running === null) return;
    const { done, aborter } = this.#running;
    // The change that follows is planned by the last progress.
    await this.#catchUp(this.#parts.clock.monotonicMillis() + STOP_MILLIS);
    this.#isStopping = true;
    this.#wake();
    const cancel = this.#parts.clock.setTimer(STOP_MILLIS, () => aborter.abort());
    await done;
    cancel();
    this.#isStopping = false;
    this.#running = null;
  }

  /** Lets the schedule catch up with the present, but not beyond `late` on the monotonic clock. */
  async status(late: number, signal: AbortSignal): Promise<ScheduleStatus> {
    const { store, storeClock, pipeline } = this.#parts;
    await store.awaitLinearizable(signal);
    const [end, until] = [this.#isFiled ? 0 : store.appliedEnd, await storeClock.now()];
    await this.#catchUp(late);
    const progress = this.#progress;
    const { filedEnd, dueEnd, waiting, nextAt, movedUntil } = progress;
    const count = Math.max(0, end - filedEnd) + (nextAt <= until ? waiting : 0);
    return {
      until,
      end: dueEnd,
      nextAt: nextAt > until && nextAt < Infinity ? nextAt : null,
      awaitsImport: await pipeline.awaitsImport(),
      progress,
      unmoved: count === 0 ? NO_EVENTS : { ...NO_EVENTS, count, oldest: movedUntil || Infinity, isExact: false },
      problem: this.#problem,
    };
  }

  async #catchUp(late: number): Promise<void> {
    const { clock } = this.#parts;
    while (
      this.#running !== null &&
      this.#problem === null &&
      !this.#signal.aborted &&
      clock.monotonicMillis() < late
    ) {
      const { promise } = (this.#asked ??= Promise.withResolvers());
      this.#wake();
      await waitAtMost(clock, late - clock.monotonicMillis(), promise);
      if (this.#progress.isBehind === false) return;
    }
  }

  /** Never rejects. */
  async #run(definition: GroupDefinition, signal: AbortSignal): Promise<void> {
    const { clock, logger } = this.#parts;
    const task = { task: 'schedule the events of a consumer group', clock, logger, signal, pauseMillis: RETRY_MILLIS };
    const memory = new GroupMemory(this.#parts.memory);
    let schedule: Schedule | null = null;
    const attempt = async (): Promise<void> => {
      try {
        schedule ??= new Schedule(
          this.#parts,
          definition,
          await StoredSchedule.open(this.#parts, definition.name, signal),
          signal,
        );
        await this.#pass(schedule, memory, signal);
      } catch (error) {
        schedule = null;
        // Other errors may name files of the server.
        const cause = isStoreError(error) ? error.message : 'see the log of the leader';
        if (!signal.aborted) this.#problem = `its events cannot be scheduled: ${cause}`;
        throw error;
      }
    };
    while (!signal.aborted && !this.#isStopping) await keepTrying({ ...task, isExpected: () => true }, attempt);
    memory.end();
  }

  /** Makes a pass, and waits until there is a reason for the next one. */
  async #pass(schedule: Schedule, memory: GroupMemory, signal: AbortSignal): Promise<void> {
    const { clock, storeClock, nextTurn } = this.#parts;
    const [asked, began] = [this.#asked, clock.monotonicMillis()];
    this.#asked = null;
    this.#progress = await schedule.pass(asked !== null);
    this.#problem = null;
    asked?.resolve(undefined);
    if (!memory.count(...schedule.bytes)) schedule.forget();
    const { isBehind, isMerging, nextAt } = this.#progress;
    if (isBehind || isMerging || this.#isWanted) return nextTurn();
    const woken = new Promise<void>((resolve) => (this.#wake = resolve));
    const { tidyAt } = schedule;
    // Slow passes mean a busy server, so they leave time for other work, unless an event falls due.
    const took = clock.monotonicMillis() - began;
    const rest = Math.min(2 * took, PASS_MILLIS_MAX - took, (nextAt - this.#progress.until) / 1000 - took);
    const pause = Math.max(PASS_MILLIS - took, rest);
    if (pause > 0) await waitAtMost(clock, pause, woken);
    const ended = new AbortController();
    await withAnySignal([signal, ended.signal], (over) =>
      Promise.race([
        woken,
        schedule.untilUnfiled(() => (this.#isFiled = !over.aborted), over),
        ...(nextAt === Infinity ? [] : [storeClock.until(nextAt, over)]),
        ...(tidyAt === Infinity ? [] : [delay(clock, Math.max(0, tidyAt - clock.monotonicMillis()), over)]),
      ]).finally(() => {
        ended.abort(WAIT_ENDED);
        this.#isFiled = false;
      }),
    );
  }

  get #isWanted(): boolean {
    return this.#asked !== null || this.#isStopping;
  }
}
