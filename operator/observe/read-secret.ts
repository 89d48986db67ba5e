/**
 * Reads a Secret, and explains why it cannot be read.
 */
import { pemOf } from '../../src/runtime/net/tls/pem.ts';
import { isApiError } from '../kubernetes/api-error.ts';
import type { CallLimits, KubernetesApi } from '../kubernetes/kubernetes-api.ts';
import { keyOf } from '../kubernetes/object.ts';
import type { ObjectRef } from '../kubernetes/object.ts';
import { secretKind } from './kinds.ts';
import type { Secret } from './kinds.ts';
import { errorMessage } from '../../src/lib/error-message.ts';

/**
 * A Secret is missing, forbidden, incomplete, or holds no valid certificate, or members refuse what
 * it contains. The message names it and the remedy.
 */
export class SecretUnreadable extends Error {
  override readonly name = 'SecretUnreadable';
}

/** Rejects with {@link SecretUnreadable}, whose cause is the ApiError. */
export async function readSecret(api: KubernetesApi, ref: ObjectRef, limits: CallLimits): Promise<Secret> {
  try {
    return await api.get(secretKind, ref, limits);
  } catch (cause) {
    const what = errorMessage(cause);
    const remedy = isApiError(cause, 'FORBIDDEN')
      ? ". To let the operator read this Secret, set rbac.secrets or rbac.secretNames in the operator's chart"
      : '';
    throw new SecretUnreadable(`Secret ${keyOf(ref)} cannot be read: ${what}${remedy}`, { cause });
  }
}

/** Works like {@link readSecret}, but resolves to null if the Secret does not exist. */
export async function findSecret(api: KubernetesApi, ref: ObjectRef, limits: CallLimits): Promise<Secret | null> {
  try {
    return await readSecret(api, ref, limits);
  } catch (error) {
    if (error instanceof SecretUnreadable && isApiError(error.cause, 'NOT_FOUND')) return null;
    throw error;
  }
}

/**
 * Returns the value of a key, decoded as members decode their files. The text is empty if there is
 * no value.
 */
export function textIn(secret: Secret | null, key: string): string {
  return pemOf(Buffer.from(secret?.data?.[key] ?? '', 'base64'))
    .toString()
    .replace(/\n$/, '');
}
