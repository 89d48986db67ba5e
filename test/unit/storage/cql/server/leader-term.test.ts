// What a leader of a store in a CQL database leaves to the next one.
import { expect, it } from 'vitest';
import { IndexWriter } from '../../../../../src/storage/cql/server/index-writer.ts';
import { LeaderTerm } from '../../../../../src/storage/cql/server/leader-term.ts';
import type { TermParts } from '../../../../../src/storage/cql/server/leader-term.ts';
import type { CqlTables } from '../../../../../src/storage/cql/control-table.ts';
import { CqlReader } from '../../../../../src/storage/cql/cql-reader.ts';
import { LogPages } from '../../../../../src/storage/cql/log/log-pages.ts';
import { readProgress } from '../../../../../src/storage/cql/progress.ts';
import type { RowChange, StateTable } from '../../../../../src/storage/cql/state-table.ts';
import type { Ask } from '../../../../../src/storage/cql/until-answered.ts';
import { encodeGroup } from '../../../../../src/storage/record/group.ts';
import type { EncodedGroup } from '../../../../../src/storage/record/group.ts';
import { memoryTables } from '../../../../support/cql/memory-tables.ts';
import { eventId, proposed } from '../../../../support/events.ts';
import { ManualClock } from '../../../../support/manual-clock.ts';
import { Decider } from '../../../../support/store/decided.ts';

const SIGNAL = new AbortController().signal;
const ask: Ask = (work) => work();

function partsOf(tables: CqlTables, shown: number[] = []): TermParts {
  const clock = new ManualClock();
  const pages = new LogPages(tables.log, ask);
  return {
    tables,
    pages,
    reader: new CqlReader({ pages, table: tables.state, ask }),
    retries: { clock, random: () => 0 },
    clock,
    answerMillis: 1000,
    idleMillis: 1000,
    showUpTo: () => Promise.resolve(),
    show: (appends) => shown.push(...appends.map(({ firstPosition }) => firstPosition)),
  };
}

function groupsOf(count: number): EncodedGroup[] {
  const decider = new Decider();
  return Array.from({ length: count }, (_, i) => {
    return encodeGroup([decider.decide({ streamId: `s${i % 3}`, events: [proposed(0)], createdAt: 1000 + i })]);
  });
}

async function begin(parts: TermParts, epoch: number): Promise<LeaderTerm> {
  const term = await LeaderTerm.begin(parts, epoch, 0, SIGNAL);
  if (term === null) throw new Error('a later epoch has begun');
  return term;
}

it('writes the indexes that an earlier leader did not get to', async () => {
  const tables = memoryTables();
  const groups = groupsOf(9);
  // The first leader can commit, but write nothing else.
  const never: StateTable = {
    layout: tables.state.layout,
    drop: (range, stamp) => tables.state.drop(range, stamp),
    get: (places) => tables.state.get(places),
    scan: (range, options) => tables.state.scan(range, options),
    write: (_, stamp) => (stamp === 0 ? Promise.resolve() : new Promise(() => undefined)),
  };
  const first = await begin(partsOf({ ...tables, state: never }), 1);
  for (const group of groups.slice(0, 8)) expect(await first.commit(group)).toBe('committed');
  expect((await readProgress(tables.state)).nextPosition).toBe(0);

  const shown: number[] = [];
  const second = await begin(partsOf(tables, shown), 2);
  expect(shown).toEqual([0, 1, 2, 3, 4, 5, 6, 7]);
  expect(second.tail.nextPosition).toBe(8);
  const need = { streams: new Map([['s1', [{ id: eventId(4) }]]]) };
  const { heads, revisions } = await second.state.loadForDecision(need);
  expect(heads.get('s1')?.lastRevision).toBe(2);
  expect(revisions.get('s1')?.get(eventId(4))).toBe(1);

  expect(await first.commit(groups[8] as EncodedGroup)).toBe('lost-race');
  expect(first.isOver).toBe(true);
  expect(await second.commit(groups[8] as EncodedGroup)).toBe('committed');
  await second.close();
  expect((await readProgress(tables.state)).nextPosition).toBe(9);
});

it('spares the next leader all work after a clean end', async () => {
  const tables = memoryTables();
  const first = await begin(partsOf(tables), 1);
  for (const group of groupsOf(5)) await first.commit(group);
  await first.close();
  const shown: number[] = [];
  await begin(partsOf(tables, shown), 2);
  expect(shown).toEqual([]);
});

it('shows nothing behind a group whose indexes cannot be written', async () => {
  const tables = memoryTables();
  const shown: number[] = [];
  const parts = partsOf(tables, shown);
  const { state } = await begin(parts, 1);
  let writes = 0;
  const failing = {
    ...parts,
    state,
    epoch: 1,
    table: tables.state,
    ask,
    show: (appends: readonly { readonly firstPosition: number }[]) => {
      writes += 1;
      shown.push(...appends.map(({ firstPosition }) => firstPosition));
      if (writes === 2) throw new Error('failed');
    },
  };
  const failures: unknown[] = [];
  const writer = new IndexWriter({ ...failing, failed: (error) => failures.push(error) });
  for (const group of groupsOf(4)) {
    writer.add(group);
    await writer.drain();
  }
  expect(shown).toEqual([0, 1]);
  expect(failures).toHaveLength(1);
});

it('deletes rows only when a later leader cannot need them', async () => {
  // Runs of event ids are merged, and the merged ones deleted.
  const tables = memoryTables();
  const deleted: RowChange[] = [];
  const watched: StateTable = {
    layout: tables.state.layout,
    drop: (range, stamp) => tables.state.drop(range, stamp),
    get: (places) => tables.state.get(places),
    scan: (range, options) => tables.state.scan(range, options),
    write: (changes, stamp) => {
      deleted.push(...changes.filter(({ value }) => value === null));
      return tables.state.write(changes, stamp);
    },
  };
  const first = await begin(partsOf({ ...tables, state: watched }), 1);
  const decider = new Decider();
  const events = Array.from({ length: 9000 }, () => proposed(0));
  const group = (): EncodedGroup => encodeGroup([decider.decide({ streamId: 's', events, createdAt: 1000 })]);
  let commits = 0;
  while (deleted.length === 0 && commits < 40) {
    expect(await first.commit(group())).toBe('committed');
    commits += 1;
  }
  expect(deleted.length).toBeGreaterThan(0);
  // Another leader began: what this one writes from now on is not in its log.
  const second = await begin(partsOf(tables), 2);
  const before = deleted.length;
  expect(await first.commit(group())).toBe('lost-race');
  expect(deleted.length).toBe(before);
  const need = { streams: new Map([['s', [{ id: eventId(5) }, { id: eventId(9000 * commits - 1) }]]]) };
  const { revisions } = await second.state.loadForDecision(need);
  expect(revisions.get('s')?.size).toBe(2);
});
