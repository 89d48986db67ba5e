/**
 * Decodes the identity of the store that a request's positions belong to, and names the store in
 * the answers to reads.
 */
import { isSameStore } from '../../domain/store-identity.ts';
import type { StoreIdentity } from '../../domain/store-identity.ts';
import { validateText } from '../../domain/validate/validate-text.ts';
import { KiB } from '../../lib/sizes.ts';
import type { CallerPipeline, EventBatch } from '../../pipeline/event-pipeline.ts';
import { ReadResponse } from '../../wire/gen/graveyar/v1/event_store.ts';
import type { StoreIdentity as StoreIdentityMessage } from '../../wire/gen/graveyar/v1/event_store.ts';

/** A fork takes any cluster id that fits into an argument of a command. */
export const STORE_ID_BYTES_MAX = 128 * KiB;

/**
 * Undefined when the message is not set, which means any store. Throws INVALID_ARGUMENT with a
 * field path that begins with `path`.
 */
export function toStoreIdentity(message: StoreIdentityMessage | undefined, path: string): StoreIdentity | undefined {
  if (message === undefined) return undefined;
  const { clusterId, lineage } = message;
  validateText(clusterId, 1, STORE_ID_BYTES_MAX, () => `${path}.cluster_id`);
  validateText(lineage, 1, STORE_ID_BYTES_MAX, () => `${path}.lineage`);
  return { clusterId, lineage };
}

/** Encoding the same identity for each short read would cost more than copying its events. */
let encoded: { readonly store: StoreIdentity; readonly field: Uint8Array } | null = null;

/** Returns a copy of a ReadResponse message that also names the store. */
export function withStore(response: Uint8Array, store: StoreIdentity | null): Uint8Array {
  return store === null ? response : Buffer.concat([response, storeField(store)]);
}

/** Returns the field of a ReadResponse that names the store. */
export function storeField(store: StoreIdentity | null): Uint8Array {
  if (store === null) return new Uint8Array(0);
  if (encoded === null || !isSameStore(encoded.store, store)) {
    encoded = { store, field: ReadResponse.encode({ events: [], store }).finish() };
  }
  return encoded.field;
}

/** Yields the ReadResponse messages of a read. The first one names the store. */
export async function* readResponses(
  batches: AsyncIterable<EventBatch>,
  pipeline: Pick<CallerPipeline, 'identity'>,
): AsyncGenerator<Uint8Array, void, undefined> {
  let isFirst = true;
  for await (const { wire, progress, examined } of batches) {
    const examinedPosition = examined === -1 ? undefined : examined;
    const response =
      progress === undefined && examined === undefined
        ? wire
        : Buffer.concat([wire, ReadResponse.encode({ events: [], progress, examinedPosition }).finish()]);
    yield isFirst ? withStore(response, pipeline.identity) : response;
    isFirst = false;
  }
}
