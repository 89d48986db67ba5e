// How a node shows a log that another one writes.
import { expect, it } from 'vitest';
import { LeaderTerm } from '../../../../../src/storage/cql/server/leader-term.ts';
import { LogFollower } from '../../../../../src/storage/cql/server/log-follower.ts';
import type { CqlTables } from '../../../../../src/storage/cql/control-table.ts';
import { CqlReader } from '../../../../../src/storage/cql/cql-reader.ts';
import { FollowedState } from '../../../../../src/storage/cql/followed-state.ts';
import { LogPages } from '../../../../../src/storage/cql/log/log-pages.ts';
import type { LogTable } from '../../../../../src/storage/cql/log/log-table.ts';
import { readProgress } from '../../../../../src/storage/cql/progress.ts';
import type { Ask } from '../../../../../src/storage/cql/until-answered.ts';
import { encodeGroup } from '../../../../../src/storage/record/group.ts';
import { memoryTables } from '../../../../support/cql/memory-tables.ts';
import { proposed } from '../../../../support/events.ts';
import { ManualClock } from '../../../../support/manual-clock.ts';
import { Decider } from '../../../../support/store/decided.ts';

const ask: Ask = (work) => work();
const clock = new ManualClock();

async function followerOf(tables: CqlTables): Promise<{ follower: LogFollower; followed: FollowedState }> {
  const pages = new LogPages(tables.log, ask);
  const parts = { pages, table: tables.state, ask, clock, logEnd: () => Promise.resolve(0) };
  const followed = await FollowedState.open(parts, await readProgress(tables.state));
  return { follower: new LogFollower({ tables, pages, followed, ask }), followed };
}

/** Commits groups as another node, and writes their indexes. */
async function write(tables: CqlTables, groups: number): Promise<void> {
  const pages = new LogPages(tables.log, ask);
  const reader = new CqlReader({ pages, table: tables.state, ask });
  const retries = { clock, random: () => 0 };
  const nothing = { showUpTo: () => Promise.resolve(), show: () => undefined };
  const times = { answerMillis: 1000, idleMillis: 1000 };
  const term = await LeaderTerm.begin({ tables, pages, reader, retries, clock, ...times, ...nothing }, 1, 0, signal);
  const decider = new Decider();
  for (let i = 0; i < groups; i += 1) {
    const append = decider.decide({ streamId: 's', events: [proposed(0), proposed(0)], createdAt: 1000 + i });
    expect(await term?.commit(encodeGroup([append]))).toBe('committed');
  }
  await term?.close();
}
const { signal } = new AbortController();

it('shows every event once, in order, however often it looks', async () => {
  const tables = memoryTables();
  const { follower, followed } = await followerOf(tables);
  const shown: number[] = [];
  follower.onApplied((appends) => shown.push(...appends.map(({ firstPosition }) => firstPosition)));
  await write(tables, 700);
  await Promise.all([follower.follow(), follower.follow(), follower.showUpTo(10)]);
  expect(shown).toEqual(Array.from({ length: 700 }, (_, i) => 2 * i));
  expect(followed.end).toBe(1400);
  expect((await followed.reads.stream('s'))?.lastRevision).toBe(1399);
});

it('reads the end of the log once for all who ask during a read', async () => {
  const tables = memoryTables();
  await write(tables, 3);
  let reads = 0;
  const log: LogTable = new Proxy(tables.log, {
    get: (target, name) => {
      if (name === 'tail') reads += 1;
      return (Reflect.get(target, name, target) as () => unknown).bind(target);
    },
  });
  const { follower } = await followerOf({ ...tables, log });
  const first = follower.readEnd();
  await Promise.resolve();
  const others = Array.from({ length: 50 }, () => follower.readEnd());
  expect(await Promise.all([first, ...others])).toEqual(Array.from({ length: 51 }, () => 6));
  expect(reads).toBeLessThanOrEqual(4);
});
