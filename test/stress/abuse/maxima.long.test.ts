// No request within the limits takes a server beyond its memory.
import { describe, it } from 'vitest';
import { MAXIMA } from './maxima.ts';
import { tryMaximum } from './try-maximum.ts';

describe.each([256, 1024])('members with %d MiB', { timeout: 600_000 }, (memoryMiB) => {
  it.each(Object.keys(MAXIMA))('survive %s', (name) => tryMaximum(name, memoryMiB));
});
