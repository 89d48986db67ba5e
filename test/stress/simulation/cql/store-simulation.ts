/**
 * Several nodes serve one store over an unreliable route to a CQL database, while they are killed,
 * replaced, paused and cut off. Clients append, read, subscribe, delete and erase at any of them.
 *
 * Checked: the history is linearizable and has every event once (`support/history`); refused
 * appends are not stored; no node reports damage. After the faults: every node shows the whole log
 * without a further append, the indexes agree with it, and a dead leader is replaced in two leases.
 * Content is in no row and no answer once its erasure is done, and the rows of removed events and
 * of failed commits are freed.
 */
import { defined } from '../../../../src/lib/assert.ts';
import type { Store } from '../../../../src/storage/ports/store.ts';
import type { StoredAppend } from '../../../../src/storage/record/stored-append.ts';
import { judgeHistory } from '../../chaos/judge.ts';
import { MortalStreams } from '../../../support/client/mortal-streams.ts';
import { Workload } from '../../../support/client/workload.ts';
import { MemoryControlTable } from '../../../support/cql/memory-tables.ts';
import type { MemoryTables } from '../../../support/cql/memory-tables.ts';
import { eventId } from '../../../support/events.ts';
import type { LogEvent } from '../../../support/history/history.ts';
import { SeededRandom } from '../../../support/seeded-random.ts';
import { isolated } from '../virtual/isolation.ts';
import { Scheduler } from '../virtual/scheduler.ts';
import { ensure } from '../virtual/violation.ts';
import { isPlain } from '../whole/life/record.ts';
import { LaggingLogTable, LaggingStateTable } from './lagging-replicas.ts';
import type { LogRun } from './log-simulation.ts';
import { SimulatedClients } from './simulated-clients.ts';
import { FAULT_MICROS_MAX, LEASE_MICROS } from './simulated-node.ts';
import { SimulatedNodes } from './simulated-nodes.ts';
import { mortalAccess, surplusIn } from './simulated-removals.ts';
import { FAIR, FOUL } from './unreliable-database.ts';

const CLIENTS = 4;
const MORTAL_CLIENTS = 3;
const FAULTS = 5;
const SETTLE_MICROS = 20 * LEASE_MICROS;
const END_MICROS = 60_000_000;
/** Some runs begin with this many events, shortly before the end of the log's first bucket. */
const FILLER_EVENTS = 4060;

/** With the numbers of events that were erased, and removed. */
export interface StoreRun extends LogRun {
  readonly erased: number;
  readonly removed: number;
}

/** Runs a seed. Throws a violation. */
export async function simulateStore(seed: number): Promise<StoreRun> {
  const scheduler = new Scheduler();
  const failures: unknown[] = [];
  const results: StoreRun[] = [];
  const violated = (error: unknown): void => void failures.push(error);
  await isolated(scheduler, violated, () => {
    new StoreSimulation(seed, scheduler, violated).play().then((result) => results.push(result), violated);
    const isOver = (): boolean => failures.length + results.length > 0 || scheduler.now > END_MICROS;
    return scheduler.run(isOver, () => undefined);
  });
  if (failures.length > 0) throw failures[0];
  ensure(results[0] !== undefined, 'every call ends', () => 'the run hangs');
  return results[0];
}

class StoreSimulation {
  readonly #random: SeededRandom;
  readonly #log: LaggingLogTable;
  readonly #tables: MemoryTables;
  readonly #mortals: MortalStreams;
  readonly #nodes: SimulatedNodes;
  readonly #clients: SimulatedClients;
  readonly #workload: Workload;
  readonly #isFilled: boolean;
  #fates = FAIR;

  constructor(seed: number, scheduler: Scheduler, violated: (error: unknown) => void) {
    const random = new SeededRandom(seed, 'cql store');
    this.#random = random;
    this.#log = new LaggingLogTable(random.fork('log'));
    const state = new LaggingStateTable(random.fork('state'), scheduler);
    const tables = { log: this.#log, state, control: new MemoryControlTable() };
    this.#isFilled = random.chance(0.02);
    const idShape = { runBits: this.#isFilled ? 10 : 3, bucketBits: 1, mergeBits: 1 };
    const world = { scheduler, tables, idShape, violated, fates: () => this.#fates };
    this.#nodes = new SimulatedNodes(world, random.fork('nodes'));
    this.#clients = new SimulatedClients(this.#nodes, random.fork('clients'));
    this.#workload = new Workload(random.fork('workload'), 5);
    this.#tables = tables;
    const access = mortalAccess(this.#clients, this.#nodes, tables, random.fork('access'));
    this.#mortals = new MortalStreams(access, random.fork('mortals'));
  }

  async play(): Promise<StoreRun> {
    const nodes = this.#nodes;
    for (let left = this.#random.between(2, 3); left > 0; left -= 1) nodes.add();
    await this.#until('a node leads', SETTLE_MICROS, () => nodes.leaders.length > 0);
    const client = this.#clients.client(this.#workload, 1);
    if (this.#isFilled) {
      const ids = Array.from({ length: FILLER_EVENTS }, (_, i) => eventId(i));
      await client.perform({ kind: 'append', parts: [{ stream: 'filler', expected: 'any', ids }], condition: null });
    }
    this.#clients.subscribe().catch(nodes.world.violated);
    await this.#disturb();
    await this.#settle();
    for (const leader of nodes.leaders) nodes.remove(leader);
    await this.#until('a dead leader is replaced in two leases', 2 * LEASE_MICROS, () => nodes.leaders.length > 0);
    const { result } = await client.perform(this.#workload.plain());
    ensure(result === 'ok', 'appends go on after the faults', () => result ?? 'no answer');
    await this.#settle();
    await this.#until('the subscriber gets everything', SETTLE_MICROS, () => this.#clients.delivered === this.#log.end);
    const { erased, removed } = this.#mortals;
    const surplus = (): string | null => surplusIn(this.#tables, [...erased, ...removed]);
    await this.#until('space is freed', SETTLE_MICROS, () => surplus() === null, surplus);
    return this.#judge();
  }

  /** Runs the clients during the faults. Resolves when all delayed calls have arrived. */
  async #disturb(): Promise<void> {
    const [nodes, random] = [this.#nodes, this.#random];
    this.#fates = { ...FOUL, held: 0.2, answered: random.pick([150, 500, 5000]) ?? 0 };
    const rest = (): Promise<void> => nodes.wait(random.between(1000, 40_000));
    const clients = Array.from({ length: CLIENTS }, () => {
      return this.#clients.client(this.#workload, 0.9).run(rest, () => this.#fates === FAIR);
    });
    const repeat = async (work: () => Promise<void>): Promise<void> => {
      while (this.#fates !== FAIR) {
        await work();
        await rest();
      }
    };
    clients.push(...Array.from({ length: MORTAL_CLIENTS }, () => repeat(() => this.#mortals.live())));
    clients.push(repeat(() => this.#mortals.check()));
    for (const client of clients) client.catch(nodes.world.violated);
    for (let left = FAULTS; left > 0; left -= 1) {
      // Most faults wait for a leader, so that they interrupt some work.
      while (nodes.leaders.length === 0 && random.chance(0.9)) await nodes.wait(100_000);
      await nodes.wait(random.between(1000, 300_000));
      await nodes.wait(random.below(nodes.disturb() + 1));
    }
    this.#fates = FAIR;
    await Promise.all([...clients, nodes.wait(FAULT_MICROS_MAX + LEASE_MICROS)]);
  }

  #settle(): Promise<void> {
    return this.#until('one node leads, and all show the whole log', SETTLE_MICROS, () => {
      const { all, leaders } = this.#nodes;
      return leaders.length === 1 && all.every(({ store }) => store?.appliedEnd === this.#log.end);
    });
  }

  async #until(invariant: string, micros: number, holds: () => boolean, detail = (): unknown => ''): Promise<void> {
    const end = this.#clients.now() + micros;
    while (!holds()) {
      ensure(this.#clients.now() < end, invariant, () => `not after ${micros / 1000} ms ${String(detail())}`);
      await this.#nodes.wait(20_000);
    }
  }

  async #judge(): Promise<StoreRun> {
    const { lines, possible } = this.#clients;
    const logs = new Map<string, LogEvent[]>();
    for (const { id, store } of this.#nodes.all) {
      const events = await eventsIn(defined(store, 'a store').readAll(0, 'forwards'));
      logs.set(
        String(id),
        events.filter(({ stream }) => isPlain(stream)),
      );
    }
    const [violation] = judgeHistory(lines, logs);
    ensure(violation === undefined, 'the history is valid', () => JSON.stringify(violation));
    const [log = []] = logs.values();
    for (const { id } of log) ensure(possible.has(id), 'a refused append is not stored', () => id);
    await checkIndexes(defined(this.#nodes.leaders[0]?.store, 'a leader'), log);
    const appends = lines.filter(({ op }) => op === 'append' || op === 'transaction');
    const count = (result: string | undefined): number => appends.filter((line) => line.result === result).length;
    const { erased, removed } = this.#mortals;
    const epochs = (await this.#nodes.world.tables.control.read())?.epoch ?? 0;
    return {
      committed: count('ok'),
      lost: count('wrong-version'),
      unknown: count(undefined),
      epochs,
      erased: erased.length,
      removed: removed.length,
    };
  }
}

/** The leader must find every event by its stream, and by its id. */
async function checkIndexes(store: Store, log: readonly LogEvent[]): Promise<void> {
  const checks = Array.from(
    Map.groupBy(log, ({ stream }) => stream),
    async ([stream, events]) => {
      const ids = events.map(({ id }) => id);
      const read = await eventsIn(store.readStream(stream, 0, 'forwards'));
      ensure(read.map(({ id }) => id).join() === ids.join(), 'streams agree with the log', () => stream);
      const { revisions } = await store.loadForDecision({ streams: new Map([[stream, events]]) });
      ensure(revisions.get(stream)?.size === ids.length, 'no event id is forgotten', () => stream);
    },
  );
  await Promise.all(checks);
}

async function eventsIn(chunks: AsyncIterable<readonly StoredAppend[]>): Promise<LogEvent[]> {
  return (await Array.fromAsync(chunks)).flat().flatMap((append) => {
    return Array.from({ length: append.count }, (_, i) => {
      const { position, streamId, revision, id, createdAt, tags } = append.event(i);
      return { position, stream: streamId, revision, id, createdAt, tags };
    });
  });
}
