/**
 * Encodes the answers of BatchAppend. A failed append does not end the call, so its answer has the
 * error as a google.rpc.Status with exactly one typed detail, which clients need.
 */
import { BinaryWriter } from '@bufbuild/protobuf/wire';
import { status as Code } from '@grpc/grpc-js';
import { isStoreError } from '../../../domain/errors.ts';
import { fieldLength } from '../../../lib/protobuf/write-fields.ts';
import { varintLength } from '../../../lib/varint.ts';
import type { CallStatus } from '../../../wire/status.ts';
import {
  AccessDenied,
  BadRequest,
  MaximumAppendSizeExceeded,
  StreamDeleted,
  Timeout,
  Unknown,
  WrongExpectedVersion,
} from '../../../wire/gen/bigint/kurrent/v1/shared.ts';
import { Status } from '../../../wire/gen/google/rpc/status.ts';
import { exceededSize } from '../error-status.ts';
import { varintTag, delimitedTag } from '../message-buffer.ts';
import type { MessageBuffer } from '../message-buffer.ts';
import type { BatchOptions as Options } from './batch-request.ts';
import type { AppendOutcome } from './run-append.ts';

/** Which append an answer is for. Clients want both back as they sent them. */
export interface BatchedAppend {
  readonly correlationId: Uint8Array;
  readonly options: Options;
}

const TYPES = 'type.googleapis.com/event_store.client.';

/** The tags of the cases of `expected_stream_position`. */
const EXPECTED_TAGS = {
  streamPosition: varintTag(5),
  noStream: delimitedTag(6),
  any: delimitedTag(7),
  streamExists: delimitedTag(8),
};

/** Adds the answer to an append that was decided. */
export function writeOutcome(out: MessageBuffer, append: BatchedAppend, outcome: AppendOutcome): void {
  const { kind, revision } = outcome;
  if (kind === 'conflict') {
    const detail = WrongExpectedVersion.encode(conflict(revision, append.options)).finish();
    writeError(
      out,
      append,
      { code: Code.ALREADY_EXISTS, details: 'WrongExpectedVersion' },
      'WrongExpectedVersion',
      detail,
    );
    return;
  }
  // By hand, because the generated code allocates a writer and a buffer for each answer.
  const { position } = outcome;
  const positionBytes = 2 * (1 + varintLength(position));
  const successBytes = 1 + varintLength(revision ?? 0) + fieldLength(positionBytes);
  beginAnswer(out, append, successBytes).field(delimitedTag(3), successBytes);
  out.field(revision === null ? delimitedTag(2) : varintTag(1), revision ?? 0);
  out.field(delimitedTag(3), positionBytes).field(varintTag(1), position).field(varintTag(2), position);
}

/** Adds the answer to an append that failed. `status`: what a call would end with. */
export function writeFailure(out: MessageBuffer, append: BatchedAppend, error: unknown, status: CallStatus): void {
  const code = isStoreError(error) && error.is('STREAM_TOMBSTONED') ? Code.NOT_FOUND : status.code;
  writeError(out, append, { ...status, code }, ...detailOf(error, append.options, status.details));
}

function detailOf(
  error: unknown,
  { streamIdentifier }: Options,
  message: string,
): readonly [type: string, detail: Uint8Array] {
  if (!isStoreError(error)) return ['Unknown', Unknown.encode({}).finish()];
  if (error.is('STREAM_TOMBSTONED')) return ['StreamDeleted', StreamDeleted.encode({ streamIdentifier }).finish()];
  if (error.is('PERMISSION_DENIED')) return ['AccessDenied', AccessDenied.encode({}).finish()];
  if (error.is('DEADLINE_EXCEEDED')) return ['Timeout', Timeout.encode({}).finish()];
  const maxAppendSize = exceededSize(error);
  if (maxAppendSize !== null) {
    return ['MaximumAppendSizeExceeded', MaximumAppendSizeExceeded.encode({ maxAppendSize }).finish()];
  }
  if (error.is('INVALID_ARGUMENT') || error.is('DISK_FULL') || error.is('MEMBER_OUTDATED')) {
    // eslint-disable-next-line @typescript-eslint/no-deprecated -- no other detail has the message
    return ['BadRequest', BadRequest.encode({ message }).finish()];
  }
  return ['Unknown', Unknown.encode({}).finish()];
}

function writeError(
  out: MessageBuffer,
  append: BatchedAppend,
  { code, details: message }: Pick<CallStatus, 'code' | 'details'>,
  type: string,
  detail: Uint8Array,
): void {
  const details = [{ typeUrl: TYPES + type, value: Buffer.from(detail) }];
  const error = Status.encode({ code, message, details }).finish();
  beginAnswer(out, append, error.length).field(delimitedTag(2), error.length).copy(error);
}

/** Writes a BatchAppendResp up to its result, whose content has `resultBytes`. */
function beginAnswer(
  out: MessageBuffer,
  { correlationId, options }: BatchedAppend,
  resultBytes: number,
): MessageBuffer {
  const { streamIdentifier, expectedStreamPosition: expected } = options;
  const name = streamIdentifier?.streamName ?? Buffer.alloc(0);
  const revision = expected?.$case === 'streamPosition' ? Number(expected.streamPosition) : 0;
  const tag = EXPECTED_TAGS[expected?.$case ?? 'any'];
  // The buffer writes only safe integers, so a larger revision is encoded here.
  const large =
    expected?.$case === 'streamPosition' && !Number.isSafeInteger(revision)
      ? new BinaryWriter().uint32(tag).uint64(expected.streamPosition).finish()
      : null;
  const expectedBytes = large?.length ?? 1 + varintLength(revision);
  const repeated = fieldLength(correlationId.length) + fieldLength(fieldLength(name.length)) + expectedBytes;
  out.begin(repeated + fieldLength(resultBytes));
  out.field(delimitedTag(1), correlationId.length).copy(correlationId);
  out.field(delimitedTag(4), fieldLength(name.length)).field(delimitedTag(3), name.length).copy(name);
  return large === null ? out.field(tag, revision) : out.copy(large);
}

function conflict(revision: number | null, { expectedStreamPosition: expected }: Options): WrongExpectedVersion {
  return {
    currentStreamRevisionOption:
      revision === null
        ? { $case: 'currentNoStream', currentNoStream: {} }
        : { $case: 'currentStreamRevision', currentStreamRevision: BigInt(revision) },
    expectedStreamPositionOption: expectedOption(expected),
  };
}

function expectedOption(
  expected: Options['expectedStreamPosition'],
): WrongExpectedVersion['expectedStreamPositionOption'] {
  switch (expected?.$case) {
    case 'streamPosition':
      return { $case: 'expectedStreamPosition', expectedStreamPosition: expected.streamPosition };
    case 'noStream':
      return { $case: 'expectedNoStream', expectedNoStream: {} };
    case 'streamExists':
      return { $case: 'expectedStreamExists', expectedStreamExists: {} };
    default:
      return { $case: 'expectedAny', expectedAny: {} };
  }
}
