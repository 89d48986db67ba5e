// A small file with a checksum reads as it was written, or not at all.
import { expect, it } from 'vitest';
import { z } from 'zod';
import { decodeRejoining, encodeRejoining } from '../../../../src/cluster/self-repair.ts';
import { decodeChecked, encodeChecked } from '../../../../src/lib/text/checked-json.ts';
import { encodeNote, verifiedIn } from '../../../../src/tools/copy/ports.ts';

const SCHEMA = z.object({ term: z.int(), name: z.string() });
const CONTENT = { term: 20, name: 'node-1' };

/** The text with each of its bits flipped in turn. */
function flips(text: string): string[] {
  return Array.from({ length: 8 * text.length }, (_, bit) => {
    const bytes = Buffer.from(text);
    return bytes.fill(bytes.readUInt8(bit >> 3) ^ (1 << (bit & 7)), bit >> 3, (bit >> 3) + 1).toString();
  });
}

it('reads a file with a checksum, also with fields of a later release, and one without', () => {
  for (const text of [encodeChecked(CONTENT), encodeChecked({ ...CONTENT, later: 1 }), JSON.stringify(CONTENT)]) {
    expect(decodeChecked(text, SCHEMA)).toEqual(CONTENT);
  }
});

it('finds every flipped bit and every cut, also beside a changed value', () => {
  const text = encodeChecked(CONTENT);
  const cuts = Array.from(text, (_, length) => text.slice(0, length));
  const changed = flips(text.replace(':20,', ':28,')).filter((one) => one !== text);
  expect([...flips(text), ...cuts, ...changed].filter((one) => decodeChecked(one, SCHEMA) !== null)).toEqual([]);
});

it('a member does not rejoin through a damaged address', () => {
  const rejoining = { addresses: ['node-1:4002'], token: 'secret' };
  expect(decodeRejoining(encodeRejoining(rejoining))).toEqual(rejoining);
  expect(flips(encodeRejoining(rejoining)).filter((text) => decodeRejoining(text) !== null)).toEqual([]);
});

it('a copy does not believe a damaged note', () => {
  const purpose = { replica: 'member 1', kept: null };
  expect(verifiedIn(encodeNote(purpose, 10), purpose)).toBe(10);
  for (const text of flips(encodeNote(purpose, 10))) expect(() => verifiedIn(text, purpose), text).toThrow('damaged');
});
