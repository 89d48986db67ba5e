// Reads are right on a ScyllaDB whose replicas differ. The fixtures have answers of a real one.
import { readFileSync } from 'node:fs';
import { describe, expect, it } from 'vitest';
import { PAGE_ROWS_MAX } from '../../../src/storage/cql/driver/cql-connection.ts';
import { databaseMailbox } from '../../../src/storage/cql/driver/database-mailbox.ts';
import { databaseTables } from '../../../src/storage/cql/driver/database-tables.ts';
import { liveKeys, readReplicas } from '../../support/cql/differing-replicas.ts';
import type { ModelQuery, Replica } from '../../support/cql/differing-replicas.ts';
import { keyIn, ModelledScylla, rowKey } from '../../support/cql/modelled-scylla.ts';
import { runs, seedsFor } from '../../support/runs.ts';
import { SeededRandom } from '../../support/seeded-random.ts';

const recorded = (name: string): unknown =>
  JSON.parse(readFileSync(new URL(`fixtures/scylladb-${name}.json`, import.meta.url), 'utf8'));
const descending = recorded('descending') as {
  replicas: number[][];
  reads: ({ statement: string } & Record<'first' | 'second', { pos?: number[] }>)[];
};
const nextPage = recorded('next-page') as {
  replicas: { rows: number[]; deleted: (string | number)[] }[];
  answers: { pages: number[][] }[];
};
const KEYS = 200;
const upTo = (length: number) => Array.from({ length }, (_, key) => key);
const replicaOf = (rows: number[] = [], deleted: [number, number][] = []): Replica => ({
  rows: new Set(rows),
  deleted: new Set(deleted),
});
/** The first replica has missed the deletion of all its rows. */
const missedDeletion = (kept: number) => [replicaOf(upTo(kept)), replicaOf([], [[0, kept - 1]])];
/** Moreover, the second replica has missed the next row. */
const missedInTurn = (kept: number) => [replicaOf(upTo(kept + 1)), replicaOf([], [[0, kept - 1]])];

const scylla = new ModelledScylla();
const session = await scylla.connect();
const { log, state, control } = databaseTables(session, 'main');

describe('the model', () => {
  it.each(descending.reads)('answers $statement as ScyllaDB did', ({ statement, first, second }) => {
    const replicas = descending.replicas.slice(1).map((rows) => replicaOf(rows));
    const query: ModelQuery = {
      selects: (key) => key >= Number(/>= (\d+)/.exec(statement)?.[1] ?? 0),
      descends: statement.includes('DESC'),
      limit: Number(statement.split(' ').at(-1)),
      pageItems: Infinity,
    };
    for (const { pos } of [first, second]) {
      if (pos === undefined) expect(() => readReplicas(replicas, query)).toThrow('timeout');
      else expect(readReplicas(replicas, query)).toEqual({ keys: pos });
    }
  });

  it('has the recorded pages, one sequence for each majority', () => {
    const rangeOf = (text: string | number): [number, number] => {
      const [from = 0, to = from] = String(text).split(' to ').map(Number);
      return [from, to];
    };
    const answers = [2, 1, 0].map((absent) => {
      const all = nextPage.replicas.map(({ rows, deleted }) => replicaOf(rows, deleted.map(rangeOf)));
      const read = (last: number, limit: number): (readonly number[])[] => {
        const query = { selects: (key: number) => key > last, descends: false, limit, pageItems: Infinity };
        const { keys, after } = readReplicas(all.toSpliced(absent, 1), query);
        return [keys, ...(after === undefined ? [] : read(after, limit - keys.length))];
      };
      return read(-1, 3);
    });
    expect(answers).toEqual(nextPage.answers.map(({ pages }) => pages));
  });

  const ascending = { selects: () => true, descends: false, pageItems: Infinity };

  it('takes the static row for the one row that was asked for, as ScyllaDB did', () => {
    const read = (limit: number) => readReplicas(missedInTurn(2), { ...ascending, limit, hasStaticRow: true });
    expect(read(1)).toEqual({ keys: [] });
    expect(read(2)).toEqual({ keys: [], after: 1 });
  });

  it.each([
    [30, 15],
    [100, 85],
  ])('passes %i deleted rows in %i extra rounds, as ScyllaDB did', (kept, expected) => {
    let rounds = 0;
    readReplicas(missedDeletion(kept), { ...ascending, limit: 16, onExtraRound: () => (rounds += 1) });
    expect(rounds).toBe(expected);
  });
});

/** Gives the model three replicas, of which one may miss each write. Returns the live keys. */
function drawReplicas(random: SeededRandom): number[] {
  const replicas = [replicaOf(), replicaOf(), replicaOf()];
  let down = random.below(4);
  for (const key of upTo(KEYS).filter(() => random.chance(0.7))) {
    if (random.chance(0.05)) down = random.below(4);
    for (const { rows } of replicas.toSpliced(down, 1)) rows.add(key);
  }
  for (let count = random.below(20); count > 0; count--) {
    const from = random.below(KEYS);
    const range = [from, from + random.below(random.chance(0.1) ? 80 : 5)] as const;
    for (const { deleted } of replicas.toSpliced(random.below(4), 1)) deleted.add(range);
  }
  scylla.majority = () => random.shuffled(replicas).slice(random.chance(0.1) ? 0 : 1);
  scylla.pageItems = random.pick([2, 7, 42, Infinity]) ?? 0;
  return liveKeys(replicas);
}

describe.each(['forwards', 'backwards'])('random reads %s', (direction) => {
  it('equal the truth', async () => {
    const reverse = direction === 'backwards';
    for (const seed of seedsFor(runs(1000))) {
      const random = new SeededRandom(seed);
      const truth = drawReplicas(random);
      const [from = 0, to = 0] = [random.below(KEYS), random.below(2 * KEYS)].sort((a, b) => a - b);
      const range = { from, to, limit: random.pick([1, 2, 3, 10, 64, 1000]) ?? 0, reverse };
      const part = { part: rowKey(0), gte: rowKey(from), lt: to < KEYS ? rowKey(to) : null };
      const read = random.pick([
        () => log.positions(0, range),
        async () => (await log.rows(0, range)).map(({ position }) => position),
        async () => (await state.scan(part, { ...range, keysOnly: random.chance(0.5) })).map(({ row }) => keyIn(row)),
      ]);
      const within = truth.filter((key) => key >= from && key < to);
      const expected = (reverse ? within.reverse() : within).slice(0, range.limit);
      await expect(read?.(), `TEST_SEED=${seed}`).resolves.toEqual(expected);
    }
  });
});

async function chunksFrom(from: string | null): Promise<number[]> {
  const { chunks, next } = await log.listChunks(from);
  return [...chunks.map(({ position }) => position), ...(next === null ? [] : await chunksFrom(next))];
}

async function messages(): Promise<number[]> {
  const keys: number[] = [];
  await databaseMailbox(session, 'mail', 1000).collect((text) => Promise.resolve(void keys.push(Number(text))));
  return keys;
}

it.each([
  ['named rows', async () => (await log.rowsAt(0, upTo(KEYS).reverse())).map(({ position }) => position)],
  ['chunks', () => chunksFrom(null)],
  ['nodes', async () => (await control.nodes()).map(({ id }) => id)],
  ['messages', messages],
])('finds all %s', async (_, read) => {
  for (const seed of seedsFor(runs(30))) {
    const truth = drawReplicas(new SeededRandom(seed));
    const found = (await read()).sort((a, b) => a - b);
    expect(found, `TEST_SEED=${seed}`).toEqual(truth);
  }
});

it.each([
  ['rows', () => [replicaOf([0]), replicaOf(upTo(3000))], 2999, 40],
  ['deletions', () => [replicaOf(upTo(3000)), replicaOf([0], [[1, 2999]])], 0, 20],
])('finds the last row with a few small answers if a replica missed 2,999 %s', async (_, majority, last, answers) => {
  // Each statement meets new replicas, so no repair helps.
  Object.assign(scylla, { majority, pageItems: Infinity, answers: [] });
  expect(await log.positions(0, { from: 0, to: 3000, limit: 1, reverse: true })).toEqual([last]);
  expect(Math.max(...scylla.answers)).toBeLessThanOrEqual(101);
  expect(scylla.answers.length).toBeLessThan(answers);
});

it.each([1, 2, 16])(
  'finds a row of the log behind 300 rows that one replica has kept, with limit %i',
  async (limit) => {
    Object.assign(scylla, { majority: () => missedInTurn(300), pageItems: Infinity, extraRounds: 0 });
    expect(await log.positions(0, { from: 0, to: 400, limit, reverse: false })).toEqual([300]);
    expect(scylla.extraRounds).toBeLessThan(50);
  },
);

it('finds a named row behind a page that has only deleted rows', async () => {
  // Each statement meets new replicas, so no repair helps.
  Object.assign(scylla, { majority: () => missedInTurn(10), pageItems: 2 });
  expect((await log.rowsAt(0, upTo(11))).map(({ position }) => position)).toEqual([10]);
});

describe.each(['forwards', 'backwards'])('a scan %s', (direction) => {
  it.each([
    [300, 'stale'],
    [300, 'current'],
    [PAGE_ROWS_MAX + 300, 'current'],
  ])('passes %i deleted rows in few rounds if the nearest replica is %s', async (kept, nearest) => {
    const majority = () => (nearest === 'stale' ? missedDeletion(kept) : missedDeletion(kept).reverse());
    Object.assign(scylla, { majority, pageItems: Infinity, extraRounds: 0, answers: [] });
    const scan = { limit: 16, reverse: direction === 'backwards', keysOnly: false };
    expect(await state.scan({ part: rowKey(0), gte: rowKey(0), lt: null }, scan)).toEqual([]);
    expect(scylla.extraRounds).toBeLessThan(50);
    expect(scylla.answers.length).toBeLessThan(5);
  });

  it('gets no more rows than it needs from replicas that agree', async () => {
    const majority = () => [replicaOf(upTo(3000)), replicaOf(upTo(3000))];
    Object.assign(scylla, { majority, pageItems: Infinity, answers: [] });
    const scan = { limit: 16, reverse: direction === 'backwards', keysOnly: false };
    await state.scan({ part: rowKey(0), gte: rowKey(0), lt: null }, scan);
    expect(scylla.answers).toEqual([16]);
  });
});
