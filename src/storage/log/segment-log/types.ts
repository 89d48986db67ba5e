/**
 * The types of the segment log's interface. segment-log.ts implements the behaviour.
 */
import type { FileSystem } from '../../files/file-system.ts';

/**
 * One payload to write. Its parts are written consecutively and must not change before the append
 * settles.
 */
export type PayloadParts = readonly Uint8Array[];

/** Payloads that become durable atomically. */
export interface Batch {
  /** At least one. */
  readonly payloads: readonly PayloadParts[];
  /** Payloads to write before the batch if it is the first of its segment. */
  readonly checkpoint?: (() => readonly PayloadParts[]) | undefined;
  /** Whether a flush of only this batch may block the calling thread. Default false. */
  readonly mayBlock?: boolean | undefined;
}

/** The location of a frame. Valid until its segment is removed. */
export interface FrameLocation {
  /** Sequence number of the segment, from 1. */
  readonly segment: number;
  /** Offset in the segment file, in bytes. */
  readonly offset: number;
}

/** A durable batch. Its frames lie in one segment and are numbered consecutively. */
export interface AppendedBatch {
  readonly firstNumber: number;
  readonly segment: number;
  /** Offset of each frame, in the order of the batch. */
  readonly offsets: Uint32Array;
}

/**
 * Receives the payload of every frame during recovery, in order. `payload` is valid only until the
 * call returns.
 */
export type FrameVisitor = (payload: Uint8Array, number: number, location: FrameLocation) => void;

export interface SegmentLogOptions {
  readonly fileSystem: FileSystem;
  /** Directory of the segment files. Must not contain anything else. */
  readonly directory: string;
  /** Identifies this log: files of another log are refused. A safe integer from 1. */
  readonly logId: number;
  /**
   * Whether a directory without segments becomes an empty log (the default). False: it is refused,
   * because its log is lost.
   */
  readonly create?: boolean;
  /** Size of new segment files in bytes; existing segments keep theirs. Default 64 MiB. */
  readonly segmentBytes?: number;
  /** Bytes that may wait to be written before `append` throws OVERLOADED. Default 128 MiB. */
  readonly queuedBytesMax?: number;
  /**
   * Maximum number of bytes written with one sync. Default 8 MiB. A larger batch is written alone.
   */
  readonly flushBytesMax?: number;
  /** Receives all existing payloads. */
  readonly visit: FrameVisitor;
  /** Runs after the last payload, and before any file is changed. It throws to refuse the log. */
  readonly verify?: () => void;
}

/** Counters since the log was opened, and current sizes. */
export interface SegmentLogStatus {
  /** Number of the first existing frame; equal to `nextNumber` if there is none. */
  readonly firstNumber: number;
  /** Number that the next frame will get. */
  readonly nextNumber: number;
  readonly segments: number;
  /** Bytes of all segment files. */
  readonly bytes: number;
  readonly queuedBytes: number;
  readonly flushes: number;
  readonly frames: number;
  readonly writtenBytes: number;
}

/** Learns when each flush begins and ends. Its time includes any wait for a new segment. */
export interface FlushListener {
  began(bytes: number): void;
  ended(): void;
}
