// Concurrent loads equal a plain model under appends, retention, deletions, erasures, ACLs,
// reclaiming and failovers.
import { expect, it } from 'vitest';
import { bundlingNode } from '../../support/pipeline/bundling-node.ts';
import { runCachedReads } from '../../support/pipeline/cache-runs.ts';
import { runLoads } from '../../support/pipeline/load-runs.ts';
import { cqlNodes, raftMembers, reclaimingNode } from '../../support/pipeline/load-subjects.ts';
import { runs, seedsFor } from '../../support/runs.ts';

const bundling = (cacheBytes = 32 * 1024) => bundlingNode({ cacheBytes });

it.each([
  ['one node that reclaims', reclaimingNode, 20],
  ['one node that bundles', bundling, 20],
  ['three members', raftMembers, 2],
  ['two nodes over a CQL database', cqlNodes, 2],
])('loads equal the model on %s', async (_, open, seeds) => {
  for (const seed of seedsFor(runs(seeds))) {
    await expect(runLoads(open, seed)).resolves.toBeUndefined();
  }
});

it.each([
  ['one node that reclaims', reclaimingNode, 4],
  ['one node that bundles', bundling, 8],
  ['three members', raftMembers, 1],
  ['two nodes over a CQL database', cqlNodes, 1],
])('cached reads equal a scan on %s', async (_, open, seeds) => {
  for (const seed of seedsFor(runs(seeds))) {
    await expect(runCachedReads(open, seed)).resolves.toBeUndefined();
  }
});
