// Reclaiming in a CQL database in memory: what is left of rows, and who waits for whom.
import { expect, it } from 'vitest';
import { ARCHIVE_EVENT_TYPE, ARCHIVE_STREAM } from '../../../src/domain/removal/archive-checkpoint.ts';
import type { ArchiveCheckpoint } from '../../../src/domain/removal/archive-checkpoint.ts';
import { systemClock } from '../../../src/lib/clock.ts';
import { readSurplus } from '../../../src/storage/cql/removal/notes.ts';
import type { Ask } from '../../../src/storage/cql/until-answered.ts';
import { keyKinds } from '../../../src/storage/state/keys.ts';
import { copyStore } from '../../../src/tools/copy/copy-store.ts';
import { openCqlSource } from '../../../src/tools/copy/cql-source.ts';
import { openCqlTarget } from '../../../src/tools/copy/cql-target.ts';
import { recordsOf } from '../../../src/tools/copy/stored-items.ts';
import { EAGER, untilRemoved } from '../../support/cql/cql-subjects.ts';
import { memoryTables } from '../../support/cql/memory-tables.ts';
import { RemovingNode } from '../../support/cql/removing-nodes.ts';
import { ANY, proposed } from '../../support/events.ts';
import { eventually } from '../../support/eventually.ts';

const { signal } = new AbortController();
const ask: Ask = (work) => work();

it.each([2, 3] as const)('leaves a row for each bucket, and few tombstones, in schema %i', async (schema) => {
  const tables = memoryTables(schema);
  const idShape = { runBits: 10, bucketBits: 2, mergeBits: 2 };
  const leader = await RemovingNode.open(tables, 'a', { idShape });
  const idBytes = async (): Promise<number> => (await leader.store.gauges()).get('reclaim_freed_bytes_total') ?? 0;
  await leader.append('kept', ['first']);
  for (let page = 0; page < 150; page += 1) await leader.append('s', Array<string>(60).fill('doomed'));
  await leader.append('kept', ['last']);
  const before = tables.log.content.length;
  await leader.delete('s');
  await leader.append('s', ['reborn']);
  await untilRemoved(leader.store);

  // Three buckets, two events that are kept, the deletion, and the new event.
  expect(tables.log.log).toHaveLength(3 + 4);
  expect(tables.log.content.includes('doomed')).toBe(false);
  expect(tables.state.count(keyKinds.streamIndex).rows).toBe(4);
  // In schema 3, the entries of 'doomed' had spilled, and the link to their partition stays.
  expect(tables.state.count(keyKinds.tag).rows).toBe(schema === 2 ? 3 : 4);
  for (const kind of [keyKinds.streamIndex, keyKinds.type, keyKinds.tag]) {
    expect(tables.state.count(kind).tombstones).toBeLessThan(25);
  }
  // The event ids are freed too.
  expect(await idBytes()).toBeGreaterThan(before);
  const follower = await RemovingNode.open(tables, 'b');
  for (const node of [leader, follower]) {
    expect([await node.texts('kept'), await node.texts('s')]).toEqual([['first', 'last'], ['reborn']]);
    for (const direction of ['forwards', 'backwards'] as const) {
      const all = await Array.fromAsync(node.store.readAll(direction === 'forwards' ? 5000 : 9001, direction));
      expect(all.flat().filter(({ streamId }) => streamId === 'kept')).toHaveLength(direction === 'forwards' ? 1 : 2);
    }
  }
});

it('waits for the archive, while erasures do not', async () => {
  const tables = memoryTables();
  const target = '/archive';
  const leader = await RemovingNode.open(tables, 'a', { removal: { ...EAGER.removal, archiveTarget: target } });
  const archive = async (archived: number): Promise<void> => {
    const checkpoint: ArchiveCheckpoint = {
      ...{ target, keepMillis: 1000, lineage: leader.store.identity.lineage, isOn: true, archived },
      ...{ erasedBelow: 0, prunedAt: 0, restorable: null, lost: [], error: null, caveat: null },
    };
    const event = proposed(2 ** 30 + archived, {
      type: ARCHIVE_EVENT_TYPE,
      data: Buffer.from(JSON.stringify(checkpoint)),
    });
    const part = { streamId: ARCHIVE_STREAM, events: [event], expectedVersion: ANY };
    await leader.pipeline.append({ streams: [part], condition: null }, signal);
    await untilRemoved(leader.store);
  };
  const left = (): string[] => ['early', 'later', 'secret'].filter((text) => tables.log.content.includes(text));
  for (const text of ['early', 'later', 'secret']) await leader.append('s', [text]);
  await leader.delete('s');
  await leader.untilErased(await leader.erase('s', 2, 1));
  expect(left()).toEqual(['early', 'later']);
  await archive(1);
  expect(left()).toEqual(['later']);
  await archive(2);
  expect(left()).toEqual([]);
});

it('only erases with a rate of 0', async () => {
  const tables = memoryTables();
  const leader = await RemovingNode.open(tables, 'a', { removal: { ...EAGER.removal, bytesPerSecond: 0 } });
  await leader.append('s', ['doomed', 'secret']);
  await leader.delete('s');
  await leader.untilErased(await leader.erase('s', 1, 1));
  expect(['doomed', 'secret'].map((text) => tables.log.content.includes(text))).toEqual([true, false]);
});

it('lets a copy and a backup read a keyspace that is reclaimed meanwhile', async () => {
  const [tables, target] = [memoryTables(), memoryTables()];
  const leader = await RemovingNode.open(tables, 'a');
  for (const name of ['kept', 's', 's', 's']) await leader.append(name, [name]);
  await eventually('the progress', async () => (await openCqlSource(tables, ask)).end === 4);
  const source = await openCqlSource(tables, ask);
  const options = { partial: true, keepsIdentity: true, events: null, signal, onProgress: () => undefined };
  const retries = { clock: systemClock, random: () => 0 };
  const report = await copyStore(
    source,
    async (purpose) => {
      const opened = await openCqlTarget(target, { ask, retries }, purpose);
      // Between copying and verifying.
      const flush = (): Promise<void> =>
        leader
          .delete('s')
          .then(() => untilRemoved(leader.store))
          .then(() => opened.flush());
      return { ...opened, flush };
    },
    options,
  );
  expect(report).toMatchObject({ events: 4 });
  const records = recordsOf(source);
  expect((await Array.fromAsync(records.records(0))).flat().map(({ count }) => count)).toEqual([1, 2, 1]);
  // A restore to 4 events would lack events that were deleted only by the fifth.
  expect(records.consistentFrom()).toBe(5);
});

it('counts the surplus index entries across leaders', async () => {
  const tables = memoryTables();
  for (const [i, name] of ['a', 'b'].entries()) {
    const leader = await RemovingNode.open(tables, name);
    await leader.append(name, ['one', 'two', 'three']);
    await leader.delete(name);
    await untilRemoved(leader.store);
    await leader.close();
    expect(await readSurplus(tables.state)).toBe(3 * (i + 1));
  }
});
