/**
 * The container of a member: the flags of `graveyar serve`, the mounted Secrets, and the probes.
 *
 * Readiness means that the member serves, liveness that the process works. Neither depends on a
 * quorum, so losing it restarts no pod.
 */
import type { V1Container, V1ContainerPort, V1EnvVar, V1Probe } from '@kubernetes/client-node';
import type { GraveyarCluster } from '../api/graveyar-cluster.ts';
import { archiveAccess } from './archive-access.ts';
import type { Plain } from './built-object.ts';
import { isSecured, secretNames, tlsOf } from './security.ts';
import { clientAddress, CONTAINER, DATA_VOLUME, peerAddress, PORTS } from './names.ts';
import { authorityFile, trustBundles } from './trust-bundles.ts';

/** Names of the volumes besides the data volume. */
export const VOLUME = {
  scratch: 'tmp',
  clientTls: 'client-tls',
  clientAuthority: 'client-authority',
  peerTls: 'peer-tls',
  admin: 'admin',
  operator: 'operator',
} as const;

export const MOUNT = {
  data: '/data',
  scratch: '/tmp',
  clientTls: '/etc/graveyar/client-tls',
  clientAuthority: '/etc/graveyar/client-authority',
  peerTls: '/etc/graveyar/peer-tls',
  admin: '/etc/graveyar/admin',
  operator: '/etc/graveyar/operator',
} as const;

/** All addresses of the pod, IPv4 and IPv6. */
export const ALL_INTERFACES = '::';

/** What the restricted Pod Security Standard requires of a container. */
export const RESTRICTED = {
  allowPrivilegeEscalation: false,
  capabilities: { drop: ['ALL'] },
  privileged: false,
  readOnlyRootFilesystem: true,
  runAsNonRoot: true,
};

/** A flag and its value. The value is null for a flag that takes no value. */
export type Flag = [string, string | number | null];

export function memberContainer(cluster: GraveyarCluster, member: string): Plain<V1Container> {
  const container = serverContainer(cluster, flags(cluster, member));
  return {
    ...container,
    ports: [...(container.ports ?? []), containerPort('peers')],
    volumeMounts: [{ name: DATA_VOLUME, mountPath: MOUNT.data }, ...mounts(cluster)],
  };
}

function containerPort(name: keyof typeof PORTS): Plain<V1ContainerPort> {
  return { name, containerPort: PORTS[name], protocol: 'TCP' };
}

/** What the containers of both engines have in common. */
export function serverContainer(cluster: GraveyarCluster, given: readonly Flag[]): Plain<V1Container> {
  const { image, resources } = cluster.spec;
  return {
    name: CONTAINER,
    image: image.reference,
    imagePullPolicy: image.pullPolicy,
    args: [
      'serve',
      ...[...given, ...archiveFlags(cluster)].map(([name, value]) => (value === null ? name : `${name}=${value}`)),
    ],
    env: [
      { name: 'POD_NAME', valueFrom: { fieldRef: { apiVersion: 'v1', fieldPath: 'metadata.name' } } },
      ...clientVariables(cluster),
      ...(archiveAccess('backup', cluster.spec.backup)?.env ?? []),
    ],
    ports: [containerPort('grpc'), containerPort('metrics')],
    ...probes(),
    ...(Object.keys(resources).length === 0 ? {} : { resources: textResources(resources) }),
    securityContext: RESTRICTED,
    terminationMessagePolicy: 'FallbackToLogsOnError',
    volumeMounts: mounts(cluster),
  };
}

/**
 * Who runs the members. A copy of a volume under another GraveyarCluster must not start as a member
 * of this one.
 */
export function ownerOf({ metadata: { name, namespace } }: GraveyarCluster): string {
  return `${namespace}/${name}`;
}

function flags(cluster: GraveyarCluster, member: string): Flag[] {
  const { name, namespace } = cluster.metadata;
  const { settings } = cluster.spec;
  return [
    ['--name', member],
    ['--owner', ownerOf(cluster)],
    ['--data-directory', MOUNT.data],
    ['--host', ALL_INTERFACES],
    ['--port', PORTS.grpc],
    ['--metrics-host', ALL_INTERFACES],
    ['--metrics-port', PORTS.metrics],
    ['--peer-host', ALL_INTERFACES],
    ['--peer-port', PORTS.peers],
    ['--advertise-peer', peerAddress(cluster, member)],
    ['--advertise-client', clientAddress(name, namespace, member)],
    ['--wait-for-cluster', null],
    ['--kubernetes-pod', '$(POD_NAME)'],
    ['--election-timeout', `${settings.electionTimeoutMillis}ms`],
    ['--heartbeat-interval', `${settings.heartbeatIntervalMillis}ms`],
    ['--log-level', settings.logLevel],
    ['--log-format', 'json'],
    ['--log-size', `${settings.logSize}B`],
    ['--segment-size', `${settings.segmentSize}B`],
    ['--grace-period', `${settings.gracePeriodSeconds}s`],
    ...(settings.reclaimRate === undefined ? [] : [sizeFlag('--reclaim-rate', settings.reclaimRate)]),
    ...(settings.diskReserve === undefined ? [] : [sizeFlag('--disk-reserve', settings.diskReserve)]),
    ...(settings.workers === undefined ? [] : [['--workers', settings.workers] satisfies [string, number]]),
    ...tlsFlags(cluster),
    ...securityFlags(cluster),
  ];
}

function archiveFlags({ spec: { backup } }: GraveyarCluster): Flag[] {
  const access = archiveAccess('backup', backup);
  const all = {
    '--archive-to': access?.url,
    '--archive-key-file': access?.keyFile,
    '--archive-keep': backup?.retention,
  };
  return Object.entries(all).flatMap(([flag, value]): Flag[] => (typeof value === 'string' ? [[flag, value]] : []));
}

/** The server expects sizes such as 32MiB or 0B. */
function sizeFlag(flag: string, quantity: string): [string, string] {
  return [flag, `${quantity}B`];
}

/** Only the spec can allow a member to run without TLS or authentication. */
export function securityFlags(cluster: GraveyarCluster): [string, string | null][] {
  if (!isSecured(cluster)) return [['--insecure', null]];
  const switches = cluster.spec.security.mode === 'Preferred' ? ['--tls-optional', '--insecure'] : ['--authentication'];
  return [
    ...switches.map((flag): [string, null] => [flag, null]),
    ['--admin-password-file', `${MOUNT.admin}/password`],
    ['--operator-token-file', `${MOUNT.operator}/token`],
  ];
}

/** Let `kubectl exec` run commands such as `graveyar cluster status`. The server ignores them. */
function clientVariables(cluster: GraveyarCluster): Plain<V1EnvVar>[] {
  if (!isSecured(cluster)) return [];
  const name = secretNames(cluster.metadata.name).operator;
  return [
    { name: 'GRAVEYAR_CLIENT_TLS_CA', value: `${MOUNT.clientTls}/ca.crt` },
    { name: 'GRAVEYAR_TOKEN', valueFrom: { secretKeyRef: { name, key: 'token' } } },
  ];
}

/** The flags for the mounted certificates. */
export function tlsFlags(cluster: GraveyarCluster): [string, string][] {
  const tls = tlsOf(cluster);
  const client: [string, string][] = [
    ['--tls-certificate', `${MOUNT.clientTls}/tls.crt`],
    ['--tls-key', `${MOUNT.clientTls}/tls.key`],
    ['--tls-authority', authorityFile(cluster, 'client', MOUNT.clientTls)],
  ];
  const peers: [string, string][] = [
    ['--peer-tls-certificate', `${MOUNT.peerTls}/tls.crt`],
    ['--peer-tls-key', `${MOUNT.peerTls}/tls.key`],
    ['--peer-tls-authority', authorityFile(cluster, 'peers', MOUNT.peerTls)],
  ];
  return [
    ...(tls.client === undefined ? [] : client),
    ...(tls.client?.clientAuthoritySecretName === undefined
      ? []
      : [
          ['--tls-client-authority', authorityFile(cluster, 'clientAuthority', MOUNT.clientAuthority)] as [
            string,
            string,
          ],
        ]),
    ...(tls.peers === undefined ? [] : peers),
  ];
}

type Mounts = NonNullable<Plain<V1Container>['volumeMounts']>;

function mounts(cluster: GraveyarCluster): Mounts {
  const { client, peers } = tlsOf(cluster);
  const secret = (name: Exclude<keyof typeof VOLUME, 'scratch'>, isMounted: boolean): Mounts =>
    isMounted ? [{ name: VOLUME[name], mountPath: MOUNT[name], readOnly: true }] : [];
  return [
    { name: VOLUME.scratch, mountPath: MOUNT.scratch },
    ...secret('clientTls', client !== undefined),
    ...secret('clientAuthority', client?.clientAuthoritySecretName !== undefined),
    ...secret('peerTls', peers !== undefined),
    ...secret('admin', isSecured(cluster)),
    ...secret('operator', isSecured(cluster)),
    ...trustBundles(cluster).mounts,
    ...(archiveAccess('backup', cluster.spec.backup)?.mounts ?? []),
  ];
}

/**
 * Liveness tolerates long delays: restarting a member because its disk is busy would only add load.
 */
function probes(): Record<'startupProbe' | 'livenessProbe' | 'readinessProbe', Plain<V1Probe>> {
  const get = (path: string): Pick<Plain<V1Probe>, 'httpGet'> => ({
    httpGet: { path, port: 'metrics', scheme: 'HTTP' },
  });
  const always = { successThreshold: 1 };
  return {
    startupProbe: { ...get('/livez'), ...always, periodSeconds: 1, timeoutSeconds: 5, failureThreshold: 120 },
    livenessProbe: { ...get('/livez'), ...always, periodSeconds: 10, timeoutSeconds: 5, failureThreshold: 6 },
    readinessProbe: { ...get('/readyz'), ...always, periodSeconds: 2, timeoutSeconds: 2, failureThreshold: 2 },
  };
}

/** Quantities as strings, so that `2` and `"2"` give the same template. */
export function textResources(
  resources: GraveyarCluster['spec']['resources'],
): NonNullable<Plain<V1Container>['resources']> {
  const texts = (amounts: Record<string, string | number>): Record<string, string> =>
    Object.fromEntries(Object.entries(amounts).map(([name, amount]) => [name, String(amount)]));
  const { requests, limits } = resources;
  return {
    ...(requests === undefined ? {} : { requests: texts(requests) }),
    ...(limits === undefined ? {} : { limits: texts(limits) }),
  };
}
