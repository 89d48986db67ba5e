/**
 * Values that turn on every feature of both charts.
 */
import type { ClusterSpecInput } from '../../../operator/api/cluster-spec.ts';

const scheduling = {
  nodeSelector: { disk: 'fast' },
  affinity: {
    nodeAffinity: {
      requiredDuringSchedulingIgnoredDuringExecution: {
        nodeSelectorTerms: [{ matchExpressions: [{ key: 'zone', operator: 'Exists' as const }] }],
      },
    },
  },
  tolerations: [{ key: 'dedicated', operator: 'Exists' as const }],
  priorityClassName: 'system-cluster-critical',
};

const monitoring = {
  serviceMonitor: { enabled: true, interval: '15s', labels: { prometheus: 'main' } },
  networkPolicy: { enabled: true, metrics: [{ namespaceSelector: { matchLabels: { team: 'watch' } } }] },
};

/** The spec in the values of `graveyar-db`. */
export const FULL_SPEC: Omit<ClusterSpecInput, 'image'> = {
  replicas: 5,
  storage: {
    size: '20Gi',
    sizeMax: '200Gi',
    storageClassName: 'fast',
    whenDeleted: 'Delete',
    whenQuarantined: 'Keep',
    claimTemplate: {
      labels: { backup: 'daily' },
      accessModes: ['ReadWriteOncePod'],
      volumeAttributesClassName: 'gold',
    },
  },
  bootstrap: { fromVolumes: ['copy-1', 'copy-2'] },
  backup: {
    target: 's3://backups/shop',
    endpoint: 'https://s3.example:9000',
    region: 'eu-west-1',
    pathStyle: false,
    credentialsSecretName: 's3',
    encryptionSecretName: 'backup-key',
    authoritySecretName: 's3-authority',
    retention: '30d',
  },
  serviceAccount: { annotations: { 'example.com/role': 'backups' } },
  resources: { requests: { cpu: 2, memory: '4Gi' }, limits: { memory: '4Gi' } },
  security: { mode: 'Required', hosts: ['db.example', '10.0.0.1'] },
  tls: { client: { secretName: 'store-client' }, peers: { secretName: 'store-peers' } },
  scheduling: {
    ...scheduling,
    topologySpreadConstraints: [
      { maxSkew: 1, topologyKey: 'kubernetes.io/hostname', whenUnsatisfiable: 'DoNotSchedule' },
    ],
  },
  settings: {
    electionTimeoutMillis: 2000,
    heartbeatIntervalMillis: 200,
    logLevel: 'debug',
    logSize: '1Gi',
    segmentSize: '128Mi',
    reclaimRate: '16Mi',
    diskReserve: '2Gi',
    workers: 2,
    gracePeriodSeconds: 30,
  },
  config: { audit: 'appends', kurrentPort: '2113' },
  env: [{ name: 'ZONE', valueFrom: { configMapKeyRef: { name: 'site', key: 'zone' } } }],
  envFrom: [{ secretRef: { name: 'cloud' } }],
  volumes: [{ name: 'login', projected: { sources: [{ serviceAccountToken: { path: 'token' } }] } }],
  volumeMounts: [{ name: 'login', mountPath: '/etc/login', readOnly: true }],
  service: {
    type: 'LoadBalancer',
    annotations: { 'example.com/internal': 'true' },
    loadBalancerSourceRanges: ['192.0.2.0/24'],
    externalTrafficPolicy: 'Local',
    ipFamilyPolicy: 'PreferDualStack',
    r: { type: 'ClusterIP' },
  },
  pod: {
    labels: { team: 'shop', 'app.kubernetes.io/part-of': 'shop' },
    annotations: { 'example.com/note': 'here' },
    platformIds: true,
    securityContext: { supplementalGroups: [1000] },
  },
  inheritedMetadata: { labels: { 'example.com/cost-centre': '17' } },
  clusterDomain: 'corp.example',
};

/** Values of `graveyar-db`. */
export const FULL_CLUSTER_VALUES = {
  ...FULL_SPEC,
  ...monitoring,
  networkPolicy: { ...monitoring.networkPolicy, clients: [{ podSelector: { matchLabels: { app: 'shop' } } }] },
  fullnameOverride: 'orders',
  image: {
    repository: 'images.example/graveyar',
    tag: '2.0.0',
    digest: `sha256:${'a'.repeat(64)}`,
    pullPolicy: 'Always',
    pullSecrets: [{ name: 'pull' }],
  },
  paused: true,
  annotations: { 'example.com/owner': 'shop' },
  labels: { team: 'shop' },
};

/** Values of `graveyar-db-operator`. */
export const FULL_OPERATOR_VALUES = {
  ...monitoring,
  ...scheduling,
  fullnameOverride: 'keeper',
  image: {
    repository: 'images.example/graveyar',
    tag: '2.0.0',
    digest: `sha256:${'b'.repeat(64)}`,
    pullPolicy: 'Always',
    pullSecrets: [{ name: 'pull' }],
  },
  replicas: 2,
  watchNamespaces: ['shop', 'stage'],
  logLevel: 'debug',
  rbac: { create: true, secrets: true },
  serviceAccount: { create: true, name: 'keeper-account', annotations: { 'example.com/role': 'keeper' } },
  podAnnotations: { 'example.com/note': 'here' },
  podLabels: { team: 'shop' },
  resources: { limits: { memory: '1Gi' } },
};

/** The values that make a new release a standby. */
export const STANDBY_VALUES = {
  peerDomain: 'west.example.com',
  standby: { primaryDomain: 'east.example.com' },
  networkPolicy: { otherSite: [{ ipBlock: { cidr: '10.1.0.0/16' } }] },
};
