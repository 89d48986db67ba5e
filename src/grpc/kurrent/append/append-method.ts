/**
 * Append: one append, whose events arrive one per message.
 */
import { limits } from '../../../domain/limits.ts';
import type { ProposedEvent } from '../../../domain/event.ts';
import { invalidArgument } from '../../../domain/validate/validate-text.ts';
import { fieldLength } from '../../../lib/protobuf/write-fields.ts';
import type { ServedCall } from '../../calls/identified-call.ts';
import type { CallFactory } from '../../calls/unary-call.ts';
import { AppendReq, AppendResp } from '../../../wire/gen/bigint/kurrent/v1/streams.ts';
import type {
  AppendReq_Options as Options,
  AppendResp_WrongExpectedVersion as WrongExpectedVersion,
} from '../../../wire/gen/bigint/kurrent/v1/streams.ts';
import { varintLength } from '../../../lib/varint.ts';
import { PREFIX_BYTES } from '../../../wire/message-prefix.ts';
import { decodeRequest, withLargeNumbers } from '../../../wire/request-reader.ts';
import { collecting } from '../collecting-call.ts';
import type { Collector } from '../collecting-call.ts';
import { appendTooLarge } from '../error-status.ts';
import { NO_STREAM_REVISION, readExpectedVersion } from '../values/expected-version.ts';
import { checkLeader } from '../parts.ts';
import type { StoreParts } from '../parts.ts';
import { MessageBuffer, varintTag, delimitedTag } from '../message-buffer.ts';
import { readStreamName } from '../../../wire/kurrent/stream-name.ts';
import { readProposedEvent } from './proposed-event.ts';
import { runAppend } from './run-append.ts';
import type { AppendOutcome } from './run-append.ts';

const REQUEST = withLargeNumbers(AppendReq);

/** Creates the calls of Append. */
export function appendMethod(parts: StoreParts): CallFactory {
  return collecting(() => new AppendCollector(parts));
}

class AppendCollector implements Collector {
  readonly #parts: StoreParts;
  readonly #events: ProposedEvent[] = [];
  #options: Options | null = null;

  constructor(parts: StoreParts) {
    this.#parts = parts;
  }

  add(message: Uint8Array): number {
    const { content } = decodeRequest(REQUEST, message);
    if (content?.$case === 'options') {
      this.#options = content.options;
      return 0;
    }
    if (content === undefined) throw invalidArgument('content', 'has no field set', 'options or proposed_message');
    this.#events.push(readProposedEvent(content.proposedMessage));
    if (this.#events.length > limits.eventsPerAppend) throw appendTooLarge('proposed_message', this.#events.length);
    return 1;
  }

  async run(signal: AbortSignal, call: ServedCall): Promise<Uint8Array> {
    const options = this.#options;
    if (options === null) throw invalidArgument('options', 'must be set');
    checkLeader(this.#parts, call);
    const requested = {
      streamId: readStreamName(options.streamIdentifier),
      expectedVersion: readExpectedVersion(options.expectedStreamRevision),
      events: this.#events,
    };
    return encodeOutcome(await runAppend(this.#parts, requested, signal, call), options);
  }
}

/** Clients expect a case in each `oneof`. */
function encodeOutcome(outcome: AppendOutcome, options: Options): Uint8Array {
  const { kind, revision } = outcome;
  if (kind === 'conflict') {
    const wrongExpectedVersion = conflictMessage(revision, options);
    return AppendResp.encode({ result: { $case: 'wrongExpectedVersion', wrongExpectedVersion } }).finish();
  }
  return encodeSuccess(revision, outcome.position);
}

/** Encodes AppendResp.success. The generated encoder would allocate native memory for each call. */
function encodeSuccess(revision: number | null, position: number): Uint8Array {
  const positionBytes = 2 * (1 + varintLength(position));
  const length = 1 + varintLength(revision ?? 0) + fieldLength(positionBytes);
  const out = new MessageBuffer().begin(fieldLength(length)).field(delimitedTag(1), length);
  if (revision === null) out.field(delimitedTag(2), 0);
  else out.field(varintTag(1), revision);
  out.field(delimitedTag(3), positionBytes).field(varintTag(1), position).field(varintTag(2), position);
  return out.take().subarray(PREFIX_BYTES);
}

/** Clients from before version 20.10 read the fields that end with `2060`. */
function conflictMessage(revision: number | null, { expectedStreamRevision }: Options): WrongExpectedVersion {
  const expected = expectedFields(expectedStreamRevision);
  if (revision === null) {
    return {
      ...expected,
      currentRevisionOption: { $case: 'currentNoStream', currentNoStream: {} },
      currentRevisionOption2060: { $case: 'noStream2060', noStream2060: {} },
    };
  }
  return {
    ...expected,
    currentRevisionOption: { $case: 'currentRevision', currentRevision: BigInt(revision) },
    currentRevisionOption2060: { $case: 'currentRevision2060', currentRevision2060: BigInt(revision) },
  };
}

function expectedFields(
  expected: Options['expectedStreamRevision'],
): Pick<WrongExpectedVersion, 'expectedRevisionOption' | 'expectedRevisionOption2060'> {
  switch (expected?.$case) {
    case 'revision':
      return {
        expectedRevisionOption: { $case: 'expectedRevision', expectedRevision: expected.revision },
        expectedRevisionOption2060: { $case: 'expectedRevision2060', expectedRevision2060: expected.revision },
      };
    case 'noStream':
      return {
        expectedRevisionOption: { $case: 'expectedNoStream', expectedNoStream: {} },
        expectedRevisionOption2060: { $case: 'expectedRevision2060', expectedRevision2060: NO_STREAM_REVISION },
      };
    case 'streamExists':
      return {
        expectedRevisionOption: { $case: 'expectedStreamExists', expectedStreamExists: {} },
        expectedRevisionOption2060: { $case: 'streamExists2060', streamExists2060: {} },
      };
    default:
      return {
        expectedRevisionOption: { $case: 'expectedAny', expectedAny: {} },
        expectedRevisionOption2060: { $case: 'any2060', any2060: {} },
      };
  }
}
