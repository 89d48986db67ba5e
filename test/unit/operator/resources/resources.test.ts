// The objects of a cluster: their selectors, names and owners, for every spec.
import * as fc from 'fast-check';
import { describe, expect, it } from 'vitest';
import { CLUSTER_NAME_MAX } from '../../../../operator/api/custom-resource-definition.ts';
import { disruptionBudget } from '../../../../operator/resources/disruption-budget.ts';
import { memberRole, memberServiceAccount } from '../../../../operator/resources/member-account.ts';
import { memberStatefulSet } from '../../../../operator/resources/member-stateful-set.ts';
import {
  clusterSelectorText,
  MEMBER_NUMBER_MAX,
  LABEL,
  memberName,
  memberNumber,
  podName,
} from '../../../../operator/resources/names.ts';
import { peersService, readService, readWriteService } from '../../../../operator/resources/services.ts';
import { sharedObjects } from '../../../../operator/resources/shared-objects.ts';
import { anyName, clusterWith } from '../../../support/operator/cluster-specs.ts';
import { forEveryCluster, podOf, there } from '../../../support/operator/every-cluster.ts';

const MEMBER = 'orders-2';

function selects(selector: Record<string, string> | undefined, labels: Record<string, string> | undefined): boolean {
  return Object.entries(there(selector)).every(([key, value]) => labels?.[key] === value);
}

describe('the disruption budget', () => {
  it.each([
    { wanted: 1, pods: [1], minAvailable: 0 },
    { wanted: 3, pods: [1, 2, 3], minAvailable: 2 },
    { wanted: 3, pods: [1, 2, 3, 3], minAvailable: 2 },
    { wanted: 5, pods: [1, 2, 3], minAvailable: 4 },
    { wanted: 3, pods: [1, 2, 3, 4, 5], minAvailable: 4 },
  ] as const)(
    'needs $minAvailable pods for $wanted replicas and members in $pods',
    ({ wanted, pods, minAvailable }) => {
      const members = pods.map((pod, id) => ({
        name: `orders-${pod}`,
        id: String(id),
        role: 'voter' as const,
        healthy: true,
      }));
      const { spec } = disruptionBudget({ ...clusterWith({ replicas: wanted }), status: { members } });
      expect(spec?.minAvailable).toBe(minAvailable);
      expect(spec?.maxUnavailable).toBeUndefined();
      expect(spec?.unhealthyPodEvictionPolicy).toBe(wanted === 1 ? 'AlwaysAllow' : 'IfHealthyBudget');
    },
  );
});

describe('selectors', () => {
  it('match the labels of the pods', () => {
    forEveryCluster((cluster, member) => {
      const set = memberStatefulSet(cluster, member);
      const { labels } = podOf(cluster, member).metadata;
      expect(selects(set.spec?.selector.matchLabels, labels)).toBe(true);
      expect(selects(readService(cluster).spec?.selector, labels)).toBe(true);
      expect(selects(peersService(cluster).spec?.selector, labels)).toBe(true);
      expect(selects(disruptionBudget(cluster).spec?.selector?.matchLabels, labels)).toBe(true);
      expect(selects(readWriteService(cluster).spec?.selector, labels)).toBe(false);
      expect(selects(readWriteService(cluster).spec?.selector, { ...labels, [LABEL.role]: 'leader' })).toBe(true);
      expect(
        clusterSelectorText(cluster.metadata.name)
          .split(',')
          .every((part) => {
            const [key = '', value] = part.split('=');
            return labels?.[key] === value;
          }),
      ).toBe(true);
    });
  });

  it('match no pod of another cluster or of another member', async () => {
    await fc.assert(
      fc.property(anyName, anyName, (one, other) => {
        fc.pre(one !== other);
        const mine = memberStatefulSet(clusterWith({}, one), memberName(one, 1)).spec?.selector.matchLabels;
        const theirs = podOf(clusterWith({}, other), memberName(other, 1)).metadata.labels;
        expect(selects(mine, theirs)).toBe(false);
        expect(selects(readService(clusterWith({}, one)).spec?.selector, theirs)).toBe(false);
        expect(selects(mine, podOf(clusterWith({}, one), memberName(one, 2)).metadata.labels)).toBe(false);
      }),
    );
  });

  it('of Services come with target ports that the container has', () => {
    const { container } = podOf(clusterWith(), MEMBER);
    const ports = new Map(there(container.ports).map(({ name, containerPort }) => [name, containerPort]));
    for (const service of [readWriteService, readService, peersService].map((build) => build(clusterWith()))) {
      for (const { port, targetPort } of there(service.spec?.ports)) {
        expect(ports.get(String(targetPort))).toBe(port);
      }
    }
  });

  it('use labels that the spec cannot override', () => {
    const pod = { labels: { [LABEL.cluster]: 'another', team: 'shop' } };
    expect(podOf(clusterWith({ pod }), MEMBER).metadata.labels).toMatchObject({
      [LABEL.cluster]: 'orders',
      team: 'shop',
    });
  });
});

describe('objects', () => {
  it('belong to the cluster, are owned by it, and are distinct', () => {
    forEveryCluster((cluster, member) => {
      const objects = [...sharedObjects(cluster), memberStatefulSet(cluster, member)];
      for (const { metadata } of objects) {
        expect(metadata.namespace).toBe(cluster.metadata.namespace);
        expect(metadata.labels[LABEL.cluster]).toBe(cluster.metadata.name);
        expect(metadata.ownerReferences).toEqual([
          expect.objectContaining({ uid: cluster.metadata.uid, controller: true, blockOwnerDeletion: false }),
        ]);
        expect(metadata.labels['app.kubernetes.io/managed-by']).toBe('graveyar-db-operator');
      }
      const names = objects.map(({ kind, metadata }) => `${kind} ${metadata.name}`);
      expect(new Set(names).size).toBe(names.length);
    });
  });

  it('have names and labels within the limits of Kubernetes, even for the longest cluster name', () => {
    const longest = 'a'.repeat(CLUSTER_NAME_MAX);
    const cluster = clusterWith({}, longest);
    const member = memberName(longest, MEMBER_NUMBER_MAX);
    const set = memberStatefulSet(cluster, member);
    // controller-revision-hash on the pod: the name, a dash and a hash of up to ten.
    expect(set.metadata.name.length + 11).toBeLessThanOrEqual(63);
    for (const object of [...sharedObjects(cluster), set]) {
      expect(object.metadata.name).toMatch(/^[a-z]([-a-z0-9]{0,61}[a-z0-9])?$/);
      for (const value of Object.values(object.metadata.labels)) expect(value.length).toBeLessThanOrEqual(63);
    }
    expect(podName(member).length).toBeLessThanOrEqual(63);
  });

  it('of two clusters never have the same name', () => {
    const names = [
      'orders',
      'orders-1',
      'orders-rw',
      'orders-peers',
      'orders-1-0',
      'orders-members',
      'orders-r',
      'default',
    ];
    const all = names.flatMap((name) => {
      const cluster = clusterWith({}, name);
      const sets = [1, 2, 3, 9].map((number) => memberStatefulSet(cluster, memberName(name, number)));
      const objects = [...sharedObjects(cluster), ...sets].map(({ kind, metadata }) => `${kind} ${metadata.name}`);
      return [...objects, ...sets.map(({ metadata }) => `Pod ${podName(metadata.name)}`)];
    });
    expect(new Set(all).size).toBe(all.length);
    expect(all).not.toContain('ServiceAccount default');
  });

  it('let members patch the pods of their own cluster by name, and no other pod', () => {
    forEveryCluster((cluster) => {
      const rules = there(memberRole(cluster).rules);
      const writing = rules.filter(({ verbs }) => verbs.some((verb) => !['get', 'list'].includes(verb)));
      const { name } = cluster.metadata;
      const pods = Array.from({ length: MEMBER_NUMBER_MAX }, (_, at) => `${name}-${at + 1}-0`);
      expect(writing).toEqual([{ apiGroups: [''], resources: ['pods'], resourceNames: pods, verbs: ['get', 'patch'] }]);
    });
    expect(memberServiceAccount(clusterWith()).automountServiceAccountToken).toBe(false);
  });

  it('have member names that can be parsed', async () => {
    await fc.assert(
      fc.property(anyName, fc.integer({ min: 1, max: MEMBER_NUMBER_MAX }), (cluster, number) => {
        expect(memberNumber(cluster, memberName(cluster, number))).toBe(number);
      }),
    );
    expect(
      ['orders-0', 'orders-10', 'orders-01', 'orders-1-1', 'orders', 'order-s-1'].map((m) => memberNumber('orders', m)),
    ).toEqual(Array(6).fill(null));
  });

  it('have the member id as a label once it is known, but not in the pod template', () => {
    const set = memberStatefulSet(clusterWith(), MEMBER, { memberId: 42 });
    expect(set.metadata.labels[LABEL.memberId]).toBe('42');
    expect(JSON.stringify(set.spec)).not.toContain(LABEL.memberId);
    expect(memberStatefulSet(clusterWith(), MEMBER).metadata.labels[LABEL.memberId]).toBeUndefined();
  });

  it('keep the volume size that an existing StatefulSet requests', () => {
    const request = (set: ReturnType<typeof memberStatefulSet>) =>
      set.spec?.volumeClaimTemplates?.[0]?.spec?.resources?.requests?.['storage'];
    expect(request(memberStatefulSet(clusterWith(), MEMBER))).toBe('1Gi');
    expect(request(memberStatefulSet(clusterWith(), MEMBER, { claimSize: '512Mi' }))).toBe('512Mi');
  });
});
