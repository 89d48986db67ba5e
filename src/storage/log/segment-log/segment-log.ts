/**
 * The segment log: an ordered sequence of payloads, each in a frame, made durable by flushes.
 *
 * A flush is one write and one sync. Only one is in flight at a time; batches that arrive meanwhile
 * form the next one. A batch is atomic and lies within one segment. A failed write or sync is
 * final: every later call fails with the same error, and the owner must end the process. Layout and
 * recovery rules: src/storage/FORMAT.md.
 */
import { StoreError } from '../../../domain/errors.ts';
import { assert, defined } from '../../../lib/assert.ts';
import { FlushEncoder } from './flush-encoder.ts';
import { frameBytes } from './frame.ts';
import { OpenSegments } from './open-segments.ts';
import { batchBytes, checkedBatchBytes } from './payload-size.ts';
import type { LogState } from './recovery.ts';
import { SEGMENT_HEADER_BYTES } from './segment-header.ts';
import type {
  AppendedBatch,
  Batch,
  FlushListener,
  PayloadParts,
  SegmentLogOptions,
  SegmentLogStatus,
} from './types.ts';

const DEFAULT_QUEUED_BYTES_MAX = 128 << 20;
const DEFAULT_FLUSH_BYTES_MAX = 8 << 20;

/** A batch that waits to be written. */
interface QueuedBatch extends Batch {
  readonly bytes: number;
  /** Whether it begins a new segment. */
  readonly rolls: boolean;
  readonly resolve: (appended: AppendedBatch) => void;
  readonly reject: (error: unknown) => void;
}

export class SegmentLog {
  listener: FlushListener | null = null;
  readonly #queuedBytesMax: number;
  readonly #flushBytesMax: number;
  readonly #encoder = new FlushEncoder();

  readonly #segments: OpenSegments;
  /** Offset after the last frame in the active segment. */
  #end: number;
  #nextNumber: number;
  #unconfirmed: boolean;

  #queue: QueuedBatch[] = [];
  #queuedBytes = 0;
  #markWanted = false;
  #rollWanted = false;
  #running: Promise<void> | null = null;
  #cutting: Promise<void> = Promise.resolve();
  #failure: Error | null = null;
  #closing: Promise<void> | null = null;

  #flushes = 0;
  #frames = 0;
  #writtenBytes = 0;

  private constructor(options: SegmentLogOptions, state: LogState, segments: OpenSegments) {
    this.#queuedBytesMax = options.queuedBytesMax ?? DEFAULT_QUEUED_BYTES_MAX;
    this.#flushBytesMax = options.flushBytesMax ?? DEFAULT_FLUSH_BYTES_MAX;
    this.#segments = segments;
    const scan = defined(state.scans[state.active], 'a scan of the active segment');
    this.#end = scan.end;
    this.#nextNumber = state.nextNumber;
    this.#unconfirmed = scan.frames > 0 && !state.confirmed;
  }

  /**
   * Opens the log in an existing directory. Creates the log if the directory has none (see
   * `options.create`). Passes all payloads to `options.visit` and makes them durable. Throws
   * STORAGE_CORRUPT if durable frames are missing.
   */
  static async open(options: SegmentLogOptions): Promise<SegmentLog> {
    const { segments, state } = await OpenSegments.open(options);
    return new SegmentLog(options, state, segments);
  }

  /**
   * Writes the payloads atomically as one batch, after everything appended before. Resolves when
   * they are durable. After a rejection the log has failed, and the next start may or may not find
   * them. If the batch is the first of a segment, the payloads of `checkpoint` are written before
   * it. They contain what a reader must know about all earlier segments, so that these can be
   * removed.
   *
   * Throws without having queued anything: OVERLOADED if too much is waiting, INVALID_ARGUMENT if a
   * payload is empty or too long, or the log's first error once it has failed.
   */
  append(payloads: readonly PayloadParts[], checkpoint?: () => readonly PayloadParts[]): Promise<AppendedBatch> {
    return defined(this.appendAll([{ payloads, checkpoint }])[0], 'a promise');
  }

  /** Throws the error that `append` would throw for batches of `bytes` bytes, as frames. */
  admit(bytes: number): void {
    assert(this.#closing === null, 'cannot append: the log is closed');
    this.#assertSound();
    const limit = this.#queuedBytesMax;
    if (this.#queue.length === 0 || this.#queuedBytes + bytes <= limit) return;
    const message = `The queue of the log is full: ${this.#queuedBytes} of at most ${limit} bytes are waiting to be written.`;
    throw new StoreError('OVERLOADED', message, { queue: 'segment log', limit });
  }

  /** Like `append` for several batches. Queues all of them consecutively, or none. */
  appendAll(batches: readonly Batch[]): Promise<AppendedBatch>[] {
    let bytes = 0;
    for (const { payloads } of batches) bytes += checkedBatchBytes(payloads);
    this.admit(bytes);
    const answers = batches.map(({ payloads, checkpoint, mayBlock }) => {
      const { promise, resolve, reject } = Promise.withResolvers<AppendedBatch>();
      const bytes = batchBytes(payloads);
      this.#queue.push({ payloads, checkpoint, mayBlock, bytes, rolls: this.#rollWanted, resolve, reject });
      this.#rollWanted = false;
      return promise;
    });
    this.#queuedBytes += bytes;
    this.#start();
    return answers;
  }

  /**
   * Writes a mark that the last flush is durable, unless a later flush says so anyway. Without a
   * mark, damage to the last flush looks like a torn write. Costs one small write without a sync;
   * call it when the log is idle. Throws the log's first error once it has failed.
   */
  confirm(): void {
    this.#assertSound();
    assert(this.#closing === null, 'cannot confirm: the log is closed');
    if (!this.#unconfirmed || this.#running !== null) return;
    this.#markWanted = true;
    this.#start();
  }

  /** See {@link OpenSegments.read}. */
  read(segment: number, offsets: readonly number[], lastPayloadBytes: number): Promise<Uint8Array[]> {
    return this.#segments.read(segment, offsets, lastPayloadBytes);
  }

  /**
   * Begins a new segment with the next batch that is appended. All batches before it, including
   * queued ones, end up in earlier segments, which can then be removed.
   */
  roll(): void {
    this.#rollWanted = true;
  }

  /** Number of the first frame of an existing segment. Null if it has none yet. */
  firstNumberOf(segment: number): number | null {
    return this.#segments.firstNumberOf(segment);
  }

  /** Durably removes the segments that have only frames below `beforeNumber`. */
  cut(beforeNumber: number): Promise<void> {
    const done = this.#cutting.then(() => {
      this.#assertSound();
      return this.#segments.cut(beforeNumber);
    });
    this.#cutting = done.catch(() => undefined);
    return done;
  }

  status(): SegmentLogStatus {
    return {
      firstNumber: this.#segments.firstNumber ?? this.#nextNumber,
      nextNumber: this.#nextNumber,
      segments: this.#segments.count,
      bytes: this.#segments.bytes,
      queuedBytes: this.#queuedBytes,
      flushes: this.#flushes,
      frames: this.#frames,
      writtenBytes: this.#writtenBytes,
    };
  }

  /**
   * Waits for pending appends, durably marks them as durable, and closes the files. Never rejects.
   */
  close(): Promise<void> {
    this.#closing ??= this.#close();
    return this.#closing;
  }

  #assertSound(): void {
    if (this.#failure !== null) throw this.#failure;
  }

  #start(): void {
    this.#running ??= this.#run();
  }

  async #run(): Promise<void> {
    // Lets everything that arrives in the same turn join the first flush.
    await Promise.resolve();
    let batches: QueuedBatch[] = [];
    try {
      while (this.#queue.length > 0 || this.#markWanted) {
        batches = [];
        this.listener?.began(Math.max(this.#queue[0]?.bytes ?? 0, Math.min(this.#queuedBytes, this.#flushBytesMax)));
        if (this.#queue.length > 0) await this.#flush(batches);
        else await this.#writeMark(false);
        this.listener?.ended();
        this.#markWanted = false;
      }
    } catch (error) {
      this.#fail(error, batches);
    } finally {
      this.#running = null;
    }
  }

  #fail(error: unknown, batches: readonly QueuedBatch[]): void {
    const failure = error instanceof Error ? error : new Error(String(error));
    this.#failure = failure;
    const waiting = [...batches, ...this.#queue];
    this.#queue = [];
    this.#queuedBytes = 0;
    for (const batch of waiting) batch.reject(failure);
  }

  /**
   * Moves the batches of the next flush from the queue to `batches`, writes and syncs them, and
   * resolves them.
   */
  async #flush(batches: QueuedBatch[]): Promise<void> {
    const first = defined(this.#queue[0], 'a waiting batch');
    let checkpoint = this.#end === SEGMENT_HEADER_BYTES ? (first.checkpoint?.() ?? []) : [];
    const rolls = first.rolls && this.#end > SEGMENT_HEADER_BYTES;
    if (rolls || this.#end + batchBytes(checkpoint) + first.bytes > this.#segments.active.header.bytes) {
      checkpoint = first.checkpoint?.() ?? [];
      await this.#segments.rotate(batchBytes(checkpoint) + first.bytes, rolls);
      this.#end = SEGMENT_HEADER_BYTES;
      this.#unconfirmed = false;
    }
    const segment = this.#segments.active;
    const number = this.#nextNumber;
    this.#encoder.begin(segment.header, this.#end, number);
    if (checkpoint.length > 0) this.#encoder.addBatch(checkpoint);
    const answers = this.#encode(batches);
    const { end, nextNumber } = this.#encoder;
    const mayBlock = batches.length === 1 && first.mayBlock;
    await segment.file.write(this.#encoder.finish(), this.#end, mayBlock);
    await segment.file.datasync();

    segment.firstNumber ??= number;
    this.#flushes++;
    this.#frames += nextNumber - number;
    this.#writtenBytes += end - this.#end;
    this.#end = end;
    this.#nextNumber = nextNumber;
    this.#unconfirmed = true;
    for (const [i, batch] of batches.entries()) batch.resolve(defined(answers[i], 'an answer'));
    this.#segments.prepareNext(end);
  }

  /** Moves the batches that fit into one flush from the queue to `batches`, and encodes them. */
  #encode(batches: QueuedBatch[]): AppendedBatch[] {
    const answers: AppendedBatch[] = [];
    const { sequence, bytes: segmentBytes } = this.#segments.active.header;
    let bytes = 0;
    for (const batch of this.#queue) {
      if (batches.length > 0 && (batch.rolls || bytes + batch.bytes > this.#flushBytesMax)) break;
      if (this.#encoder.end + batch.bytes > segmentBytes) break;
      const firstNumber = this.#encoder.nextNumber;
      answers.push({ firstNumber, segment: sequence, offsets: this.#encoder.addBatch(batch.payloads) });
      batches.push(batch);
      bytes += batch.bytes;
    }
    assert(batches.length > 0, 'a flush holds at least one batch');
    this.#queue = this.#queue.slice(batches.length);
    this.#queuedBytes -= bytes;
    return answers;
  }

  async #writeMark(durably: boolean): Promise<void> {
    const { file, header } = this.#segments.active;
    if (!this.#unconfirmed || this.#end + frameBytes(0) > header.bytes) return;
    this.#encoder.begin(header, this.#end, this.#nextNumber);
    this.#encoder.addMark();
    await file.write(this.#encoder.finish(), this.#end);
    if (durably) await file.datasync();
    this.#end = this.#encoder.end;
    this.#unconfirmed = false;
  }

  async #close(): Promise<void> {
    await this.#running;
    await this.#cutting;
    try {
      if (this.#failure === null) await this.#writeMark(true);
    } catch (error) {
      // Everything acknowledged is already durable. The mark only helps to detect damage.
      this.#fail(error, []);
    }
    await this.#segments.close();
  }
}
