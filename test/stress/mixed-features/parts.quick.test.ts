/**
 * The parts of the test of all features that need no server.
 */
import { readFile } from 'node:fs/promises';
import { join } from 'node:path';
import { expect, test } from 'vitest';
import { ROOT } from '../../tooling/source-tree.ts';
import { RULES } from './laws.ts';
import type { Violation } from './laws.ts';
import { Pairs } from './pairs.ts';
import { shrink } from './shrink.ts';

const stepOf = (number: number, operation: string, ...streams: string[]) => ({
  number,
  operation,
  streams,
  text: '',
  millis: 1,
});

test.for(Object.entries(RULES))('the manual says that %s', async ([, [page, words]]) => {
  const text = await readFile(join(ROOT, 'docs', page), 'utf8');
  expect(text.replaceAll(/\s+/g, ' ')).toContain(words);
});

test('two operations meet only on a common stream', () => {
  const pairs = new Pairs();
  const played = [stepOf(0, 'append', 'a'), stepOf(1, 'delete', 'b'), stepOf(2, 'export', 'a', 'b')];
  pairs.add({ operations: ['append', 'delete', 'export'], played });
  expect(pairs.missing()).toEqual(['append + delete']);
  pairs.add({
    operations: ['append', 'delete', 'export'],
    played: [stepOf(0, 'delete', 'a'), stepOf(1, 'append', 'a')],
  });
  expect(pairs.missing()).toEqual([]);
});

test('shrinking leaves the steps that the same violation needs, while there is time', async () => {
  const replay = (numbers: readonly number[]) => {
    const place = [3, 17, 30].every((number) => numbers.includes(number)) ? 'snapshot' : 'archive';
    const violations: Violation[] = [{ law: 'forgotten is gone', place, detail: '', step: 30 }];
    return Promise.resolve({ played: numbers.map((number) => stepOf(number, `operation ${number % 7}`)), violations });
  };
  const failure = await replay(Array.from({ length: 40 }, (_, number) => number));
  const shortest = await shrink(failure, 'forgotten is gone: snapshot', replay, () => true);
  expect(shortest.played.map(({ number }) => number)).toEqual([3, 17, 30]);
  expect((await shrink(failure, 'forgotten is gone: snapshot', replay, () => false)).played).toHaveLength(31);
});
