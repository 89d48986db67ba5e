/**
 * Lets a search of files see into bundles.
 */
import { constants, zstdDecompressSync } from 'node:zlib';

const ZSTD_MAGIC = Buffer.from('28b52ffd', 'hex');

/**
 * Returns the bytes of a file, followed by the content of all bundles in it. It uses no index, so
 * it also finds bundles that their server has forgotten.
 */
export function withBundles(path: string, bytes: Buffer): Buffer {
  return path.endsWith('.zst') ? Buffer.concat([bytes, ...bundlesIn(bytes)]) : bytes;
}

/** Yields what each zstd frame in the bytes expands to, as far as the frame is there. */
export function* bundlesIn(bytes: Buffer): Generator<Buffer> {
  for (let at = bytes.indexOf(ZSTD_MAGIC), next; at !== -1; at = next) {
    next = bytes.indexOf(ZSTD_MAGIC, at + 1);
    const frame = bytes.subarray(at, next === -1 ? undefined : next);
    try {
      yield zstdDecompressSync(frame, { finishFlush: constants.ZSTD_e_flush });
    } catch {
      // The frame is damaged, or these four bytes are there by chance.
    }
  }
}
