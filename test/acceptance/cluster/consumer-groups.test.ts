// A consumer group on a cluster of three real processes: leaders are killed, consumers come and go.
// Webhooks push the same events, and their receiver is killed too.
import { expect, it, onTestFinished } from 'vitest';
import { GroupLife } from '../../support/consumer-groups/group-life.ts';
import { clusterForEachTest } from '../../support/processes/cluster-for-each-test.ts';
import type { ClusterProcesses } from '../../support/processes/cluster-processes.ts';
import { SeededRandom } from '../../support/seeded-random.ts';
import { webhookFlags, WebhookLife } from '../../support/webhooks/webhook-life.ts';
import { TEST_SEED } from '../../support/runs.ts';

let cluster: ClusterProcesses;
let directory: string;

clusterForEachTest((started, path) => {
  cluster = started;
  directory = path;
}, webhookFlags);

it('loses no event and keeps the order of streams while leaders die', { timeout: 180_000 }, async () => {
  const seed = TEST_SEED;
  const life = new GroupLife(() => cluster.client(), new SeededRandom(seed));
  const webhooks = new WebhookLife(cluster.client(), directory);
  onTestFinished(() => webhooks.stop());
  await webhooks.start();
  await life.start();
  for (let round = 0; round < 3; round++) {
    for (let step = 0; step < 6; step++) await life.disturb();
    const leader = await cluster.leader();
    await leader.kill();
    for (let step = 0; step < 4; step++) await life.disturb();
    await Promise.all([leader.start(), webhooks.disturb()]);
  }
  await life.finish(60_000);
  await webhooks.finish(60_000);
  expect([...life.violations, ...webhooks.violations], `TEST_SEED=${seed}`).toEqual([]);
  expect(life.counts.appended).toBeGreaterThan(100);
  expect(webhooks.counts.pushed).toBe(2 * life.counts.appended);
});
