// A leader skips the reads of missing heads and retentions, and never overlooks one that exists.
import { describe, expect, it, vi } from 'vitest';
import { CqlKeyValue } from '../../../../../src/storage/cql/cql-key-value.ts';
import { CqlReader } from '../../../../../src/storage/cql/cql-reader.ts';
import { LAYOUTS } from '../../../../../src/storage/cql/keys/layout.ts';
import { LogPages } from '../../../../../src/storage/cql/log/log-pages.ts';
import type { Ask } from '../../../../../src/storage/cql/until-answered.ts';
import { retentionKey, streamHeadKey } from '../../../../../src/storage/state/keys.ts';
import { encodeHead } from '../../../../../src/storage/state/values.ts';
import { MemoryLogTable } from '../../../../support/cql/memory-log-table.ts';
import { MemoryStateTable } from '../../../../support/cql/memory-tables.ts';

const ask: Ask = (work) => work();
const VALUE = encodeHead({ streamNumber: 0, lastRevision: 0, lastPosition: 0 });

describe.each([streamHeadKey, retentionKey])('%o', (keyOf) => {
  const keysOf = (prefix: string, length: number) => Array.from({ length }, (_, i) => keyOf(`${prefix}${i}`));

  /** Returns a new leader over a table into which an earlier leader has written so many keys. */
  async function takeOver(count: number, layout = LAYOUTS[3], filterBytes = 2 ** 20) {
    const table = new MemoryStateTable();
    table.layout = layout;
    const parts = { table, ask, reader: new CqlReader({ table, ask, pages: new LogPages(new MemoryLogTable(), ask) }) };
    const old = keysOf('ÿ-', count);
    await put(new CqlKeyValue(parts, null), old);
    const leader = new CqlKeyValue({ ...parts, filterBytes }, null);
    const [gets, scans] = [vi.spyOn(table, 'get'), vi.spyOn(table, 'scan')];
    /** Looks up missing keys, and returns whether that took a read. */
    const miss = async (lookups = 300): Promise<boolean> => {
      gets.mockClear();
      expect(await leader.getMany(keysOf('missing-', lookups))).toEqual(Array(lookups).fill(null));
      return gets.mock.calls.length > 0;
    };
    return { leader, old, scans, miss };
  }

  it.each([
    { count: 300, idsMax: 3 },
    { count: 4096, idsMax: 4096 },
    { count: 4300, idsMax: 4200 },
  ])('finds all $count keys while it reads nodes of $idsMax ids, and later', async ({ count, idsMax }) => {
    const { leader, old, miss } = await takeOver(count, { ...LAYOUTS[3], idsMax });
    for (let [step, reads] = [0, true]; reads; step += 1) {
      expect(step).toBeLessThan(30);
      const added = keysOf(`a${step}-`, 2);
      [reads] = await Promise.all([miss(), leader.getMany(keysOf('other-', 300))]);
      await put(leader, added);
      old.push(...added);
      const values = await leader.getMany([keyOf('missing'), ...old]);
      expect(values.lastIndexOf(null)).toBe(0);
    }
  });

  it('reports a step that fails, and repeats it', async () => {
    const { leader, old, scans, miss } = await takeOver(10);
    scans.mockRejectedValueOnce(new Error('no answer'));
    await expect(miss()).rejects.toThrow('no answer');
    expect([await miss(), await miss()]).toEqual([true, false]);
    expect(await leader.getMany(old)).not.toContain(null);
  });

  it('reads 16 ids for each lookup that finds nothing', async () => {
    const { leader, old, scans, miss } = await takeOver(4100);
    await leader.getMany(old);
    expect(scans).toHaveBeenCalledTimes(0);
    await miss(1);
    await miss(4096 / 16);
    expect(scans).toHaveBeenCalledTimes(1);
    await miss(1);
    expect(scans).toHaveBeenCalledTimes(2);
  });

  it.each([
    { bytes: 4096, steps: 2 },
    { bytes: 4095, steps: 1 },
  ])('stops after more ids than its $bytes bytes', async ({ bytes, steps }) => {
    const { leader, old, scans, miss } = await takeOver(4100, LAYOUTS[3], bytes);
    for (let i = 0; i < 3; i += 1) await miss();
    expect(scans).toHaveBeenCalledTimes(steps);
    expect(await leader.getMany(old)).not.toContain(null);
  });

  it('rules nothing out in schema 2, which has no tree', async () => {
    const { leader, old, miss } = await takeOver(10, LAYOUTS[2]);
    expect([await miss(), await miss()]).toEqual([true, true]);
    expect(await leader.getMany(old)).not.toContain(null);
  });
});

function put(keyValue: CqlKeyValue, keys: readonly Uint8Array[]): Promise<void> {
  return keyValue.write((batch) => {
    for (const key of keys) batch.put(key, VALUE);
  });
}
