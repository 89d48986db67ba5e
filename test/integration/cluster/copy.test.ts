// Copies into and out of a CQL database in memory: of any history, interrupted anywhere, and with
// a database that loses or changes what it is given.
import * as fc from 'fast-check';
import { describe, expect, it } from 'vitest';
import { copyStore } from '../../../src/tools/copy/copy-store.ts';
import type { CopyOptions, CopyReport } from '../../../src/tools/copy/copy-store.ts';
import { openCqlSource } from '../../../src/tools/copy/cql-source.ts';
import { openCqlTarget } from '../../../src/tools/copy/cql-target.ts';
import type { CopySource } from '../../../src/tools/copy/ports.ts';
import { forksOf, storedView } from '../../../src/tools/copy/stored-items.ts';
import type { CqlStore } from '../../../src/storage/cql/server/cql-store.ts';
import { openCqlStore } from '../../../src/storage/cql/server/open-cql-store.ts';
import type { CqlTables } from '../../../src/storage/cql/control-table.ts';
import type { Ask } from '../../../src/storage/cql/until-answered.ts';
import { itemWith } from '../../../src/storage/state/state-view.ts';
import { encodeGroup } from '../../../src/storage/record/group.ts';
import { keyKinds } from '../../../src/storage/state/keys.ts';
import { memoryTables } from '../../support/cql/memory-tables.ts';
import { proposed } from '../../support/events.ts';
import { ManualClock } from '../../support/manual-clock.ts';
import { runs } from '../../support/runs.ts';
import { answersOf, anyTwinStep, Twins } from '../../support/store/state-twins.ts';
import type { TwinStep } from '../../support/store/state-twins.ts';

const { signal } = new AbortController();
const IDENTITY = { clusterId: 'cluster', lineage: 'lineage' };
const RECLAIM: TwinStep = { kind: 'reclaim' };
const ERASE: TwinStep = { kind: 'erase', name: 'a', from: 0, to: 0 };
const append = (name: string, count = 2, bytes = 10): TwinStep => ({ kind: 'append', parts: [[name, count, bytes]] });
const truncate = (name: string, before: number): TwinStep => ({ kind: 'change', name, document: `{"$tb":${before}}` });
const once: Ask = (ask) => ask();

async function play(steps: readonly TwinStep[], begun?: Twins): Promise<Twins> {
  const twins = begun ?? (await Twins.open());
  for (const one of steps) await twins.play(one);
  return twins;
}

function sourceOf({ reclaimed, reclaimedKeys: reader }: Twins): CopySource {
  const done = (): Promise<void> => Promise.resolve();
  return {
    identity: IDENTITY,
    replica: 'one',
    reader,
    end: reclaimed.appliedEnd,
    mayLag: false,
    assertStopped: done,
    close: done,
  };
}

function copy(
  source: CopySource,
  tables: CqlTables,
  options: Partial<CopyOptions> = {},
  ask = once,
): Promise<CopyReport> {
  const retries = { clock: new ManualClock(), random: () => 0 };
  const defaults = { partial: false, keepsIdentity: true, events: null, signal, onProgress: () => undefined };
  return copyStore(source, (purpose) => openCqlTarget(tables, { ask, retries }, purpose), { ...defaults, ...options });
}

/** The process ends before this statement. */
function crashingAt(statement: number): Ask {
  let count = 0;
  return (ask) => (count++ < statement ? ask() : Promise.reject(new Error('crashed')));
}

async function serve(tables: CqlTables): Promise<CqlStore> {
  return (await openCqlStore(tables, { node: { id: 1, name: 'node-1', endpoint: '' }, clock: new ManualClock() }))
    .store;
}

/** A server on the tables answers like the state that has never reclaimed or been copied. */
async function expectSame(tables: CqlTables, { plain, decider }: Twins): Promise<void> {
  const store = await serve(tables);
  expect((await store.grant(signal)).nextPosition).toBe(plain.appliedEnd);
  const ids = decider.log.filter((_, at) => at < 500 || at % 1000 === 0);
  const served = { reads: store, loadForDecision: store.loadForDecision.bind(store) };
  expect(await answersOf(served, ids)).toEqual(await answersOf(plain, ids));
  await store.close();
}

describe('a copy', () => {
  it('answers like its source, also if that went on after a partial or interrupted run', async () => {
    const steps = fc.array(anyTwinStep, { maxLength: 20, size: 'max' });
    const property = fc.property(steps, steps, fc.nat(120), fc.nat(8000), async (early, late, crash, groupBytes) => {
      const twins = await play(early);
      const [first, second] = [memoryTables(), memoryTables()];
      await copy(sourceOf(twins), first, { partial: true, groupBytes }, crashingAt(crash)).catch((error: unknown) => {
        expect(String(error)).toContain('crashed');
      });
      await play(
        late.filter(({ kind }) => kind !== 'erase'),
        twins,
      );
      await copy(sourceOf(twins), first);
      await expectSame(first, twins);
      await copy(await openCqlSource(first, once), second, { groupBytes });
      await expectSame(second, twins);
    });
    await fc.assert(property, { numRuns: runs(60) });
  });

  it('is not served, and is continued, after a crash before any statement', async () => {
    const twins = await play([append('a'), append('b', 1, 40_000), append('a'), truncate('a', 2), RECLAIM]);
    let crash = 1;
    for (; ; crash += 1) {
      const tables = memoryTables();
      if (await copy(sourceOf(twins), tables, { groupBytes: 1 }, crashingAt(crash)).catch(() => null)) break;
      await expect(serve(tables)).rejects.toThrow('incomplete copy');
      await expect(openCqlSource(tables, once)).rejects.toThrow('incomplete copy');
      await copy(sourceOf(twins), tables);
      await expectSame(tables, twins);
    }
    expect(crash).toBeGreaterThan(15);
  });

  it('keeps large stubs and long removed ranges, and takes appends after them', async () => {
    const long = Array.from({ length: 4 }, () => append('b', 9000, 0));
    const removals: TwinStep[] = [truncate('a', 3000), { kind: 'tombstone', name: 'b' }, RECLAIM];
    const twins = await play([append('a', 3000), ...long, append('a'), ...removals]);
    const tables = memoryTables();
    await copy(sourceOf(twins), tables);
    const store = await serve(tables);
    const group = encodeGroup([twins.decider.decide({ streamId: 'a', createdAt: 99e6, events: [proposed(0)] })]);
    expect(await store.commit(group, (await store.grant(signal)).epoch)).toBe('committed');
    await store.close();
    await twins.plain.apply([{ index: twins.index + 1, term: 1, group }]);
    await expectSame(tables, twins);
  });

  it('has no erased content, even if the source still has it on disk', async () => {
    const tables = memoryTables();
    const source = sourceOf(await play([append('a', 1), ERASE]));
    await copy(source, tables);
    const hasContent = async ({ reader, end }: CopySource): Promise<boolean> =>
      Buffer.from((await itemWith(storedView(reader, end), 0)).bytes).includes(Buffer.alloc(10, 7));
    expect([await hasContent(source), await hasContent(await openCqlSource(tables, once))]).toEqual([true, false]);
  });

  it.each([true, false])('keeps the identity only on request (%s)', async (keepsIdentity) => {
    const tables = memoryTables();
    await copy(sourceOf(await play([])), tables, { keepsIdentity });
    expect((await tables.control.read())?.lineage === IDENTITY.lineage).toBe(keepsIdentity);
  });
});

describe('a copy with a new identity', () => {
  it('records its parent once, after a crash before any statement', async () => {
    const source = sourceOf(await play([append('a')]));
    const options = { keepsIdentity: false };
    for (let crash = 1, isDone = false; !isDone; crash += 1) {
      const tables = memoryTables();
      isDone = (await copy(source, tables, options, crashingAt(crash)).catch(() => null)) !== null;
      if (!isDone) await copy(source, tables, options);
      const copied = await openCqlSource(tables, once);
      expect(copied.end).toBe(3);
      expect(await forksOf(copied)).toMatchObject([{ parent: IDENTITY, position: 2 }]);
    }
  });
});

describe('a copy is not completed', () => {
  it.each(['streamIndex', 'streamHead', 'type', 'tag', 'retention'] as const)(
    'if the database drops %s',
    async (kind) => {
      const tables = memoryTables();
      const write = tables.state.write.bind(tables.state);
      tables.state.write = (rows, stamp) =>
        write(
          rows.filter(({ part }) => part[0] !== keyKinds[kind]),
          stamp,
        );
      await expect(copy(sourceOf(await play([append('a'), truncate('a', 1)])), tables)).rejects.toThrow('is missing');
      await expect(serve(tables)).rejects.toThrow('incomplete copy');
    },
  );

  it('if the database changes the data of an event', async () => {
    const tables = memoryTables();
    const add = tables.log.addChunk.bind(tables.log);
    tables.log.addChunk = (chunk) => add({ ...chunk, data: Buffer.from(chunk.data).fill(8, 20_000, 20_001) });
    const source = sourceOf(await play([append('a'), append('a', 1, 40_000)]));
    await expect(copy(source, tables)).rejects.toThrow('a different record at position 2');
  });

  it('if content was erased after it was copied and verified', async () => {
    const [twins, tables] = [await play([append('a'), append('b', 1, 5000)]), memoryTables()];
    await copy(sourceOf(twins), tables, { partial: true });
    await play([ERASE, { kind: 'tombstone', name: 'a' }, RECLAIM], twins);
    for (let run = 0; run < 2; run += 1) await expect(copy(sourceOf(twins), tables)).rejects.toThrow('erased after');
  });

  it('from another source or history than it began with, or twice', async () => {
    const [source, tables] = [sourceOf(await play([append('a')])), memoryTables()];
    await copy(source, tables, { partial: true });
    await expect(copy({ ...source, replica: 'other' }, tables)).rejects.toThrow('incomplete copy of one');
    await expect(copy(source, tables, { keepsIdentity: false })).rejects.toThrow('begun with --keep-identity');
    await expect(copy(sourceOf(await play([])), tables)).rejects.toThrow('rolled back');
    await expect(copy(sourceOf(await play([append('b'), append('b')])), tables)).rejects.toThrow('a different record');
    expect(await copy(source, tables)).toEqual({ events: 2, copied: 0, complete: true });
    await expect(copy(source, tables)).rejects.toThrow('has a store already');
  });

  it('by a run that a later one has displaced', async () => {
    const [source, tables] = [sourceOf(await play([append('a')])), memoryTables()];
    const assertStopped = async (): Promise<void> => {
      await copy(source, tables, { partial: true });
    };
    await expect(copy({ ...source, assertStopped }, tables)).rejects.toThrow('one copy at a time');
  });

  it('from a member that may lack events', async () => {
    const source = { ...sourceOf(await play([append('a')])), mayLag: true };
    await expect(copy(source, memoryTables())).rejects.toThrow('--events');
    await expect(copy(source, memoryTables(), { events: 3 })).rejects.toThrow('only 2 of 3');
    await expect(copy(source, memoryTables(), { events: 2 })).resolves.toMatchObject({ complete: true });
  });

  it('from a database that is served, or has events without indexes', async () => {
    const tables = memoryTables();
    await copy(sourceOf(await play([append('a')])), tables);
    const store = await serve(tables);
    await store.grant(signal);
    const source = await openCqlSource(tables, once);
    await expect(copy(source, memoryTables())).rejects.toThrow('node-1 leads');
    await expect(copy(source, memoryTables(), { partial: true })).resolves.toMatchObject({ copied: 2 });
    await store.close();
    const unindexed = { ...tables, state: memoryTables().state };
    await expect(copy(await openCqlSource(unindexed, once), memoryTables())).rejects.toThrow('only 0 were readable');
  });
});
