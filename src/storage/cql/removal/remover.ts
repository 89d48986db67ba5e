/**
 * Runs the reclaimer of `../../reclaim` during a term: it carries erasures out, and frees the rows
 * of removed events. It also runs the builder of the indexes, whose entries the reclaimer removes.
 *
 * Invariants: it cleans up after earlier leaders before it reads a page, so none of them can change
 * one afterwards. It rewrites only pages below the mark, because the next leader replays the
 * others. It also waits until the live servers show them, so that they need not refuse reads.
 */
import { reclaimableBelow } from '../../../domain/removal/archive-checkpoint.ts';
import { delay } from '../../../lib/clock.ts';
import type { Clock } from '../../../lib/clock.ts';
import type { Logger } from '../../../runtime/telemetry/logger.ts';
import { isDamage } from '../../record/corruption.ts';
import { keepTrying } from '../../../runtime/telemetry/keep-trying.ts';
import { IndexBuilder, RUN_SHAPE } from '../../indexes/index-builder.ts';
import type { RunShape } from '../../indexes/index-builder.ts';
import { ChunkSweep } from '../../migrations/chunk-sweep.ts';
import { Pace } from '../../../lib/flow/pace.ts';
import { readArchiveCheckpoint } from '../../reclaim/read-archive-checkpoint.ts';
import { CHECK_MILLIS, DEFAULT_RECLAIM_RATE, Reclaimer } from '../../reclaim/reclaimer.ts';
import type { ReclaimOptions } from '../../reclaim/reclaimer.ts';
import type { EventState } from '../../state/event-state.ts';
import type { ReclaimableState } from '../../state/reclaimable-state.ts';
import type { CqlTables, NodeRecord } from '../control-table.ts';
import { CqlReader } from '../cql-reader.ts';
import { withDatabaseAdvice } from '../database-damage.ts';
import { cqlIndexStore } from '../index-tables.ts';
import { chunkLocations } from '../log/group-rows.ts';
import { LogPages } from '../log/log-pages.ts';
import type { Retries } from '../until-answered.ts';
import type { Intent } from './intent-log.ts';
import { danglingKeys, emptyUnused } from './leftovers.ts';
import { readErased, readSurplus } from './notes.ts';
import { deposed, RemovalKeyValue } from './removal-key-value.ts';
import type { RemovalDatabase, RemovingTerm } from './removing-term.ts';
import { ONLY_FENCE, rewriteBucket } from './rewrite-log.ts';
import { WorkClock } from './work-clock.ts';

/** A step takes more pages than on a local disk, because each step needs several round trips. */
const PAGES_MAX = 64;
/**
 * The number of checks to wait before the next attempt. After damage the wait is longer, because an
 * attempt may read much before it finds the same damage.
 */
const RETRY_CHECKS = { failure: 5, damage: 60 };

/**
 * Other servers see only the stored runs of an index, and scan the newer events. So the leader
 * flushes its memtable early.
 */
const SMALL_MEMTABLE: RunShape = { ...RUN_SHAPE, memtableEvents: 1024 };

export interface RemovalSettings extends ReclaimOptions {
  readonly runShape?: RunShape;
  /** The archive that this server keeps, or null if it keeps none. */
  readonly archiveTarget?: string | null;
}

export interface RemoverParts {
  readonly term: RemovingTerm & { readonly state: EventState };
  readonly tables: CqlTables;
  readonly retries: Retries;
  readonly clock: Clock;
  readonly logger: Logger;
  readonly removal: RemovalSettings;
  readonly election: {
    readonly record: { readonly lineage: string };
    readonly nodes: readonly NodeRecord[];
    isAlive(id: number): boolean;
  };
}

export class Remover {
  readonly reclaimer: Reclaimer;
  readonly #parts: RemoverParts;
  readonly #indexBuilder: IndexBuilder;
  readonly #removal: RemovalDatabase;
  readonly #keyValue: RemovalKeyValue;
  readonly #state: ReclaimableState;

  constructor(parts: RemoverParts) {
    const { term, tables, retries, clock, logger, election } = parts;
    const { archiveTarget = null, runShape = SMALL_MEMTABLE, ...reclaim } = parts.removal;
    const { bytesPerSecond = DEFAULT_RECLAIM_RATE } = reclaim;
    this.#parts = parts;
    const pages = new LogPages(tables.log, term.ask);
    this.#removal = { term, tables, pages, reader: new CqlReader({ pages, table: tables.state, ask: term.ask }) };
    const pace = new Pace(clock, bytesPerSecond || DEFAULT_RECLAIM_RATE);
    const chunkSweep = new ChunkSweep({ ...this.#removal, pace });
    const working = new WorkClock(clock);
    const untilWritable = (position: number): Promise<void> =>
      working.without(async () => {
        await chunkSweep.finish();
        await this.#untilPassed(position);
      });
    const own = term.state.reclaimable;
    const keyValue = new RemovalKeyValue({ ...this.#removal, random: retries.random, untilWritable }, own.garbage);
    this.#keyValue = keyValue;
    const mayJoin = async (a: number, b: number): Promise<boolean> =>
      (await pages.bucketWith(a)) === (await pages.bucketWith(b));
    const partitioning = { pagesMax: PAGES_MAX, mayJoin };
    this.#state = { ...own, keyValue, partitioning, view: () => ({ ...own.view(), keyValue }) };
    this.#indexBuilder = new IndexBuilder({
      indexes: term.state.reads.indexes,
      store: cqlIndexStore(this.#removal),
      view: () => this.#state.view(),
      erasedBelow: () => term.ask(() => readErased(tables.state)),
      pauseReason: () => null,
      isOnByDefault: false,
      shape: runShape,
      checkMillis: this.#checkMillis,
      clock,
      logger,
    });
    this.reclaimer = new Reclaimer({
      indexes: this.#indexBuilder,
      ...reclaim,
      state: this.#state,
      clock: working,
      report: (message, fields) => {
        logger.info(message, fields);
      },
      archivedEnd: async () => {
        const { checkpoint } = await readArchiveCheckpoint(term.state.reads, election.record.lineage);
        return reclaimableBelow(checkpoint, archiveTarget);
      },
      // If a later leader has rewritten the pages, their old chunks may still have the content.
      forgetLog: async () => {
        await working.without(() => chunkSweep.finish());
        if (!(await term.ask(() => term.log.holds()))) throw deposed();
      },
      trimLog: () => Promise.resolve(),
    });
  }

  /** Works until the term is over. Rejects only on a bug. */
  run(): Promise<void> {
    const { term, tables, clock, logger } = this.#parts;
    const pauseMillis = (error: unknown): number =>
      RETRY_CHECKS[isDamage(error) ? 'damage' : 'failure'] * this.#checkMillis;
    void this.#indexBuilder.run(term.over);
    return keepTrying({ task: 'erase or reclaim', clock, logger, signal: term.over, pauseMillis }, async () => {
      try {
        await term.intentLog.recover((entry) => this.#cleanUp(entry));
        this.#state.garbage.resumeEvents(await term.ask(() => readSurplus(tables.state)));
        await this.reclaimer.run(term.over);
      } catch (cause) {
        // A later leader deletes rows that this one looks for. That is not corruption.
        if (!(await term.ask(() => term.log.holds()).catch(() => true))) term.end(null);
        throw withDatabaseAdvice(cause);
      }
    });
  }

  get #checkMillis(): number {
    return this.#parts.removal.checkMillis ?? CHECK_MILLIS;
  }

  async #cleanUp({ buckets, pages, records }: Intent): Promise<void> {
    for (const bucket of buckets) if (!(await rewriteBucket(this.#removal, bucket, ONLY_FENCE))) throw deposed();
    await emptyUnused(this.#removal, pages.flatMap(chunkLocations));
    const keys = await danglingKeys(this.#state.view(), records);
    if (keys.length === 0) return;
    await this.#untilPassed(0);
    await this.#keyValue.deleteEntries(keys);
  }

  /** Resolves when a mark of this term and all live servers are beyond the position. */
  async #untilPassed(position: number): Promise<void> {
    const { term, clock, election } = this.#parts;
    const lags = ({ id, shown }: NodeRecord): boolean => shown <= position && election.isAlive(id);
    for (;;) {
      if (term.markedEnd <= position) await term.saveMark();
      if (term.markedEnd > position && !election.nodes.some(lags)) return;
      await delay(clock, this.#checkMillis / 10, term.over);
    }
  }
}
