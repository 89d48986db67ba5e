/**
 * What `spec.security` means for members: which Secrets they use, which of them the operator makes,
 * and for which hosts its certificates are valid.
 */
import { isStandby } from '../api/graveyar-cluster.ts';
import type { GraveyarCluster } from '../api/graveyar-cluster.ts';
import type { TlsSecrets, TrustedPart } from '../api/security.ts';
import { peersServiceName, readServiceName, readWriteServiceName } from './names.ts';

type Tls = NonNullable<GraveyarCluster['spec']['tls']>;

/** Mounted Secrets are readable only by the group of the container. */
export const SECRET_MODE = 0o440;

/** Names of the Secrets that the operator makes for a cluster. */
export interface SecretNames {
  /** The authority with its key. Only the operator reads it. */
  readonly authority: string;
  /** The certificate of all members, with its key, and the authorities to trust. */
  readonly certificate: string;
  /** User and password of the first administrator. */
  readonly admin: string;
  /** The token of the operator. */
  readonly operator: string;
}

/** The names for a cluster of this name. */
export function secretNames(cluster: string): SecretNames {
  return {
    authority: `${cluster}-authority`,
    certificate: `${cluster}-tls`,
    admin: `${cluster}-admin`,
    operator: `${cluster}-operator`,
  };
}

/** Whether members have users, and Secrets that the operator makes. */
export function isSecured({ spec: { security } }: GraveyarCluster): boolean {
  return security.mode !== 'Disabled';
}

/** Whether the operator issues certificates, because the spec does not name all of them. */
export function issuesCertificates(cluster: GraveyarCluster): boolean {
  const { tls, storage } = cluster.spec;
  return isSecured(cluster) && (tls?.client === undefined || (tls.peers === undefined && storage.cql === undefined));
}

/** Returns the Secrets that the spec asks for. Where a part is missing, members use no TLS. */
export function wantedSecrets(cluster: GraveyarCluster): TlsSecrets {
  const { tls: { client, peers } = {}, storage } = cluster.spec;
  const own = isSecured(cluster) ? secretNames(cluster.metadata.name).certificate : undefined;
  return present({
    client: client?.secretName ?? own,
    // Servers over a database have no peer port.
    peers: storage.cql === undefined ? (peers?.secretName ?? own) : undefined,
    clientAuthority: client?.clientAuthoritySecretName,
    operator: client?.operatorSecretName,
  });
}

/** Returns whether both sets of Secrets use TLS on the same ports. */
export function hasSamePorts(a: TlsSecrets, b: TlsSecrets): boolean {
  return (['client', 'peers'] as const).every((port) => port in a === port in b);
}

/** Returns the Secrets that members get now: `status.tls` leads them to those of the spec. */
export function tlsOf(cluster: GraveyarCluster): Tls {
  const { client, peers, clientAuthority, operator } = usedSecrets(cluster);
  const mutual = present({ clientAuthoritySecretName: clientAuthority, operatorSecretName: operator });
  return present({
    client: client === undefined ? undefined : { secretName: client, ...mutual },
    peers: peers === undefined ? undefined : { secretName: peers },
  });
}

/** Returns the authorities that members trust during a move instead of `ca.crt`, in PEM. */
export function bundlesOf(cluster: GraveyarCluster): Partial<Record<TrustedPart, string>> {
  return recordedTls(cluster)?.move?.authorities ?? {};
}

/** Also returns undefined when TLS is turned on or off, which `security.mode` governs. */
function recordedTls(cluster: GraveyarCluster): NonNullable<GraveyarCluster['status']>['tls'] {
  const recorded = cluster.status?.tls;
  return recorded !== undefined && hasSamePorts(recorded.secrets, wantedSecrets(cluster)) ? recorded : undefined;
}

function usedSecrets(cluster: GraveyarCluster): TlsSecrets {
  const { secrets = wantedSecrets(cluster), move } = recordedTls(cluster) ?? {};
  if (move === undefined) return secrets;
  const [now, other] = move.phase === 'Trusting' ? [secrets, move.to] : [move.to, secrets];
  // Members call each other as clients, so they require certificates only if both sides of the move
  // do. The operator keeps its own until no member asks for it.
  const clientAuthority = other.clientAuthority === undefined ? undefined : now.clientAuthority;
  return present({ ...now, clientAuthority, operator: now.operator ?? other.operator });
}

type Present<T> = { [Key in keyof T]?: Exclude<T[Key], undefined> };

function present<T extends object>(fields: T): Present<T> {
  return Object.fromEntries(Object.entries(fields).filter(([, value]) => value !== undefined)) as Present<T>;
}

/** IPv6 addresses have many notations. Everything else stays as it is. */
export function canonicalHost(host: string): string {
  return host.includes(':') ? (URL.parse(`http://[${host}]`)?.hostname.slice(1, -1) ?? host) : host;
}

/** The hosts for which the operator's certificates must be valid. */
export function certificateHosts(cluster: GraveyarCluster): string[] {
  const { name, namespace } = cluster.metadata;
  const { security, clusterDomain = 'cluster.local' } = cluster.spec;
  const services = [readWriteServiceName(name), readServiceName(name), peersServiceName(name)];
  return [
    // These names make the certificate valid through port forwarding.
    ...['localhost', '127.0.0.1', '::1'],
    `*.${peersServiceName(name)}.${namespace}.svc`,
    `*.${peersServiceName(name)}.${namespace}.svc.${clusterDomain}`,
    ...services.flatMap((service) =>
      ['', `.${namespace}`, `.${namespace}.svc`, `.${namespace}.svc.${clusterDomain}`].map((end) => service + end),
    ),
    ...siteHosts(cluster),
    ...security.hosts.map(canonicalHost),
  ].filter((host, at, all) => all.indexOf(host) === at);
}

/**
 * A member accepts only callers with a name in its own domain. So each site gets one name in the
 * domain of the other. No pod has that name, so neither site can pose as a member of the other.
 */
function siteHosts(cluster: GraveyarCluster): string[] {
  const { peerDomain = [], standbyHost, standby } = cluster.spec;
  return [
    ...(cluster.status?.peerDomains ?? []).concat(peerDomain).map((domain) => `*.${domain}`),
    ...(standbyHost === undefined ? [] : [standbyHost.replace(/^[^.]+/, 'primary')]),
    ...(standby !== undefined && isStandby(cluster) ? [`standby.${standby.primaryDomain}`] : []),
  ];
}
