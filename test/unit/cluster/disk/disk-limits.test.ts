// How much of a disk is reserved, and what each amount of free space allows: both sides of each
// limit.
import { describe, expect, it } from 'vitest';
import { defaultReserve, levelAt, limitsOf, writeBufferFor } from '../../../../src/cluster/disk/disk-limits.ts';
import type { DiskLevel } from '../../../../src/storage/ports/member-health.ts';

const MiB = 1024 * 1024;
const GiB = 1024 * MiB;

describe('the default reserve', () => {
  it.each([
    ['is at most 1 GiB', 1000 * GiB, 1 * GiB],
    ['is a tenth of the disk', 8 * GiB, 819.2 * MiB],
    ['is enough for maintenance', 4 * GiB, 704 * MiB],
    ['is half of a small disk', 100 * MiB, 50 * MiB],
  ])('%s', (_, totalBytes, expected) => {
    expect(defaultReserve(totalBytes, 704 * MiB)).toBe(Math.floor(expected));
  });
});

describe('the level of a disk', () => {
  const limits = limitsOf(100);

  it.each<[DiskLevel, number, DiskLevel]>([
    ['ample', 100, 'ample'],
    ['ample', 99, 'full'],
    ['ample', 25, 'full'],
    ['ample', 24, 'exhausted'],
    ['full', 124, 'full'],
    ['full', 125, 'ample'],
    ['full', 24, 'exhausted'],
    ['exhausted', 31, 'exhausted'],
    ['exhausted', 32, 'full'],
    ['exhausted', 125, 'ample'],
  ])('after %s, %i free bytes of 100 reserved: %s', (before, freeBytes, expected) => {
    expect(levelAt(freeBytes, limits, before)).toBe(expected);
  });

  it('is always ample without a reserve', () => {
    expect(levelAt(0, limitsOf(0), 'exhausted')).toBe('ample');
  });
});

describe('the write buffer', () => {
  it.each([
    ['as wanted on a large disk', 4 * GiB, 64 * MiB],
    ['a part of a smaller one', 1 * GiB, 16 * MiB],
    ['at least a mebibyte', 8 * MiB, 1 * MiB],
  ])('is %s', (_, totalBytes, expected) => {
    expect(writeBufferFor(totalBytes, 64 * MiB)).toBe(expected);
  });
});
