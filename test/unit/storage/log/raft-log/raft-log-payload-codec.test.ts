// What a payload of the Raft log may contain.
import { expect, it } from 'vitest';
import { EntryType } from '../../../../../src/raft/messages.ts';
import { decodePayload } from '../../../../../src/storage/log/raft-log/payload-codec.ts';

function entryPayload(type: number): Uint8Array {
  const payload = new Uint8Array(18);
  payload.set([1, type]);
  return payload;
}

it('an entry has a known type', () => {
  const known = Object.values(EntryType);
  for (const type of known) expect(decodePayload(entryPayload(type))).toMatchObject({ entry: { type } });
  expect(decodePayload(entryPayload(Math.max(...known) + 1))).toBeNull();
});
