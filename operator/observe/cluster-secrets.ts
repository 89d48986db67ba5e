/**
 * Observes the Secrets that the operator makes for a cluster. They are read once a minute instead
 * of watched, like those with the certificates for calls to members (`member-tls.ts`).
 */
import type { X509Certificate } from 'node:crypto';
import { limits as storeLimits } from '../../src/client/index.ts';
import type { Clock } from '../../src/lib/clock.ts';
import { dropOldest } from '../../src/lib/collections/drop-oldest.ts';
import { alternativeNames } from '../../src/runtime/net/tls/alternative-names.ts';
import { certificatesOf } from '../../src/runtime/net/tls/pem.ts';
import { KIND } from '../api/graveyar-cluster.ts';
import type { GraveyarCluster } from '../api/graveyar-cluster.ts';
import { ApiError } from '../kubernetes/api-error.ts';
import type { CallLimits, KubernetesApi } from '../kubernetes/kubernetes-api.ts';
import type { ObservedAuthority, ObservedCertificate, ObservedSecrets } from '../plan/secrets.ts';
import { FIELD_MANAGER, LABEL } from '../resources/names.ts';
import { secretMetadata } from '../resources/secrets.ts';
import { canonicalHost, isSecured, secretNames } from '../resources/security.ts';
import type { SecretNames } from '../resources/security.ts';
import type { Secret } from './kinds.ts';
import { findSecret, SecretUnreadable, textIn } from './read-secret.ts';

/** The Secrets of a cluster. A Secret that does not exist is null. */
export type SecretObjects = Readonly<Record<keyof SecretNames, Secret | null>>;

/** The result of reading the Secrets. `error` is null unless they cannot be read. */
interface FoundSecrets {
  readonly secrets: ObservedSecrets | null;
  readonly error: string | null;
}

interface CacheEntry {
  readonly secrets: ObservedSecrets;
  /** The generation of the spec that the Secrets were compared with. */
  readonly generation: number;
  readonly rereadAt: number;
}

/** How long the contents of Secrets count as current. */
export const REREAD_MILLIS = 60_000;
/** Secrets are read this often while somebody is expected to correct one of them. */
export const CORRECTION_MILLIS = 5_000;
/** The number of clusters whose Secrets are remembered. */
export const CACHED_CLUSTERS_MAX = 1000;

export class ClusterSecrets {
  readonly #api: KubernetesApi;
  readonly #clock: Clock;
  readonly #known = new Map<string, CacheEntry>();

  constructor(api: KubernetesApi, clock: Clock) {
    this.#api = api;
    this.#clock = clock;
  }

  /**
   * Observes the Secrets of a cluster. `secrets` is null if the cluster needs no Secrets, or if
   * they cannot be read. Rejects only with the signal's reason.
   */
  async of(cluster: GraveyarCluster, limits: CallLimits): Promise<FoundSecrets> {
    if (!isSecured(cluster)) return { secrets: null, error: null };
    const known = this.#known.get(cluster.metadata.uid);
    if (known?.generation === cluster.metadata.generation && this.#clock.monotonicMillis() < known.rereadAt) {
      return { secrets: known.secrets, error: null };
    }
    try {
      return { secrets: await this.#read(cluster, limits), error: null };
    } catch (error) {
      limits.signal.throwIfAborted();
      if (!(error instanceof SecretUnreadable)) throw error;
      const isTransient = error.cause instanceof ApiError && error.cause.retryable;
      // The Secrets may not follow a new spec, so the cluster is not settled before they were read.
      const haveCurrentOwners = known?.generation === cluster.metadata.generation && known.secrets.haveCurrentOwners;
      return isTransient && known !== undefined
        ? { secrets: { ...known.secrets, haveCurrentOwners }, error: null }
        : { secrets: null, error: error.message };
    }
  }

  async #read(cluster: GraveyarCluster, limits: CallLimits): Promise<ObservedSecrets> {
    const { uid, generation } = cluster.metadata;
    const secrets = observeSecrets(cluster, await readSecrets(this.#api, cluster, limits));
    const millis = secrets.foreign.length > 0 || secrets.passwordError !== null ? CORRECTION_MILLIS : REREAD_MILLIS;
    this.#known.delete(uid);
    this.#known.set(uid, { secrets, generation, rereadAt: this.#clock.monotonicMillis() + millis });
    dropOldest(this.#known, CACHED_CLUSTERS_MAX);
    return secrets;
  }

  /** Drops the cached Secrets of a cluster. Call this after writing them. */
  forget(cluster: GraveyarCluster): void {
    this.#known.delete(cluster.metadata.uid);
  }
}

/** The current Secrets. Rejects with SecretUnreadable or the signal's reason. */
export async function readSecrets(
  api: KubernetesApi,
  { metadata: { name, namespace } }: GraveyarCluster,
  limits: CallLimits,
): Promise<SecretObjects> {
  const names = secretNames(name);
  const read = (which: keyof SecretNames): Promise<Secret | null> =>
    findSecret(api, { namespace, name: names[which] }, limits);
  const [authority, certificate, admin, operator] = await Promise.all([
    read('authority'),
    read('certificate'),
    read('admin'),
    read('operator'),
  ]);
  limits.signal.throwIfAborted();
  return { authority, certificate, admin, operator };
}

/** What the Secrets contain. Unusable contents count as missing. */
export function observeSecrets(cluster: GraveyarCluster, objects: SecretObjects): ObservedSecrets {
  const { authority, certificate, admin, operator } = objects;
  const signer = textIn(authority, 'tls.key') === '' ? null : firstIn(textIn(authority, 'tls.crt'));
  const [own = null] = certificatesIn(textIn(certificate, 'tls.crt'));
  return {
    authority: signer === null ? null : authorityOf(signer),
    ownsAuthority: isMadeFor(cluster, authority),
    certificate: own === null || textIn(certificate, 'tls.key') === '' ? null : certificateOf(own, signer),
    trusted: certificatesIn(textIn(certificate, 'ca.crt')).map(authorityOf),
    hasPassword: textIn(admin, 'password') !== '',
    passwordError: passwordError(cluster, textIn(admin, 'password')),
    hasToken: textIn(operator, 'token') !== '',
    foreign: (['certificate', 'admin', 'operator'] as const).filter((which) => {
      const secret = objects[which];
      // The operator must write the certificate, so only its own will do.
      return secret !== null && !(which === 'certificate' ? isMadeFor : isLabelledFor)(cluster, secret);
    }),
    haveCurrentOwners: madeSecrets(cluster, objects).every((secret) => hasCurrentOwners(cluster, secret)),
    haveMetadata: madeSecrets(cluster, objects).every((secret) => hasMetadata(cluster, secret)),
  };
}

/**
 * Returns the Secrets that the operator made for a cluster of this name. The operator changes no
 * other Secrets.
 */
export function madeSecrets(cluster: GraveyarCluster, objects: SecretObjects): Secret[] {
  return Object.values(objects).flatMap((secret) => (secret !== null && isMadeFor(cluster, secret) ? [secret] : []));
}

/** An earlier GraveyarCluster of the same name must not stay an owner. */
function hasCurrentOwners({ metadata: { name, uid }, spec }: GraveyarCluster, { metadata }: Secret): boolean {
  const owners = (metadata?.ownerReferences ?? []).filter((owner) => owner.kind === KIND && owner.name === name);
  return owners.map((owner) => owner.uid).join() === (spec.storage.whenDeleted === 'Delete' ? uid : '');
}

function hasMetadata(cluster: GraveyarCluster, { metadata }: Secret): boolean {
  const wanted = secretMetadata(cluster, metadata?.name ?? '');
  return (['labels', 'annotations'] as const).every((field) =>
    Object.entries(wanted[field] ?? {}).every(([key, value]) => metadata?.[field]?.[key] === value),
  );
}

function isLabelledFor({ metadata }: GraveyarCluster, secret: Secret | null): boolean {
  return secret?.metadata?.labels?.[LABEL.cluster] === metadata.name;
}

function isMadeFor(cluster: GraveyarCluster, secret: Secret | null): boolean {
  return isLabelledFor(cluster, secret) && secret?.metadata?.labels?.['app.kubernetes.io/managed-by'] === FIELD_MANAGER;
}

function passwordError({ spec }: GraveyarCluster, password: string): string | null {
  const min = Number(spec.config?.['minPasswordLength'] ?? storeLimits.passwordBytesMin);
  const max = storeLimits.passwordBytes;
  const bytes = Buffer.byteLength(password);
  return bytes === 0 || (bytes >= min && bytes <= max) ? null : `must have ${min} to ${max} bytes`;
}

/** The certificates in a bundle; none if it is invalid. */
export function certificatesIn(pem: string): readonly X509Certificate[] {
  try {
    return certificatesOf(Buffer.from(pem));
  } catch {
    return [];
  }
}

function firstIn(pem: string): X509Certificate | null {
  return certificatesIn(pem)[0] ?? null;
}

function authorityOf(certificate: X509Certificate): ObservedAuthority {
  return { id: certificate.fingerprint256, ...periodOf(certificate) };
}

function certificateOf(certificate: X509Certificate, signer: X509Certificate | null): ObservedCertificate {
  const hosts = alternativeNames(certificate.subjectAltName, ['DNS', 'IP Address']).map(canonicalHost);
  const isCurrent = signer !== null && certificate.checkIssued(signer) && certificate.verify(signer.publicKey);
  return { ...periodOf(certificate), hosts, isCurrent };
}

function periodOf({ validFrom, validTo }: X509Certificate): { readonly from: number; readonly until: number } {
  return { from: Date.parse(validFrom), until: Date.parse(validTo) };
}
