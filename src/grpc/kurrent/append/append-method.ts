/**
 * Append: one append, whose events arrive one per message.
 */
import { limits } from '../../../domain/limits.ts';
import type { ProposedEvent } from '../../../domain/event.ts';
import { invalidArgument, validateCount } from '../../../domain/validate/validate-text.ts';
import type { ServedCall } from '../../calls/identified-call.ts';
import type { CallFactory } from '../../calls/unary-call.ts';
import { AppendReq, AppendResp } from '../../../wire/gen/bigint/kurrent/v1/streams.ts';
import type {
  AppendReq_Options as Options,
  AppendResp_WrongExpectedVersion as WrongExpectedVersion,
} from '../../../wire/gen/bigint/kurrent/v1/streams.ts';
import { decodeRequest } from '../../../wire/request-reader.ts';
import { collecting } from '../collecting-call.ts';
import type { Collector } from '../collecting-call.ts';
import { readExpectedVersion } from '../values/expected-version.ts';
import { checkLeader } from '../parts.ts';
import type { StoreParts } from '../parts.ts';
import { wirePosition } from '../values/position.ts';
import { readStreamName } from '../values/stream-name.ts';
import { readProposedEvent } from './proposed-event.ts';
import { runAppend } from './run-append.ts';
import type { AppendOutcome } from './run-append.ts';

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
    const { content } = decodeRequest(AppendReq, message);
    if (content?.$case === 'options') {
      this.#options = content.options;
      return 0;
    }
    if (content === undefined) throw invalidArgument('content', 'has no field set', 'options or proposed_message');
    this.#events.push(readProposedEvent(content.proposedMessage));
    validateCount(this.#events.length, 0, limits.eventsPerAppend, 'events', () => 'proposed_message');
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

/** Clients expect a case in each `oneof`, except in those for older clients. */
function encodeOutcome(outcome: AppendOutcome, options: Options): Uint8Array {
  const { kind, revision } = outcome;
  if (kind === 'conflict') {
    const wrongExpectedVersion = conflictMessage(revision, options);
    return AppendResp.encode({ result: { $case: 'wrongExpectedVersion', wrongExpectedVersion } }).finish();
  }
  const { position } = outcome;
  const success = {
    currentRevisionOption:
      revision === null
        ? ({ $case: 'noStream', noStream: {} } as const)
        : ({ $case: 'currentRevision', currentRevision: BigInt(revision) } as const),
    positionOption:
      position === null
        ? ({ $case: 'noPosition', noPosition: {} } as const)
        : ({ $case: 'position', position: wirePosition(position) } as const),
  };
  return AppendResp.encode({ result: { $case: 'success', success } }).finish();
}

function conflictMessage(revision: number | null, { expectedStreamRevision }: Options): WrongExpectedVersion {
  return {
    currentRevisionOption2060: undefined,
    expectedRevisionOption2060: undefined,
    currentRevisionOption:
      revision === null
        ? { $case: 'currentNoStream', currentNoStream: {} }
        : { $case: 'currentRevision', currentRevision: BigInt(revision) },
    expectedRevisionOption: expectedOption(expectedStreamRevision),
  };
}

function expectedOption(expected: Options['expectedStreamRevision']): WrongExpectedVersion['expectedRevisionOption'] {
  switch (expected?.$case) {
    case 'revision':
      return { $case: 'expectedRevision', expectedRevision: expected.revision };
    case 'noStream':
      return { $case: 'expectedNoStream', expectedNoStream: {} };
    case 'streamExists':
      return { $case: 'expectedStreamExists', expectedStreamExists: {} };
    default:
      return { $case: 'expectedAny', expectedAny: {} };
  }
}
