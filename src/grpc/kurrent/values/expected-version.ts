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

/** Throws INVALID_ARGUMENT when no option is set. */
export function readExpectedVersion(option: VersionOption | undefined): ExpectedVersion {
  switch (option?.$case) {
    case 'revision':
      return { kind: 'revision', revision: Number(option.revision) };
    case 'streamPosition':
      return { kind: 'revision', revision: Number(option.streamPosition) };
    case 'noStream':
      return { kind: 'no-stream' };
    case 'any':
      return { kind: 'any' };
    case 'streamExists':
      return { kind: 'stream-exists' };
    case undefined:
      throw invalidArgument('options.expected_stream_revision', 'has no field set');
  }
}

/** The numbers in trailers, by the description of the version. All others are revisions. */
const NUMBERS = new Map([
  [describeVersion({ kind: 'no-stream' }), -1],
  [describeVersion({ kind: 'any' }), -2],
  [describeVersion({ kind: 'stream-exists' }), -4],
]);

/** The number for an expected version, as `describeVersion` prints it. */
export function versionNumber(described: string): number {
  return NUMBERS.get(described) ?? Number(described);
}
