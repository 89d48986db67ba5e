// An overlay reads like an engine that took the same writes, and leaves its own engine as it is.
import * as fc from 'fast-check';
import { expect, it } from 'vitest';
import type { KeyValue, ScanOptions } from '../../../src/storage/key-value/key-value.ts';
import { MemoryKeyValue } from '../../../src/storage/key-value/memory-key-value.ts';
import { OverlayKeyValue } from '../../../src/storage/key-value/overlay-key-value.ts';
import type { KeyRange } from '../../../src/storage/state/keys.ts';
import { runs } from '../../support/runs.ts';

type Change = readonly [key: Uint8Array, value: Uint8Array | null];

const EVERYTHING = { gte: Uint8Array.of(0), lt: Uint8Array.of(4) };
const key = fc.uint8Array({ minLength: 1, maxLength: 2, max: 3 });
const changes = fc.array(fc.tuple(key, fc.option(fc.uint8Array({ maxLength: 2, max: 1 }), { freq: 2 })), {
  size: 'medium',
});
const scan = fc.record({ limit: fc.integer({ min: 1, max: 6 }), reverse: fc.boolean(), keysOnly: fc.boolean() });
const hex = (bytes: Uint8Array | null): string | null => bytes && Buffer.from(bytes).toString('hex');

async function changed<K extends KeyValue>(keyValue: K, list: readonly Change[]): Promise<K> {
  await keyValue.write((batch) => {
    for (const [name, value] of list) {
      if (value === null) batch.delete(name);
      else batch.put(name, value);
    }
  });
  return keyValue;
}

async function scanned(
  keyValue: KeyValue,
  range: KeyRange = EVERYTHING,
  options: ScanOptions = { limit: 99 },
): Promise<unknown> {
  return (await keyValue.scan(range, options)).map((entry) => [hex(entry.key), hex(entry.value)]);
}

it('shows its changes in place of the entries of the engine', async () => {
  const range = fc.record({ gte: key, lt: key });
  const property = fc.property(changes, changes, range, scan, async (stored, later, within, options) => {
    const engine = await changed(new MemoryKeyValue(), stored);
    const before = await scanned(engine);
    const overlay = await changed(new OverlayKeyValue(engine), later);
    const model = await changed(new MemoryKeyValue(), [...stored, ...later]);
    const keys = [...stored, ...later].map(([name]) => name);
    expect((await overlay.getMany(keys)).map(hex)).toEqual((await model.getMany(keys)).map(hex));
    for (const one of [within, EVERYTHING]) {
      expect(await scanned(overlay, one, options)).toEqual(await scanned(model, one, options));
    }
    expect(await scanned(engine)).toEqual(before);
  });
  await fc.assert(property, { numRuns: runs(500) });
});
