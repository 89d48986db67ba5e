/**
 * Keeps the data of a stream that is not read in few buffers of its own. Node would buffer an
 * object for each DATA frame, which keeps the whole 64 KiB of its socket read alive. Flow control
 * counts only the payload, so frames of one byte could fill the memory.
 *
 * Invariants: the reader gets all bytes in order. Besides its first chunk, a stream holds at most
 * about twice the bytes that it has buffered, plus {@link BLOCK_BYTES}.
 */
import { Duplex } from 'node:stream';
import type { Readable } from 'node:stream';
import { ownCopy } from '../../lib/own-copy.ts';

/** Small chunks are collected in blocks of this size. */
export const BLOCK_BYTES = 16 * 1024;

const BLOCK = Symbol('the small chunks that were not pushed yet');

interface Block {
  readonly bytes: Buffer;
  filled: number;
}

type Compacted = Readable & { [BLOCK]?: Block | undefined };

/** To be called instead of the stream's own `push`. Returns whether the stream wants more. */
export function pushCompactly(stream: Compacted, chunk: Buffer | null): boolean {
  const waits = chunk !== null && stream.readableFlowing !== true && stream.readableLength > 0;
  const isSmall = waits && chunk.length < BLOCK_BYTES / 2;
  if (!isSmall || (stream[BLOCK]?.filled ?? 0) + chunk.length > BLOCK_BYTES) pushBlock.call(stream);
  if (!isSmall) return Duplex.prototype.push.call(stream, waits ? ownCopy(chunk) : chunk);
  if (stream[BLOCK] === undefined) {
    stream[BLOCK] = { bytes: Buffer.allocUnsafeSlow(BLOCK_BYTES), filled: 0 };
    stream.on('resume', pushBlock);
  }
  stream[BLOCK].filled += chunk.copy(stream[BLOCK].bytes, stream[BLOCK].filled);
  return false;
}

function pushBlock(this: Compacted): void {
  const block = this[BLOCK];
  if (block === undefined) return;
  this[BLOCK] = undefined;
  this.off('resume', pushBlock);
  const bytes = block.bytes.subarray(0, block.filled);
  Duplex.prototype.push.call(this, block.filled < BLOCK_BYTES / 2 ? ownCopy(bytes) : bytes);
}
