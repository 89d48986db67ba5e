// The retentions in memory, which all reads and decisions use.
import { describe, expect, it } from 'vitest';
import { encodeRetention, tombstone } from '../../../../src/domain/retention.ts';
import { Retentions } from '../../../../src/storage/event-state/retentions.ts';
import { MemoryKeyValue } from '../../../../src/storage/key-value/memory-key-value.ts';
import { retentionKey } from '../../../../src/storage/keys.ts';

describe('retentions', () => {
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
