/**
 * Every setting of a server, in one table. `--help`, the environment variables, the configuration
 * file and `--print-config` are derived from it.
 */
import { addressListSetting, hostListSetting, memberListSetting, optionalAddressSetting } from './address-setting.ts';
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
import { GiB, KiB, MiB } from '../lib/sizes.ts';

const SECOND = 1000;
/**
 * Must equal the levels of the `Logger` interface: the composition root does not compile otherwise.
 */
const LOG_LEVELS = ['silent', 'fatal', 'error', 'warn', 'info', 'debug'] as const;
const PORTS = { min: 0, max: 65_535 };
/** Must match `src/security/audit/audit.ts`: the composition root does not compile otherwise. */
const AUDIT_SCOPES = ['administration', 'appends', 'everything'] as const;

/** In the order of `--help`. */
export const settings = {
  dataDirectory: textSetting('directory that holds the data; created if missing', '<path>', './data'),
  host: textSetting('address to listen on for clients; :: for all interfaces', '<address>', '127.0.0.1'),
  port: integerSetting('port to listen on for clients; 0 picks a free one', PORTS, 4000),
  kurrentPort: optionalIntegerSetting(
    'a second port for clients, which serves the same APIs as --port; KurrentDB and EventStoreDB SDKs expect 2113',
    { ...PORTS, min: 1 },
  ),
  name: textSetting('name of this member, unique in its cluster', '<name>', 'node-1'),
  owner: optionalTextSetting(
    'who runs this member, for example a namespace; the data directory records the first owner, and a start with another owner fails, which catches copied directories',
    '<text>',
  ),
  storage: wordSetting(
    'where the data is: rocksdb, in --data-directory, or cql, in a ScyllaDB or Cassandra database; servers that share a database serve the same store',
    ['rocksdb', 'cql'],
    'rocksdb',
  ),
  cqlContactPoints: addressListSetting('with --storage cql, some servers of the database: host:port,…', 9042),
  cqlKeyspace: optionalTextSetting('the keyspace with the tables (graveyar cql init)', '<name>'),
  cqlDatacenter: optionalTextSetting('the data centre of the database that is near this server', '<name>'),
  cqlConsistency: wordSetting(
    'consistency level: quorum, a majority of all replicas; local-quorum, of those in --cql-datacenter, which is faster, and only safe if all servers name the same one',
    ['quorum', 'local-quorum'],
    'quorum',
  ),
  cqlUsername: optionalTextSetting('database user', '<name>'),
  cqlPassword: {
    ...optionalTextSetting("that user's password", '<text>'),
    secret: true,
    flagless: true,
  },
  cqlPasswordFile: optionalTextSetting("file with that user's password; or set GRAVEYAR_CQL_PASSWORD", '<path>'),
  cqlTlsAuthority: optionalTextSetting(
    "PEM file with the CA of the database's certificates; enables TLS to the database",
    '<path>',
  ),
  cqlTimeout: durationSetting('timeout for requests to a database server', { min: 100, max: 60 * SECOND }, '5s'),
  cqlAcceptUnsynced: switchSetting(
    'use a database that may acknowledge writes before they are on disk; a power failure can then lose events and damage the store',
  ),
  initialMembers: memberListSetting('initial members of a new cluster, including this one: a=host:port,b=host:port,…'),
  join: addressListSetting('addresses of members whose cluster to join: host:port,…', 4002),
  joinToken: {
    ...optionalTextSetting('token that lets one new member join that cluster (graveyar cluster invite)', '<token>'),
    secret: true,
    flagless: true,
  },
  joinTokenFile: optionalTextSetting(
    'file with a token that lets one new member join that cluster (graveyar cluster invite); or set GRAVEYAR_JOIN_TOKEN',
    '<path>',
  ),
  heal: wordSetting(
    'what a quarantined member does: ask waits for "graveyar cluster rejoin"; rejoin gives up its data by itself and copies them from the other members, one member at a time',
    ['ask', 'rejoin'],
    'ask',
  ),
  waitForCluster: switchSetting(
    'with an empty data directory, wait until this member is bootstrapped or added to a cluster (graveyar cluster bootstrap, add-learner)',
  ),
  peerHost: optionalTextSetting('address to listen on for other members; --host if not set', '<address>'),
  peerPort: optionalIntegerSetting(
    'port to listen on for other members; opened if this, --initial-members, --join or --wait-for-cluster is set (default: the port in --initial-members, else 4002)',
    PORTS,
  ),
  advertisePeer: optionalAddressSetting(
    'address at which other members reach this one, if not --peer-host:--peer-port',
  ),
  advertiseClient: optionalAddressSetting(
    'address at which clients reach this member, if not --host:--port; with --host ::, the default is the host of --advertise-peer',
  ),
  electionTimeout: durationSetting(
    'how long members wait for a silent leader before they start an election; must be equal on all members',
    { min: 100, max: 60 * SECOND },
    '1s',
  ),
  heartbeatInterval: durationSetting(
    'how often the leader sends heartbeats; must be equal on all members',
    { min: 10, max: 10 * SECOND },
    '100ms',
  ),
  maxClockStep: durationSetting(
    'largest forward jump of the clock that event times follow at once; they follow a larger one after 15 minutes without another jump',
    { min: SECOND, max: 366 * 24 * 3600 * SECOND },
    '720h',
  ),
  metricsHost: textSetting('address to listen on for --metrics-port', '<address>', '127.0.0.1'),
  metricsPort: integerSetting(
    'port to listen on for /metrics, /livez and /readyz, and without --web-port for the page and the HTTP API; 0 picks a free one',
    PORTS,
    4001,
  ),
  web: wordSetting(
    'who gets the page and the HTTP API: on, other machines too, at the address of --host; loopback, only this machine and port forwarding; off, nobody; auto is loopback in a pod of the operator, else on',
    ['auto', 'on', 'loopback', 'off'],
    'auto',
  ),
  webPort: optionalIntegerSetting(
    'port of --host to which the page and the HTTP API move, so that the metrics port serves no events; 0 picks a free one',
    PORTS,
  ),
  webHosts: hostListSetting(
    'further host names under which browsers may open the page, behind a proxy or without authentication: name,name,…',
  ),
  logLevel: wordSetting('lowest level to log; audit lines are always logged', LOG_LEVELS, 'info'),
  logFormat: wordSetting('json, pretty, or auto: pretty on a terminal', ['auto', 'json', 'pretty'], 'auto'),
  gracePeriod: durationSetting(
    'how long a shutdown may take to finish the calls in progress',
    { min: 0, max: 3600 * SECOND },
    '10s',
  ),
  segmentSize: sizeSetting('size of one segment file of the log', { min: 1 * MiB, max: 1 * GiB }, '64MiB'),
  logSize: sizeSetting(
    'how far the log may grow before it is compacted; bounds the restart time',
    { min: 1 * MiB, max: 64 * GiB },
    '64MiB',
  ),
  reclaimRate: sizeSetting(
    'how much to read and write per second to free the disk space of removed events; 0 pauses this, but not erasures',
    { min: 0, max: 64 * GiB },
    '32MiB',
  ),
  diskReserve: optionalSizeSetting(
    'free disk space below which no events are appended; the rest is for deletions and upkeep; if not set, a tenth of the disk, at most 1GiB, and half of a small disk',
    { min: 0, max: 1024 * GiB },
  ),
  archiveTo: optionalTextSetting(
    'archive continuously to a directory that all members share, or to s3://bucket/prefix, with ?endpoint=URL for other providers than AWS; must be equal on all members',
    '<target>',
  ),
  archiveKeyFile: optionalTextSetting('file with the key that encrypts the archive (openssl rand -hex 32)', '<path>'),
  archiveKeep: optionalDurationSetting(
    'how far back the archive can restore; it frees what was deleted earlier; if not set, forever; must be equal on all members',
    { min: 10 * SECOND, max: 36_500 * 24 * 3600 * SECOND },
  ),
  memoryLimit: optionalSizeSetting(
    "how much memory the server may use; if not set, the container's limit or the machine's memory",
    { min: 256 * MiB, max: 1024 * GiB },
  ),
  workers: integerOrAutoSetting(
    "how many threads serve the connections of clients; 0 leaves that to the main thread; auto: the container's or the machine's cores minus 2, at most 4, and at most one for each 768MiB of memory",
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
    'use TLS only where the other side does: accept clients and members without it too, and connect to members without it; turns on TLS for a running cluster without downtime',
  ),
  authentication: switchSetting(
    'require clients to authenticate as users, and let them do only what their roles grant (graveyar users, roles, tokens)',
  ),
  adminPassword: {
    ...optionalTextSetting('password of the user "admin", which is created if there has never been a user', '<text>'),
    secret: true,
    flagless: true,
  },
  adminPasswordFile: optionalTextSetting(
    'file with the password of the user "admin", which is created if there has never been a user; or set GRAVEYAR_ADMIN_PASSWORD; with --operator-token-file and --kubernetes-pod or --kubernetes-pod-ip, the user always gets the password that the file has',
    '<path>',
  ),
  audit: wordSetting(
    'what the audit log records besides refused calls: administration (administrative calls), appends (those and appends), or everything (reads too); needs --authentication',
    AUDIT_SCOPES,
    'administration',
  ),
  auditRetention: durationSetting(
    'how long to keep the audit in the stream $audit too, which is replicated; 0s keeps it only in the log; must be equal on all members',
    { min: 0, max: 3660 * 24 * 3600 * SECOND },
    '0s',
  ),
  userAppendRate: optionalIntegerSetting(
    'how many appends each user may make per second; with --authentication; if not set, there is no limit',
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
    'OpenID Connect issuer whose JWTs authenticate users; its URL, exactly as in the claim "iss"',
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
    'claim with the name of the user, or the path to it; the name becomes jwt:<name> here',
    '<claim>',
    'sub',
  ),
  jwtRolesClaim: textSetting(
    'claim with the groups or roles that --jwt-roles translates, or the path to it, like realm_access.roles',
    '<claim>',
    'roles',
  ),
  jwtRoles: roleMapSetting(
    'maps values of the roles claim to roles: store-admins=admin,CN=Billing,DC=corp=writer,…, or a JSON object; others are ignored',
  ),
  insecure: switchSetting(
    'start without TLS or authentication even if other machines can reach the server: they could then read and change everything',
  ),
  operatorTokenFile: optionalTextSetting(
    'file with a token that allows reading the status and changing the members, even on a member that cannot read its users; for the Kubernetes operator',
    '<path>',
  ),
  peerTlsCertificate: optionalTextSetting(
    'PEM file with the certificate to present to other members; enables TLS between members',
    '<path>',
  ),
  peerTlsKey: optionalTextSetting("PEM file with that certificate's private key", '<path>'),
  peerTlsAuthority: optionalTextSetting("PEM file with the CA of all members' certificates", '<path>'),
  kubernetesPod: optionalTextSetting(
    'name of the pod that this server runs in; the server labels it graveyar.dev/role=leader while it leads',
    '<name>',
  ),
  kubernetesPodIp: optionalTextSetting(
    'IP address of a pod without a stable name; --advertise-client then names its headless Service, and the server advertises itself under it, like 10-1-2-3.service.namespace.svc',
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
