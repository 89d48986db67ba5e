/**
 * Carries out the reset or the deletion of one projection, in steps of one transaction.
 *
 * Invariant: only the projection's runner calls this, and holds its lock meanwhile.
 */
import { defined } from '../../../lib/assert.ts';
import type { Feed } from '../feed.ts';
import { markedId } from '../output.ts';
import type { Progress } from '../progress.ts';
import { creationParts, definitionPart, firstCheckpoint } from '../records.ts';
import type { Checkpoint, Definition } from '../records.ts';
import type { RunnerParts } from '../runner-parts.ts';
import { clear, hasManyStates } from './clearing.ts';
import type { Removals } from './clearing.ts';

/** What the steps need of the runner. */
export interface ClearedRunner {
  readonly definition: () => Definition;
  /** Returns null while the script is not loaded. */
  readonly feed: () => Feed | null;
  readonly loadFeed: () => Promise<Feed>;
  /** Erases the snapshots of erased output. Resolves with the revision of `$erasures` reached. */
  readonly eraseSnapshots: () => Promise<number>;
  /** Is called as soon as this definition is stored. Its new id has no states. */
  readonly takeNewId: (definition: Definition) => void;
  /** Is called when the projection no longer exists. */
  readonly markGone: () => void;
}

export class ClearingSteps {
  readonly #parts: RunnerParts;
  readonly #progress: Progress;
  readonly #runner: ClearedRunner;
  /** The transactions that are left, or null if the next step must look for them. */
  #removals: Removals | null = null;

  constructor(parts: RunnerParts, progress: Progress, runner: ClearedRunner) {
    this.#parts = parts;
    this.#progress = progress;
    this.#runner = runner;
  }

  /** Call this after a change of the projection, which may have changed what must be removed. */
  restart(): void {
    this.#removals = null;
  }

  /** Stores the next removals or, if none is left, ends the reset or the deletion. */
  async step({ extent, deletes }: NonNullable<Checkpoint['clearing']>): Promise<void> {
    const { store } = this.#parts;
    const runner = this.#runner;
    // A reset must work without the script. The first step after it reports a failed load.
    if (this.#removals === null && extent === 'output') await runner.loadFeed().catch(() => null);
    if (this.#removals === null && (await hasManyStates(store, runner.definition()))) await this.#leaveStates(deletes);
    const refusal = this.#parts.refuseClearing();
    if (refusal !== null) throw refusal;
    await this.#progress.advance({ erasuresEnd: await runner.eraseSnapshots() });
    const { emptyAt, outputPatterns } = this.#progress.current;
    const script = runner.feed()?.script.definition ?? null;
    const removals =
      this.#removals ?? clear(store, { ...runner.definition(), emptyAt }, extent, script, outputPatterns);
    // After a failure, the removals begin again, because their last transaction may not be stored.
    this.#removals = null;
    const next = await removals.next();
    if (next.done === true) return this.#finish(deletes);
    await this.#progress.commit({}, next.value);
    this.#removals = removals;
  }

  async #finish(deletes: boolean): Promise<void> {
    const { store, cache, erasuresEnd, logger } = this.#parts;
    cache.clear();
    if (deletes) {
      await this.#progress.remove();
      this.#runner.markGone();
      return;
    }
    const { isStarted, imported } = this.#progress.current;
    const { name, version } = this.#runner.definition();
    if (imported !== null)
      logger.warn('a reset has dropped the imported states of a server projection', { projection: name });
    await this.#progress.commit(
      firstCheckpoint({ isStarted, emptyAt: store.appliedEnd, erasuresEnd: erasuresEnd() }, version),
    );
  }

  /** Hands the states to a sweep, and takes a new id, under which there are no states. */
  async #leaveStates(deletes: boolean): Promise<void> {
    const { sweeps } = this.#parts;
    // The id is part of the names of some result streams, on which subscribers rely.
    if (!deletes && this.#runner.feed()?.script.definition.outputsResults !== false) return;
    const old = this.#runner.definition();
    const sweep = sweeps.plan(old, this.#progress.current);
    if (sweep === null) return;
    const definition = { ...old, id: markedId(old.id) };
    const parts = [...creationParts(sweep.definition, sweep.checkpoint), definitionPart(definition)];
    await this.#progress.commit({}, parts, ([revision]) => {
      this.#runner.takeNewId(definition);
      sweeps.start({ ...sweep, revision: defined(revision, 'the revision of the checkpoint of a sweep') });
    });
  }
}
