/**
 * Lets a member prove that it knows the key of its cluster without revealing it: by an HMAC over
 * the messages that both sides have just exchanged. They include random numbers from both sides, so
 * a proof cannot be replayed.
 */
import { createHmac, timingSafeEqual } from 'node:crypto';
import { keysOf } from '../../membership/cluster-secrets.ts';
import type { ClusterCredentials } from '../../membership/cluster-secrets.ts';

/** The purpose of a proof. A proof for one purpose is invalid for any other. */
export type ProofLabel = 'server' | 'client' | 'introduction';

/** Length of the random number that each side contributes, in bytes. */
export const NONCE_BYTES = 32;

/** HMAC-SHA-256 over the label and the parts, each with its length before it. */
export function prove(key: Uint8Array, label: ProofLabel, ...parts: readonly Uint8Array[]): Buffer {
  const hmac = createHmac('sha256', key);
  for (const part of [Buffer.from(label), ...parts]) {
    const length = Buffer.alloc(4);
    length.writeUInt32BE(part.length);
    hmac.update(length).update(part);
  }
  return hmac.digest();
}

/**
 * Returns the key that `given` proves, or null when it proves none of the cluster's. Compares in
 * constant time.
 */
export function provenKey(
  given: Uint8Array,
  credentials: ClusterCredentials,
  label: ProofLabel,
  ...parts: readonly Uint8Array[]
): Uint8Array | null {
  const proven = keysOf(credentials).filter((key) => {
    const expected = prove(key, label, ...parts);
    return given.length === expected.length && timingSafeEqual(given, expected);
  });
  return proven[0] ?? null;
}
