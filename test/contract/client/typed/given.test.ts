// Given, when, then passes and fails when it should, in vitest and in node:test.
import { AssertionError } from 'node:assert';
import { spawnSync } from 'node:child_process';
import { expect, it } from 'vitest';
import { given } from '../../../../src/testing/index.ts';
import { account, moved, Overdrawn } from '../../../support/client/accounts.ts';
import { ROOT } from '../../../tooling/source-tree.ts';

const funded = given(account, [moved(5)]);

it('passes for the decided events, for none, and for a rejection, each on a state of its own', () => {
  funded.when([-5]).thenEvents([moved(-5)]);
  funded.when([-5]).thenEvents([moved(-5)]);
  given(account).when([]).thenEvents([]);
  funded.when([-6]).thenThrows(Overdrawn);
  funded.when([-6]).thenThrows(/overdrawn/);
  expect(() => funded.when([-6]).thenEvents([])).toThrow(Overdrawn);
});

it.each<[string, () => void]>([
  ['other data', () => funded.when([1]).thenEvents([moved(2)])],
  ['a missing event', () => funded.when([1, 1]).thenEvents([moved(1)])],
  ['other tags', () => funded.when([1]).thenEvents([{ ...moved(1), tags: ['a'] }])],
  ['no rejection', () => funded.when([-5]).thenThrows(Overdrawn)],
  ['another class', () => funded.when([-6]).thenThrows(RangeError)],
  ['another message', () => funded.when([-6]).thenThrows(/closed/)],
])('fails for %s', (_, check) => {
  expect(check).toThrow(AssertionError);
});

it('does not take a failure of the past events for a rejection', () => {
  const evolve = (): never => {
    throw new Overdrawn();
  };
  expect(() =>
    given({ ...account, evolve }, [moved(1)])
      .when([1])
      .thenThrows(Overdrawn),
  ).toThrow(Overdrawn);
});

it('refuses what a command handler refuses, and what the types refuse', () => {
  expect(() => funded.when([NaN]).thenEvents([moved(NaN)])).toThrow('events[0].data.amount: is NaN');
  // @ts-expect-error -- no event of this decider
  expect(() => funded.when([1]).thenEvents([{ type: 'closed' }])).toThrow(AssertionError);
});

it('works in node:test', () => {
  const program = `import { test } from 'node:test';
    import { given } from './src/testing/index.ts';
    const decider = { initialState: () => 0, evolve: (n) => n + 1, decide: (_, n) => ({ type: 't', data: n }) };
    for (const data of [1, 2]) test('n' + data, () => given(decider, [{ type: 't' }]).when({}).thenEvents([{ type: 't', data }]));`;
  const options = ['--test-reporter=tap', '--input-type=module', '--eval', program];
  const { stdout } = spawnSync(process.execPath, options, { cwd: ROOT, encoding: 'utf8' });
  expect(stdout.match(/^(not )?ok .*/gm)).toEqual(['ok 1 - n1', 'not ok 2 - n2']);
});
