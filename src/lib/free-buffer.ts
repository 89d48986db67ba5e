/** Frees the memory of a buffer without waiting for the garbage collector. */
import { Buffer } from 'node:buffer';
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

/**
 * Like {@link freeBuffer}, for a Buffer that was allocated for its owner alone, perhaps with room
 * to spare. It leaves a small one to the garbage collector, because that may lie in Node's pool.
 */
export function freeIfOwn({ buffer, byteLength }: ArrayBufferView): void {
  if (byteLength >= Buffer.poolSize >>> 1) (buffer as ArrayBuffer).transfer(0);
}
