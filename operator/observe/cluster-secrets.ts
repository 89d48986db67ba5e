/**
 * Observes the Secrets that the operator makes for a cluster. They are read once a minute instead
 * of watched, like those with the certificates for calls to members (`member-tls.ts`).
 */
import type { X509Certificate } from 'node:crypto';
import type { Clock } from '../../src/lib/clock.ts';
import { dropOldest } from '../../src/lib/collections/drop-oldest.ts';
import { certificatesOf } from '../../src/net/tls/pem.ts';
import type { GraveyarCluster } from '../api/graveyar-cluster.ts';
import { ApiError } from '../kubernetes/api-error.ts';
import type { CallLimits, KubernetesApi } from '../kubernetes/kubernetes-api.ts';
import type { ObservedAuthority, ObservedCertificate, ObservedSecrets } from '../plan/secrets.ts';
import { FIELD_MANAGER } from '../resources/names.ts';
import { canonicalHost, isSecured, secretNames } from '../resources/security.ts';
import type { SecretNames } from '../resources/security.ts';
import type { Secret } from './kinds.ts';
import { findSecret, SecretUnreadable, textIn } from './read-secret.ts';

/** The Secrets of a cluster. Null: it does not exist. */
export type SecretObjects = Readonly<Record<keyof SecretNames, Secret | null>>;

/** `error`: why they cannot be read; null: no problem. */
interface FoundSecrets {
  readonly secrets: ObservedSecrets | null;
  readonly error: string | null;
}

const REREAD_MILLIS = 60_000;
const REMEMBERED_MAX = 1000;

/** The Secrets of all clusters. */
export class ClusterSecrets {
  readonly #api: KubernetesApi;
  readonly #clock: Clock;
  readonly #known = new Map<string, { readonly secrets: ObservedSecrets; readonly rereadAt: number }>();

  constructor(api: KubernetesApi, clock: Clock) {
    this.#api = api;
    this.#clock = clock;
  }

  /**
   * `secrets` null: the cluster needs none, or they cannot be read. Rejects only with the signal's
   * reason.
   */
  async of(cluster: GraveyarCluster, limits: CallLimits): Promise<FoundSecrets> {
    if (!isSecured(cluster)) return { secrets: null, error: null };
    const known = this.#known.get(cluster.metadata.uid);
    if (known !== undefined && this.#clock.monotonicMillis() < known.rereadAt) {
      return { secrets: known.secrets, error: null };
    }
    try {
      return { secrets: await this.#read(cluster, limits), error: null };
    } catch (error) {
      limits.signal.throwIfAborted();
      if (!(error instanceof SecretUnreadable)) throw error;
      const isPassing = error.cause instanceof ApiError && error.cause.retryable;
      return isPassing && known !== undefined
        ? { secrets: known.secrets, error: null }
        : { secrets: null, error: error.message };
    }
  }

  async #read(cluster: GraveyarCluster, limits: CallLimits): Promise<ObservedSecrets> {
    const { uid } = cluster.metadata;
    const secrets = observeSecrets(await readSecrets(this.#api, cluster, limits));
    this.#known.delete(uid);
    this.#known.set(uid, { secrets, rereadAt: this.#clock.monotonicMillis() + REREAD_MILLIS });
    dropOldest(this.#known, REMEMBERED_MAX);
    return secrets;
  }

  /** To be called after they were written. */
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
export function observeSecrets({ authority, certificate, admin, operator }: SecretObjects): ObservedSecrets {
  const signer = textIn(authority, 'tls.key') === '' ? null : firstIn(textIn(authority, 'tls.crt'));
  const [own = null] = certificatesIn(textIn(certificate, 'tls.crt'));
  return {
    authority: signer === null ? null : authorityOf(signer),
    ownsAuthority: authority?.metadata?.labels?.['app.kubernetes.io/managed-by'] === FIELD_MANAGER,
    certificate: own === null || textIn(certificate, 'tls.key') === '' ? null : certificateOf(own, signer),
    trusted: certificatesIn(textIn(certificate, 'ca.crt')).map(authorityOf),
    hasPassword: textIn(admin, 'password') !== '',
    hasToken: textIn(operator, 'token') !== '',
  };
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
  const { subjectAltName = '' } = certificate;
  const hosts = [...subjectAltName.matchAll(/(?:DNS|IP Address):([^,\s"]+)/g)].map(([, host = '']) =>
    canonicalHost(host),
  );
  const isCurrent = signer !== null && certificate.checkIssued(signer) && certificate.verify(signer.publicKey);
  return { ...periodOf(certificate), hosts, isCurrent };
}

function periodOf({ validFrom, validTo }: X509Certificate): { readonly from: number; readonly until: number } {
  return { from: Date.parse(validFrom), until: Date.parse(validTo) };
}
