# Values of graveyar-db. README.md describes them; Helm validates them with values.schema.json.

fullnameOverride: ''
replicas: 3

image:
  repository: graveyar_db
  tag: ''
  digest: ''
  pullPolicy: IfNotPresent
  pullSecrets: []

storage:
  size: 10Gi
  # sizeMax: 500Gi
  # storageClassName: fast
  whenDeleted: Retain
  whenQuarantined: Replace
  # A ScyllaDB or Cassandra database instead of volumes:
  # cql: { contactPoints: ['cassandra.db.svc:9042'], datacenter: dc1, keyspace: graveyar }

autoscaling:
  enabled: false
  minReplicas: 2
  maxReplicas: 10
  cpuPercent: 80

# bootstrap: { fromVolumes: [copy-of-data-shop-1-0] }
# bootstrap: { fromBackup: { target: 's3://backups/shop', region: eu-west-1, time: '2026-03-01T09:14:00Z' } }

# hibernate: true

# peerDomain: east.example.com
# At the primary:
# standbyHost: shop-0-0.west.example.com
# At the standby:
# standby: { primaryDomain: east.example.com }

# backup: { target: 's3://backups/shop', region: eu-west-1, credentialsSecretName: s3, retention: 30d }
# serviceAccount: { annotations: { eks.amazonaws.com/role-arn: 'arn:aws:iam::123456789012:role/backups' } }

resources:
  requests:
    cpu: 250m
    memory: 512Mi
  limits:
    memory: 1Gi

security:
  mode: Required
  hosts: []

# Each user gets a Secret of the same name:
# users: [{ name: my-app, grants: [{ actions: [read, append], streams: 'orders-*' }] }]
users: []

# The namespaces that may create a GraveyarUser for this cluster, with their maximum grants:
# access: [{ namespaces: [billing], grants: [{ actions: [read, append], streams: 'invoices-*' }] }]

# client: { secretName: store-client-tls }
# peers: { secretName: store-peers-tls }
tls: {}

certManager:
  issuer:
    name: ''
    kind: Issuer
    group: cert-manager.io

# nodeSelector, affinity, tolerations, topologySpreadConstraints, priorityClassName
scheduling: {}

settings:
  electionTimeoutMillis: 1000
  heartbeatIntervalMillis: 100
  logLevel: info
  logSize: 64Mi
  segmentSize: 64Mi
  gracePeriodSeconds: 10
  # reclaimRate: 32Mi
  # diskReserve: 1Gi

# Any setting of the server:
# config: { audit: appends, userAppendRate: 1000, jwtIssuer: 'https://login.example.com', jwtAudience: store }
# env, envFrom, volumes and volumeMounts are as in a pod.

service:
  type: ClusterIP
  annotations: {}
  # loadBalancerSourceRanges: [192.0.2.0/24]
  # rw: { type: LoadBalancer }

pod:
  labels: {}
  annotations: {}

paused: false
annotations: {}
labels: {}

serviceMonitor:
  enabled: false
  interval: ''
  labels: {}

alerts:
  enabled: false
  labels: {}
  manualUrl: ''

dashboard:
  enabled: false
  labels:
    grafana_dashboard: '1'

networkPolicy:
  enabled: true
  clients: []
  metrics: []
  egress: []

verifier:
  enabled: false
  rate: 10
  maxPauseSeconds: 15

test:
  enabled: true
  secretName: ''
