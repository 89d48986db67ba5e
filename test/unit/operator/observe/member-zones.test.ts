// Finding the zones of members.
import { expect, it } from 'vitest';
import type { KubernetesApi } from '../../../../operator/kubernetes/kubernetes-api.ts';
import { readZones } from '../../../../operator/observe/members/member-zones.ts';
import { LABEL, ZONE_LABEL } from '../../../../operator/resources/names.ts';
import { templateHash } from '../../../../operator/resources/pod-template.ts';
import { clusterWith } from '../../../support/operator/cluster-specs.ts';

const zoned = clusterWith({ scheduling: { leaderZone: 'a' } });

it('takes the zone from the pod or else its node, and reports a node that cannot be read', async () => {
  const api: Pick<KubernetesApi, 'get'> = {
    get: (_, { name }) =>
      name === 'node-1'
        ? Promise.resolve({ metadata: { labels: { [ZONE_LABEL]: 'b' } } } as never)
        : Promise.reject(new Error('forbidden')),
  };
  const pods = [{ [ZONE_LABEL]: 'a' }, {}, {}].map((labels, n) => ({
    metadata: { name: `foo-${n}-0`, labels: { ...labels, [LABEL.member]: `foo-${n}` } },
    spec: { nodeName: `node-${n}` },
  }));
  const limits = { signal: new AbortController().signal };
  expect(await readZones(api, clusterWith({}), pods, limits)).toBeUndefined();
  expect(await readZones(api, zoned, pods, limits)).toEqual({
    preferred: 'a',
    ofMembers: new Map(Object.entries({ 'foo-0': 'a', 'foo-1': 'b' })),
    error: 'the operator cannot read the zone of node node-2: forbidden',
  });
});

it('restarts no pod for a preferred zone', () => {
  expect(templateHash(zoned)).toBe(templateHash(clusterWith({})));
});
