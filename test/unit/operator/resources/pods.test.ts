// The pods of members: properties that hold for every spec.
import { describe, expect, it } from 'vitest';
import type { GraveyarCluster } from '../../../../operator/api/graveyar-cluster.ts';
import { memberStatefulSet } from '../../../../operator/resources/member-stateful-set.ts';
import { LABEL, TEMPLATE_HASH_ANNOTATION } from '../../../../operator/resources/names.ts';
import { templateHash } from '../../../../operator/resources/pod-template.ts';
import { canonicalJson } from '../../../../operator/resources/template-hash.ts';
import { risksOf } from '../../../../src/runtime/config/exposure.ts';
import { loadSettings } from '../../../../src/runtime/config/load-settings.ts';
import { clusterWith } from '../../../support/operator/cluster-specs.ts';
import { SAMPLE, forEveryCluster, podOf, settingsOf, there } from '../../../support/operator/every-cluster.ts';

const MEMBER = 'orders-2';

/** The bytes of `0` or a number of mebibytes. */
function bytesOf(quantity: string): number {
  return parseInt(quantity, 10) * 1024 * 1024;
}

describe('pods', () => {
  it('of a cluster without security do not change by accident', () => {
    // Another hash restarts the members of every such cluster when the operator is upgraded, with
    // an image that may not know new flags.
    expect(templateHash(clusterWith())).toBe('de472d2333bd8b65');
  });

  it('are restricted, whatever the spec', () => {
    forEveryCluster((cluster, member) => {
      const { spec } = podOf(cluster, member);
      expect(spec.securityContext).toMatchObject({
        runAsNonRoot: true,
        runAsUser: 65_532,
        seccompProfile: { type: 'RuntimeDefault' },
      });
      expect([spec.hostNetwork, spec.hostPID, spec.hostIPC]).toEqual([undefined, undefined, undefined]);
      for (const container of [...spec.containers, ...(spec.initContainers ?? [])]) {
        expect(container.securityContext).toEqual({
          allowPrivilegeEscalation: false,
          capabilities: { drop: ['ALL'] },
          privileged: false,
          readOnlyRootFilesystem: true,
          runAsNonRoot: true,
        });
      }
      const kinds = (spec.volumes ?? []).flatMap((volume) => Object.keys(volume));
      expect(kinds.filter((kind) => !['name', 'emptyDir', 'secret'].includes(kind))).toEqual([]);
    });
  });

  it('have flags that the server accepts', () => {
    forEveryCluster((cluster, member) => {
      const settings = settingsOf(cluster, member);
      const { metadata, spec } = cluster;
      const host = `${member}-0.${metadata.name}-peers.${metadata.namespace}.svc`;
      expect(settings).toMatchObject({
        name: member,
        dataDirectory: '/data',
        host: '::',
        metricsHost: '::',
        peerHost: '::',
        port: 4000,
        metricsPort: 4001,
        peerPort: 4002,
        waitForCluster: true,
        kubernetesPod: `${member}-0`,
        electionTimeout: spec.settings.electionTimeoutMillis,
        heartbeatInterval: spec.settings.heartbeatIntervalMillis,
        logLevel: spec.settings.logLevel,
        gracePeriod: spec.settings.gracePeriodSeconds * 1000,
      });
      expect(JSON.stringify([settings.advertisePeer, settings.advertiseClient])).toContain(host);
      expect(settings.logSize).toBeGreaterThanOrEqual(settings.segmentSize);
      const { mode } = spec.security;
      expect(settings.authentication).toBe(mode === 'Required');
      expect(settings.insecure).toBe(mode !== 'Required');
      if (mode === 'Required') expect(risksOf(settings)).toEqual([]);
      const { reclaimRate, diskReserve } = spec.settings;
      if (reclaimRate !== undefined) expect(settings.reclaimRate).toBe(bytesOf(reclaimRate));
      expect(settings.diskReserve).toBe(diskReserve === undefined ? null : bytesOf(diskReserve));
      expect(settings.workers).toBe(spec.settings.workers ?? 0);
    });
  });

  it('have the defaults of the server if the spec sets no values', () => {
    const ours = settingsOf(clusterWith(), MEMBER);
    const theirs = loadSettings({ flags: {}, environment: {}, file: null });
    const keys = [
      ...(['electionTimeout', 'heartbeatInterval', 'logLevel', 'logSize', 'segmentSize', 'gracePeriod'] as const),
      ...(['reclaimRate', 'diskReserve', 'workers'] as const),
    ];
    expect(keys.map((key) => [key, ours[key]])).toEqual(keys.map((key) => [key, theirs[key]]));
  });

  it('have a longer grace period than the server needs to stop', () => {
    forEveryCluster((cluster, member) => {
      const { spec } = podOf(cluster, member);
      expect(spec.terminationGracePeriodSeconds).toBeGreaterThanOrEqual(cluster.spec.settings.gracePeriodSeconds + 5);
    });
  });

  it('mount every file that a flag names, and every volume', () => {
    forEveryCluster((cluster, member) => {
      const { spec, container } = podOf(cluster, member);
      const mounts = there(container.volumeMounts);
      const paths = there(container.args).flatMap((arg) => /=(\/.*)$/.exec(arg)?.[1] ?? []);
      expect(paths.filter((path) => !mounts.some(({ mountPath }) => `${path}/`.startsWith(`${mountPath}/`)))).toEqual(
        [],
      );
      const volumes = [...(spec.volumes ?? []), { name: 'data' }].map(({ name }) => name).sort();
      expect(mounts.map(({ name }) => name).sort()).toEqual(volumes);
    });
  });

  it('use certificates from the Secrets that the spec names', () => {
    const client = { secretName: 'shown', clientAuthoritySecretName: 'wanted', operatorSecretName: 'mine' };
    const { spec } = podOf(clusterWith({ tls: { client, peers: { secretName: 'between' } } }), MEMBER);
    const secrets = (spec.volumes ?? []).flatMap(({ secret }) => secret?.secretName ?? []);
    expect(secrets).toEqual(['shown', 'wanted', 'between']);
    expect(settingsOf(clusterWith({ tls: { client } }), MEMBER)).toMatchObject({
      tlsCertificate: expect.stringContaining('tls.crt') as string,
      tlsClientAuthority: expect.stringContaining('ca.crt') as string,
      peerTlsCertificate: null,
    });
  });

  it('have different paths for readiness and liveness', () => {
    const { container } = podOf(clusterWith(), MEMBER);
    expect(container.readinessProbe?.httpGet).toMatchObject({ path: '/readyz', port: 'metrics' });
    expect(container.livenessProbe?.httpGet).toMatchObject({ path: '/livez', port: 'metrics' });
    expect(container.startupProbe?.httpGet).toMatchObject({ path: '/livez', port: 'metrics' });
  });

  it('are spread by default or as the spec says, and always by their own labels', () => {
    const constraints = (cluster: GraveyarCluster) => podOf(cluster, MEMBER).spec.topologySpreadConstraints;
    expect(constraints(clusterWith())?.map(({ topologyKey }) => topologyKey)).toEqual([
      'kubernetes.io/hostname',
      'topology.kubernetes.io/zone',
    ]);
    expect(constraints(clusterWith({ scheduling: { topologySpreadConstraints: [] } }))).toEqual([]);
    const own = { maxSkew: 2, topologyKey: 'rack', whenUnsatisfiable: 'DoNotSchedule' } as const;
    expect(constraints(clusterWith({ scheduling: { topologySpreadConstraints: [own] } }))).toEqual([
      {
        ...own,
        labelSelector: { matchLabels: { 'app.kubernetes.io/name': 'graveyar-db', [LABEL.cluster]: 'orders' } },
      },
    ]);
  });
});

describe('the template hash', () => {
  it('is the same for all members, on the StatefulSet and in its template', () => {
    forEveryCluster((cluster, member) => {
      const hash = templateHash(cluster);
      expect(hash).toMatch(/^[0-9a-f]{16}$/);
      expect(memberStatefulSet(cluster, member).metadata.annotations?.[TEMPLATE_HASH_ANNOTATION]).toBe(hash);
      expect(podOf(cluster, member).metadata.annotations?.[TEMPLATE_HASH_ANNOTATION]).toBe(hash);
    });
  });

  it('differs exactly when the pod template of a member differs', () => {
    const template = (cluster: GraveyarCluster): string => {
      const { metadata, spec } = podOf(cluster, MEMBER);
      const annotations = { ...metadata.annotations, [TEMPLATE_HASH_ANNOTATION]: '' };
      return canonicalJson({ labels: metadata.labels, annotations, spec });
    };
    const { metadata } = clusterWith();
    const clusters = SAMPLE.map(([cluster]) => ({ ...cluster, metadata }));
    for (const [at, one] of clusters.entries()) {
      for (const other of [structuredClone(one), clusters[at - 1] ?? one]) {
        expect(templateHash(one) === templateHash(other)).toBe(template(one) === template(other));
      }
    }
  });

  it.each([
    ['image', { image: { reference: 'graveyar_db:2' } }],
    ['resources', { resources: { limits: { memory: '2Gi' } } }],
    ['settings', { settings: { logLevel: 'debug' as const } }],
    ['pod annotations', { pod: { annotations: { restarted: 'today' } } }],
    ['scheduling', { scheduling: { priorityClassName: 'high' } }],
    ['TLS', { tls: { peers: { secretName: 'between' } } }],
  ])('changes with %s', (_, spec) => {
    expect(templateHash(clusterWith(spec))).not.toBe(templateHash(clusterWith()));
  });

  it.each([
    ['replicas', { replicas: 5 }],
    ['the size of volumes', { storage: { size: '2Gi' } }],
    ['the retention of volumes', { storage: { size: '1Gi', whenDeleted: 'Delete' as const } }],
    ['Services', { service: { type: 'NodePort' as const, annotations: { a: 'b' } } }],
  ])('does not change with %s', (_, spec) => {
    expect(templateHash(clusterWith(spec))).toBe(templateHash(clusterWith()));
  });

  it('does not depend on the order of keys, or on whether a quantity is a number or text', () => {
    const hash = (requests: Record<string, string | number>): string =>
      templateHash(clusterWith({ resources: { requests } }));
    expect(hash({ cpu: 2, memory: '1Gi' })).toBe(hash({ memory: '1Gi', cpu: '2' }));
    expect(hash({ cpu: 2, memory: '1Gi' })).not.toBe(hash({ cpu: 3, memory: '1Gi' }));
  });
});
