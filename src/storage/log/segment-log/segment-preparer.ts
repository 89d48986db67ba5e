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

/** A segment that is smaller or larger than the configured size has a multiple of this size. */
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

  /**
   * Fills segment `sequence` up to a share of its size in the background. 1 completes it. The first
   * call decides the size: `wantedBytes` in whole MiB, but at most the size of a full segment.
   */
  prepare(sequence: number, wantedBytes: number, share = 1): void {
    if (this.#next !== null) {
      if (share > this.#due.value) this.#due.advance(share);
      return;
    }
    this.#due = new ThresholdWaiters(share);
    const pace = (filled: number): Promise<number> => this.#due.wait(filled).then(() => this.#due.value);
    const bytes = Math.min(roundedUp(wantedBytes), this.#segmentBytes);
    this.#next = createSegmentFile(this.#fileSystem, this.#directory, sequence, bytes, this.#logId, pace);
    this.#next.catch(() => undefined);
  }

  /**
   * Returns segment `sequence` with at least `bytes` bytes. Waits for its preparation, and starts
   * it with `wantedBytes` if necessary.
   */
  async take(sequence: number, bytes: number, wantedBytes: number): Promise<SegmentFile> {
    const segment = await this.#prepared(sequence, Math.max(bytes, wantedBytes));
    this.#next = null;
    assert(segment?.header.sequence === sequence, `the prepared segment is not segment ${sequence}`);
    if (segment.header.bytes >= bytes) return segment;
    await this.discard(segment);
    return createSegmentFile(this.#fileSystem, this.#directory, sequence, roundedUp(bytes), this.#logId);
  }

  async #prepared(sequence: number, wantedBytes: number): Promise<SegmentFile | null> {
    this.prepare(sequence, wantedBytes);
    try {
      return await this.#next;
    } catch (error) {
      if (!isOutOfSpace(error)) throw error;
      this.#next = null;
      this.prepare(sequence, wantedBytes);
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

function roundedUp(bytes: number): number {
  return Math.ceil(bytes / SIZE_STEP_BYTES) * SIZE_STEP_BYTES;
}
