/**
 * The projections while this member leads: the job's instance. It creates, updates and tries
 * projections, and says how far an erasure has reached them.
 *
 * Invariant: without projections, it neither listens to the store nor starts the sandbox.
 */
import { randomUUID } from 'node:crypto';
import { setMaxListeners } from 'node:events';
import { isDeepStrictEqual } from 'node:util';
import type { ServerProjectionTrial } from '../../domain/projection-trial.ts';
import type { RemovedOutput } from '../../domain/removal/erasure-advice.ts';
import { decodeErasure, ERASURES_STREAM, RECLAIMED_EVENTS } from '../../domain/removal/erasure.ts';
import { isSystemStream, SYSTEM_PREFIX } from '../../domain/removal/stream-metadata.ts';
import { projectionError, validateProjectionName } from '../../domain/server-projection.ts';
import { invalidArgument } from '../../domain/validate/validate-text.ts';
import { defined } from '../../lib/assert.ts';
import { dropOldest } from '../../lib/collections/drop-oldest.ts';
import { ConcurrencyLimit } from '../../lib/flow/concurrency-limit.ts';
import type { StoredAppend } from '../../storage/record/stored-append.ts';
import type { JobInstance } from '../leader-job.ts';
import { checkTimeZones } from './time-zones.ts';
import { isUpgrade } from './editing/deployment.ts';
import { Trial } from './editing/trial.ts';
import type { TrialRange } from './editing/trial.ts';
import { oldestOutput } from './erasing/clearing.ts';
import { reachOf } from './erasing/erasure-reach.ts';
import type { PlacedErasure, Reach } from './erasing/erasure-reach.ts';
import { OpenNotes } from './erasing/unknown-authors.ts';
import { coversResultsOf, isOutputOf, validateTarget } from './output.ts';
import type { NamedScript } from './output.ts';
import { OwnerRights } from './owner-rights.ts';
import { passDeletions } from './passed-deletions.ts';
import { writeFenced } from './progress.ts';
import { creationParts, firstCheckpoint, namesEverUsed, readProjections } from './records.ts';
import type { Checkpoint, Definition, StoredProjection } from './records.ts';
import { Runner, SPARE_SCRIPTS } from './runner.ts';
import type { RunnerParts } from './runner-parts.ts';
import type { Script, ScriptDefinition } from './sandbox/script.ts';
import { KURRENT_SCRIPTS, SYSTEM_NAMES, SYSTEM_SCRIPTS } from './sandbox/system-scripts.ts';
import { changeOfSource } from './source-history.ts';
import { erasuresAmong } from './store-events.ts';

/** How far an erasure has reached the projections. */
export interface ErasureReach extends Reach {
  /** The deleted projections that have left output. No erasure reaches it. */
  readonly abandoned: readonly string[];
  /** The removed events that may be output, and that only a user can decide to erase. */
  readonly removedOutput: readonly RemovedOutput[];
  /** The erasures that the projections have added lie at or below this position. */
  readonly position: number;
}

type DeployedDefinition = Pick<Definition, 'name' | 'script' | 'emit' | 'kurrentRules' | 'owner'> &
  Required<Pick<Definition, 'deployed'>>;

const REACHES_MAX = 1000;

export class Directory implements JobInstance {
  readonly parts: RunnerParts;
  readonly #runners = new Map<string, Runner>();
  /** Creations and updates take turns, because each is checked against all other projections. */
  readonly #defining = new ConcurrencyLimit(1);
  /** Deployments take turns, so that no lower version overtakes a higher one. */
  readonly #deploying = new ConcurrencyLimit(1);
  readonly #reaches = new Map<number, ErasureReach>();
  readonly #notes: OpenNotes;
  #erasuresEnd = 0;
  #listeners: (() => void)[] = [];

  private constructor(parts: Omit<RunnerParts, 'erasuresEnd'>) {
    this.parts = { ...parts, erasuresEnd: () => this.#erasuresEnd };
    this.#notes = new OpenNotes(parts.store);
    setMaxListeners(0, parts.signal);
  }

  /** Reads the projections, and runs them. */
  static async open(parts: Omit<RunnerParts, 'erasuresEnd'>): Promise<Directory> {
    await parts.store.awaitLinearizable(parts.signal);
    const directory = new Directory(parts);
    try {
      const projections = await readProjections(parts.store);
      // A runner must never see an end of `$erasures` below its checkpoint's.
      if (projections.length > 0) directory.#erasuresEnd = await directory.#readErasuresEnd();
      // A reset that goes on must find the names of all sweeps taken.
      const sweeps = projections.filter(({ definition }) => definition.statesOf !== undefined);
      for (const sweep of sweeps) parts.sweeps.start(sweep);
      for (const stored of projections) if (!sweeps.includes(stored)) await directory.#add(stored, null);
    } catch (error) {
      directory.end();
      throw error;
    }
    return directory;
  }

  /** All runners, sorted by name. */
  get runners(): Runner[] {
    const present = [...this.#runners.values()].filter(({ isGone }) => !isGone);
    return present.sort((a, b) => (a.definition.name < b.definition.name ? -1 : 1));
  }

  /** Throws PROJECTION_NOT_FOUND. */
  runner(name: string): Runner {
    const runner = this.#runners.get(name);
    if (runner?.isGone !== false) throw projectionError('PROJECTION_NOT_FOUND', name, 'does not exist');
    return runner;
  }

  /** Does nothing if the same request has created the projection before. */
  create(given: Omit<Definition, 'id' | 'version'>, isStarted: boolean): Promise<void> {
    return this.#defining.run(async () => {
      const { name, requestId } = given;
      const existing = this.#runners.get(name);
      if (existing?.isGone === false) {
        if (existing.definition.requestId === requestId) return;
        const predicate = existing.status === 'deleting' ? 'is still being deleted' : 'exists already';
        throw projectionError('PROJECTION_EXISTS', name, predicate);
      }
      // A new leader may not have loaded all scripts yet, and must keep room for them.
      this.parts.sandbox.checkRoom(this.runners.length, SPARE_SCRIPTS);
      const definition = { ...given, id: randomUUID(), version: 0 };
      await this.#withScript(definition, async (script) => {
        const erasuresEnd = await this.#readErasuresEnd();
        const repeats = given.emit && (await oldestOutput(this.parts.store, name)) !== null;
        const first = firstCheckpoint({ isStarted, erasuresEnd, emptyAt: this.parts.store.appliedEnd });
        const checkpoint = { ...first, warnings: repeats ? ['earlier-output'] : [] };
        const [revision] = await writeFenced(this.parts, name, creationParts(definition, checkpoint));
        await this.#add({ definition, checkpoint, revision: defined(revision, 'a revision') }, script);
      });
    });
  }

  /** Replaces the definition with what `revise` makes of it, and changes the checkpoint. */
  update(runner: Runner, revise: (old: Definition) => Definition, change: Partial<Checkpoint>): Promise<void> {
    return this.#defining.run(async () => {
      const revised = revise(runner.definition);
      const readsHistory = revised.kurrentRules === true && change.clearing === undefined;
      const old =
        runner.feed?.script.definition ?? (readsHistory ? await this.#declared(runner.definition) : undefined);
      const version = revised.version + (isDeepStrictEqual(revised, runner.definition) ? 0 : 1);
      return this.#withScript(revised, (script) =>
        runner.change(async () => {
          const { needsResetAfterErasure, handledEvents } = runner.checkpoint;
          const { source, partitioning, sharedPartition } = script.definition;
          const isAlike =
            old?.partitioning === partitioning &&
            old.sharedPartition === sharedPartition &&
            isDeepStrictEqual(old.source, source);
          const warnings = revised.script === runner.definition.script ? runner.checkpoint.warnings : [];
          const [history, backlog] =
            readsHistory && old !== undefined
              ? changeOfSource(runner.definition, runner.checkpoint, [old.source, source], change.emitFrom)
              : [];
          const scripts = [old, script.definition] as const;
          const checkpoint = {
            ...backlog,
            ...(await passDeletions(this.parts.store, runner.checkpoint, scripts, backlog?.backlog !== undefined)),
            warnings,
            needsResetAfterErasure: needsResetAfterErasure || (handledEvents > 0 && !isAlike),
            ...change,
          };
          // A reset may have changed the id while the script was loaded.
          const { id } = runner.definition;
          return { checkpoint, redefined: { definition: { ...revised, ...history, id, version }, script } };
        }),
      );
    });
  }

  /** Creates the projection, or updates it to a higher version. Resolves to whether it did that. */
  deploy(given: DeployedDefinition, isStarted: boolean, change: Partial<Checkpoint>): Promise<boolean> {
    return this.#deploying.run(async () => {
      const runner = this.#runners.get(given.name);
      if (runner?.isGone !== false || runner.status === 'deleting') {
        await this.create({ ...given, requestId: randomUUID(), tracksStreams: false }, isStarted);
        return false;
      }
      if (!isUpgrade(runner.definition, given.deployed)) return false;
      await this.update(runner, (old) => ({ ...old, ...given, lacksKurrentRules: false }), change);
      return true;
    });
  }

  /** Checks the definition as for a creation, and runs a {@link Trial} of it. */
  async try(definition: Definition, range: TrialRange, signal: AbortSignal): Promise<ServerProjectionTrial> {
    const { sandbox, turns, clock } = this.parts;
    checkName(definition);
    checkTimeZones(definition.script, definition.kurrentRules);
    const isTrial = true;
    const script = await sandbox.load(definition.script, SPARE_SCRIPTS, definition.kurrentRules, isTrial);
    try {
      this.#checkStreams(definition, script.definition);
      // The turn pays for the memory of the round.
      return await turns.run(clock.monotonicMillis(), () =>
        new Trial({ ...this.parts, signal }, range).run(definition, script, this.#runners.get(definition.name)),
      );
    } finally {
      script.close();
    }
  }

  /** Only deleted projections are named if the event at the position is no erasure. */
  async reachOf(position: number, signal: AbortSignal): Promise<ErasureReach> {
    const abandoned = await this.#abandoned(signal);
    const { store, sweeps } = this.parts;
    const isInUse = this.#runners.size + sweeps.running.length > 0;
    // The erased states of a deleted projection may still be on the disks.
    const wasEverUsed = isInUse || (await namesEverUsed(store).next()).done !== true;
    const erasure = wasEverUsed ? await this.#erasureAt(position) : null;
    if (erasure === null) return { holding: [], sweeping: [], pending: [], abandoned, removedOutput: [], position };
    const subjects = [...this.runners, ...sweeps.running.map((sweep) => ({ ...sweep, isStuck: false }))];
    // The notes are read last, because a projection stores them while it is still named.
    const found = {
      ...reachOf(erasure, subjects, abandoned),
      abandoned,
      removedOutput: await this.#notes.list(signal),
    };
    // The position must stand still, or a wait would never end while others go on erasing.
    const known = this.#reaches.get(position);
    if (known !== undefined && isDeepStrictEqual(known, { ...found, position: known.position })) return known;
    const newest = await store.stream(ERASURES_STREAM);
    const reach = { ...found, position: newest?.lastPosition ?? position };
    dropOldest(this.#reaches.set(position, reach), REACHES_MAX);
    return reach;
  }

  /** There is nothing to save, because every effect is stored with its checkpoint. */
  drain(): Promise<void> {
    return Promise.resolve();
  }

  /** Stops listening to the store. */
  end(): void {
    for (const stop of this.#listeners.splice(0)) stop();
    this.parts.recent.clear();
  }

  async #add(stored: StoredProjection, script: Script | null): Promise<void> {
    const { store, signal } = this.parts;
    const { name } = stored.definition;
    signal.throwIfAborted();
    const runner = new Runner(this.parts, stored, script);
    this.#runners.set(name, runner);
    void runner.run().then(() => {
      if (this.#runners.get(name) === runner && runner.isGone) this.#runners.delete(name);
      if (this.#runners.size === 0) this.end();
    });
    if (this.#listeners.length > 0) return;
    this.#listeners = [store.onApplied(this.#applied), store.keepCurrent?.() ?? (() => undefined)];
    const end = await this.#readErasuresEnd();
    this.#erasuresEnd = Math.max(this.#erasuresEnd, end);
    runner.relevantErasuresEnd = this.#erasuresEnd;
    runner.changes.changed();
  }

  readonly #applied = (appends: readonly StoredAppend[]): void => {
    this.parts.recent.add(appends);
    for (const [revision, erasure] of erasuresAmong(appends)) {
      const streamId = erasure?.streamId ?? '';
      // After a gap in the revisions, the runners must read what this listener has missed.
      const concernsAll = revision !== this.#erasuresEnd || !isSystemStream(streamId) || streamId === RECLAIMED_EVENTS;
      this.#erasuresEnd = revision + 1;
      for (const runner of this.#runners.values()) {
        if (concernsAll || streamId.startsWith(runner.states.prefix)) runner.relevantErasuresEnd = revision + 1;
      }
    }
    for (const { changes } of this.#runners.values()) changes.changed();
  };

  async #readErasuresEnd(): Promise<number> {
    return ((await this.parts.store.stream(ERASURES_STREAM))?.lastRevision ?? -1) + 1;
  }

  async #abandoned(signal: AbortSignal): Promise<string[]> {
    const { store } = this.parts;
    // An import brings the output of projections that this store never had.
    const names = new Set(this.runners.flatMap(({ checkpoint }) => checkpoint.upstream.map(([name]) => name)));
    for await (const name of namesEverUsed(store)) names.add(name);
    const found: string[] = [];
    for (const name of names) {
      signal.throwIfAborted();
      const event = await oldestOutput(store, name);
      if (event !== null && !this.runners.some(({ definition }) => isOutputOf(definition, event))) found.push(name);
    }
    return found.sort();
  }

  async #erasureAt(position: number): Promise<PlacedErasure | null> {
    for await (const [append] of this.parts.store.readAll(position, 'forwards')) {
      if (append === undefined) continue;
      if (append.streamId !== ERASURES_STREAM || append.firstPosition > position) break;
      const { data, revision } = append.event(position - append.firstPosition);
      return decodeErasure(data) && { revision, position };
    }
    return null;
  }

  /** Returns what a script declares, for a runner that has not loaded it yet. */
  async #declared({ script: text, kurrentRules }: Definition): Promise<ScriptDefinition> {
    const script = await this.parts.sandbox.load(text, 0, kurrentRules);
    script.close();
    return script.definition;
  }

  /**
   * Checks the script, and passes it to `use`. Unless the projection runs that script already, it
   * is loaded, and closed again if anything fails.
   */
  async #withScript(definition: Definition, use: (script: Script) => Promise<void>): Promise<void> {
    const { name, owner, script: text, kurrentRules = false } = definition;
    checkName(definition);
    const runner = this.#runners.get(name);
    const stored = runner?.isGone === false ? runner.definition : undefined;
    if (stored?.script !== text || stored.kurrentRules === true) checkTimeZones(text, kurrentRules);
    const current = runner?.isGone === false && runner.definition.script === text ? runner.feed?.script : undefined;
    const isLoaded = current?.definition.kurrentRules === kurrentRules;
    const script = isLoaded ? current : await this.parts.sandbox.load(text, runner ? 0 : SPARE_SCRIPTS, kurrentRules);
    try {
      this.#checkStreams(definition, script.definition);
      await new OwnerRights(name, this.parts.access.actingFor(owner)).checkSource(script.definition);
      await use(script);
    } catch (error) {
      if (!isLoaded) script.close();
      throw error;
    }
  }

  #checkStreams(checked: Definition, script: ScriptDefinition): void {
    const { name } = checked;
    const system = script.source?.streams.find(isSystemStream);
    if (system !== undefined) throw invalidArgument('script', `reads the system stream "${system}"`, 'other streams');
    for (const target of [script.resultStream, script.partitionResultStream]) {
      if (target !== null) validateTarget(checked, target, 'script');
    }
    for (const { definition, feed } of this.runners) {
      if (feed === null) continue;
      const other: NamedScript = [definition.name, feed.script.definition];
      if (!coversResultsOf([name, script], other) && !coversResultsOf(other, [name, script])) continue;
      const problem = `could share result streams with server projection "${definition.name}"`;
      throw invalidArgument('name', problem, 'another name, or other streams through outputTo');
    }
  }
}

function checkName({ name, script: text, kurrentRules = false }: Definition): void {
  validateProjectionName(name, kurrentRules);
  const isReserved = kurrentRules ? SYSTEM_NAMES.includes(name) : name.startsWith(SYSTEM_PREFIX);
  if (isReserved && SYSTEM_SCRIPTS.get(name) !== text && KURRENT_SCRIPTS.get(name) !== text) {
    throw invalidArgument('name', 'is reserved for a built-in script', 'a name that does not begin with "$"');
  }
}
