// Checksums of bytes that never change are combined, not calculated again.
import { crc32 } from 'node:zlib';
import { describe, expect, it } from 'vitest';
import { checksumOfFixed, checksumOfFixedFrom } from '../../../../src/storage/record/checksum.ts';

const bytes = Uint8Array.from({ length: 200_003 }, (_, n) => (n * 7919) >>> 5);

describe('the checksum of fixed bytes', () => {
  it.each([0, 1, 100, 65_535, 65_536, 200_003])('of length %s continues from any other', (length) => {
    const part = bytes.subarray(0, length);
    for (const previous of [0, 1, 0x80000000, 0xffffffff, 0xcbf43926]) {
      const expected = crc32(part, previous);
      expect([checksumOfFixed(part, previous), checksumOfFixed(part, previous)]).toEqual([expected, expected]);
    }
  });

  it.each([5, 70_000])('leaves out the first of %s', (length) => {
    const part = bytes.subarray(0, length);
    expect(checksumOfFixedFrom(part, 5)).toBe(crc32(part.subarray(5)));
  });
});
