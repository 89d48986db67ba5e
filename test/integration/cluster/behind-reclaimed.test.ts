// A member that was away gets a snapshot from a leader that has reclaimed space meanwhile.
import { afterEach, expect, it } from 'vitest';
import type { Append } from '../../../src/domain/append.ts';
import { createReads } from '../../../src/pipeline/read/create-reads.ts';
import { collectEvents } from '../../support/pipeline/decoded-batch.ts';
import { MemoryCluster } from '../../support/cluster/memory-cluster.ts';
import { eventually } from '../../support/eventually.ts';
import { appendOfStep } from '../../support/store/life-steps.ts';

const SIGNAL = new AbortController().signal;
const NAMES = ['a', 'b', 'c'];
const READ = { direction: 'forwards', from: null, limit: null, filter: null, consistency: { kind: 'local' } } as const;
let cluster: MemoryCluster;

afterEach(() => cluster.stop());

async function atLeader(append: Append): Promise<void> {
  await (await cluster.leader(['c'])).pipeline.append(append, SIGNAL);
}

it('shows no state in between, and then the same events as the others', async () => {
  cluster = await MemoryCluster.start(NAMES, {
    ...{ trimBytes: 1, keepEntries: 0, keepBytes: 0, snapshotChunkBytes: 1 },
    reclaim: { bytesPerSecond: 2 ** 40, checkMillis: 5 },
  });
  for (let id = 1; id <= 4; id += 1) await cluster.append(id);
  await cluster.level(4);
  const reads = createReads(cluster.member('c').node.store, { consistencyWaitMillis: 5_000 });
  const seen = new Set<string>();
  const look = async (): Promise<void> => {
    const events = await collectEvents(reads.readAll(READ, SIGNAL)).catch(() => []);
    if (events.length > 0) seen.add(events.map(({ revision }) => revision).join());
  };
  await look();
  cluster.network.isolate('c');
  for (let id = 5; id <= 8; id += 1) await cluster.append(id, 's', ['c']);
  await atLeader(appendOfStep({ kind: 'soft', name: 's', expected: 'any' }, [20]));
  for (let id = 9; id <= 12; id += 1) await cluster.append(id, 's', ['c']);
  const { node } = await cluster.leader(['c']);
  await eventually('the leader to reclaim', async () => {
    return ((await node.store.gauges()).get('reclaim_removed_events_total') ?? 0) >= 8;
  });
  const during: Promise<void>[] = [];
  cluster.network.onChunk = () => during.push(look());
  cluster.network.heal();
  await cluster.level(13);
  await Promise.all(during);
  await look();
  expect(during.length).toBeGreaterThan(1);
  expect([...seen]).toEqual(['0,1,2,3', '8,9,10,11']);
});
