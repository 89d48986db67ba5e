// src/storage/FORMAT.md says how many bytes an append of one event writes.
import { readFileSync } from 'node:fs';
import { expect, it } from 'vitest';
import { EntryType } from '../../src/raft/messages.ts';
import { EventState } from '../../src/storage/state/event-state.ts';
import { encodeGroup } from '../../src/storage/record/group.ts';
import type { EncodedGroup } from '../../src/storage/record/group.ts';
import type { WriteBatch } from '../../src/storage/key-value/key-value.ts';
import { MemoryKeyValue } from '../../src/storage/key-value/memory-key-value.ts';
import { encodeEntry, encodeHardState } from '../../src/storage/log/raft-log/payload-codec.ts';
import { batchBytes } from '../../src/storage/log/segment-log/payload-size.ts';
import { proposed } from '../support/events.ts';
import { Decider } from '../support/store/decided.ts';
import { ROOT } from './sources.ts';

/** Notes the lengths of what was written last, as `key value`. */
class NotingKeyValue extends MemoryKeyValue {
  lengths: string[] = [];

  override write(fill: (batch: WriteBatch) => void): Promise<void> {
    this.lengths = [];
    return super.write((batch) => {
      fill({
        put: (key, value) => {
          this.lengths.push(`${key.length} ${value.length}`);
          batch.put(key, value);
        },
        delete: (key) => {
          batch.delete(key);
        },
      });
    });
  }
}

/** The lengths in the rows of src/storage/FORMAT.md that begin with `where`, as `key value`. */
function documented(where: string): string[] {
  const text = readFileSync(`${ROOT}/src/storage/FORMAT.md`, 'utf8');
  return [...text.matchAll(new RegExp(`^\\| ${where}: .*\\| +(\\d*) \\| +(\\d+) \\|$`, 'gm'))].map(
    ([, key, value]) => `${key ?? ''} ${value ?? ''}`,
  );
}

it('src/storage/FORMAT.md has the lengths of all that an append of one event writes', async () => {
  const decider = new Decider();
  const group = (): EncodedGroup => {
    const event = proposed(0, { type: 'placed', data: new Uint8Array(256) });
    return encodeGroup([decider.decide({ streamId: 'orders-1', createdAt: 1_770_000_000_000_000, events: [event] })]);
  };
  const keyValue = new NotingKeyValue();
  const state = await EventState.open(keyValue);
  await state.apply([{ index: 1, term: 1, group: group() }]);
  const second = group();
  await state.apply([{ index: 2, term: 1, group: second }]);
  expect(documented('state').sort()).toEqual(keyValue.lengths.sort());

  const entry = encodeEntry({ type: EntryType.Normal, term: 1, index: 2, data: second.bytes });
  const hardState = encodeHardState({ term: 1, vote: 1, commit: 1 });
  expect(documented('log')).toEqual([` ${batchBytes([entry])}`, ` ${batchBytes([hardState])}`]);
});
