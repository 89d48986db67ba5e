/**
 * The reserve file: a file that only occupies space in the data directory. Deleting it
 * gives a member room to work on a disk that something else has filled.
 *
 * Invariants: one call at a time. A reserve that cannot be written is no failure.
 *
 * It holds random bytes, which a file system can neither compress nor deduplicate.
 */
import { randomFillSync } from 'node:crypto';
import type { FileSystem } from '../file-system.ts';
import { isOutOfSpace } from '../out-of-space.ts';

const NAME = 'reserve';
/** Written at once. */
const PIECE_BYTES = 1024 * 1024;
/** Reading this many bytes of the file is enough to tell random content from zeros. */
const SAMPLE_BYTES = 16;

export class ReserveFile {
  readonly #fileSystem: FileSystem;
  readonly #path: string;
  #bytes: number;

  private constructor(fileSystem: FileSystem, path: string, bytes: number) {
    this.#fileSystem = fileSystem;
    this.#path = path;
    this.#bytes = bytes;
  }

  /**
   * The reserve file of an existing data directory. It may be missing. A file of zeros, as earlier
   * releases wrote it, is deleted, so that {@link extend} replaces it.
   */
  static async open(fileSystem: FileSystem, directory: string): Promise<ReserveFile> {
    const path = `${directory}/${NAME}`;
    if (!(await fileSystem.exists(path))) return new ReserveFile(fileSystem, path, 0);
    const file = await fileSystem.open(path, 'read');
    try {
      const sample = new Uint8Array(SAMPLE_BYTES);
      await file.read(sample, 0);
      if (sample.some((byte) => byte !== 0)) return new ReserveFile(fileSystem, path, await file.size());
    } finally {
      await file.close();
    }
    await fileSystem.unlink(path);
    return new ReserveFile(fileSystem, path, 0);
  }

  /** Current size; 0 when there is no file. */
  get bytes(): number {
    return this.#bytes;
  }

  /** Extends the file to `bytes`. Deletes it when the disk has no room for that. */
  async extend(bytes: number): Promise<void> {
    if (this.#bytes >= bytes) return;
    try {
      await this.#write(bytes);
    } catch (error) {
      if (!isOutOfSpace(error)) throw error;
      await this.release();
    }
  }

  /** Deletes the file. Resolves with the bytes that it had. */
  async release(): Promise<number> {
    const bytes = this.#bytes;
    await this.#fileSystem.unlink(this.#path);
    this.#bytes = 0;
    return bytes;
  }

  async #write(end: number): Promise<void> {
    // An administrator may have deleted the file to free its space.
    if (!(await this.#fileSystem.exists(this.#path))) this.#bytes = 0;
    else if (this.#bytes === 0) await this.#fileSystem.unlink(this.#path);
    const file = await this.#fileSystem.open(this.#path, this.#bytes === 0 ? 'create' : 'write');
    try {
      const piece = new Uint8Array(PIECE_BYTES);
      while (this.#bytes < end) {
        const count = Math.min(piece.length, end - this.#bytes);
        await file.write([randomFillSync(piece.subarray(0, count))], this.#bytes);
        this.#bytes += count;
      }
    } finally {
      await file.close();
    }
  }
}
