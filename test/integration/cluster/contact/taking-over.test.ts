// Between winning an election and deciding appends, a member says that it is taking over.
import { expect, it } from 'vitest';
import { startTimedCluster } from '../../../support/cluster/timed-cluster.ts';

it('only the new leader is taking over, and only until it may decide', async () => {
  const { a, b, c, within } = await startTimedCluster();
  for (const { millis } of [a, b, c]) millis.log = 100;
  const transferred = a.admin.transferLeadership(b.id, new AbortController().signal);
  const takingOver = () => [a, b, c].filter(({ admin }) => admin.leader().isTakingOver).map(({ name }) => name);
  await within(2000, () => takingOver().length > 0);
  expect([takingOver(), b.admin.leader().self]).toEqual([['b'], false]);
  await within(2000, () => b.admin.leader().self);
  expect(takingOver()).toEqual([]);
  await transferred;
});
