// The right to decide appends, on a leader that is about to be replaced.
import { afterEach, expect, it } from 'vitest';
import { NO_DATA } from '../../../src/raft/messages.ts';
import { encodeGroup } from '../../../src/storage/record/group.ts';
import { MemoryCluster } from '../../support/cluster/memory-cluster.ts';
import { Decider } from '../../support/store/decided.ts';

let cluster: MemoryCluster;
afterEach(() => cluster.stop());

it('is refused as soon as the leadership ends, although entries of this leader are in doubt', async () => {
  cluster = await MemoryCluster.start(['a', 'b', 'c']);
  const { name, node } = await cluster.leader();
  const { epoch, ended } = await node.store.grant(AbortSignal.timeout(10_000));
  cluster.network.isolate(name);
  // This adds an entry that is never committed.
  const invited = Promise.allSettled([node.admin.invite(60_000, AbortSignal.timeout(10_000))]);
  const event = { type: 't', data: NO_DATA, contentType: '', metadata: NO_DATA, tags: [] };
  const lost = encodeGroup([new Decider().decide({ streamId: 's', events: [event], createdAt: 1 })]);
  expect(await node.store.commit(lost, epoch - 1)).toBe('lost-race');
  await expect(node.store.grant(AbortSignal.timeout(10_000))).rejects.toMatchObject({ code: 'NOT_LEADER' });
  await invited;
  expect(ended?.aborted).toBe(true);
});

it('is confirmed only for the current term', async () => {
  cluster = await MemoryCluster.start(['a']);
  const { store } = (await cluster.leader()).node;
  const { epoch } = await store.grant(AbortSignal.timeout(10_000));
  expect(await store.confirm(epoch - 1)).toBe('lost-race');
  expect(await store.confirm(epoch)).toBe('committed');
});
