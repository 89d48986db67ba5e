/**
 * Every setting of a server, in one table. `--help`, the environment variables, the configuration
 * file and `--print-config` are derived from it.
 */
import {
  addressListSetting,
  destinationListSetting,
  hostListSetting,
  memberListSetting,
  optionalAddressSetting,
  subnetListSetting,
} from './address-setting.ts';
import { roleMapSetting } from './role-map-setting.ts';
import {
  durationSetting,
  integerOrAutoSetting,
  integerSetting,
  optionalDurationSetting,
  optionalIntegerSetting,
  optionalSizeSetting,
  optionalTextSetting,
  sizeSetting,
  switchSetting,
  textSetting,
  wordSetting,
} from './setting.ts';
import type { Setting } from './setting.ts';
import { GiB, KiB, MiB } from '../../lib/sizes.ts';

const SECOND = 1000;
/**
 * Must equal the levels of the `Logger` interface: the composition root does not compile otherwise.
 */
const LOG_LEVELS = ['silent', 'fatal', 'error', 'warn', 'info', 'debug'] as const;
const PORTS = { min: 0, max: 65_535 };
/** This list must match `src/security/audit/audit.ts`, or the server does not compile. */
const AUDIT_SCOPES = ['administration', 'appends', 'everything'] as const;

/** In the order of `--help`. */
export const settings = {
  dataDirectory: textSetting('directory that holds the data; created if missing', '<path>', './data'),
  host: textSetting('address to listen on for clients; :: means all interfaces', '<address>', '127.0.0.1'),
  port: integerSetting('port to listen on for clients; 0 picks a free one', PORTS, 4000),
  kurrentPort: optionalIntegerSetting(
    'a second port for clients, which serves the same APIs as --port; KurrentDB and EventStoreDB SDKs expect 2113',
    { ...PORTS, min: 1 },
  ),
  kurrentOmitCaughtUp: switchSetting(
    'leave the message CaughtUp out of subscriptions, for EventStoreDB SDKs that fail at it: Go before 3.2.1 and Java before 5.0.0',
  ),
  name: textSetting('name of this member, unique in its cluster', '<name>', 'node-1'),
  owner: optionalTextSetting(
    'who runs this member, for example a namespace; the data directory records its first owner and refuses any other, so that a copied directory does not start by mistake',
    '<text>',
  ),
  storage: wordSetting(
    'where to keep the data: rocksdb uses --data-directory, and cql uses a ScyllaDB or Cassandra database; servers that share a database serve the same store',
    ['rocksdb', 'cql'],
    'rocksdb',
  ),
  cqlContactPoints: addressListSetting(
    'addresses of some database servers, as host:port,…; needs --storage cql; repeatable',
    9042,
  ),
  cqlKeyspace: optionalTextSetting(
    'keyspace that holds the tables of the store; "graveyar cql init" creates them',
    '<name>',
  ),
  cqlDatacenter: optionalTextSetting('the data centre of the database that is near this server', '<name>'),
  cqlConsistency: wordSetting(
    'consistency level: quorum waits for a majority of all replicas; local-quorum waits for a majority in --cql-datacenter, which is faster, but safe only if all servers name the same data centre',
    ['quorum', 'local-quorum'],
    'quorum',
  ),
  cqlUsername: optionalTextSetting('database user', '<name>'),
  cqlPassword: {
    ...optionalTextSetting('password of the database user', '<text>'),
    secret: true,
    flagless: true,
  },
  cqlPasswordFile: optionalTextSetting(
    'file with the password of the database user; or set GRAVEYAR_CQL_PASSWORD',
    '<path>',
  ),
  cqlTlsAuthority: optionalTextSetting(
    "PEM file with the CA of the database's certificates; enables TLS to the database",
    '<path>',
  ),
  cqlTimeout: durationSetting('timeout for requests to a database server', { min: 100, max: 60 * SECOND }, '5s'),
  cqlAcceptUnsynced: switchSetting(
    'use a database that may acknowledge writes before they are on disk; a power failure can then lose events and damage the store',
  ),
  cqlAcceptOldScylla: switchSetting('use a ScyllaDB before 2025.1.2, in which deleted rows can return'),
  initialMembers: memberListSetting(
    'all members of a new cluster, including this one, as a=host:port,b=host:port,…; repeatable',
  ),
  join: addressListSetting(
    'join the cluster of the members at these peer addresses, given as host:port,…; repeatable',
    4002,
  ),
  joinToken: {
    ...optionalTextSetting('token from "graveyar cluster invite", which lets one new member join a cluster', '<token>'),
    secret: true,
    flagless: true,
  },
  joinTokenFile: optionalTextSetting(
    'file with a token from "graveyar cluster invite", which lets one new member join a cluster; or set GRAVEYAR_JOIN_TOKEN',
    '<path>',
  ),
  heal: wordSetting(
    'what a quarantined member does: with ask, it waits for "graveyar cluster rejoin"; with rejoin, it discards its data and copies the data of the other members; members rejoin one at a time',
    ['ask', 'rejoin'],
    'ask',
  ),
  waitForCluster: switchSetting(
    'with an empty data directory, wait until this member is bootstrapped or added to a cluster (graveyar cluster bootstrap, add-learner)',
  ),
  peerHost: optionalTextSetting(
    'address to listen on for other members; if not set, the address of --host',
    '<address>',
  ),
  peerPort: optionalIntegerSetting(
    'port to listen on for other members; the server opens it only with this setting, --initial-members, --join or --wait-for-cluster; if not set, the port in --initial-members, or else 4002',
    PORTS,
  ),
  advertisePeer: optionalAddressSetting(
    'address at which other members reach this member, if it differs from --peer-host and --peer-port',
  ),
  advertiseClient: optionalAddressSetting(
    'address at which clients reach this member, if it differs from --host and --port; with --host ::, the default is the host of --advertise-peer',
  ),
  electionTimeout: durationSetting(
    'how long members wait for a silent leader before they start an election, rounded to whole heartbeat intervals; must be equal on all members',
    { min: 100, max: 60 * SECOND },
    '1s',
  ),
  heartbeatInterval: durationSetting(
    'how often the leader sends heartbeats; must be equal on all members',
    { min: 10, max: 10 * SECOND },
    '100ms',
  ),
  leaderPriority: integerSetting(
    'a leader hands over to a healthy voter whose priority is higher than its own; any voter still leads when it must',
    { min: -(2 ** 31), max: 2 ** 31 - 1 },
    0,
  ),
  maxClockStep: durationSetting(
    'largest forward jump of the clock that event times follow at once; after a larger jump, event times follow the clock 15 minutes after the next append, unless it jumps that far again',
    { min: SECOND, max: 366 * 24 * 3600 * SECOND },
    '720h',
  ),
  awaitImport: switchSetting(
    "let a new store import events with their original times even if it has users or backups: the store's own events get the time of the event before them, until an application first writes; set it on all members from their first start",
  ),
  metricsHost: textSetting('address to listen on for --metrics-port', '<address>', '127.0.0.1'),
  metricsPort: integerSetting(
    'port to listen on for /metrics, /livez and /readyz; without --web-port, it also serves the web page and the HTTP API; 0 picks a free port',
    PORTS,
    4001,
  ),
  web: wordSetting(
    'who can reach the web page and the HTTP API: on allows other machines too, at the address of --host; loopback allows only this machine and port forwarding; off allows nobody; auto means loopback in a pod of the operator, and on elsewhere',
    ['auto', 'on', 'loopback', 'off'],
    'auto',
  ),
  webPort: optionalIntegerSetting(
    'serve the web page and the HTTP API on this port of --host, so that the metrics port serves no events; 0 picks a free port',
    PORTS,
  ),
  webHosts: hostListSetting(
    'more host names under which browsers may open the web page, as name,name,…; needed behind a proxy or without authentication; repeatable',
  ),
  trustedProxies: subnetListSetting(
    "addresses or subnets of the proxies whose header X-Forwarded-For names the client, over HTTP and gRPC; the audit and the delay after wrong passwords then use the client's address; repeatable",
  ),
  storeName: optionalTextSetting(
    'name that the web page shows for this store, also before the sign-in, for example "shop production"; without it, the page shows --owner, or else its own address',
    '<text>',
  ),
  logLevel: wordSetting('lowest level to log; audit lines are always logged', LOG_LEVELS, 'info'),
  logFormat: wordSetting(
    'format of the log: json, pretty or auto; auto means pretty on a terminal, and json elsewhere',
    ['auto', 'json', 'pretty'],
    'auto',
  ),
  gracePeriod: durationSetting(
    'how long a shutdown may take to finish the calls in progress',
    { min: 0, max: 3600 * SECOND },
    '10s',
  ),
  segmentSize: sizeSetting('size of one segment file of the Raft log', { min: 1 * MiB, max: 1 * GiB }, '64MiB'),
  logSize: sizeSetting(
    'how large the Raft log may grow before it is compacted; this limits the time that a restart takes',
    { min: 1 * MiB, max: 64 * GiB },
    '64MiB',
  ),
  reclaimRate: sizeSetting(
    'how many bytes per second the server may read and write to free the disk space of removed events; 0 pauses this work, but erasures continue',
    { min: 0, max: 64 * GiB },
    '32MiB',
  ),
  diskReserve: optionalSizeSetting(
    'the server refuses appends when less disk space than this is free, so that deletions and maintenance still work; if not set, 1GiB on a disk of 10GiB or more, and up to half of a smaller disk',
    { min: 0, max: 1024 * GiB },
  ),
  archiveTo: optionalTextSetting(
    'back up continuously to a directory that all members share, to s3://bucket/prefix or to azure://account/container/prefix; add ?endpoint=URL for another provider; must be equal on all members',
    '<target>',
  ),
  archiveKeyFile: optionalTextSetting('file with the key that encrypts the archive (openssl rand -hex 32)', '<path>'),
  archiveKeep: optionalDurationSetting(
    'how far back in time the archive can restore; events that were deleted before that time leave the archive; if not set, there is no limit; must be equal on all members',
    { min: 10 * SECOND, max: 36_500 * 24 * 3600 * SECOND },
  ),
  webhookAllow: destinationListSetting(
    'where webhooks may connect, as names, *.domains, addresses or subnets with optional ports; a name allows only public addresses, unless it ends in .svc; if not set, webhooks are off; repeatable',
  ),
  webhookKeyFile: optionalTextSetting(
    'file with the key that encrypts the secrets of webhooks (openssl rand -hex 32); must be equal on all members',
    '<path>',
  ),
  memoryLimit: optionalSizeSetting(
    "how much memory the server may use; if not set, the container's limit or the machine's memory",
    { min: 256 * MiB, max: 1024 * GiB },
  ),
  eventCacheSize: optionalSizeSetting(
    'memory for the cache of events; if not set, what the other parts leave of the memory limit or do not use at the moment, or at most 128MiB without a limit',
    { min: 64 * KiB, max: 512 * GiB },
  ),
  bundles: wordSetting(
    'whether the member keeps compressed copies of streams on its disk, which make loads faster; with off, it deletes them; the CQL engine has none',
    ['on', 'off'],
    'on',
  ),
  workers: integerOrAutoSetting(
    'number of threads that serve client connections; with 0, the main thread serves them; auto means the number of available cores minus 2, but at most 4, and at most one for each 768MiB of memory',
    { min: 0, max: 64 },
    0,
  ),
  tlsDirectory: optionalTextSetting(
    'directory with ca.crt, tls.crt and tls.key (graveyar certs create), for clients and members; the other TLS settings override it',
    '<path>',
  ),
  tlsCertificate: optionalTextSetting('PEM file with the certificate chain; enables TLS', '<path>'),
  tlsKey: optionalTextSetting("PEM file with the certificate's private key", '<path>'),
  tlsAuthority: optionalTextSetting(
    "PEM file with the CA of the members' certificates; required to forward calls to the leader",
    '<path>',
  ),
  tlsClientAuthority: optionalTextSetting(
    'PEM file with the CA of client certificates; clients must then present one',
    '<path>',
  ),
  tlsOptional: switchSetting(
    'also accept clients and members that do not use TLS, and connect to such members without TLS; use this to turn on TLS in a running cluster without downtime',
  ),
  authentication: switchSetting(
    'require clients to authenticate as users, and let them do only what their roles grant (graveyar users, roles, tokens); the store remembers this, also in its copies and backups',
  ),
  disableAuthentication: switchSetting(
    'give every client full access, even if the store has run with --authentication; this holds only while the setting is given',
  ),
  adminPassword: {
    ...optionalTextSetting('password of the user "admin", which is created if there has never been a user', '<text>'),
    secret: true,
    flagless: true,
  },
  adminPasswordFile: optionalTextSetting(
    'file with the password of the user "admin", which is created if there has never been a user; or set GRAVEYAR_ADMIN_PASSWORD; in a pod of the operator (--operator-token-file with --kubernetes-pod or --kubernetes-pod-ip), the password follows every change of the file',
    '<path>',
  ),
  minPasswordLength: integerSetting(
    "the minimum length of a new password, in bytes; existing passwords keep working; in a cluster, the leader's value counts",
    { min: 1, max: 1024 },
    8,
  ),
  audit: wordSetting(
    'what the audit log records besides refused calls: administration records administrative calls, appends also records appends, and everything also records reads; needs --authentication',
    AUDIT_SCOPES,
    'administration',
  ),
  auditRetention: durationSetting(
    'how long to keep audit records in the replicated stream $audit; with 0s, they go only to the log of the server; must be equal on all members',
    { min: 0, max: 3660 * 24 * 3600 * SECOND },
    '0s',
  ),
  userAppendRate: optionalIntegerSetting(
    'how many appends each user may make per second; needs --authentication; if not set, there is no limit',
    { min: 1, max: 1_000_000 },
  ),
  userAppendBytes: optionalSizeSetting('how many bytes each user may append per second; needs --authentication', {
    min: 1 * KiB,
    max: 64 * GiB,
  }),
  userCalls: optionalIntegerSetting(
    'how many calls each user may have in progress on this member; needs --authentication',
    {
      min: 1,
      max: 1_000_000,
    },
  ),
  userConnections: optionalIntegerSetting(
    'how many connections each user may have to this member; needs --authentication',
    {
      min: 1,
      max: 1_000_000,
    },
  ),
  jwtIssuer: optionalTextSetting(
    'URL of the OpenID Connect issuer whose JWTs authenticate users, exactly as in the claim "iss"',
    '<url>',
  ),
  jwtAudience: optionalTextSetting('what the claim "aud" of a JWT must contain', '<text>'),
  jwtKeys: optionalTextSetting(
    'URL or file with the public keys of the issuer (JWKS); if not set, the issuer is asked for the URL',
    '<url|path>',
  ),
  jwtKeysTokenFile: optionalTextSetting(
    'file with a bearer token for reading the keys, if the issuer requires one, as Kubernetes does',
    '<path>',
  ),
  jwtKeysAuthority: optionalTextSetting(
    "PEM file with the CA of the issuer's certificate; if not set, the system's CAs are trusted",
    '<path>',
  ),
  jwtUserClaim: textSetting(
    'name or path of the claim that holds the user name; the store calls that user jwt:<name>',
    '<claim>',
    'sub',
  ),
  jwtRolesClaim: textSetting(
    'name or path of the claim that holds the groups or roles for --jwt-roles, for example realm_access.roles',
    '<claim>',
    'roles',
  ),
  jwtRoles: roleMapSetting(
    'maps values of the roles claim to roles of the store, as store-admins=admin,CN=Billing,DC=corp=writer,… or as a JSON object; other values grant nothing; repeatable',
  ),
  insecure: switchSetting(
    'start without TLS or authentication even if other machines can reach the server: they could then read and change everything',
  ),
  operatorTokenFile: optionalTextSetting(
    'file with the token of the Kubernetes operator; the token allows reading the status and changing the members, even on a member that cannot read its users',
    '<path>',
  ),
  peerTlsCertificate: optionalTextSetting(
    'PEM file with the certificate to present to other members; enables TLS between members',
    '<path>',
  ),
  peerTlsKey: optionalTextSetting('PEM file with the private key of --peer-tls-certificate', '<path>'),
  peerTlsAuthority: optionalTextSetting("PEM file with the CA of all members' certificates", '<path>'),
  kubernetesPod: optionalTextSetting(
    'name of the pod that this server runs in; the server labels it graveyar.dev/role=leader while it leads',
    '<name>',
  ),
  kubernetesPodIp: optionalTextSetting(
    'IP address of a pod that has no stable name; --advertise-client must name the headless Service of the pod, and the server advertises a name like 10-1-2-3.service.namespace.svc',
    '<address>',
  ),
  kubernetesCredentials: textSetting(
    'directory with the namespace, the token and the API server CA of the pod',
    '<path>',
    '/var/run/secrets/kubernetes.io/serviceaccount',
  ),
} as const;

export type SettingKey = keyof typeof settings;

/** The validated settings of a server. Sizes are in bytes, durations in milliseconds. */
export type Settings = { readonly [K in SettingKey]: (typeof settings)[K] extends Setting<infer T> ? T : never };

/** All keys, in the order of `--help`. */
export const SETTING_KEYS = Object.keys(settings) as readonly SettingKey[];

/** Returns a setting with its value type erased, for code that iterates over all of them. */
export function settingOf(key: SettingKey): Setting<unknown> {
  return settings[key] as Setting<unknown>;
}
