// The space of a file system is counted in fragments.
import { expect, it } from 'vitest';
import { spaceOf } from '../../../src/storage/files/node-file-system.ts';

it.each([
  [{ bsize: 1 << 20, frsize: 4096 }, 4096],
  [{ bsize: 512 }, 512],
  [{ bsize: 512, frsize: 0 }, 512],
])('with %j, a block has %i bytes', (sizes, unit) => {
  expect(spaceOf({ bavail: 3, blocks: 10, ...sizes })).toEqual({ freeBytes: 3 * unit, totalBytes: 10 * unit });
});
