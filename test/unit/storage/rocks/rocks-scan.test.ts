// A reverse iterator that hides its error does not make a range look empty.
import { Readable } from 'node:stream';
import { expect, it } from 'vitest';
import type { RocksIteratorOptions } from '../../../../src/storage/rocks/binding.ts';
import { scanRange } from '../../../../src/storage/rocks/rocks-scan.ts';

const ENTRY = { key: Buffer.of(2), value: Buffer.of(7) };

/** Scans backwards in a database whose first reverse iterators find nothing. */
function scanAfter(failures: number): Promise<unknown> {
  let left = failures;
  const iterator = ({ reverse }: RocksIteratorOptions): Readable => Readable.from(reverse && left-- > 0 ? [] : [ENTRY]);
  return scanRange({ iterator }, { gte: Buffer.of(1), lt: Buffer.of(3) }, { limit: 5, reverse: true });
}

it('finds the entries after an error that has passed', async () => {
  expect(await scanAfter(3)).toEqual([ENTRY]);
});

it('fails if it never finds them', async () => {
  await expect(scanAfter(4)).rejects.toThrow('finds nothing in a range that has keys');
});
