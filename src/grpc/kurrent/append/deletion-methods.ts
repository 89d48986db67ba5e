/**
 * Delete and Tombstone. Clients get an error where our own API succeeds: for a stream that is
 * already tombstoned, and for a deleted one that was expected to exist. Unlike in our own API, a
 * deletion clears the stream's metadata.
 */
import type { Append } from '../../../domain/append.ts';
import { isStoreError, StoreError, streamTombstoned } from '../../../domain/errors.ts';
import { SYSTEM_PREFIX } from '../../../domain/removal/stream-metadata.ts';
import type { ServedCall } from '../../calls/identified-call.ts';
import { deletionOf } from '../../native/metadata-request.ts';
import type { Deletion } from '../../native/metadata-request.ts';
import { unary } from '../../calls/unary-call.ts';
import type { CallFactory } from '../../calls/unary-call.ts';
import { defined } from '../../../lib/assert.ts';
import { DeleteReq, DeleteResp, TombstoneReq } from '../../../wire/gen/bigint/kurrent/v1/streams.ts';
import { decodeRequest, withLargeNumbers } from '../../../wire/request-reader.ts';
import { describeOption, readExpectedVersion } from '../values/expected-version.ts';
import type { StoreParts } from '../parts.ts';
import { checkLeader, positionsOf } from '../parts.ts';
import { twice, wirePosition } from '../values/position.ts';
import { readStreamName } from '../../../wire/kurrent/stream-name.ts';
import { refuseDeleted, withDeletedRevision } from './deleted-streams.ts';
import { refuseSystemName } from './stream-part.ts';

interface DeletionRequest extends Deletion {
  /** The expected version as a conflict repeats it. */
  readonly expected: string;
}

/** Creates the calls of Delete, or of Tombstone. */
export function deletionMethod(parts: StoreParts, tombstone: boolean): CallFactory {
  return unary({
    read: (message) => readDeletion(message, tombstone),
    target: ({ streamId }) => streamId,
    run: async (deletion, signal, call) => {
      const position = await runDeletion(parts, deletion, signal, call);
      return (await positionsOf(parts, null)).write(position);
    },
    // The response of Tombstone has the same fields.
    encode: (position) =>
      DeleteResp.encode({ positionOption: { $case: 'position', position: wirePosition(twice(position)) } }).finish(),
  });
}

/** The requests of both methods have the same fields. */
function readDeletion(message: Uint8Array, tombstone: boolean): DeletionRequest {
  const { options } = decodeRequest(withLargeNumbers(tombstone ? TombstoneReq : DeleteReq), message);
  const streamId = readStreamName(options?.streamIdentifier);
  return {
    streamId,
    expectedVersion: readExpectedVersion(options?.expectedStreamRevision),
    expected: describeOption(options?.expectedStreamRevision),
    tombstone,
    id: '',
  };
}

/** Resolves to the position of the deletion. */
async function runDeletion(
  parts: StoreParts,
  deletion: DeletionRequest,
  signal: AbortSignal,
  call: ServedCall,
): Promise<number> {
  checkLeader(parts, call);
  const { streamId, expectedVersion, expected, tombstone } = deletion;
  if (streamId.startsWith(SYSTEM_PREFIX)) await refuseSystemName(call, 'delete', streamId, 'stream_id');
  const append: Append = { streams: [{ ...deletionOf(deletion, ''), clearsMetadata: !tombstone }], condition: null };
  try {
    const results = await parts.pipelineOf(call).append(append, signal);
    const result = defined(results[0], 'a result for the deletion');
    if (tombstone && result.duplicate) throw streamTombstoned(streamId);
    return result.lastPosition;
  } catch (error) {
    if (!isStoreError(error)) throw error;
    if (error.is('STREAM_NOT_FOUND')) {
      throw new StoreError('WRONG_EXPECTED_VERSION', error.message, { streamId, expected, actualRevision: null });
    }
    if (!error.is('WRONG_EXPECTED_VERSION')) throw error;
    await refuseDeleted(parts, deletion, signal);
    if (expectedVersion.kind !== 'revision') throw error;
    throw await withDeletedRevision(
      parts,
      new StoreError(error.code, error.message, { ...error.details, expected }),
      signal,
    );
  }
}
