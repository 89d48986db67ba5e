// A server whose keyspace gets another history stops serving, and a restore notices the server.
import { expect, it } from 'vitest';
import { systemClock } from '../../../src/lib/clock.ts';
import type { CqlTables } from '../../../src/storage/cql/control-table.ts';
import type { CqlStoreOptions } from '../../../src/storage/cql/server/open-cql-store.ts';
import { openCqlTarget } from '../../../src/tools/copy/cql-target.ts';
import { memoryTables } from '../../support/cql/memory-tables.ts';
import { RemovingNode } from '../../support/cql/removing-nodes.ts';
import { eventually } from '../../support/eventually.ts';

/** A node with these settings looks at the record of the store only when it starts. */
const NO_LOOKS = { lookMillis: 1e9 };

/** A server with two events, whose tables are replaced by a change of `keyspace`. */
async function running(options: Partial<CqlStoreOptions> = {}) {
  const keyspace = memoryTables();
  const current = <K extends 'log' | 'state' | 'control'>(table: K): CqlTables[K] =>
    new Proxy(keyspace[table], {
      get: (_, name) => {
        const member: unknown = Reflect.get(keyspace[table], name);
        return typeof member === 'function' ? (member.bind(keyspace[table]) as unknown) : member;
      },
    });
  const tables = { log: current('log'), state: current('state'), control: current('control') };
  const old = await RemovingNode.open(tables, 'old', options);
  await old.append('s', ['old 1', 'old 2']);
  expect(await old.texts('s')).toEqual(['old 1', 'old 2']);
  return { old, tables, keyspace };
}

async function another(texts: readonly string[]) {
  const tables = memoryTables();
  const node = await RemovingNode.open(tables, 'new');
  for (const text of texts) await node.append('s', [text]);
  await node.texts('s');
  return { tables, node };
}

function restoreInto(tables: CqlTables) {
  const retries = { clock: systemClock, random: () => 0 };
  return openCqlTarget(tables, { ask: (once) => once(), retries }, { replica: '', kept: null });
}

it.each([[['a']], [['a', 'b']], [['a', 'b', 'c']]])('ends when its keyspace has another store: %j', async (texts) => {
  const { old, keyspace } = await running();
  const { tables, node } = await another(texts);
  const record = await tables.control.read();
  Object.assign(keyspace, tables);
  await expect(old.store.failed).rejects.toMatchObject({ code: 'IDENTITY_CONFLICT' });
  await expect(old.texts('s', 'local')).rejects.toThrow('restored or recreated');
  await expect(old.append('s', ['old 3'])).rejects.toThrow('restored or recreated');
  await eventually('the old server to leave', () => node.admin.status().members.length === 1);
  await old.close();
  expect(await tables.control.read()).toEqual(record);
  expect(await node.texts('s')).toEqual(texts);
});

it('follows no event of another store, even before its next look', async () => {
  const { tables, keyspace } = await running();
  const follower = await RemovingNode.open(tables, 'follower', NO_LOOKS);
  Object.assign(keyspace, (await another(['a', 'b', 'c'])).tables);
  await expect(follower.store.failed).rejects.toThrow('lineage');
  expect(follower.store.appliedEnd).toBe(2);
});

it('commits nothing after a pause, although the other store has the same epoch and length', async () => {
  let paused = 0;
  const clock = { ...systemClock, monotonicMillis: () => systemClock.monotonicMillis() + paused };
  const { old, keyspace } = await running({ ...NO_LOOKS, clock, leaseMillis: 200_000 });
  const { tables, node } = await another(['a', 'b']);
  Object.assign(keyspace, tables);
  paused = 200_000;
  await expect(old.append('t', ['old 3'])).rejects.toThrow('restored or recreated');
  expect(await tables.log.tail(0)).toMatchObject({ next: 2 });
  expect(await node.texts('s')).toEqual(['a', 'b']);
});

it('ends when a snapshot of the database sets its log back', async () => {
  const { old, keyspace } = await running();
  const { log, state } = (await another(['old 1'])).tables;
  Object.assign(keyspace, { log, state });
  await expect(old.store.failed).rejects.toThrow('its log went back from 2 events to 1');
});

it('serves nothing from an emptied keyspace, and holds up a restore until it is stopped', async () => {
  const { old, keyspace } = await running();
  Object.assign(keyspace, memoryTables());
  await eventually('the server to notice', () => old.admin.status().quarantine !== null);
  await expect(old.texts('s', 'local')).rejects.toThrow('the keyspace was emptied');
  await eventually('a heartbeat', async () => (await keyspace.control.nodes()).length === 1);
  await expect(restoreInto(keyspace)).rejects.toThrow('still use the keyspace (old at old)');
  expect(await keyspace.log.tail(0)).toBeNull();
  await old.close();
  await expect((await restoreInto(keyspace)).complete()).resolves.toBeUndefined();
});

it('a restore stays incomplete if a server appears meanwhile', async () => {
  const tables = memoryTables();
  const target = await restoreInto(tables);
  await tables.control.beat({ id: 1, name: 'thawed', endpoint: 'a:1', beat: 1, shown: 0, level: 1 });
  await expect(target.complete()).rejects.toThrow('thawed at a:1');
  await expect(RemovingNode.open(tables, 'new')).rejects.toThrow('incomplete copy');
});
