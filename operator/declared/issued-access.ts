/**
 * Tells, without a call to the store, whether something may have to be revoked there: it hashes
 * everything on which the issued tokens and grants depend.
 */
import type { GraveyarCluster } from '../api/graveyar-cluster.ts';
import type { CallLimits, KubernetesApi } from '../kubernetes/kubernetes-api.ts';
import { findSecret, SecretUnreadable } from '../observe/read-secret.ts';
import { hashOf } from '../resources/template-hash.ts';
import type { UserObject } from './user-caches.ts';
import { tokenIn } from './user-secret.ts';
import type { SyncResult } from './user-status.ts';

/**
 * For each user that was given a token, the id of the token in its Secret, or null if that id is
 * not known.
 */
export type TokenIds = ReadonlyMap<UserObject, string | null>;

/** Reads the Secret of each user that has a token, one at a time. */
export async function readTokenIds(
  api: KubernetesApi,
  users: readonly UserObject[],
  limits: () => CallLimits,
): Promise<TokenIds> {
  const ids = new Map<UserObject, string | null>();
  for (const user of users) {
    const { secretName: name, tokenExpiresAt } = user.status ?? {};
    if (name === undefined || tokenExpiresAt === undefined) continue;
    const ref = { namespace: user.metadata?.namespace ?? '', name };
    const secret = await findSecret(api, ref, limits()).catch((error: unknown) => {
      // The hash then differs, and the sync that follows reports the error.
      if (error instanceof SecretUnreadable) return null;
      throw error;
    });
    // The first id is that of the current token. The others belong to its predecessors.
    ids.set(user, tokenIn(secret)?.ids[0] ?? null);
  }
  return ids;
}

/**
 * Returns the ids as a sync has left them. Reading them again could hide a deletion that came after
 * it.
 */
export function tokenIdsAfterSync(before: TokenIds, results: ReadonlyMap<UserObject, SyncResult>): TokenIds {
  const ids = new Map(before);
  for (const [user, { statusFields, tokenId }] of results) {
    // New status fields without a token mean that the user has lost its token.
    if (tokenId !== undefined) ids.set(user, tokenId);
    else if (statusFields !== undefined) ids.delete(user);
  }
  return ids;
}

/** Returns null if no user has a token. */
export function accessHash({ spec }: GraveyarCluster, ids: TokenIds): string | null {
  const users = [...ids].map(([{ metadata }, id]) => [metadata?.uid, metadata?.generation, id].join());
  return users.length === 0 ? null : hashOf([spec.access, users.sort()]);
}
