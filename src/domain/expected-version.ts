/**
 * Checks expected versions, and describes a mismatch. Pure.
 *
 * A deleted stream does not exist, but its next append continues its revisions. It matches
 * `no-stream`, `any`, and its last revision.
 */
import { unreachable } from '../lib/assert.ts';
import type { ExpectedVersion } from './append.ts';
import type { DecisionView } from './decision-view.ts';
import { StoreError } from './errors.ts';
import { streamExists } from './removal/retention.ts';
import type { Retention } from './removal/retention.ts';
import { metadataStreamOf } from './removal/stream-metadata.ts';

/**
 * Null when the stream is at the expected version. `lastRevision` is null when the stream never had
 * an event.
 */
export function checkVersion(
  expected: ExpectedVersion,
  streamId: string,
  lastRevision: number | null,
  retention: Retention,
): StoreError<'WRONG_EXPECTED_VERSION'> | null {
  const exists = lastRevision !== null && streamExists(retention, lastRevision);
  if (versionHolds(expected, lastRevision, exists)) return null;
  const wanted = describeVersion(expected);
  const found = exists
    ? `it is at revision ${lastRevision}`
    : lastRevision === null
      ? 'the stream does not exist'
      : `the stream was deleted after revision ${lastRevision}`;
  return new StoreError(
    'WRONG_EXPECTED_VERSION',
    `stream "${streamId}" is not at the expected version: expected ${wanted}, but ${found}`,
    { streamId, expected: wanted, actualRevision: exists ? lastRevision : null },
  );
}

/** Whether the expected version depends on the head of the stream's metadata stream. */
export function countsMetadata(expected: ExpectedVersion): boolean {
  return expected.kind === 'stream-exists' && expected.orMetadata === true;
}

/** Whether the expected version holds because the stream has metadata, and is not deleted. */
export function holdsByMetadata(expected: ExpectedVersion, streamId: string, view: DecisionView): boolean {
  if (!countsMetadata(expected) || view.retention(streamId).state !== 'open') return false;
  return view.stream(metadataStreamOf(streamId)) !== undefined;
}

/**
 * Returns whether the expected version holds for a stream of which only the last readable revision
 * is known (null if it has none). That decides an append without events, which never reaches the
 * log.
 */
export function holdsForReadable(expected: ExpectedVersion, lastRevision: number | null): boolean {
  return versionHolds(expected, lastRevision, lastRevision !== null);
}

/**
 * Returns whether an append whose events are stored already, from `firstRevision` on, is a strict
 * retry: it expects the version that the stream had before them. The result `if-first` means that
 * it is one only if the stream has no readable event before them, because a deleted stream
 * continues its revisions.
 */
export function isStrictRetry(expected: ExpectedVersion, firstRevision: number): boolean | 'if-first' {
  if (expected.kind === 'revision') return firstRevision === expected.revision + 1;
  return expected.kind !== 'no-stream' || firstRevision === 0 ? true : 'if-first';
}

function versionHolds(expected: ExpectedVersion, lastRevision: number | null, exists: boolean): boolean {
  switch (expected.kind) {
    case 'any':
      return true;
    case 'no-stream':
      return !exists;
    case 'stream-exists':
      return exists;
    case 'revision':
      return lastRevision === expected.revision;
    default:
      return unreachable(expected, 'expected version');
  }
}

/** Formats the expected version: `any`, `no stream`, `stream exists` or the revision. */
export function describeVersion(expected: ExpectedVersion): string {
  switch (expected.kind) {
    case 'any':
      return 'any';
    case 'no-stream':
      return 'no stream';
    case 'stream-exists':
      return 'stream exists';
    case 'revision':
      return String(expected.revision);
    default:
      return unreachable(expected, 'expected version');
  }
}
