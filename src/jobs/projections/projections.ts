/**
 * The server projections of a store, as the APIs use them. Each method validates its arguments and
 * checks the caller's rights. On a member that does not lead, it rejects with NOT_LEADER.
 */
import { randomUUID } from 'node:crypto';
import { isDeepStrictEqual } from 'node:util';
import { beyondEnd } from '../../domain/beyond-end.ts';
import { SECOND_VERSION_LEVEL } from '../../domain/feature-level.ts';
import { trialLimits } from '../../domain/projection-trial.ts';
import type { ServerProjectionTrial } from '../../domain/projection-trial.ts';
import { projectionError, validateProjectionName } from '../../domain/server-projection.ts';
import type { ProjectionGauges, ServerProjection, ServerProjectionImport } from '../../domain/server-projection.ts';
import { invalidArgument, validateCount, validateEventId } from '../../domain/validate/validate-text.ts';
import type { Clock } from '../../lib/clock.ts';
import type { ByteBudget } from '../../lib/flow/byte-budget.ts';
import { ConcurrencyLimit } from '../../lib/flow/concurrency-limit.ts';
import { unlessAborted, withAnySignal } from '../../lib/flow/deadline.ts';
import { MiB } from '../../lib/sizes.ts';
import type { CallerPipeline } from '../../pipeline/event-pipeline.ts';
import type { Store } from '../../storage/ports/store.ts';
import type { AccessControl, ProjectionGuard } from '../../security/access-control.ts';
import { NO_OWNER } from '../../security/owner.ts';
import type { ProjectionAction } from '../../domain/access/role.ts';
import type { Logger } from '../../runtime/telemetry/logger.ts';
import { LeaderJob } from '../leader-job.ts';
import type { Leadership } from '../leader-job.ts';
import { untilCaughtUp } from './catching-up.ts';
import { Directory } from './directory.ts';
import type { ErasureReach } from './directory.ts';
import { checkUnversioned, deployedOf } from './editing/deployment.ts';
import type { Deployment } from './editing/deployment.ts';
import { checkEtag, etagOf } from './editing/etag.ts';
import { TrialQueue } from './editing/trial-queue.ts';
import { Sweeps } from './erasing/sweeps.ts';
import { checkImportable, starting, validateImport } from './imported-states.ts';
import { RecentAppends } from './recent-appends.ts';
import { completeEnd, skipping } from './records.ts';
import type { Checkpoint, Definition, Extent } from './records.ts';
import type { Runner } from './runner.ts';
import { stateJson } from './sandbox/script.ts';
import { Sandbox } from './sandbox/sandbox.ts';
import type { SandboxOptions } from './sandbox/sandbox.ts';
import { ErasedState, StateCache } from './states.ts';
import { LagMeter } from './status/lag-meter.ts';
import { listPartitions } from './status/partitions.ts';
import type { PartitionsPage, PartitionsRequest } from './status/partitions.ts';
import { describe } from './status/status.ts';
import type { DescriptionParts } from './status/status.ts';
import { Turns } from './turns.ts';

export interface ProjectionsOptions extends Pick<SandboxOptions, 'memoryFor'> {
  readonly pipeline: CallerPipeline;
  readonly store: Store;
  readonly leadership: Leadership;
  readonly access: Pick<AccessControl, 'actingFor'> & DescriptionParts['access'];
  readonly clock: Clock;
  readonly logger: Logger;
  /** The bytes for caches and for transactions, besides the sandbox. Default: 64 MiB. */
  readonly memory?: number;
  /** Pays for caches, transactions and loaded scripts, and so limits the number of projections. */
  readonly budget?: ByteBudget;
}

/** One call of a client. The guard is null without authentication. */
export interface ProjectionCall {
  readonly signal: AbortSignal;
  readonly guard: ProjectionGuard | null;
}

export interface NewProjection extends Pick<Definition, 'name' | 'script' | 'emit' | 'kurrentRules'> {
  readonly stopped: boolean;
  /** A UUID by which a repeated request is recognized. */
  readonly id?: string;
  readonly tracksStreams?: boolean;
}

/** A script to try. See `TrialRange`. */
export interface TrialRequest extends Pick<Definition, 'name' | 'script' | 'emit' | 'kurrentRules'> {
  readonly from: number;
  readonly limit?: number | undefined;
  readonly resume?: boolean | undefined;
}

/** An update keeps each setting that is undefined here. */
export interface ProjectionUpdate {
  readonly script?: string | undefined;
  readonly emit?: boolean | undefined;
  readonly kurrentRules?: boolean | undefined;
  readonly emitFrom?: number | undefined;
  readonly reset?: boolean;
  /** The update rejects with PROJECTION_CHANGED if the projection no longer has this etag. */
  readonly etag?: string;
  readonly imported?: ServerProjectionImport | undefined;
}

/** A partition's state and result as JSON. They include at least the events up to `position`. */
export interface ProjectionState {
  readonly state: string | null;
  readonly result: string | null;
  readonly position: number | null;
}

/** The change of a checkpoint that begins a reset. */
const RESET: Partial<Checkpoint> = { clearing: { extent: 'output', deletes: false } };
/** A call waits this long for the end of a reset or deletion, which then goes on without it. */
const CLEARING_MILLIS = 3000;
/** The usual memory of a step, with its events, states and transaction. */
const STEP_BYTES = 8 * MiB;
/** A reset takes only this part of the memory for erasures, so that users can still erase. */
const CLEARING_SHARE = 3 / 4;
const STATE_READS_MAX = 16;

export class Projections {
  readonly #options: ProjectionsOptions;
  readonly #sandbox: Sandbox;
  readonly #meter: LagMeter;
  readonly #trials: TrialQueue;
  readonly #job: LeaderJob<Directory>;
  readonly #stateReads = new ConcurrencyLimit(STATE_READS_MAX);
  /** The newest instance that has started. */
  #started: Directory | null = null;

  constructor(options: ProjectionsOptions) {
    const { leadership, clock, logger } = options;
    this.#options = options;
    this.#sandbox = new Sandbox({ budget: options.budget, callerBytes: options.memory, memoryFor: options.memoryFor });
    this.#meter = new LagMeter(options);
    this.#trials = new TrialQueue(clock);
    const start = (signal: AbortSignal): Promise<Directory> => this.#open(signal);
    this.#job = new LeaderJob({ name: 'the server projections', leadership, clock, logger, starts: 'at-once', start });
  }

  /** Rejects with PROJECTION_EXISTS, and with INVALID_ARGUMENT for a script that cannot run. */
  async create(projection: NewProjection, call: ProjectionCall): Promise<void> {
    const { name, script, emit, stopped, id = '', tracksStreams = false } = projection;
    const { kurrentRules = false } = projection;
    const requestId = id === '' ? randomUUID() : validateEventId(id, () => 'id');
    const directory = await this.#directoryFor('projection-admin', name, call);
    const owner = call.guard?.owner() ?? NO_OWNER;
    await directory.create({ name, script, emit, requestId, tracksStreams, kurrentRules, owner }, !stopped);
  }

  /** Creates the projection, or gives it a higher version. Returns the version that it then has. */
  async ensure(deployment: Deployment, call: ProjectionCall): Promise<number> {
    const { name, script, emit, kurrentRules, version, reset, stopped } = deployment;
    if (version < 1) throw invalidArgument('version', 'is missing', 'a whole number from 1');
    const directory = await this.#directoryFor('projection-admin', name, call);
    // An older leader would let an update without a version through.
    const outdated = this.#options.store.refusalAtLevel(SECOND_VERSION_LEVEL);
    if (outdated !== null) throw outdated;
    const content = { name, script, emit, kurrentRules, deployed: deployedOf(deployment) };
    const given = { ...content, owner: call.guard?.owner() ?? NO_OWNER };
    const isUpgraded = await directory.deploy(given, !stopped, reset ? RESET : {});
    const runner = directory.runner(name);
    if (isUpgraded && reset) await this.#untilCleared(directory, runner, call);
    return runner.definition.deployed?.version ?? version;
  }

  /** Runs a script as a new projection of the caller would, and stores nothing. */
  async try(request: TrialRequest, call: ProjectionCall): Promise<ServerProjectionTrial> {
    const { from, resume = false, limit = trialLimits.defaultSteps, ...given } = request;
    validateCount(limit, 1, trialLimits.steps, 'events', () => 'limit');
    const directory = await this.#directoryFor('projection-admin', given.name, call);
    const { appliedEnd } = this.#options.store;
    if (from > appliedEnd) throw beyondEnd(null, from, appliedEnd);
    const owner = call.guard?.owner() ?? NO_OWNER;
    const definition = { ...given, owner, id: randomUUID(), requestId: '', version: 0, tracksStreams: false };
    if (resume && from > 0) throw invalidArgument('from', 'is set together with resume', 'one of them');
    if (resume) await untilErasuresFollowed(directory, directory.runner(given.name), call);
    const range = { from, limit, resume };
    const report = await withAnySignal([call.signal, directory.parts.signal], (signal) =>
      this.#trials.run(directory.runners.length > 0, signal, () => directory.try(definition, range, signal)),
    );
    // The caller's credentials may have been revoked meanwhile.
    call.guard?.check('projection-admin', given.name);
    return report;
  }

  /**
   * Returns the new etag. The caller becomes the owner, so nobody can run a script with the rights
   * of someone else.
   */
  async update(name: string, update: ProjectionUpdate, call: ProjectionCall): Promise<string> {
    const { script, emit, emitFrom, kurrentRules, imported, etag, reset = false } = update;
    if (etag === '') throw invalidArgument('etag', 'is missing', 'the etag of the projection that you have edited');
    const directory = await this.#directoryFor('projection-admin', name, call);
    const runner = directory.runner(name);
    const owner = call.guard?.owner() ?? NO_OWNER;
    const revise = (old: Definition): Definition => {
      const rules = kurrentRules === undefined ? {} : { kurrentRules, lacksKurrentRules: false };
      const revised = { ...old, ...rules, script: script ?? old.script, emit: emit ?? old.emit, owner };
      if (etag === undefined) checkUnversioned(old, revised);
      else checkEtag(etag, old, revised);
      return revised;
    };
    const { appliedEnd } = this.#options.store;
    if ((emitFrom ?? 0) > appliedEnd)
      throw invalidArgument('emit_from', 'is beyond the end of the store', `at most ${appliedEnd}`);
    if (imported !== undefined) {
      if (reset) throw invalidArgument('imported', 'cannot be combined with a reset');
      validateImport(imported, appliedEnd);
      checkImportable(runner);
    }
    const change = { ...(reset && RESET), ...(emitFrom !== undefined && { emitFrom }) };
    // Storing the same definition again would double the transactions of a take-over.
    const onlyImports = imported !== undefined && isDeepStrictEqual(revise(runner.definition), runner.definition);
    if (!onlyImports) await directory.update(runner, revise, change);
    const saved = runner.definition;
    if (imported !== undefined) await runner.import(imported, change);
    if (reset) await this.#untilCleared(directory, runner, call);
    return etagOf(saved);
  }

  /** Follows a creation or update, which has checked the rights. See {@link untilCaughtUp}. */
  async awaitCatchUp(name: string, deadline: number): Promise<void> {
    const { store, clock } = this.#options;
    const runner = this.#startedRunner(name);
    if (runner !== undefined) await untilCaughtUp(runner, store.appliedEnd, deadline, clock);
  }

  /** A faulted projection tries its event again. */
  async start(name: string, call: ProjectionCall): Promise<void> {
    const runner = (await this.#directoryFor('projection-admin', name, call)).runner(name);
    await runner.change(() => ({ checkpoint: starting(runner) }));
  }

  stop(name: string, call: ProjectionCall): Promise<void> {
    return this.#change(name, { isStarted: false }, call);
  }

  /** Stops a projection like {@link stop}, but KurrentDB's clients then expect another status. */
  async abort(name: string, call: ProjectionCall): Promise<void> {
    await this.stop(name, call);
    const runner = this.#startedRunner(name);
    if (runner?.status === 'stopped') runner.isAborted = true;
  }

  /** Whether {@link abort} was the last change of the projection, and this leader has made it. */
  isAborted(name: string): boolean {
    return this.#startedRunner(name)?.isAborted ?? false;
  }

  /** Erases the states and the output. A stopped projection stays stopped. */
  reset(name: string, call: ProjectionCall): Promise<void> {
    return this.#change(name, RESET, call);
  }

  delete(name: string, extent: Extent, call: ProjectionCall): Promise<void> {
    return this.#change(name, { clearing: { extent, deletes: true } }, call);
  }

  /**
   * Goes on after the event of the fault. The position keeps a repeated call from skipping more.
   */
  async skip(name: string, position: number, call: ProjectionCall): Promise<void> {
    const directory = await this.#directoryFor('projection-admin', name, call);
    const runner = directory.runner(name);
    // A new leader may not have met the fault yet.
    const end = Math.min(position + 1, this.#options.store.appliedEnd);
    await until(directory, runner, call, () => runner.status !== 'running' || completeEnd(runner.checkpoint) >= end);
    await runner.change(() => {
      const { fault, checkpoint } = runner;
      if (fault?.position === position) return { checkpoint: skipping(checkpoint, fault) };
      if (checkpoint.skipped === position) return null;
      const actual = fault === null ? runner.status : `faulted at position ${fault.position}`;
      throw invalidArgument(
        'position',
        `server projection "${name}" is ${actual}`,
        'the position at which the projection is faulted',
      );
    });
  }

  async get(name: string, call: ProjectionCall): Promise<ServerProjection> {
    const directory = await this.#directoryFor('projection-read', name, call);
    return describe(directory.runner(name), this.#options);
  }

  /** Returns the projections that the caller may read, without their scripts and logs. */
  async list({ signal, guard }: ProjectionCall): Promise<ServerProjection[]> {
    const { runners } = await this.#directory(signal);
    return this.#summaries(runners.filter(({ definition }) => guard?.may('projection-read', definition.name) ?? true));
  }

  /** Like {@link list}, for metrics: it waits for no other member. Only the leader has any. */
  async measure(): Promise<ProjectionGauges[]> {
    if (this.#started?.parts.signal.aborted !== false) return [];
    return this.#meter.read(this.#started.runners, this.#started.parts.signal);
  }

  /**
   * Returns a partition's state, once it includes the wanted position. Rejects with
   * PROJECTION_NOT_READY if the projection will not get there by itself.
   */
  async state(
    name: string,
    partition: string,
    wanted: number | 'end' | null,
    call: ProjectionCall,
  ): Promise<ProjectionState> {
    const directory = await this.#directoryFor('projection-read', name, call);
    const runner = directory.runner(name);
    const { appliedEnd } = this.#options.store;
    const atLeast = wanted === 'end' ? appliedEnd - 1 : wanted;
    if (atLeast !== null && atLeast >= appliedEnd) throw beyondEnd(null, atLeast, appliedEnd);
    // Erased content leaves all other reads at once, so a state must not show it either.
    const erasuresEnd = directory.parts.erasuresEnd();
    const hasErased = (): boolean => runner.hasFollowed(erasuresEnd);
    for (;;) {
      call.signal.throwIfAborted();
      await until(directory, runner, call, () => (atLeast === null || hasReached(runner, atLeast)) && hasErased());
      call.guard?.check('projection-read', name);
      const { checkpoint } = runner;
      const { clearing, emptyAt } = checkpoint;
      const end = completeEnd(checkpoint);
      if (clearing !== null) return { state: null, result: null, position: null };
      runner.checkNotLost();
      try {
        const { state, result } =
          runner.states.cached(partition) ?? (await this.#stateReads.run(() => runner.states.read(partition)));
        const wasReset = runner.checkpoint.clearing !== null || runner.checkpoint.emptyAt !== emptyAt;
        if (!wasReset) return { state: state && stateJson(state), result, position: end === 0 ? null : end - 1 };
      } catch (error) {
        if (!(error instanceof ErasedState)) throw error;
        await until(directory, runner, call, () => mayBeRebuilt(runner, checkpoint, error));
      }
    }
  }

  /** Returns a page of the partitions that have a state. */
  async partitions(name: string, request: PartitionsRequest, call: ProjectionCall): Promise<PartitionsPage> {
    const directory = await this.#directoryFor('projection-read', name, call);
    const runner = directory.runner(name);
    await untilErasuresFollowed(directory, runner, call);
    runner.checkNotLost();
    return this.#stateReads.run(() => listPartitions(runner, request, this.#options.store));
  }

  /** Says how far the erasure at this position has reached the projections. */
  async reachOf(position: number, signal: AbortSignal): Promise<ErasureReach> {
    return (await this.#directory(signal)).reachOf(position, signal);
  }

  /** Ends the job and the sandbox for good. */
  async close(): Promise<void> {
    await this.#job.stop();
    await this.#sandbox.close();
  }

  async #open(signal: AbortSignal): Promise<Directory> {
    const { store, memory = 64 * MiB } = this.#options;
    const parts = { ...this.#options, signal, discard: (reason: Error) => this.#job.discard(signal, reason) };
    const directory = await Directory.open({
      ...parts,
      sweeps: new Sweeps(parts),
      sandbox: this.#sandbox,
      cache: new StateCache((3 * memory) / 8),
      recent: new RecentAppends(memory / 8),
      turns: new Turns(Math.max(2, Math.floor(memory / 2 / STEP_BYTES)), parts.clock),
      refuseEvents: () => store.refuseAppend(0, 'events'),
      refuseClearing: () => store.refuseErasure(CLEARING_SHARE),
    });
    if (!signal.aborted) this.#started = directory;
    return directory;
  }

  #startedRunner(name: string): Runner | undefined {
    return this.#started?.runners.find(({ definition }) => definition.name === name);
  }

  /** Returns the instance, after making sure that this member still leads. */
  async #directory(signal: AbortSignal): Promise<Directory> {
    const directory = await unlessAborted(signal, () => this.#job.current());
    await this.#options.store.awaitLinearizable(signal);
    directory.parts.signal.throwIfAborted();
    return directory;
  }

  async #directoryFor(action: ProjectionAction, name: string, { signal, guard }: ProjectionCall): Promise<Directory> {
    validateProjectionName(name, true);
    const directory = await this.#directory(signal);
    guard?.check(action, name);
    return directory;
  }

  async #change(name: string, checkpoint: Partial<Checkpoint>, call: ProjectionCall): Promise<void> {
    const directory = await this.#directoryFor('projection-admin', name, call);
    const runner = directory.runner(name);
    await runner.change(() => ({ checkpoint }));
    if (checkpoint.clearing !== undefined) await this.#untilCleared(directory, runner, call);
  }

  #untilCleared(directory: Directory, runner: Runner, call: ProjectionCall): Promise<void> {
    const { clock } = this.#options;
    const deadline = clock.monotonicMillis() + CLEARING_MILLIS;
    const isOver = (): boolean =>
      runner.isGone || runner.checkpoint.clearing === null || clock.monotonicMillis() > deadline;
    return until(directory, runner, call, isOver);
  }

  async #summaries(runners: readonly Runner[]): Promise<ServerProjection[]> {
    const found: ServerProjection[] = [];
    for (const runner of runners) found.push({ ...(await describe(runner, this.#options)), script: '', logs: [] });
    return found;
  }
}

/** Waits until a condition on the runner holds. Rejects when the call or the instance ends. */
async function until({ parts }: Directory, runner: Runner, call: ProjectionCall, holds: () => boolean): Promise<void> {
  await withAnySignal([call.signal, parts.signal], (signal) => runner.changes.until(() => holds() || null, signal));
}

function untilErasuresFollowed(directory: Directory, runner: Runner, call: ProjectionCall): Promise<void> {
  const erasuresEnd = directory.parts.erasuresEnd();
  return until(directory, runner, call, () => runner.hasFollowed(erasuresEnd));
}

/** Returns whether to read an erased state again. Throws if waiting would not help. */
function mayBeRebuilt(runner: Runner, before: Checkpoint, erased: ErasedState): boolean {
  const { checkpoint, lastError, hasErasureWork, definition } = runner;
  if (checkpoint !== before) return true;
  if (hasErasureWork && lastError === null) return false;
  const reason = hasErasureWork ? `a state was erased, and cannot be rebuilt yet: ${lastError}` : erased.message;
  throw projectionError('PROJECTION_NOT_READY', definition.name, `cannot answer: ${reason}`);
}

/** Throws if waiting would not help. */
function hasReached({ checkpoint, status, definition }: Runner, position: number): boolean {
  if (checkpoint.clearing === null && completeEnd(checkpoint) > position) return true;
  if (status === 'running' || status === 'resetting') return false;
  throw projectionError(
    'PROJECTION_NOT_READY',
    definition.name,
    `is ${status}, and has not processed position ${position}`,
  );
}
