// The Deployment of a cluster over a CQL database, as a server reads it.
import * as fc from 'fast-check';
import { expect, it } from 'vitest';
import type { ClusterObjects } from '../../../../operator/observe/cluster-objects.ts';
import { areCurrent } from '../../../../operator/observe/outdated-objects.ts';
import { sharedObjects } from '../../../../operator/resources/shared-objects.ts';
import { cqlDeployment, cqlTemplateHash } from '../../../../operator/resources/cql-deployment.ts';
import { certificateHosts } from '../../../../operator/resources/security.ts';
import { podTemplate, templateHash } from '../../../../operator/resources/pod-template.ts';
import { clientAddressOf } from '../../../../src/runtime/config/advertised.ts';
import { loadSettings } from '../../../../src/runtime/config/load-settings.ts';
import { podAddressIn, podHost } from '../../../../src/runtime/net/pod-host.ts';
import { anyCluster, clusterWith, MINIMAL_CQL } from '../../../support/operator/cluster-specs.ts';
import { runs } from '../../../support/runs.ts';

const secrets = { credentialsSecretName: 'user', authoritySecretName: 'authority' };
const cql = {
  ...MINIMAL_CQL,
  ...secrets,
  consistency: 'LocalQuorum',
  timeoutMillis: 700,
  acceptUnsynced: true,
} as const;

it('has valid settings, mounts their files, and advertises a name in its certificate', async () => {
  const property = fc.property(anyCluster, ({ spec }) => {
    const cluster = clusterWith({ ...spec, storage: { cql } });
    const { containers = [], volumes = [] } = cqlDeployment(cluster, cql).spec?.template.spec ?? {};
    const { args = [], volumeMounts = [] } = containers[0] ?? {};
    // As variables, because unknown ones are refused.
    const variables = args.slice(1).map((arg) => {
      const [flag = '', value = 'true'] = arg.replace('$(POD_IP)', '10.1.2.3').split('=');
      return [`GRAVEYAR_${flag.slice(2).replaceAll('-', '_').toUpperCase()}`, value] as const;
    });
    const settings = loadSettings({ flags: {}, environment: Object.fromEntries(variables), file: null });
    expect(settings).toMatchObject({
      storage: 'cql',
      cqlConsistency: 'local-quorum',
      cqlTimeout: 700,
      cqlAcceptUnsynced: true,
      peerTlsKey: null,
    });
    expect(settings.authentication).toBe(spec.security.mode === 'Required');
    expect(volumeMounts.map(({ name }) => name)).toEqual(volumes.map(({ name }) => name));
    for (const [name, file] of variables.filter(([, value]) => value.startsWith('/'))) {
      const directory = name === 'GRAVEYAR_DATA_DIRECTORY' ? file : file.replace(/\/[^/]+$/, '');
      expect(volumeMounts.map(({ mountPath }) => mountPath)).toContain(directory);
    }
    expect(clientAddressOf(settings)).toBe('10-1-2-3.orders-peers.shop.svc:4000');
    expect(certificateHosts(cluster)).toContain('*.orders-peers.shop.svc');
  });
  await fc.assert(property, { numRuns: runs(50) });
});

it('lets config override a switch', () => {
  const cluster = clusterWith({ storage: { cql }, config: { cqlAcceptUnsynced: 'false' } });
  const { args = [] } = cqlDeployment(cluster, cql).spec?.template.spec?.containers[0] ?? {};
  expect(args.filter((arg) => arg.startsWith('--cql-accept'))).toEqual(['--cql-accept-unsynced=false']);
});

it('names pods by their addresses, and takes no other name for one', () => {
  expect(podAddressIn(podHost('10.1.2.3', 'a.b.svc'))).toBe('10.1.2.3');
  expect(podHost('fd00:1::', 'a.b.svc')).toBe('fd00-1--0.a.b.svc');
  expect(['a-1-2-3-0.a.b.svc', '10-1-2-3.a.example.com'].map(podAddressIn)).toEqual([null, null]);
});

it('restarts no pod to scale', () => {
  const hashFor = (replicas: number): string => cqlTemplateHash(clusterWith({ replicas, storage: { cql } }), cql);
  expect(hashFor(2)).toBe(hashFor(8));
});

// Both engines share builders. Another hash means that a new operator restarts all members.
it.each([
  ['Disabled', 'de472d2333bd8b65'],
  ['Required', '992a7c1372edd0d8'],
] as const)('keeps the template hash of 0e67bb42 for clusters with volumes (%s)', (mode, hash) => {
  const cluster = clusterWith({ security: { mode } });
  expect(templateHash(cluster)).toBe(hash);
});

it.each([
  ['Disabled', 'graveyar_db:0.9.0', true],
  ['Preferred', 'graveyar_db:0.10.1', true],
  ['Disabled', 'graveyar_db@sha256:00', true],
  ['Disabled', 'graveyar_db:0.8.0', false],
  ['Preferred', 'graveyar_db:v0.8.0@sha256:00', false],
  ['Required', 'graveyar_db:0.9.0', false],
] as const)('opens a store that remembers authentication, on both engines: %s, %s', (mode, reference, opens) => {
  const spec = { security: { mode }, image: { reference } };
  const pods = [
    podTemplate(clusterWith(spec), 'orders-1').spec,
    cqlDeployment(clusterWith({ ...spec, storage: { cql } }), cql).spec?.template.spec,
  ];
  const variable = 'GRAVEYAR_DISABLE_AUTHENTICATION';
  expect(pods.map((pod) => pod?.containers[0]?.env?.some(({ name }) => name === variable))).toEqual([opens, opens]);
});

it('restarts no pod only to open the store', () => {
  const cluster = clusterWith({ storage: { cql } });
  const applied = { shared: sharedObjects(cluster, false), claims: [], statefulSets: [] } as unknown as ClusterObjects;
  expect(applied.shared).not.toEqual(sharedObjects(cluster));
  expect(areCurrent(cluster, applied)).toBe(true);
  expect(areCurrent(clusterWith({ storage: { cql }, image: { reference: 'other' } }), applied)).toBe(false);
});
