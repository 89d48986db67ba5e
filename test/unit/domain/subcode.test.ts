// A subcode decides whatever the message says.
import { expect, it } from 'vitest';
import { errorFromFailure } from '../../../src/client/error-from-status.ts';
import { inOtherCluster, notServing } from '../../../src/domain/errors.ts';
import { hasSubcode, subcodeOf, withSubcode } from '../../../src/domain/subcode.ts';
import { failureOf } from '../../../src/wire/status.ts';
import { expectSubcode } from '../../support/subcodes.ts';

it('a subcode reaches a client in any words, and no words stand in for it', () => {
  const reworded = withSubcode(notServing('a better sentence'), 'GROUP_CHANGED');
  expect(hasSubcode(errorFromFailure(failureOf(reworded)), 'GROUP_CHANGED')).toBe(true);
  expect(hasSubcode(reworded, 'OTHER_CLUSTER')).toBe(false);
  expect(hasSubcode(notServing('the settings have changed: connect again'), 'GROUP_CHANGED')).toBe(false);
});

it('an error has the subcode of its cause, and causes may form a cycle', () => {
  const cause = withSubcode(new Error('inner'), 'GROUP_CHANGED');
  expect(subcodeOf(new Error('outer', { cause }))).toBe('GROUP_CHANGED');
  const cyclic = new Error('cyclic');
  cyclic.cause = cyclic;
  expect(subcodeOf(cyclic)).toBeUndefined();
});

it('a process of another cluster is refused with the subcode that the operator acts on', async () => {
  await expectSubcode(Promise.reject(inOtherCluster('a', 'old')), 'OTHER_CLUSTER');
});
