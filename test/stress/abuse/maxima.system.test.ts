// The part of `maxima.long.test.ts` that is cheap enough for CI.
import { expect, it } from 'vitest';
import { limits } from '../../../src/client/index.ts';
import { MAXIMA } from './maxima.ts';
import { tryMaximum } from './try-maximum.ts';

it('each limit is tried at its maximum', () => {
  const tried = Object.values(MAXIMA).flatMap((maximum) => maximum.limits);
  expect(tried.sort()).toEqual(Object.keys(limits).sort());
});

it('members with 256 MiB survive many short tags', { timeout: 600_000 }, () => tryMaximum('many short tags', 256));
