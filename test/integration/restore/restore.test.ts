// Restores of random histories, into memory and into a CQL database that crashes anywhere.
import { describe, expect, it } from 'vitest';
import { sharedWith } from '../../../src/domain/store-identity.ts';
import { readForks } from '../../../src/pipeline/check-store-identity.ts';
import { recordSource } from '../../../src/storage/ports/record-source.ts';
import type { RecordSource } from '../../../src/storage/ports/record-source.ts';
import type { AccessChange } from '../../../src/security/access-events.ts';
import type { CqlTables } from '../../../src/storage/cql/control-table.ts';
import type { CqlStore } from '../../../src/storage/cql/server/cql-store.ts';
import { openCqlStore } from '../../../src/storage/cql/server/open-cql-store.ts';
import type { Ask } from '../../../src/storage/cql/until-answered.ts';
import type { EventState } from '../../../src/storage/state/event-state.ts';
import { openCqlTarget } from '../../../src/tools/copy/cql-target.ts';
import { forkedAt } from '../../../src/tools/own-events.ts';
import { compareRecords } from '../../../src/tools/restore/compare-records.ts';
import { restoreStore } from '../../../src/tools/restore/restore-store.ts';
import type { RestoreReport, WantedRestorePoint } from '../../../src/tools/restore/restore-store.ts';
import { memoryTables } from '../../support/cql/memory-tables.ts';
import { ManualClock } from '../../support/manual-clock.ts';
import { nth } from '../../support/nth.ts';
import { ArchivedStore, NEVER, restoreInMemory } from '../../support/restore/archived-store.ts';
import { ensureRestored, offeredBy, randomHistory, runRestores } from '../../support/restore/restore-runs.ts';
import { runs, seedsFor, TEST_SEED } from '../../support/runs.ts';

/** The process ends before the statement `crash`. */
function intoCql(
  { archive }: ArchivedStore,
  tables: CqlTables,
  moment: WantedRestorePoint,
  crash = Infinity,
): Promise<RestoreReport> {
  let count = 0;
  const ask: Ask = (work) => (count++ < crash ? work() : Promise.reject(new Error('crashed')));
  const parts = { ask, retries: { clock: new ManualClock(), random: () => 0 } };
  const options = { moment, signal: NEVER, onProgress: () => undefined, groupBytes: 1000 };
  return restoreStore(archive, (purpose) => openCqlTarget(tables, parts, purpose), options);
}

async function serve(tables: CqlTables): Promise<CqlStore> {
  const clock = Object.assign(new ManualClock(), { micros: 0 });
  return (await openCqlStore(tables, { node: { id: 1, name: 'node-1', endpoint: '' }, clock })).store;
}

async function ensureServed(original: ArchivedStore, position: number, tables: CqlTables, run: string): Promise<void> {
  const store = await serve(tables);
  await store.grant(NEVER);
  await ensureRestored(
    original,
    position,
    { reads: store, loadForDecision: (need) => store.loadForDecision(need) },
    run,
  );
  expect(await readForks(store)).toMatchObject([{ parent: original.store.identity, position }]);
  await store.close();
}

const user = (name: string, hash: string, ...roles: string[]): AccessChange => ({
  kind: 'user',
  value: { name, roles, password: { salt: 's', hash, cost: [1, 1, 1] } },
});

describe('a restore to any offered moment', () => {
  it('answers as the store did then, less later erasures, and is sound', async () => {
    let moments = 0;
    for (let run = 0; run < runs(20); run += 1) moments += await runRestores(TEST_SEED + run);
    expect(moments).toBeGreaterThan(3 * runs(20));
  });

  it('does so in a CQL database', async () => {
    for (const seed of seedsFor(runs(10))) {
      const [store, tables] = [await randomHistory(seed), memoryTables()];
      const offered = await offeredBy(store);
      const position = nth(offered, seed % offered.length);
      await intoCql(store, tables, { position });
      await ensureServed(store, position, tables, `seed ${seed}`);
    }
  });
});

describe('an interrupted restore', () => {
  async function lived(): Promise<ArchivedStore> {
    const store = await ArchivedStore.open();
    await store.change(user('ann', 'old', 'reader'));
    for (let i = 0; i < 3; i += 1) await store.append(['a', 1, 1000]);
    await store.erase('a', null);
    await store.change({ kind: 'user-removed', value: { name: 'ann' } });
    await store.backUp();
    return store;
  }

  it('is not served, and is continued, after a crash before any statement', async () => {
    const store = await lived();
    let crash = 1;
    for (; ; crash += 1) {
      const tables = memoryTables();
      if (await intoCql(store, tables, { position: 3 }, crash).catch(() => null)) break;
      await expect(serve(tables)).rejects.toThrow('incomplete copy');
      expect(await intoCql(store, tables, { position: 3 })).toMatchObject({
        erasures: 1,
        restrictions: [{ name: 'ann' }],
      });
      await ensureServed(store, 3, tables, `crash ${crash}`);
    }
    expect(crash).toBeGreaterThan(15);
  });

  it('is never continued to a moment that it has passed or closed', async () => {
    const [store, tables] = [await lived(), memoryTables()];
    const claim = tables.control.claim.bind(tables.control);
    let claims = 0;
    tables.control.claim = (...args) => (++claims === 2 ? Promise.reject(new Error('crashed')) : claim(...args));
    await expect(intoCql(store, tables, { position: 3 })).rejects.toThrow('crashed');
    for (const position of [2, 4]) await expect(intoCql(store, tables, { position })).rejects.toThrow('with 3 events');
    await expect(intoCql(await lived(), tables, null)).rejects.toThrow('incomplete copy of the backup of lineage');
    expect(await intoCql(store, tables, { position: 3 })).toMatchObject({ position: 3, restored: 0 });
    await expect(intoCql(store, tables, null)).rejects.toThrow('has a store already');
  });
});

it('lists what stays taken away, and who can sign in', async () => {
  const store = await ArchivedStore.open();
  const role = (name: string, streams: string): AccessChange => ({
    kind: 'role',
    value: { name, grants: [{ actions: ['read'], streams }] },
  });
  const token: AccessChange = {
    kind: 'token',
    value: { id: 't', user: 'ann', description: '', hash: 'h', expiresAt: 1 },
  };
  const before = [
    user('ann', 'old', 'admin', 'writer'),
    user('bob', 'b', 'admin'),
    token,
    role('narrowed', '*'),
    role('widened', 'a*'),
    role('gone', '*'),
  ];
  const later: AccessChange[] = [
    ...[
      user('ann', 'new', 'admin', 'monitor'),
      user('eve', 'e', 'admin'),
      role('narrowed', 'a*'),
      role('widened', '*'),
    ],
    { kind: 'user-removed', value: { name: 'bob' } },
    { kind: 'token-revoked', value: { id: 't' } },
    { kind: 'role-removed', value: { name: 'gone' } },
  ];
  for (const change of [...before, ...later]) await store.change(change);
  await store.backUp();
  const { report } = await restoreInMemory(store.archive, { position: before.length });
  expect(report.administrators).toEqual(['ann']);
  expect(report.restrictions.map(({ kind, name, details }) => [kind, name, ...details].join(' '))).toEqual([
    'token-revoked t ann',
    'password-changed ann',
    'roles-taken ann writer',
    'user-removed bob',
    'grants-taken narrowed read on *',
    'role-removed gone',
  ]);
});

it('keeps a user disabled who was disabled at either moment', async () => {
  const store = await ArchivedStore.open();
  const ann = { name: 'ann', roles: ['admin', 'reader'], password: null };
  const bob = { ...ann, name: 'bob' };
  for (const value of [
    ann,
    { ...bob, disabled: true },
    { ...ann, disabled: true },
    { ...bob, roles: ['admin'] },
  ] as const) {
    await store.change({ kind: 'user', value });
  }
  await store.backUp();
  const { report } = await restoreInMemory(store.archive, { position: 2 });
  expect(report.restrictions.map(({ kind, name }) => `${kind} ${name}`)).toEqual([
    'user-disabled ann',
    'roles-taken bob',
  ]);
  expect(report.administrators).toEqual([]);
});

it('keeps the ancestors of its parent, even if it ends before their fork', async () => {
  const first = await ArchivedStore.open();
  for (let i = 0; i < 4; i += 1) await first.append(['a', 1]);
  await first.backUp();
  const second = await ArchivedStore.open((await restoreInMemory(first.archive, { position: 3 })).state);
  expect(await forkedAt(second.state, first.store.identity)).toBe(3);
  await second.append(['a', 1]);
  await second.backUp();
  for (const [position, shared] of [
    [2, 2],
    [5, 3],
  ] as const) {
    const forks = await readForks((await restoreInMemory(second.archive, { position })).state.reads);
    expect([first, second].map(({ store }) => sharedWith(forks, store.identity))).toEqual([shared, position]);
  }
});

it('refuses a moment whose events were reclaimed before the backup, and opens no target', async () => {
  const [store, tables] = [await ArchivedStore.open(), memoryTables()];
  await store.append(['kept', 1]);
  await store.append(['a', 5, 3000]);
  await store.delete('a', true);
  await store.reclaim();
  await store.backUp();
  await expect(intoCql(store, tables, { position: 6 })).rejects.toThrow(/nearest .*position 1\b.*position 7/);
  expect(await tables.control.read()).toBeNull();
});

it('is compared with a store that has since reclaimed and erased, and differs from another', async () => {
  const sourceOf = (state: EventState): RecordSource =>
    recordSource((from) => state.records(from, 'forwards'), state.appliedEnd);
  const [store, other] = [await ArchivedStore.open(), await ArchivedStore.open()];
  for (const one of [store, other]) await one.append(['a', 2, 3000], ['b', 2], ['c', 2]);
  await store.backUp();
  const { state } = await restoreInMemory(store.archive, null);
  await store.delete('a', true);
  await store.erase('b', null);
  await store.reclaim();
  const compare = (live: EventState, end: number) =>
    compareRecords([sourceOf(state), sourceOf(live)], end, () => undefined);
  expect(await compare(store.state, 6)).toEqual({ compared: 4, difference: null });
  expect(await compare(other.state, 6)).toEqual({ compared: 0, difference: 0 });
  expect(await compare((await ArchivedStore.open()).state, 6)).toMatchObject({ difference: 0 });
});
