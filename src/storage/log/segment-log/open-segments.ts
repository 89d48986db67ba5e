/**
 * The segment files of an open log, oldest first. The newest one is active: it is written, and
 * always stays.
 */
import { defined } from '../../../lib/assert.ts';
import type { FileSystem } from '../../files/file-system.ts';
import { corrupt, logIsMissing } from './damage.ts';
import { FRAME_HEADER_BYTES, readFrame } from './frame.ts';
import type { LogState } from './recovery.ts';
import { readLog, repair } from './recovery.ts';
import type { SegmentFile } from './segment-file.ts';
import { createSegmentFile, openSegmentFiles, removeUnfinishedFiles } from './segment-file.ts';
import { SEGMENT_HEADER_BYTES } from './segment-header.ts';
import { SegmentPreparer } from './segment-preparer.ts';
import type { SegmentLogOptions } from './types.ts';

export const DEFAULT_SEGMENT_BYTES = 64 << 20;

/** A segment in use. */
interface OpenSegment extends SegmentFile {
  /** Number of its first frame; null until it has one. */
  firstNumber: number | null;
}

/** The next segment is prepared while the active segment goes from 50 % to 90 % full. */
const PREPARE_FROM = 0.5;
const PREPARE_UNTIL = 0.9;
/** A segment is this many times as large as the one before it, up to the configured size. */
const GROWTH = 2;

export class OpenSegments {
  readonly #fileSystem: FileSystem;
  readonly #directory: string;
  readonly #preparer: SegmentPreparer;
  readonly #segments: OpenSegment[];
  /** The reads in progress, whose files must stay open. */
  readonly #reads = new Set<Promise<number>>();

  private constructor(fileSystem: FileSystem, directory: string, state: LogState, preparer: SegmentPreparer) {
    this.#fileSystem = fileSystem;
    this.#directory = directory;
    this.#preparer = preparer;
    this.#segments = state.segments
      .slice(0, state.active + 1)
      .map((segment, i) => ({ ...segment, firstNumber: state.scans[i]?.firstNumber ?? null }));
  }

  /**
   * Opens the files, and makes the log end after its last durable frame. Passes all payloads to
   * `options.visit`. Throws STORAGE_CORRUPT if durable frames are missing.
   */
  static async open(options: SegmentLogOptions): Promise<{ segments: OpenSegments; state: LogState }> {
    const { fileSystem, directory, logId } = options;
    const segmentBytes = options.segmentBytes ?? DEFAULT_SEGMENT_BYTES;
    // A killed process may have left a segment whose name is not durable yet. New frames are about
    // to depend on it.
    await fileSystem.syncDirectory(directory);
    const files = await openSegmentFiles(fileSystem, directory, 'write', logId);
    try {
      if (files.length === 0 && options.create === false) throw logIsMissing(directory);
      if (files.length === 0) files.push(await createSegmentFile(fileSystem, directory, 1, segmentBytes, logId));
      const state = await readLog(files, options.visit);
      options.verify?.();
      await removeUnfinishedFiles(fileSystem, directory);
      await repair(state);
      const unused = files.slice(state.active + 1);
      const preparer = new SegmentPreparer(fileSystem, directory, logId, segmentBytes, unused.shift() ?? null);
      for (const segment of unused.reverse()) await preparer.discard(segment);
      return { segments: new OpenSegments(fileSystem, directory, state, preparer), state };
    } catch (error) {
      for (const { file } of files) await file.close();
      throw error;
    }
  }

  get active(): OpenSegment {
    return defined(this.#segments.at(-1), 'an active segment');
  }

  get count(): number {
    return this.#segments.length;
  }

  /** Bytes of all files. */
  get bytes(): number {
    let bytes = 0;
    for (const { header } of this.#segments) bytes += header.bytes;
    return bytes;
  }

  /** Number of the first existing frame; null if there is none. */
  get firstNumber(): number | null {
    return this.#segments.find((segment) => segment.firstNumber !== null)?.firstNumber ?? null;
  }

  /** Number of the first frame of an existing segment. Null if it has none yet. */
  firstNumberOf(sequence: number): number | null {
    return this.#get(sequence).firstNumber;
  }

  /** Prepares the next segment in the background, as the active one fills up to `end`. */
  prepareNext(end: number): void {
    const { sequence, bytes } = this.active.header;
    const share = (end / bytes - PREPARE_FROM) / (PREPARE_UNTIL - PREPARE_FROM);
    if (share > 0) this.#preparer.prepare(sequence + 1, GROWTH * bytes, share);
  }

  /**
   * Makes the next segment active. It has room for `bytes` bytes of frames. After a roll it is as
   * small as possible, because the next roll may come before its zeros are used.
   */
  async rotate(bytes: number, isRoll: boolean): Promise<void> {
    const { header } = this.active;
    const wantedBytes = isRoll ? 0 : GROWTH * header.bytes;
    const segment = await this.#preparer.take(header.sequence + 1, SEGMENT_HEADER_BYTES + bytes, wantedBytes);
    this.#segments.push({ ...segment, firstNumber: null });
  }

  /**
   * The payloads of durable frames of one segment, at ascending offsets. Reads them at once, from
   * the first to the end of the last, whose length is `lastPayloadBytes`. They share one buffer,
   * which belongs to the caller. Throws STORAGE_CORRUPT if one is damaged.
   */
  async read(sequence: number, offsets: readonly number[], lastPayloadBytes: number): Promise<Uint8Array[]> {
    const { file, path, header } = this.#get(sequence);
    const start = defined(offsets[0], 'an offset');
    const end = defined(offsets.at(-1), 'an offset') + FRAME_HEADER_BYTES + lastPayloadBytes;
    const block = Buffer.allocUnsafeSlow(end - start);
    const reading = file.read(block, start);
    this.#reads.add(reading);
    const bytes = block.subarray(0, await reading.finally(() => this.#reads.delete(reading)));
    const view = new DataView(bytes.buffer, bytes.byteOffset, bytes.byteLength);
    return offsets.map((offset) => {
      const frame = readFrame(bytes, view, offset - start, header.sequence, header.seed);
      if (frame === null) throw corrupt(path, offset, null, 'a synced frame cannot be read');
      const from = offset - start + FRAME_HEADER_BYTES;
      return bytes.subarray(from, from + frame.payloadBytes);
    });
  }

  /**
   * Removes whole segments that have only frames below `beforeNumber`, oldest first. Each removal
   * is durable before the next, so a crash never leaves a gap.
   */
  async cut(beforeNumber: number): Promise<void> {
    for (;;) {
      const [oldest, next] = this.#segments;
      if (oldest === undefined || next === undefined) return;
      if (next.firstNumber === null || next.firstNumber > beforeNumber) return;
      this.#segments.shift();
      await Promise.allSettled(this.#reads);
      await oldest.file.close();
      await this.#fileSystem.unlink(oldest.path);
      await this.#fileSystem.syncDirectory(this.#directory);
    }
  }

  /** Closes all files. Never rejects. */
  async close(): Promise<void> {
    await this.#preparer.close();
    await Promise.allSettled(this.#reads);
    for (const { file } of this.#segments) await file.close().catch(() => undefined);
  }

  #get(sequence: number): OpenSegment {
    const first = defined(this.#segments[0], 'a segment').header.sequence;
    return defined(this.#segments[sequence - first], `segment ${sequence} of ${this.#directory}`);
  }
}
