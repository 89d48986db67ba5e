/**
 * The port for places that hold archives. It asks only for what every object store does alike: no
 * conditional write, no rename and no order of listings. Must not know what the files contain.
 */
import type { Clock } from '../../../lib/clock.ts';

/** The names directly in a folder, in any order. */
export interface Listing {
  /** `modifiedAt` is in milliseconds by the target's clock, if the target tells it. */
  readonly files: readonly { readonly name: string; readonly bytes: number; readonly modifiedAt?: number }[];
  readonly folders: readonly string[];
}

/**
 * Paths have `/` between their parts, and are relative to the target. Methods reject with a
 * BackupError, or with the reason of {@link BackupTarget.signal}.
 */
export interface BackupTarget {
  /** For messages. */
  readonly url: string;
  /** Ends all work on the target. */
  readonly signal: AbortSignal;
  /** A missing folder is empty. Files that come or go meanwhile may be left out. */
  list(folder: string): Promise<Listing>;
  /** The file, or at most its first `length` bytes. Null: it does not exist. */
  read(path: string, length?: number): Promise<Buffer | null>;
  /** Creates the target and a folder in it, where folders must exist. */
  prepare(folder: string): Promise<void>;
  /** Atomic, and durable when it resolves. It replaces a damaged file with that path. */
  write(path: string, bytes: Uint8Array): Promise<void>;
  /** Does nothing if the file does not exist. */
  remove(path: string): Promise<void>;
  /** Removes what interrupted writes have left in a folder. */
  sweep(folder: string): Promise<void>;
  /** A warning if removed files may stay readable. */
  oldVersions(): Promise<string | null>;
  close(): void;
}

/** What a target runs on. */
export interface TargetOptions {
  readonly clock: Clock;
  readonly signal: AbortSignal;
  /** The variables for keys, region, endpoint and proxy. The SDK reads all others itself. */
  readonly environment: Readonly<Record<string, string | undefined>>;
  /** How long a request may take. Default: 30 s for S3, plus time for its bytes; else 5 minutes. */
  readonly requestMillis?: number;
}

/** A prefix in a bucket. Null: as the AWS SDK is configured. */
export interface S3Place {
  readonly kind: 's3';
  readonly bucket: string;
  /** Empty, or ends with `/`. */
  readonly prefix: string;
  readonly endpoint: string | null;
  readonly region: string | null;
  readonly pathStyle: boolean | null;
}

/** Where a target is. */
export type TargetPlace = { readonly kind: 'directory'; readonly path: string } | S3Place;
