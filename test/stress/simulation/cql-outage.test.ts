// Nodes over a CQL database that stops answering, in whole or in part. Runs on virtual time.
import { expect, it } from 'vitest';
import { openCqlNode } from '../../../src/storage/cql/server/open-cql-node.ts';
import { delay } from '../../../src/lib/clock.ts';
import type { Clock } from '../../../src/lib/clock.ts';
import { createPipeline } from '../../../src/pipeline/create-pipeline.ts';
import { LeaderContact } from '../../../src/server/leader-contact.ts';
import { Readiness } from '../../../src/server/readiness.ts';
import type { CqlTables } from '../../../src/storage/cql/control-table.ts';
import { CqlFailure } from '../../../src/storage/cql/log/log-table.ts';
import { memoryTables } from '../../support/cql/memory-tables.ts';
import { ANY, proposed } from '../../support/events.ts';
import { SeededRandom } from '../../support/seeded-random.ts';
import { CUT, FAIR, overRoute } from './cql/unreliable-database.ts';
import { virtualClock } from './cql/virtual-clock.ts';
import { isolated } from './virtual/isolation.ts';
import { Scheduler } from './virtual/scheduler.ts';

const SIGNAL = new AbortController().signal;
const HOUR_MILLIS = 3_600_000;

/** Returns the failures of a story. */
async function play(story: (clock: Clock, scheduler: Scheduler) => Promise<void>): Promise<unknown[]> {
  const scheduler = new Scheduler();
  const failures: unknown[] = ['the story does not end'];
  const failed = (error: unknown): void => void failures.push(error);
  await isolated(scheduler, failed, () => {
    story(virtualClock(scheduler), scheduler).then(() => failures.shift(), failed);
    return scheduler.run(
      () => failures.length !== 1 || scheduler.now > 2000 * HOUR_MILLIS,
      () => undefined,
    );
  });
  return failures;
}

async function start(tables: CqlTables, clock: Clock) {
  const node = await openCqlNode(tables, { name: 'n', clientAddress: 'n:1', clock, random: () => 0.5 });
  const readiness = new Readiness(new LeaderContact(clock, 1000), () => undefined);
  void readiness.follow(node);
  const pipeline = createPipeline(node.store, { clock });
  const append = (id: number) => {
    const streams = [{ streamId: 's', events: [proposed(id)], expectedVersion: ANY }];
    return pipeline.append({ streams, condition: null }, SIGNAL);
  };
  await delay(clock, 2000);
  return { store: node.store, readiness, append };
}

it('refuses appends while the database is away for an hour, and then goes on', async () => {
  const failures = await play(async (clock, scheduler) => {
    let fates = FAIR;
    const after = scheduler.after.bind(scheduler);
    const route = { random: new SeededRandom(1), there: after, back: after, fates: () => fates };
    const { log, state, control } = memoryTables();
    const tables = { log: overRoute(log, route), state: overRoute(state, route), control: overRoute(control, route) };
    const [leader, follower] = [await start(tables, clock), await start(tables, clock)];
    const ready = (): boolean[] => [leader, follower].map(({ readiness }) => readiness.notReady === null);
    await leader.append(1);
    await delay(clock, 2000);
    expect(ready()).toEqual([true, true]);
    fates = CUT;
    for (const millis of [12_000, HOUR_MILLIS]) {
      await delay(clock, millis);
      expect(ready()).toEqual([false, false]);
      expect(follower.readiness.notReady).toContain('no leader is known: the database does not answer');
      await expect(leader.append(2)).rejects.toMatchObject({ code: 'NOT_SERVING' });
    }
    fates = FAIR;
    await delay(clock, 4000);
    expect(ready()).toEqual([true, true]);
    expect(await leader.append(3)).toMatchObject([{ firstPosition: 1 }]);
    await follower.store.waitForApplied(2, SIGNAL);
  });
  expect(failures).toEqual([]);
});

it('closes at once while the database is unreachable', async () => {
  const failures = await play(async (clock, scheduler) => {
    let fates = FAIR;
    const after = scheduler.after.bind(scheduler);
    const route = { random: new SeededRandom(1), there: after, back: after, fates: () => fates };
    const tables = memoryTables();
    const leader = await start({ ...tables, control: overRoute(tables.control, route) }, clock);
    await leader.append(1);
    fates = CUT;
    await delay(clock, 6000);
    const began = clock.monotonicMillis();
    await leader.store.close();
    expect(clock.monotonicMillis() - began).toBe(0);
  });
  expect(failures).toEqual([]);
});

it('shows the last append on other nodes although its progress was lost', async () => {
  const failures = await play(async (clock) => {
    const tables = memoryTables();
    const [leader, follower] = [await start(tables, clock), await start(tables, clock)];
    const write = tables.state.write.bind(tables.state);
    // The progress is the only row that is written alone.
    tables.state.write = (rows, stamp) => {
      return rows.length === 1 ? Promise.reject(new CqlFailure('unknown', 'lost')) : write(rows, stamp);
    };
    await leader.append(1);
    await delay(clock, 15_000);
    expect(follower.store.appliedEnd).toBe(0);
    tables.state.write = write;
    await delay(clock, 15_000);
    expect(follower.store.appliedEnd).toBe(1);
  });
  expect(failures).toEqual([]);
});

it('stops committing while the indexes are far behind', async () => {
  const failures = await play(async (clock) => {
    const tables = memoryTables();
    const leader = await start(tables, clock);
    const write = tables.state.write.bind(tables.state);
    const stall = delay(clock, 5000);
    tables.state.write = (rows, stamp) => stall.then(() => write(rows, stamp));
    const appends = Promise.all(Array.from({ length: 10_000 }, (_, id) => leader.append(id)));
    await delay(clock, 4000);
    expect(tables.log.end).toBeLessThanOrEqual(2 * 4096);
    await appends;
    expect(tables.log.end).toBe(10_000);
  });
  expect(failures).toEqual([]);
});
