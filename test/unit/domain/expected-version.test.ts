// The rules for expected versions that apply outside of a decision.
import { expect, it } from 'vitest';
import { holdsForReadable, isStrictRetry } from '../../../src/domain/expected-version.ts';

it.each([
  [{ kind: 'any' }, [true, true, true], [true, true, true]],
  [{ kind: 'no-stream' }, [true, false, false], [true, 'if-first', 'if-first']],
  [{ kind: 'stream-exists' }, [false, true, true], [true, true, true]],
  [{ kind: 'revision', revision: 0 }, [false, true, false], [false, true, false]],
] as const)('judges %j for an append without events, and for a repeated one', (expected, holds, retries) => {
  expect([null, 0, 1].map((last) => holdsForReadable(expected, last))).toEqual(holds);
  expect([0, 1, 2].map((first) => isStrictRetry(expected, first))).toEqual(retries);
});
