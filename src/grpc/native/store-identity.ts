/**
 * Decodes the identity of the store that a request's positions belong to.
 */
import type { StoreIdentity } from '../../domain/store-identity.ts';
import { validateText } from '../../domain/validate/validate-text.ts';
import type { StoreIdentity as StoreIdentityMessage } from '../../wire/gen/graveyar/v1/event_store.ts';

/** No store has longer ids. */
const ID_BYTES = 128;

/**
 * Undefined when the message is not set, which means any store. Throws INVALID_ARGUMENT with a
 * field path that begins with `path`.
 */
export function toStoreIdentity(message: StoreIdentityMessage | undefined, path: string): StoreIdentity | undefined {
  if (message === undefined) return undefined;
  const { clusterId, lineage } = message;
  validateText(clusterId, 1, ID_BYTES, () => `${path}.cluster_id`);
  validateText(lineage, 1, ID_BYTES, () => `${path}.lineage`);
  return { clusterId, lineage };
}
