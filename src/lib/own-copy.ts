/** Copies bytes that stay in memory for long. */

/**
 * Returns a copy that has its own memory. `Buffer.from`, `Buffer.concat` and `Buffer.allocUnsafe`
 * are faster, but a small result of theirs keeps a slab of Node's pool alive, which has 64 KiB.
 */
export function ownCopy(bytes: Uint8Array): Buffer {
  const copy = Buffer.allocUnsafeSlow(bytes.length);
  copy.set(bytes);
  return copy;
}
