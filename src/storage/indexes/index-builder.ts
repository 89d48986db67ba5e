/**
 * Builds the indexes of a state in the background. One task *extends* them: it adds events to the
 * memtables, and stores full memtables as runs. The other *rewrites* runs: it merges and deletes
 * them.
 *
 * Invariant: a removal of entries takes its turn in both tasks, after the pages were rewritten. So
 * no step that has read an older page or run can bring an entry back.
 */
import { chosenIndexes } from '../../domain/query/index-definition.ts';
import { defined } from '../../lib/assert.ts';
import { delay } from '../../lib/clock.ts';
import type { Clock } from '../../lib/clock.ts';
import { errorMessage } from '../../lib/error-message.ts';
import { allEnded } from '../../lib/flow/all-ended.ts';
import { ConcurrencyLimit } from '../../lib/flow/concurrency-limit.ts';
import { MiB } from '../../lib/sizes.ts';
import { isDamage } from '../record/corruption.ts';
import type { Page } from '../record/page.ts';
import { FailureLog } from '../../runtime/telemetry/keep-trying.ts';
import type { Logger } from '../../runtime/telemetry/logger.ts';
import { Pace } from '../../lib/flow/pace.ts';
import type { EntryRemoval, IndexRemoval, Positions } from '../reclaim/index-removal.ts';
import { intersection } from '../state/position-ranges.ts';
import type { PositionRanges } from '../state/position-ranges.ts';
import { Entries } from './entries.ts';
import type { IndexStore, Run } from './index-store.ts';
import type { Indexes } from './indexes.ts';
import { KeptEntries } from './kept-entries.ts';
import { pagesFrom, RecentWrites } from './page-feed.ts';
import { leavesOf } from './run-blocks.ts';
import { isOfContent } from './value-hashes.ts';
import { ValueIndex } from './value-index.ts';
import type { StateView } from '../state/state-view.ts';
import { mergeRuns, runsToMerge, withEntries } from './merge-runs.ts';
import { LARGE_RUN_BYTES, StoredRuns } from './stored-runs.ts';

/** The sizes with which new runs are written. Readers do not depend on them. */
export interface RunShape {
  /** The number of entries in a block. */
  readonly width: number;
  /** A memtable with this many entries is flushed as a run. */
  readonly memtableEntries: number;
  /** A memtable that covers this many events is flushed too, once the index has caught up. */
  readonly memtableEvents: number;
}

export const RUN_SHAPE: RunShape = { width: 512, memtableEntries: 16_384, memtableEvents: Infinity };

export interface IndexBuilderParts {
  readonly indexes: Indexes;
  readonly store: IndexStore;
  /** The view must not return pages as they were before a rewrite. */
  readonly view: () => StateView;
  /** Reads the position below which all erasures count as done. */
  readonly erasedBelow: () => Promise<number>;
  /** Returns why this many bytes cannot be written now, or null if they can. */
  readonly pauseReason: (bytes: number) => string | null;
  readonly isOnByDefault: boolean;
  readonly shape: RunShape;
  /** How often to check whether paused work can continue. */
  readonly checkMillis: number;
  readonly clock: Clock;
  readonly logger: Logger;
}

/**
 * A memtable is flushed when it covers this many bytes of events, which a restart would read again.
 */
const MEMTABLE_EVENT_BYTES = 32 * MiB;
/** At this rate, rewriting runs takes about a fifth of a core. */
const ENTRIES_PER_SECOND = 4_000_000;
const PACED_ENTRIES = 16_384;
const DAMAGED = 'a block is missing or damaged';
/** After a failure, a task waits for this many times `checkMillis`. */
const RETRY_CHECKS = 10;

export class IndexBuilder implements IndexRemoval {
  readonly #parts: IndexBuilderParts;
  readonly #runs: StoredRuns;
  readonly #recent = new RecentWrites();
  readonly #extending = new ConcurrencyLimit(1);
  readonly #rewriting = new ConcurrencyLimit(1);
  readonly #pagePace: Pace;
  readonly #entryPace: Pace;
  /** The last error of each task that fails. */
  readonly #failures = new Map<string, string>();
  #isOpen = false;
  #isPaused = false;
  #choicesVersion = -1;
  #needsSweep = false;

  constructor(parts: IndexBuilderParts) {
    this.#parts = parts;
    this.#runs = new StoredRuns(parts.store, parts.indexes);
    this.#pagePace = new Pace(parts.clock, Infinity, () => parts.view().end);
    this.#entryPace = new Pace(parts.clock, ENTRIES_PER_SECOND);
  }

  /** Works until the signal is aborted. It never rejects, because no index may end a member. */
  async run(signal: AbortSignal): Promise<void> {
    const { indexes, clock, logger } = this.#parts;
    const failures = new FailureLog('build indexes', { clock, logger });
    const pauseReason = (): string | null =>
      this.#parts.pauseReason(0) ?? ([...this.#failures.values()].join('; ') || null);
    const onPages = (pages: readonly Page[]): void => {
      try {
        this.#recent.feed(indexes.list, pages);
      } catch (error) {
        failures.failed(error);
      }
    };
    indexes.attach({ pauseReason, onPages });
    await Promise.all([
      this.#keepWorking('build indexes', this.#canExtend, () => this.extend(signal), signal),
      this.#keepWorking('merge indexes', this.#canRewrite, () => this.rewrite(signal), signal),
    ]);
    indexes.attach({ pauseReason });
  }

  /** Takes a step in extending the indexes. Returns false if there is no work, or a pause. */
  extend(signal: AbortSignal): Promise<boolean> {
    return this.#extending.run(async () => {
      const { indexes, pauseReason, view } = this.#parts;
      await this.#open();
      const hadWork = this.#canExtend();
      await this.#followChoices();
      indexes.measure(this.#parts.clock);
      for (const index of indexes.list) if (index.damagedRun !== null) this.#rebuild(index, index.damagedRun, DAMAGED);
      if (!hadWork || this.#pauses()) return false;
      await this.#flushMemtables();
      this.#recent.feed(indexes.list);
      // An index that is nearly complete goes first, so that a new one does not hold it up.
      const from = Math.max(...indexes.list.flatMap(({ end }) => (end < view().end ? end : [])));
      if (from < 0) return true;
      this.#pagePace.begin();
      const pages = await pagesFrom(view(), from);
      while (pauseReason(0) === null && indexes.list.filter((index) => index.add(pages)).length > 0) {
        this.#recent.feed(indexes.list);
        await this.#flushMemtables();
        await this.#pagePace.spend(0, signal);
      }
      return true;
    });
  }

  /** Takes a step in rewriting runs, like {@link extend}. */
  rewrite(signal: AbortSignal): Promise<boolean> {
    return this.#rewriting.run(async () => {
      if (this.#needsSweep) {
        this.#needsSweep = false;
        if (await this.#runs.sweep(signal)) await this.#runs.compact(signal);
        return true;
      }
      const [merge] = this.#parts.indexes.list
        .map((index) => ({ index, runs: runsToMerge(index.runs) }))
        .filter(({ runs }) => runs.length > 0)
        .sort((a, b) => b.index.runs.length - a.index.runs.length);
      if (merge === undefined) return false;
      const bytes = merge.runs.reduce((sum, run) => sum + run.bytes, 0);
      if (this.#parts.pauseReason(bytes) !== null) return false;
      await this.#replace(merge.index, merge.runs, null, signal);
      if (bytes >= LARGE_RUN_BYTES) await this.#runs.compact(signal);
      return true;
    });
  }

  contentBytes(ranges: PositionRanges): Promise<number> {
    return this.#extending.run(async () => {
      await this.#open();
      this.#recent.clear();
      const ofContent = this.#parts.indexes.list.filter(({ definition }) => isOfContent(definition));
      const touched = ofContent
        .flatMap(({ runs }) => runs)
        .filter(({ first, end }) => intersection(ranges, [[first, end]]).length > 0);
      const inMemory = ofContent.reduce((sum, { memtable }) => sum + memtable.length, 0);
      return touched.reduce((sum, { bytes }) => sum + bytes, inMemory);
    });
  }

  keptEntries(): KeptEntries {
    return new KeptEntries(this.#parts.indexes.list.filter(({ definition }) => isOfContent(definition)));
  }

  async remove(gone: Positions, { kept, shareMin = 0, onBytes }: EntryRemoval, signal: AbortSignal): Promise<void> {
    if (gone.first >= gone.end) return;
    const affected = (): ValueIndex[] => this.#parts.indexes.list.filter((index) => kept?.covers(index) ?? true);
    await this.#extending.run(async () => {
      await this.#open();
      this.#recent.clear();
      for (const index of affected()) {
        index.memtable.remove((position) => gone.has(position));
        const more = kept?.between(index, index.storedEnd, index.end);
        if (more !== undefined) index.memtable.insert(more, 0, more.length, false);
      }
    });
    await this.#rewriting.run(async () => {
      for (const index of affected()) {
        for (const run of index.runs.filter(
          ({ first, end, entries }) => gone.countIn(first, end) > shareMin * entries,
        )) {
          const more = kept?.between(index, run.first, run.end).sorted() ?? new Entries();
          if (!index.runs.includes(run) || (more.length === 0 && !(await this.#mayHave(run, gone, signal)))) continue;
          const reason = this.#parts.pauseReason(run.bytes);
          if (reason === null) await this.#replace(index, [run], { gone, more, onBytes }, signal);
          // An erasure cannot wait for space. Other entries can wait for a later pass.
          else if (kept !== undefined) this.#rebuild(index, run, `an erasure cannot rewrite it, because ${reason}`);
        }
      }
    });
    this.#parts.indexes.changes.changed();
  }

  async finishErasures(end: number, signal: AbortSignal): Promise<void> {
    await this.#extending.run(() => this.#open());
    await this.#rewriting.run(async () => {
      this.#runs.erasedBelow = end;
      await this.#runs.sweep(signal);
    });
  }

  async compact(signal: AbortSignal): Promise<void> {
    await this.#extending.run(() => this.#open());
    await this.#rewriting.run(async () => {
      await this.#runs.sweep(signal);
      await this.#runs.compact(signal);
    });
  }

  readonly #canExtend = (): boolean => {
    const { list, choicesVersion } = this.#parts.indexes;
    const { end } = this.#parts.view();
    const hasWork = (index: ValueIndex): boolean => index.end < end || index.damagedRun !== null || this.#isFull(index);
    return choicesVersion !== this.#choicesVersion || list.some(hasWork);
  };

  readonly #canRewrite = (): boolean =>
    this.#needsSweep || this.#parts.indexes.list.some(({ runs }) => runsToMerge(runs).length > 0);

  async #keepWorking(
    task: string,
    hasWork: () => boolean,
    step: () => Promise<boolean>,
    signal: AbortSignal,
  ): Promise<void> {
    const { indexes, clock, checkMillis } = this.#parts;
    const failures = new FailureLog(task, this.#parts);
    for (let pauseMillis = 0; ;) {
      try {
        signal.throwIfAborted();
        if (pauseMillis > 0) await delay(clock, pauseMillis, signal);
        await indexes.changes.until(() => hasWork() || null, signal);
        pauseMillis = (await step()) || !hasWork() ? 0 : checkMillis;
        failures.succeeded();
        this.#failures.delete(task);
      } catch (error) {
        if (signal.aborted) return;
        failures.failed(error);
        this.#failures.set(task, errorMessage(error));
        this.#needsSweep = this.#isOpen;
        pauseMillis = RETRY_CHECKS * checkMillis;
      }
      indexes.changes.changed();
    }
  }

  /** Returns whether building is paused, and logs when that changes. */
  #pauses(): boolean {
    const { indexes, pauseReason, logger } = this.#parts;
    const reason = indexes.list.length === 0 ? null : pauseReason(0);
    if (reason !== null && !this.#isPaused)
      logger.warn('building indexes is paused, so reads scan the events that are not indexed yet', { reason });
    if (reason === null && this.#isPaused) logger.info('building indexes has resumed');
    this.#isPaused = reason !== null;
    return this.#isPaused;
  }

  async #open(): Promise<void> {
    if (!this.#isOpen) await this.#runs.open(await this.#parts.erasedBelow());
    this.#isOpen = true;
  }

  async #followChoices(): Promise<void> {
    const { indexes, isOnByDefault } = this.#parts;
    const { choicesVersion } = indexes;
    if (choicesVersion === this.#choicesVersion) return;
    const chosen = chosenIndexes(await indexes.choices(), isOnByDefault);
    indexes.list = chosen.map((definition) => indexes.withDefinition(definition) ?? new ValueIndex(definition));
    this.#choicesVersion = choicesVersion;
    this.#needsSweep = true;
  }

  #isFull({ memtable, memtableEventBytes, end, storedEnd }: ValueIndex): boolean {
    const { shape, view } = this.#parts;
    if (memtable.length >= shape.memtableEntries || memtableEventBytes >= MEMTABLE_EVENT_BYTES) return true;
    return end - storedEnd >= shape.memtableEvents && end >= view().end;
  }

  async #flushMemtables(): Promise<void> {
    const full = this.#parts.indexes.list.filter((index) => this.#isFull(index));
    await allEnded(full.map((index) => this.#flushMemtable(index)));
  }

  #flushMemtable(index: ValueIndex): Promise<void> {
    const { storedEnd: first, end, memtable } = index;
    const sorted = memtable.sorted();
    return this.#runs.write({ first, end, entries: sorted.length, width: this.#parts.shape.width }, async (writer) => {
      for (let at = 0; at < sorted.length; at += 1) writer.add(sorted, at);
      const run = await writer.finish();
      // The index may have lost its last runs meanwhile.
      if (index.storedEnd !== first || index.end < end) return;
      index.runs = [...index.runs, run];
      memtable.remove((position) => position < end);
      index.memtableEventBytes = 0;
    });
  }

  /** Replaces neighbouring runs by one. A single run may lose and gain entries. */
  async #replace(
    index: ValueIndex,
    runs: readonly Run[],
    change: { gone: Positions; more: Entries; onBytes: EntryRemoval['onBytes'] } | null,
    signal: AbortSignal,
  ): Promise<void> {
    const oldest = defined(runs[0], 'a run to replace');
    const entries = runs.reduce((sum, run) => sum + run.entries, change?.more.length ?? 0);
    const leavesIn = (run: Run): AsyncGenerator<Entries, undefined> =>
      change === null
        ? this.#leaves(run, null, signal)
        : withEntries(this.#leaves(run, change.gone, signal, change.onBytes), change.more);
    const plan = { first: oldest.first, end: runs.at(-1)?.end ?? 0, entries, width: this.#parts.shape.width };
    try {
      await this.#runs.write(plan, async (writer) => {
        await mergeRuns(runs.map(leavesIn), writer);
        const merged = await writer.finish();
        if (!runs.every((run) => index.runs.includes(run))) return;
        index.runs = index.runs.toSpliced(index.runs.indexOf(oldest), runs.length, merged);
      });
    } catch (error) {
      if (!isDamage(error)) throw error;
      this.#rebuild(index, oldest, DAMAGED);
    }
    await this.#runs.sweep(signal);
  }

  async #mayHave(run: Run, gone: Positions, signal: AbortSignal): Promise<boolean> {
    try {
      for await (const { positions, length } of this.#leaves(run, null, signal)) {
        if (positions.subarray(0, length).some((position) => gone.has(position))) return true;
      }
      return false;
    } catch (error) {
      if (isDamage(error)) return true;
      throw error;
    }
  }

  async *#leaves(
    run: Run,
    gone: Positions | null,
    signal: AbortSignal,
    onBytes?: EntryRemoval['onBytes'],
  ): AsyncGenerator<Entries, undefined> {
    let entries = 0;
    for await (const leaf of leavesOf(this.#parts.store, run)) {
      entries += leaf.length;
      onBytes?.(Math.round((run.bytes * leaf.length) / run.entries));
      if (gone !== null) leaf.remove((position) => gone.has(position));
      yield leaf;
      if (entries < PACED_ENTRIES) continue;
      await this.#entryPace.spend(entries, signal);
      entries = 0;
    }
  }

  /** Has the index forget this run and all later ones. */
  #rebuild(index: ValueIndex, run: Run, reason: string): void {
    index.truncate(run.first);
    this.#needsSweep = true;
    this.#parts.logger.warn('a part of an index is being rebuilt', {
      index: index.definition.name,
      from: index.end,
      reason,
    });
  }
}
