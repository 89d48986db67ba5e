/**
 * The certificates for calls to members that use TLS: the authority of the members, and a client
 * certificate if they require one, from the Secrets in the spec.
 *
 * Secrets are read once a minute instead of watched: the right to watch them would include reading
 * all Secrets of the namespace. If the API server fails to return them, the last ones stay in use.
 * After an authority was replaced, members still present certificates of the old one, so both are
 * trusted for a while (`src/runtime/net/tls/tls-rotation.ts`).
 */
import type { ClientTls } from '../../../src/client/client-options.ts';
import type { Clock } from '../../../src/lib/clock.ts';
import { dropOldest } from '../../../src/lib/collections/drop-oldest.ts';
import { pemOf } from '../../../src/runtime/net/tls/pem.ts';
import { TlsContentError, TlsRotation } from '../../../src/runtime/net/tls/tls-rotation.ts';
import type { Moment, TlsContents } from '../../../src/runtime/net/tls/tls-rotation.ts';
import type { GraveyarCluster } from '../../api/graveyar-cluster.ts';
import { ApiError } from '../../kubernetes/api-error.ts';
import type { CallLimits, KubernetesApi } from '../../kubernetes/kubernetes-api.ts';
import { bundlesOf, isSecured, secretNames, tlsOf } from '../../resources/security.ts';
import { readSecret, SecretUnreadable } from '../read-secret.ts';

/** TLS options, the token, and a string that changes with them. */
export interface MemberTls {
  readonly tls: Omit<ClientTls, 'serverName'>;
  /** The operator's token, or null if the members have no users. */
  readonly token: string | null;
  readonly version: string;
}

const REREAD_MILLIS = 60_000;
/** The number of clusters whose certificates are kept. */
const CACHED_CLUSTERS_MAX = 1000;

/** Names: server certificate, client certificate of the operator, token of the operator. */
type SecretsToRead = readonly [string, string | null, string | null];

interface CacheEntry {
  readonly rotation: TlsRotation;
  readonly token: string | null;
  /** Names of the Secrets that they come from. */
  readonly names: SecretsToRead;
  /** The authorities of a move to other certificates, or undefined if no move is under way. */
  readonly bundle: string | undefined;
  readonly rereadAt: number;
  /**
   * The Secrets are no longer readable. The authorities are kept only to trust members that still
   * use them.
   */
  readonly refused: boolean;
}

/** The certificates for the members of all clusters. */
export class MemberTlsSource {
  readonly #api: KubernetesApi;
  readonly #clock: Clock;
  readonly #cache = new Map<string, CacheEntry>();

  constructor(api: KubernetesApi, clock: Clock) {
    this.#api = api;
    this.#clock = clock;
  }

  /**
   * Returns the credentials for calls to members, or null if the cluster does not use TLS for
   * clients. Rejects with {@link SecretUnreadable} or the signal's reason.
   */
  async of(cluster: GraveyarCluster, limits: CallLimits): Promise<MemberTls | null> {
    const { client } = tlsOf(cluster);
    if (client === undefined) return null;
    const { name, namespace, uid } = cluster.metadata;
    const token = isSecured(cluster) ? secretNames(name).operator : null;
    const names = [client.secretName, client.operatorSecretName ?? null, token] as const;
    const known = this.#cache.get(uid);
    const bundle = bundlesOf(cluster).client;
    const isCurrent =
      known?.names.join() === names.join() && known.bundle === bundle && this.#now().millis < known.rereadAt;
    if (isCurrent) return this.#materialOf(known);
    try {
      const { contents, token: shown } = await this.#load(namespace, names, bundle, limits);
      // Members already trust the certificate of another Secret, so it is presented at once.
      const previous = known?.names[1] === names[1] ? known.rotation : undefined;
      const rotation = use(names, () => renewed(previous, contents, this.#now()));
      const rereadAt = this.#now().millis + REREAD_MILLIS;
      const entry = { rotation, token: shown, names, bundle, rereadAt, refused: false };
      this.#remember(uid, entry);
      return this.#materialOf(entry);
    } catch (error) {
      limits.signal.throwIfAborted();
      const cause = error instanceof SecretUnreadable ? error.cause : null;
      const isTransient = cause instanceof ApiError && cause.retryable;
      if (known !== undefined && isTransient && !known.refused) return this.#materialOf(known);
      if (known !== undefined) this.#remember(uid, { ...known, rereadAt: -Infinity, refused: true });
      throw error;
    }
  }

  /** Makes the next call read the cluster's Secrets again, because they may have been replaced. */
  invalidate(cluster: GraveyarCluster): void {
    const known = this.#cache.get(cluster.metadata.uid);
    if (known !== undefined) this.#remember(cluster.metadata.uid, { ...known, rereadAt: -Infinity });
  }

  #materialOf({ rotation, token }: Pick<CacheEntry, 'rotation' | 'token'>): MemberTls {
    const now = this.#now();
    rotation.advance(now);
    const ca = rotation.trusted('authority', now) ?? Buffer.alloc(0);
    const { cert, key } = rotation.shown ?? {};
    const own = cert === undefined || key === undefined ? {} : { cert, key };
    return { tls: { ca, ...own }, token, version: `${String(ca)}${String(cert)}${String(token)}` };
  }

  #now(): Moment {
    return { millis: this.#clock.monotonicMillis(), micros: this.#clock.nowMicros() };
  }

  async #load(
    namespace: string,
    [serverName, ownName, tokenName]: SecretsToRead,
    bundle: string | undefined,
    limits: CallLimits,
  ): Promise<{ readonly contents: TlsContents; readonly token: string | null }> {
    const server =
      bundle === undefined
        ? await this.#read(namespace, serverName, ['ca.crt'], limits)
        : { 'ca.crt': Buffer.from(bundle) };
    const own = ownName === null ? null : await this.#read(namespace, ownName, ['tls.crt', 'tls.key'], limits);
    const token = tokenName === null ? null : await this.#read(namespace, tokenName, ['token'], limits);
    const contents = {
      authority: server['ca.crt'] ?? null,
      certificate: own?.['tls.crt'] ?? null,
      key: own?.['tls.key'] ?? null,
      clientAuthority: null,
    };
    return { contents, token: token?.['token']?.toString('utf8').trim() ?? null };
  }

  #remember(uid: string, entry: CacheEntry): void {
    this.#cache.delete(uid);
    this.#cache.set(uid, entry);
    dropOldest(this.#cache, CACHED_CLUSTERS_MAX);
  }

  async #read(
    namespace: string,
    name: string,
    keys: readonly string[],
    limits: CallLimits,
  ): Promise<Readonly<Record<string, Buffer>>> {
    const { data = {} } = await readSecret(this.#api, { namespace, name }, limits);
    const missing = keys.filter((key) => (data[key] ?? '') === '');
    if (missing.length > 0) {
      throw new SecretUnreadable(`Secret ${namespace}/${name} has no ${missing.join(' and no ')}`);
    }
    return Object.fromEntries(keys.map((key) => [key, pemOf(Buffer.from(data[key] ?? '', 'base64'))]));
  }
}

function renewed(known: TlsRotation | undefined, contents: TlsContents, now: Moment): TlsRotation {
  if (known === undefined) return new TlsRotation(contents);
  known.replace(contents, now);
  return known;
}

/** Rethrows invalid contents as {@link SecretUnreadable}. */
function use<T>([serverName, ownName]: SecretsToRead, work: () => T): T {
  try {
    return work();
  } catch (error) {
    if (!(error instanceof TlsContentError)) throw error;
    const keys = { authority: 'ca.crt', clientAuthority: 'ca.crt', certificate: 'tls.crt', key: 'tls.key' } as const;
    const name = error.part === 'authority' ? serverName : ownName;
    throw new SecretUnreadable(`Secret ${name}, ${keys[error.part]}: ${error.message}`, { cause: error });
  }
}
