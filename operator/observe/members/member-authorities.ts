/**
 * Reads the authorities of the Secrets that members use and of those that the spec names, while
 * these differ.
 */
import { isDeepStrictEqual } from 'node:util';
import { pairOf, TlsContentError } from '../../../src/runtime/net/tls/tls-rotation.ts';
import type { GraveyarCluster } from '../../api/graveyar-cluster.ts';
import { TRUSTED_PARTS } from '../../api/security.ts';
import { ApiError, isApiError } from '../../kubernetes/api-error.ts';
import type { CallLimits, KubernetesApi } from '../../kubernetes/kubernetes-api.ts';
import { keyOf } from '../../kubernetes/object.ts';
import type { ObjectRef } from '../../kubernetes/object.ts';
import type { FoundAuthorities } from '../../plan/certificate-move.ts';
import { wantedSecrets } from '../../resources/security.ts';
import { certificatesIn } from '../cluster-secrets.ts';
import { readSecret, SecretUnreadable, textIn } from '../read-secret.ts';

/**
 * Returns the authorities by the name of the Secret. Rejects if the API server fails, or with the
 * signal's reason.
 */
export async function readAuthorities(
  api: KubernetesApi,
  cluster: GraveyarCluster,
  limits: CallLimits,
): Promise<ReadonlyMap<string, FoundAuthorities>> {
  const recorded = cluster.status?.tls;
  const wanted = wantedSecrets(cluster);
  if (recorded === undefined || isDeepStrictEqual(recorded, { secrets: wanted })) return new Map();
  const names = new Set([recorded.secrets, wanted].flatMap((all) => TRUSTED_PARTS.flatMap((part) => all[part] ?? [])));
  const { namespace } = cluster.metadata;
  const presented = new Set([recorded.secrets, wanted].flatMap(({ client, peers }) => [client, peers]));
  const found = [...names].map(
    async (name) => [name, await read(api, { namespace, name }, presented.has(name), limits)] as const,
  );
  return new Map(await Promise.all(found));
}

/**
 * `isPresented` says that members need the Secret's certificate and key too, and would not start
 * without them.
 */
async function read(
  api: KubernetesApi,
  ref: ObjectRef,
  isPresented: boolean,
  limits: CallLimits,
): Promise<FoundAuthorities> {
  try {
    const secret = await readSecret(api, ref, limits);
    const authorities = certificatesIn(textIn(secret, 'ca.crt')).map(String);
    if (authorities.length === 0) return { error: `Secret ${keyOf(ref)} has no certificate in ca.crt` };
    if (isPresented) {
      const certificate = Buffer.from(textIn(secret, 'tls.crt'));
      pairOf({ certificate, key: Buffer.from(textIn(secret, 'tls.key')), authority: null, clientAuthority: null });
    }
    const ends = certificatesIn(textIn(secret, 'tls.crt')).map(({ validTo }) => Date.parse(validTo));
    return { authorities, until: ends[0] ?? Infinity };
  } catch (error) {
    limits.signal.throwIfAborted();
    if (error instanceof TlsContentError) {
      return { error: `Secret ${keyOf(ref)} has no usable tls.crt and tls.key: ${error.message}` };
    }
    if (!(error instanceof SecretUnreadable) || (error.cause instanceof ApiError && error.cause.retryable)) throw error;
    return { error: error.message, isForbidden: isApiError(error.cause, 'FORBIDDEN') };
  }
}
