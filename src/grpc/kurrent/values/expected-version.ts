/**
 * Converts expected versions between the options of requests, the domain, and the numbers that
 * stand for them in errors.
 */
import type { ExpectedVersion } from '../../../domain/append.ts';
import { describeVersion } from '../../../domain/expected-version.ts';
import { invalidArgument } from '../../../domain/validate/validate-text.ts';

/** The option of any request that has one. */
export type VersionOption =
  | { readonly $case: 'revision'; readonly revision: bigint }
  | { readonly $case: 'streamPosition'; readonly streamPosition: bigint }
  | { readonly $case: 'noStream' | 'any' | 'streamExists' };

/** The revision -1 as a uint64. It means "no stream", and .NET calls it `StreamRevision.None`. */
export const NO_STREAM_REVISION = 2n ** 64n - 1n;
const INT64_MAX = 2n ** 63n - 1n;

/** For KurrentDB, a stream exists as soon as it has metadata. */
export const STREAM_EXISTS: ExpectedVersion = { kind: 'stream-exists', orMetadata: true };

/** The option must be decoded `withLargeNumbers`. Throws INVALID_ARGUMENT when none is set. */
export function readExpectedVersion(option: VersionOption | undefined): ExpectedVersion {
  switch (option?.$case) {
    case 'revision':
      return atRevision(option.revision);
    case 'streamPosition':
      return atRevision(option.streamPosition);
    case 'noStream':
      return { kind: 'no-stream' };
    case 'any':
      return { kind: 'any' };
    case 'streamExists':
      return STREAM_EXISTS;
    case undefined:
      throw invalidArgument('options.expected_stream_revision', 'has no field set');
  }
}

/** No stream reaches the largest safe integer, so it stands for all larger revisions. */
function atRevision(revision: bigint): ExpectedVersion {
  if (revision === NO_STREAM_REVISION) return { kind: 'no-stream' };
  return { kind: 'revision', revision: Math.min(Number(revision), Number.MAX_SAFE_INTEGER) };
}

/** Like `describeVersion`, but exact up to the largest revision that clients can parse. */
export function describeOption(option: VersionOption | undefined): string {
  const version = readExpectedVersion(option);
  if (version.kind !== 'revision' || option?.$case !== 'revision') return describeVersion(version);
  return String(option.revision < INT64_MAX ? option.revision : INT64_MAX);
}

/** The numbers in trailers, by the description of the version. All others are revisions. */
const NUMBERS = new Map([
  [describeVersion({ kind: 'no-stream' }), -1n],
  [describeVersion({ kind: 'any' }), -2n],
  [describeVersion({ kind: 'stream-exists' }), -4n],
]);

/** The number for an expected version, as `describeVersion` prints it. */
export function versionNumber(described: string): bigint {
  return NUMBERS.get(described) ?? BigInt(described);
}
