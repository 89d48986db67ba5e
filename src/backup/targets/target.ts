/**
 * The port for places that hold archives. It asks only for what every object store does alike: no
 * conditional write, no rename and no order of listings.
 */
import type { Clock } from '../../lib/clock.ts';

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
  /** Names the target in messages. */
  readonly url: string;
  /** Ends all work on the target. */
  readonly signal: AbortSignal;
  /** A missing folder is empty. Files that come or go meanwhile may be left out. */
  list(folder: string): Promise<Listing>;
  /**
   * Returns the file, or at most its first `length` bytes. Returns null if the file does not exist.
   */
  read(path: string, length?: number): Promise<Buffer | null>;
  /** Creates the target and a folder in it, where folders must exist. */
  prepare(folder: string): Promise<void>;
  /**
   * Writes a file atomically. The file is durable when the call resolves. It replaces a damaged
   * file with that path.
   */
  write(path: string, bytes: Uint8Array): Promise<void>;
  /** Does nothing if the file does not exist. */
  remove(path: string): Promise<void>;
  /** Removes what interrupted writes have left in a folder. */
  sweep(folder: string): Promise<void>;
  /** Returns a warning if removed files may stay readable. */
  oldVersions(): Promise<string | null>;
  close(): void;
}

/** What a target runs on. */
export interface TargetOptions {
  readonly clock: Clock;
  readonly signal: AbortSignal;
  /** The variables for keys, region, endpoint and proxy. The SDK reads all others itself. */
  readonly environment: Readonly<Record<string, string | undefined>>;
  /**
   * How long a request may take. The default for object stores is 30 s, plus time for the request's
   * bytes. For directories it is 5 minutes.
   */
  readonly requestMillis?: number;
}

/** A prefix in a bucket. Where a field is null, the configuration of the AWS SDK applies. */
export interface S3Location {
  readonly kind: 's3';
  readonly bucket: string;
  /** The prefix is empty, or ends with `/`. */
  readonly prefix: string;
  readonly endpoint: string | null;
  readonly region: string | null;
  readonly pathStyle: boolean | null;
}

/** A prefix in a container of Azure Blob Storage. */
export interface AzureLocation {
  readonly kind: 'azure';
  readonly account: string;
  readonly container: string;
  /** The prefix is empty, or ends with `/`. */
  readonly prefix: string;
  /** The URL of the account's blob service, or null for the usual one. */
  readonly endpoint: string | null;
}

/** Where a target is. */
export type TargetLocation = { readonly kind: 'directory'; readonly path: string } | S3Location | AzureLocation;

/** Returns the URL without parameters. Members may reach one place through different endpoints. */
export function urlOf(place: S3Location | AzureLocation): string {
  const root = place.kind === 's3' ? place.bucket : `${place.account}/${place.container}`;
  return `${place.kind}://${root}/${place.prefix}`.slice(0, -1);
}

/** The end of each warning of {@link BackupTarget.oldVersions}. */
export const OLD_VERSIONS =
  'replaced files, with erased and pruned events, stay readable until their old versions expire';
