/**
 * Prepares the next segment while the current one is written, so that rotation costs no time. The
 * work keeps step with the log, because a burst of zeros would delay the log's own writes.
 *
 * At most one segment is prepared at a time. If that fails (on a full disk), it is tried once more
 * when the segment is needed, and only then the error is reported: no acknowledged write depends on
 * the segment, and the existing ones can still be read and filled.
 */
import { assert } from '../../../lib/assert.ts';
import { ThresholdWaiters } from '../../../lib/flow/threshold-waiters.ts';
import type { FileSystem } from '../../files/file-system.ts';
import { isOutOfSpace } from '../../files/out-of-space.ts';
import type { SegmentFile } from './segment-file.ts';
import { createSegmentFile } from './segment-file.ts';

/** The size of segments created for one large batch is a multiple of this. */
const SIZE_STEP_BYTES = 1 << 20;

export class SegmentPreparer {
  readonly #fileSystem: FileSystem;
  readonly #directory: string;
  readonly #logId: number;
  readonly #segmentBytes: number;
  #next: Promise<SegmentFile> | null;
  /** The share of the next segment that should be filled by now. */
  #due = new ThresholdWaiters(0);

  /** `ready` is a blank segment left by an earlier process. The preparer takes ownership of it. */
  constructor(
    fileSystem: FileSystem,
    directory: string,
    logId: number,
    segmentBytes: number,
    ready: SegmentFile | null,
  ) {
    this.#fileSystem = fileSystem;
    this.#directory = directory;
    this.#logId = logId;
    this.#segmentBytes = segmentBytes;
    this.#next = ready === null ? null : Promise.resolve(ready);
  }

  /** Fills segment `sequence` up to a share of its size in the background. 1 completes it. */
  prepare(sequence: number, share = 1): void {
    if (this.#next !== null) {
      if (share > this.#due.value) this.#due.advance(share);
      return;
    }
    this.#due = new ThresholdWaiters(share);
    const pace = (filled: number): Promise<number> => this.#due.wait(filled).then(() => this.#due.value);
    this.#next = createSegmentFile(this.#fileSystem, this.#directory, sequence, this.#segmentBytes, this.#logId, pace);
    this.#next.catch(() => undefined);
  }

  /**
   * Returns segment `sequence` with at least `bytes` bytes. Waits for its preparation, and starts
   * it if necessary.
   */
  async take(sequence: number, bytes: number): Promise<SegmentFile> {
    this.prepare(sequence);
    const segment = await this.#prepared(sequence);
    this.#next = null;
    assert(segment?.header.sequence === sequence, `the prepared segment is not segment ${sequence}`);
    if (segment.header.bytes >= bytes) return segment;
    await this.discard(segment);
    const size = Math.ceil(bytes / SIZE_STEP_BYTES) * SIZE_STEP_BYTES;
    return createSegmentFile(this.#fileSystem, this.#directory, sequence, size, this.#logId);
  }

  async #prepared(sequence: number): Promise<SegmentFile | null> {
    try {
      return await this.#next;
    } catch (error) {
      if (!isOutOfSpace(error)) throw error;
      this.#next = null;
      this.prepare(sequence);
      return this.#next;
    }
  }

  /** Durably removes a blank segment. */
  async discard(segment: SegmentFile): Promise<void> {
    await segment.file.close();
    await this.#fileSystem.unlink(segment.path);
    await this.#fileSystem.syncDirectory(this.#directory);
  }

  /**
   * Closes a prepared segment, which the next process uses, and removes one that is not due yet.
   * Never rejects.
   */
  async close(): Promise<void> {
    this.#due.fail(new Error('the log is closed'));
    try {
      await (await this.#next)?.file.close();
    } catch {
      // The failure matters only to a caller that needs the segment, and none does any longer.
    }
  }
}
