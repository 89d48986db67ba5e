// Pods with `spec.backup` and `spec.bootstrap`: what the server and the init containers are given.
import { describe, expect, it } from 'vitest';
import type { GraveyarCluster } from '../../../../operator/api/graveyar-cluster.ts';
import { podStateOf } from '../../../../operator/observe/pod-state.ts';
import { observeStatefulSet } from '../../../../operator/observe/observe-stateful-set.ts';
import { cqlDeployment } from '../../../../operator/resources/cql-deployment.ts';
import { memberServiceAccount } from '../../../../operator/resources/member-account.ts';
import { memberStatefulSet } from '../../../../operator/resources/member-stateful-set.ts';
import { parseTarget } from '../../../../src/backup/targets/open-target.ts';
import { keptPasswordFile } from '../../../../src/server/access/admin-password.ts';
import { clusterWith, MINIMAL_CQL } from '../../../support/operator/cluster-specs.ts';
import { podOf, settingsOf, there } from '../../../support/operator/every-cluster.ts';

const MEMBER = 'orders-1';
const TARGET = 's3://backups/shop';
const PLACE = {
  target: TARGET,
  endpoint: 'https://[::1]:9000',
  region: 'eu-west-1',
  pathStyle: false,
  credentialsSecretName: 's3',
  encryptionSecretName: 'key',
  authoritySecretName: 'ca',
};
const security = { mode: 'Required' } as const;
const forking = (cluster: GraveyarCluster): GraveyarCluster => ({ ...cluster, status: { forkMember: MEMBER } });

/** The Secret and its key behind a path in a container. */
function secretAt({ spec }: ReturnType<typeof podOf>, container: string, path: string | null | undefined): string {
  const { volumeMounts } = there(
    [...spec.containers, ...(spec.initContainers ?? [])].find(({ name }) => name === container),
  );
  const mount = there(volumeMounts?.find(({ mountPath }) => path?.startsWith(`${mountPath}/`)));
  const { secret } = there(spec.volumes?.find(({ name }) => name === mount.name));
  return there(secret?.secretName) + there(path).slice(mount.mountPath.length);
}

describe('spec.backup', () => {
  it('gives the server its target, retention, key, credentials and authority', () => {
    const cluster = clusterWith({ backup: { ...PLACE, retention: '30d' } });
    const { archiveTo, archiveKeep, archiveKeyFile } = settingsOf(cluster, MEMBER);
    const { endpoint, region, pathStyle } = PLACE;
    expect(parseTarget(there(archiveTo))).toMatchObject({
      bucket: 'backups',
      prefix: 'shop/',
      endpoint,
      region,
      pathStyle,
    });
    expect(archiveKeep).toBe(30 * 86_400_000);
    const pod = podOf(cluster, MEMBER);
    const variable = (wanted: string) => pod.container.env?.find(({ name }) => name === wanted);
    expect(secretAt(pod, 'graveyar', archiveKeyFile)).toBe('key/key');
    expect(secretAt(pod, 'graveyar', variable('NODE_EXTRA_CA_CERTS')?.value)).toBe('ca/ca.crt');
    for (const key of ['AWS_ACCESS_KEY_ID', 'AWS_SECRET_ACCESS_KEY']) {
      expect(variable(key)?.valueFrom).toEqual({ secretKeyRef: { name: 's3', key, optional: true } });
    }
  });

  it("without a Secret uses the service account's role, and not the node's", () => {
    const annotations = { 'example.com/role': 'backups' };
    const cluster = clusterWith({ backup: { target: TARGET }, serviceAccount: { annotations } });
    expect(memberServiceAccount(cluster).metadata.annotations).toEqual(annotations);
    const variables = podOf(cluster, MEMBER).container.env?.filter(({ name }) => name.startsWith('AWS_'));
    expect(variables).toEqual([{ name: 'AWS_EC2_METADATA_DISABLED', value: 'true' }]);
    expect(settingsOf(cluster, MEMBER)).toMatchObject({ archiveTo: TARGET, archiveKeep: null, archiveKeyFile: null });
  });

  it('reaches the servers over a database', () => {
    const cluster = clusterWith({
      storage: { cql: MINIMAL_CQL },
      backup: { target: TARGET, encryptionSecretName: 'key' },
    });
    const spec = cqlDeployment(cluster, there(cluster.spec.storage.cql)).spec?.template.spec;
    expect(spec?.containers[0]?.args).toContain(`--archive-to=${TARGET}`);
    expect(spec?.containers[0]?.volumeMounts?.map(({ name }) => name)).toContain('backup-encryption');
    expect(spec?.volumes?.map(({ name }) => name)).toContain('backup-encryption');
  });

  it.each(['/backups', 's3://b/p?endpoint=http://h', 's3://b/../p', 's3://b/$(POD_NAME)'])('refuses %s', (bad) => {
    expect(() => clusterWith({ backup: { target: bad } })).toThrow(/spec\.backup\.target/);
  });
});

describe('spec.bootstrap', () => {
  const fromBackup = { target: TARGET, encryptionSecretName: 'old-key', time: '2026-03-01T09:14:00Z', lineage: 'a-1' };
  const cluster = clusterWith({ security, backup: PLACE, bootstrap: { fromBackup } });

  it('restores with its own key, whatever spec.backup has', () => {
    const pod = podOf(forking(cluster), MEMBER);
    const keyFile = '/etc/graveyar/restore-encryption/key';
    expect(pod.spec.initContainers?.[0]?.args).toEqual([
      ...['backup', 'restore', `--from=${TARGET}`, `--key-file=${keyFile}`, '--to-time=2026-03-01T09:14:00Z'],
      ...['--lineage=a-1', '--into=/data', '--name=orders-1', '--owner=shop/orders', '--if-empty'],
    ]);
    expect(secretAt(pod, 'restore', keyFile)).toBe('old-key/key');
  });

  it('answers Prometheus at the port of the server while it restores', () => {
    const { spec } = podOf(forking(cluster), MEMBER);
    expect(spec.initContainers?.[0]?.env).toContainEqual({ name: 'GRAVEYAR_RESTORE_METRICS', value: '[::]:4001' });
  });

  it.each([true, false])('salvages only if it is told to: %s', (salvage) => {
    const { spec } = podOf(forking(clusterWith({ bootstrap: { fromBackup: { target: TARGET, salvage } } })), MEMBER);
    expect(spec.initContainers?.[0]?.args?.includes('--salvage')).toBe(salvage);
  });

  it('leaves nothing in the pods once the cluster exists', () => {
    const existing = { ...cluster, status: { clusterId: 'c' } };
    expect(podOf(existing, MEMBER)).toEqual(podOf(clusterWith({ security, backup: PLACE }), MEMBER));
    const forks = (of: GraveyarCluster) => observeStatefulSet(existing, memberStatefulSet(of, MEMBER), null).forks;
    expect([forks(forking(cluster)), forks(existing)]).toEqual([true, undefined]);
  });

  it.each([{ fromBackup }, { fromVolumes: ['copy'] }])('leaves the password to the leader after %j', (bootstrap) => {
    const settings = settingsOf(forking(clusterWith({ security, bootstrap })), MEMBER);
    expect(keptPasswordFile(settings)).toBe('/etc/graveyar/admin/password');
  });

  it('reports the init container that fails, without its progress', () => {
    const initContainerStatuses = [
      { name: 'restore', state: { terminated: { exitCode: 2, message: '9 events restored  1/s\ntoo short' } } },
    ];
    const { error } = podStateOf({ spec: { nodeName: 'node' }, status: { initContainerStatuses } });
    expect(error).toBe('Ended (exit code 2): too short');
  });
});
