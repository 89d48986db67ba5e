// A consumer group on a cluster of three real processes: leaders are killed, consumers come and go.
import { expect, it } from 'vitest';
import { GroupLife } from '../support/consumer-groups/group-life.ts';
import { clusterForEachTest } from '../support/processes/cluster-for-each-test.ts';
import type { ClusterProcesses } from '../support/processes/cluster-processes.ts';
import { SeededRandom } from '../support/seeded-random.ts';

let cluster: ClusterProcesses;

clusterForEachTest((started) => {
  cluster = started;
});

it('loses no event and keeps the order of streams while leaders die', { timeout: 180_000 }, async () => {
  const seed = Number(process.env['SEED'] ?? Math.floor(Math.random() * 1e9));
  const life = new GroupLife(() => cluster.client(), new SeededRandom(seed));
  await life.start();
  for (let round = 0; round < 3; round++) {
    for (let step = 0; step < 6; step++) await life.disturb();
    const leader = await cluster.leader();
    await leader.kill();
    for (let step = 0; step < 4; step++) await life.disturb();
    await leader.start();
  }
  await life.finish(60_000);
  expect(life.violations, `SEED=${seed}`).toEqual([]);
  expect(life.counts.appended).toBeGreaterThan(100);
});
