// File descriptors are divided once, with priority for storage, at every sufficient limit.
import { describe, expect, it } from 'vitest';
import { openFilesMax, planDescriptors } from '../../../../src/server/resources/descriptor-plan.ts';
import type { DescriptorPlan } from '../../../../src/server/resources/descriptor-plan.ts';

const MiB = 1024 * 1024;
const needs = { logSize: 64 * MiB, segmentSize: 64 * MiB, hasPeers: false };

describe('the plan for file descriptors', () => {
  it('gives clients the descriptors that storage does not need', () => {
    expect(planDescriptors(1_048_576, needs)).toMatchObject({ clients: 10_000, metrics: 256, peers: 0 });
    expect(planDescriptors(1_024, { ...needs, hasPeers: true })).toEqual({
      tables: 200,
      bundles: 16,
      clients: 651,
      metrics: 32,
      peers: 64,
    });
    expect(planDescriptors(128, needs)).toEqual({ tables: 20, bundles: 0, clients: 39, metrics: 8, peers: 0 });
  });

  it('reports the required number when there are too few, and that number is sufficient', () => {
    for (const each of [needs, { ...needs, hasPeers: true }, { ...needs, segmentSize: MiB }]) {
      const { needed } = planDescriptors(20, each) as { needed: number };
      expect(planDescriptors(needed - 1, each)).toEqual({ needed });
      const plan = planDescriptors(needed, each) as DescriptorPlan;
      expect(plan.tables + plan.clients + plan.metrics + plan.peers).toBeLessThan(needed);
    }
  });

  it('reads the limit of this process', () => {
    expect(openFilesMax()).toBeGreaterThan(20);
  });
});
