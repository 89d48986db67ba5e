/** Frees the memory of a buffer without waiting for the garbage collector. */
import { assert } from './assert.ts';

/**
 * Leaves the view empty, and all other views of its buffer too. So the caller must be the only
 * owner, and no native code may be using the buffer. Throws for a part of a buffer, which may
 * belong to a pool.
 */
export function freeBuffer({ buffer, byteLength }: ArrayBufferView): void {
  if (byteLength === 0) return;
  assert(byteLength === buffer.byteLength, 'only a whole buffer is freed');
  (buffer as ArrayBuffer).transfer(0);
}
