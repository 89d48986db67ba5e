/**
 * A process that serves a store over a CQL database, without a disk. It can be killed, stopped,
 * paused and cut off, and its clocks are wrong.
 *
 * Invariant: a killed process does nothing more, except for calls that are on the way to the
 * database.
 */
import { CqlAdmin } from '../../../../src/storage/cql/server/cql-admin.ts';
import type { CqlStore } from '../../../../src/storage/cql/server/cql-store.ts';
import { openCqlStore } from '../../../../src/storage/cql/server/open-cql-store.ts';
import type { Clock } from '../../../../src/lib/clock.ts';
import { ByteBudget } from '../../../../src/lib/flow/byte-budget.ts';
import { createPipeline } from '../../../../src/pipeline/create-pipeline.ts';
import type { ComposedPipeline } from '../../../../src/pipeline/create-pipeline.ts';
import type { CqlTables } from '../../../../src/storage/cql/control-table.ts';
import type { IndexShape } from '../../../../src/storage/state/event-id-index/index-shape.ts';
import type { SeededRandom } from '../../../support/seeded-random.ts';
import type { Scheduler } from '../virtual/scheduler.ts';
import { overRoute } from './unreliable-database.ts';
import type { Fates } from './unreliable-database.ts';
import { virtualClock } from './virtual-clock.ts';

export const LEASE_MICROS = 400_000;
/** The longest pause, cut and delay. */
export const FAULT_MICROS_MAX = 3 * LEASE_MICROS;
const HOUR_MILLIS = 3_600_000;

export interface NodeWorld {
  readonly scheduler: Scheduler;
  readonly tables: CqlTables;
  readonly idShape: IndexShape;
  readonly fates: () => Fates;
  readonly violated: (error: unknown) => void;
}

export class SimulatedNode {
  readonly id: number;
  store: CqlStore | null = null;
  admin: CqlAdmin | null = null;
  pipeline: ComposedPipeline | null = null;
  readonly #world: NodeWorld;
  #isAlive = true;
  #pausedUntil = 0;
  #cut: { readonly until: number; readonly fates: Fates } | null = null;

  constructor(world: NodeWorld, id: number) {
    this.#world = world;
    this.id = id;
  }

  /** Opens the store. Rejects with NOT_SERVING if the database does not answer for too long. */
  async start(random: SeededRandom): Promise<void> {
    const { scheduler, tables, fates, idShape } = this.#world;
    const route = {
      random: random.fork('route'),
      there: (delay: number, action: () => void) => scheduler.after(delay, action),
      back: (delay: number, action: () => void) => this.later(delay, action),
      longest: FAULT_MICROS_MAX,
      fates: () => (this.#cut !== null && scheduler.now < this.#cut.until ? this.#cut.fates : fates()),
    };
    const clock = skewed(virtualClock(scheduler, route.back), random);
    const over = <T extends object>(table: T): T => overRoute(table, route);
    const reached = { log: over(tables.log), state: over(tables.state), control: over(tables.control) };
    const { store, election } = await openCqlStore(reached, {
      node: { id: this.id, name: `node-${this.id}`, endpoint: String(this.id) },
      clock,
      idShape,
      recentBytes: random.pick([0, 5_000, 1_000_000]) ?? 0,
      random: () => random.fraction(),
      leaseMillis: LEASE_MICROS / 1000,
      answerMillis: 600,
      followMillis: 80,
      removal: { checkMillis: 60 },
    });
    this.store = store;
    this.admin = new CqlAdmin({ store, election, clock, id: this.id });
    store.failed.catch(this.#world.violated);
    store.cacheEvents(new ByteBudget('hot-streams', 256 * 1024));
    this.pipeline = createPipeline(store, {
      clock,
      append: { group: { appendsMax: 4, eventsMax: 20, bytesMax: 1024 * 1024 } },
      read: { consistencyWaitMillis: 1000 },
    });
  }

  kill(): void {
    this.#isAlive = false;
  }

  /** Ends the process as SIGTERM does. */
  async stop(): Promise<void> {
    await this.pipeline?.stop();
    await this.store?.close();
    this.kill();
  }

  /** The process does nothing for so long, as with SIGSTOP. */
  pause(micros: number): void {
    this.#pausedUntil = this.#world.scheduler.now + micros;
  }

  /** Its calls to the database have these fates for the given duration. */
  cut(micros: number, fates: Fates): void {
    this.#cut = { until: this.#world.scheduler.now + micros, fates };
  }

  /** Runs an action in this process, when it is not paused, and never after its end. */
  later(delay: number, action: () => void): void {
    const { scheduler } = this.#world;
    scheduler.after(delay, () => {
      if (!this.#isAlive) return;
      if (scheduler.now < this.#pausedUntil) this.later(this.#pausedUntil - scheduler.now, action);
      else action();
    });
  }
}

/** The time of day is off by up to an hour, and the clock runs up to a fifth too fast. */
function skewed(clock: Clock, random: SeededRandom): Clock {
  const offset = random.between(-HOUR_MILLIS, HOUR_MILLIS) * 1000;
  const speed = 1 + random.fraction() / 5;
  return {
    nowMicros: () => clock.nowMicros() + offset,
    monotonicMillis: () => clock.monotonicMillis() * speed,
    setTimer: (millis, callback) => clock.setTimer(millis / speed, callback),
  };
}
