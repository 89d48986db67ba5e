/**
 * The Secrets that the operator makes for a cluster. They are kept with the volumes of the cluster:
 * a new GraveyarCluster that continues with the data has the same users, and clients trust the same
 * authority.
 */
import type { V1Secret } from '@kubernetes/client-node';
import type { GraveyarCluster } from '../api/graveyar-cluster.ts';
import { inherit } from './additions/inherited-metadata.ts';
import { ownedMetadata } from './built-object.ts';
import type { Built, BuiltMetadata } from './built-object.ts';
import { secretNames } from './security.ts';
import type { SecretNames } from './security.ts';

/** A certificate and its private key, in PEM. */
export interface KeyPair {
  readonly certificate: string;
  readonly key: string;
}

/** The name of the first administrator. The server creates the user. */
const ADMINISTRATOR = 'admin';

/**
 * Argo CD takes objects with the label `app.kubernetes.io/instance` and no owner for those of its
 * application, and would delete them because no chart renders them.
 */
const NOT_PRUNED = {
  'argocd.argoproj.io/sync-options': 'Prune=false,Delete=false',
  'argocd.argoproj.io/compare-options': 'IgnoreExtraneous',
} as const;

/** Builds the Secret with the certificate authority, which only the operator reads. */
export function authoritySecret(cluster: GraveyarCluster, { certificate, key }: KeyPair): Built<V1Secret> {
  return secret(cluster, 'authority', 'kubernetes.io/tls', { 'tls.crt': certificate, 'tls.key': key });
}

/**
 * Builds the TLS Secret that members mount, and from which clients take `ca.crt`. `trusted` has the
 * authorities that both trust, in PEM.
 */
export function certificateSecret(
  cluster: GraveyarCluster,
  { certificate, key }: KeyPair,
  trusted: string,
): Built<V1Secret> {
  const data = { 'tls.crt': certificate, 'tls.key': key, 'ca.crt': trusted };
  return secret(cluster, 'certificate', 'kubernetes.io/tls', data);
}

/**
 * Returns the Secret with the administrator's password. The leader keeps the password in the store
 * equal to it.
 */
export function adminSecret(cluster: GraveyarCluster, password: string): Built<V1Secret> {
  return secret(cluster, 'admin', 'kubernetes.io/basic-auth', { username: ADMINISTRATOR, password });
}

/** Builds the Secret with the token that authenticates the operator to members. */
export function operatorSecret(cluster: GraveyarCluster, token: string): Built<V1Secret> {
  return secret(cluster, 'operator', 'Opaque', { token });
}

/** Builds a Secret's metadata. The cluster is an owner only if `whenDeleted` is Delete. */
export function secretMetadata(cluster: GraveyarCluster, name: string): BuiltMetadata {
  const { metadata } = inherit(cluster, {
    metadata: ownedMetadata(cluster.metadata, name, { annotations: NOT_PRUNED }),
  });
  return cluster.spec.storage.whenDeleted === 'Delete' ? metadata : { ...metadata, ownerReferences: [] };
}

function secret(
  cluster: GraveyarCluster,
  which: keyof SecretNames,
  type: string,
  texts: Readonly<Record<string, string>>,
): Built<V1Secret> {
  const metadata = secretMetadata(cluster, secretNames(cluster.metadata.name)[which]);
  const data = Object.fromEntries(Object.entries(texts).map(([key, text]) => [key, encode(text)]));
  return { apiVersion: 'v1', kind: 'Secret', metadata, type, data };
}

function encode(text: string): string {
  return Buffer.from(text).toString('base64');
}
