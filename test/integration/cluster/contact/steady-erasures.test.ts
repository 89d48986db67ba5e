// Each erasure cuts the log. That must not keep a slow member from catching up.
import { expect, it } from 'vitest';
import { FOLLOWER_MILLIS } from '../../../../src/cluster/snapshot/log-compactor.ts';
import { delay } from '../../../../src/lib/clock.ts';
import { MessageType } from '../../../../src/raft/messages.ts';
import { SIGNAL, startTimedCluster } from '../../../support/cluster/timed-cluster.ts';
import { ANY, proposed, transaction } from '../../../support/events.ts';

async function start() {
  const cluster = await startTimedCluster();
  let id = 1000;
  const erase = async (): Promise<void> => {
    const streamId = `person-${++id}`;
    const erasure = { streamId, ranges: null, reason: 'a test' };
    for (const part of [
      { streamId, events: [proposed(id)], expectedVersion: ANY },
      { streamId: '$erasures', events: [proposed(id, { type: '$erasure' })], expectedVersion: ANY, erasure },
    ])
      await cluster.outcome(1000, cluster.a.pipeline.append(transaction([part]), SIGNAL));
  };
  const rounds = async () => (await cluster.a.node.store.gauges()).get('reclaim_erasures_total');
  return { ...cluster, erase, rounds };
}

it('a new member whose snapshots take five seconds catches up with an erasure each second', async () => {
  const { a, open, clock, network, erase, pass, outcome } = await start();
  await erase();
  await pass(3000);
  network.chunkDelay = () => delay(clock, 5000);
  const d = await open('d');
  await outcome(1000, a.admin.addLearner('d', SIGNAL));
  for (let second = 0; second < 25; second += 1) await erase().then(() => pass(900));
  expect(d.readiness.notReady).toBeNull();
  expect(network.chunks).toHaveLength(1);
});

it('the leader waits only for a while for a follower that takes no entries', async () => {
  const { c, network, erase, pass, rounds } = await start();
  network.loses = ({ type, to }) => type === MessageType.MsgApp && to === c.id;
  await erase();
  await pass(FOLLOWER_MILLIS - 1000);
  expect(await rounds()).toBe(0);
  await pass(4000);
  expect(await rounds()).toBe(1);
});
