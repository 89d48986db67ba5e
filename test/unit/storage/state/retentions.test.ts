// The retentions in memory, which all reads and decisions use.
import { describe, expect, it } from 'vitest';
import { encodeRetention, tombstone } from '../../../../src/domain/removal/retention.ts';
import { Retentions } from '../../../../src/storage/state/retentions.ts';
import { MemoryKeyValue } from '../../../../src/storage/key-value/memory-key-value.ts';
import { retentionKey } from '../../../../src/storage/state/keys.ts';

describe('retentions', () => {
  it.each([
    ['$group-g', false],
    ['#sorts-before', true],
    ['%sorts-after', true],
  ])('of %s make other streams need a lookup, before and after a restart: %s', async (streamId, isNeeded) => {
    const keyValue = new MemoryKeyValue();
    const running = await Retentions.open(keyValue);
    const value = encodeRetention(tombstone(3));
    await keyValue.write((batch) => {
      batch.put(retentionKey(streamId), value);
    });
    running.take(new Map([[streamId, value]]));
    for (const retentions of [running, await Retentions.open(keyValue)]) {
      expect(retentions.mayLimit('orders')).toBe(isNeeded);
      expect(await retentions.of([streamId])).toMatchObject([{ state: 'tombstoned' }]);
    }
  });

  it('are right when a lookup makes the full memory start again', async () => {
    const keyValue = new MemoryKeyValue();
    await keyValue.write((batch) => {
      batch.put(retentionKey('gone'), encodeRetention(tombstone(3)));
    });
    const retentions = await Retentions.open(keyValue);
    await retentions.of(['gone']);
    await retentions.of(Array.from({ length: 65_535 }, (_, i) => `other-${i}`));
    const [gone] = await retentions.of(['gone', 'one more']);
    expect(gone?.state).toBe('tombstoned');
  });
});
