/**
 * The Deployment of a cluster over a CQL database. Its servers have no data and no votes, so
 * Kubernetes scales and updates them by itself. A new pod is ready before an old one stops. Its
 * pods have no leader label and no rights, because a Role cannot be limited to random names. So
 * appends usually take one more hop, and an update may change the leader once for each pod.
 */
import type { V1Container, V1Deployment, V1EnvVar } from '@kubernetes/client-node';
import type { CqlStorage } from '../api/cql-storage.ts';
import type { GraveyarCluster } from '../api/graveyar-cluster.ts';
import { inherit } from './additions/inherited-metadata.ts';
import { withAdditions } from './additions/pod-additions.ts';
import { ownedMetadata } from './built-object.ts';
import type { Built, Plain } from './built-object.ts';
import { withOpenStore } from './disable-authentication.ts';
import { ALL_INTERFACES, MOUNT, securityFlags, serverContainer, tlsFlags } from './member-container.ts';
import type { Flag } from './member-container.ts';
import { clusterSelector, peersDomain, PORTS, TEMPLATE_HASH_ANNOTATION } from './names.ts';
import { podMetadata, serverPodSpec } from './pod-template.ts';
import type { PodTemplate } from './pod-template.ts';
import { SECRET_MODE } from './security.ts';
import { hashOf } from './template-hash.ts';

/** How long Kubernetes nodes may still send new connections to a pod that is terminating. */
const ENDPOINT_LAG_SECONDS = 3;
const SECRETS = '/etc/graveyar';

/** The Deployment, with the name of the cluster. For `opensStore`, see {@link withOpenStore}. */
export function cqlDeployment(cluster: GraveyarCluster, cql: CqlStorage, opensStore = true): Built<V1Deployment> {
  const { name } = cluster.metadata;
  const { metadata, spec } = unhashedTemplate(cluster, cql);
  const annotations = { ...metadata.annotations, [TEMPLATE_HASH_ANNOTATION]: cqlTemplateHash(cluster, cql) };
  return {
    apiVersion: 'apps/v1',
    kind: 'Deployment',
    metadata: ownedMetadata(cluster.metadata, name),
    spec: {
      replicas: cluster.spec.hibernate === true ? 0 : cluster.spec.replicas,
      selector: { matchLabels: clusterSelector(name) },
      revisionHistoryLimit: 1,
      strategy: { type: 'RollingUpdate', rollingUpdate: { maxSurge: 1, maxUnavailable: 0 } },
      template: inherit(cluster, {
        metadata: { ...metadata, annotations },
        spec: opensStore ? withOpenStore(cluster, spec) : spec,
      }),
    },
  };
}

/** The template hash for the current spec. */
export function cqlTemplateHash(cluster: GraveyarCluster, cql: CqlStorage): string {
  return hashOf(unhashedTemplate(cluster, cql));
}

function unhashedTemplate(cluster: GraveyarCluster, cql: CqlStorage): PodTemplate {
  const { volumes = [], terminationGracePeriodSeconds = 0, ...spec } = serverPodSpec(cluster, container(cluster, cql));
  // Only these keys: the database's CA Secret often also holds the private key.
  const secrets = secretFiles(cql).map(({ name, secretName, key }) => ({
    name,
    secret: { secretName, defaultMode: SECRET_MODE, items: [{ key, path: key }] },
  }));
  return {
    metadata: podMetadata(cluster),
    spec: withAdditions(cluster, {
      ...spec,
      automountServiceAccountToken: false,
      terminationGracePeriodSeconds: terminationGracePeriodSeconds + ENDPOINT_LAG_SECONDS,
      volumes: [...volumes, ...secrets],
    }),
  };
}

function container(cluster: GraveyarCluster, cql: CqlStorage): Plain<V1Container> {
  const { env = [], volumeMounts = [], ...common } = serverContainer(cluster, flags(cluster, cql));
  const { credentialsSecretName: name } = cql;
  const user: Plain<V1EnvVar>[] =
    name === undefined
      ? []
      : [{ name: 'GRAVEYAR_CQL_USERNAME', valueFrom: { secretKeyRef: { name, key: 'username' } } }];
  const mounts = secretFiles(cql).map((file) => ({
    name: file.name,
    mountPath: `${SECRETS}/${file.name}`,
    readOnly: true,
  }));
  return {
    ...common,
    env: [
      ...env,
      { name: 'POD_IP', valueFrom: { fieldRef: { apiVersion: 'v1', fieldPath: 'status.podIP' } } },
      ...user,
    ],
    lifecycle: { preStop: { sleep: { seconds: ENDPOINT_LAG_SECONDS } } },
    volumeMounts: [...volumeMounts, ...mounts],
  };
}

function flags(cluster: GraveyarCluster, cql: CqlStorage): Flag[] {
  const { name, namespace } = cluster.metadata;
  const { settings } = cluster.spec;
  const unsynced: Flag[] = cql.acceptUnsynced === true ? [['--cql-accept-unsynced', null]] : [];
  const timeout: Flag[] = cql.timeoutMillis === undefined ? [] : [['--cql-timeout', `${cql.timeoutMillis}ms`]];
  return [
    ['--name', '$(POD_NAME)'],
    ['--storage', 'cql'],
    // This directory holds no data, but `graveyar users reset-admin` needs a directory that can be
    // written.
    ['--data-directory', MOUNT.scratch],
    ['--cql-contact-points', cql.contactPoints.join(',')],
    ['--cql-datacenter', cql.datacenter],
    ['--cql-keyspace', cql.keyspace],
    ['--cql-consistency', cql.consistency === 'Quorum' ? 'quorum' : 'local-quorum'],
    ...timeout,
    ...unsynced,
    ...secretFiles(cql).map((file): Flag => [file.flag, `${SECRETS}/${file.name}/${file.key}`]),
    ['--host', ALL_INTERFACES],
    ['--port', PORTS.grpc],
    ['--metrics-host', ALL_INTERFACES],
    ['--metrics-port', PORTS.metrics],
    ['--advertise-client', `${peersDomain(name, namespace)}:${PORTS.grpc}`],
    ['--kubernetes-pod-ip', '$(POD_IP)'],
    ['--election-timeout', `${settings.electionTimeoutMillis}ms`],
    ['--heartbeat-interval', `${settings.heartbeatIntervalMillis}ms`],
    ['--log-level', settings.logLevel],
    ['--log-format', 'json'],
    ['--grace-period', `${settings.gracePeriodSeconds}s`],
    ...(settings.workers === undefined ? [] : [['--workers', settings.workers] satisfies Flag]),
    ...tlsFlags(cluster),
    ...securityFlags(cluster),
  ];
}

function secretFiles(cql: CqlStorage): Record<'name' | 'secretName' | 'key' | 'flag', string>[] {
  return [
    { name: 'cql-credentials', secretName: cql.credentialsSecretName, key: 'password', flag: '--cql-password-file' },
    { name: 'cql-authority', secretName: cql.authoritySecretName, key: 'ca.crt', flag: '--cql-tls-authority' },
  ].flatMap(({ secretName, ...file }) => (secretName === undefined ? [] : [{ ...file, secretName }]));
}
