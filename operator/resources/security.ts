/**
 * What `spec.security` means for members: which Secrets they use, which of them the operator makes,
 * and for which hosts its certificates are valid.
 */
import type { GraveyarCluster } from '../api/graveyar-cluster.ts';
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

/** The Secrets with the certificates that members use. A missing part: they use no TLS there. */
export function tlsOf(cluster: GraveyarCluster): Tls {
  const tls = wantedTls(cluster);
  if (cluster.spec.storage.cql === undefined) return tls;
  // Servers over a database have no peer port.
  return tls.client === undefined ? {} : { client: tls.client };
}

function wantedTls(cluster: GraveyarCluster): Tls {
  const { tls = {} } = cluster.spec;
  if (!isSecured(cluster)) return tls;
  const own = { secretName: secretNames(cluster.metadata.name).certificate };
  return { client: tls.client ?? own, peers: tls.peers ?? own };
}

/** IPv6 addresses have many notations. Everything else stays as it is. */
export function canonicalHost(host: string): string {
  return host.includes(':') ? (URL.parse(`http://[${host}]`)?.hostname.slice(1, -1) ?? host) : host;
}

/** The hosts for which the operator's certificates must be valid. */
export function certificateHosts({ metadata: { name, namespace }, spec: { security } }: GraveyarCluster): string[] {
  const services = [readWriteServiceName(name), readServiceName(name)];
  return [
    'localhost',
    `*.${peersServiceName(name)}.${namespace}.svc`,
    ...services.flatMap((service) =>
      // The last one is the default domain of Kubernetes clusters.
      ['', `.${namespace}`, `.${namespace}.svc`, `.${namespace}.svc.cluster.local`].map((end) => service + end),
    ),
    ...security.hosts.map(canonicalHost),
  ].filter((host, at, all) => all.indexOf(host) === at);
}
