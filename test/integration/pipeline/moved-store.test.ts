// Every member of both engines translates the numbers of a move's source, also after a failover.
import { expect, it, onTestFinished } from 'vitest';
import { createPipeline } from '../../../src/pipeline/create-pipeline.ts';
import type { EventPipeline } from '../../../src/pipeline/event-pipeline.ts';
import { MemoryCluster } from '../../support/cluster/memory-cluster.ts';
import { memoryTables } from '../../support/cql/memory-tables.ts';
import { RemovingNode } from '../../support/cql/removing-nodes.ts';
import { eventually } from '../../support/eventually.ts';
import { compatibleService } from '../../support/kurrent/compatible-service.ts';
import { inAll, inView, moveInto, readerOf, SUBSCRIBE } from '../../support/kurrent/moved-store.ts';

async function moveAndDelete(pipeline: EventPipeline): Promise<void> {
  const client = (await compatibleService({ pipeline })).client();
  await (await moveInto(client)).complete();
  await client.append('order-1', [{ type: 'n' }]);
  await client.deleteStream('order-2');
}

/** Resumes after a deleted event, and returns what follows in `$all` and in `$ce-order`. */
async function resumed(pipeline: EventPipeline): Promise<string[]> {
  const { types } = readerOf((await compatibleService({ pipeline })).address);
  return [await types(inAll(400, 300), SUBSCRIBE), await types(inView(1), SUBSCRIBE)];
}

it('resumes on the members that outlive the leader', async () => {
  // A busy machine must not cause an election.
  const cluster = await MemoryCluster.start(['a', 'b', 'c'], { electionTicks: 200 });
  onTestFinished(() => cluster.stop());
  const pipelineOf = (name: string): EventPipeline => {
    const pipeline = createPipeline(cluster.member(name).node.store);
    onTestFinished(() => pipeline.stop());
    return pipeline;
  };
  const leader = await cluster.leader();
  await moveAndDelete(pipelineOf(leader.name));
  await cluster.crash(leader.name);
  await cluster.leader();
  for (const name of cluster.members.keys()) expect(await resumed(pipelineOf(name))).toEqual(['en', 'en']);
});

it('resumes on every server of the CQL engine, after the saved event is reclaimed', async () => {
  const tables = memoryTables(3);
  const [leader, follower] = [await RemovingNode.open(tables, 'a'), await RemovingNode.open(tables, 'b')];
  await follower.pipeline.forks(new AbortController().signal);
  await moveAndDelete(leader.pipeline);
  await eventually('reclaiming', () => !tables.log.content.includes('order-2 data'));
  expect(tables.log.content.includes('order-1 data')).toBe(true);
  const later = await RemovingNode.open(tables, 'c');
  for (const { pipeline } of [leader, follower, later]) expect(await resumed(pipeline)).toEqual(['en', 'en']);
});
