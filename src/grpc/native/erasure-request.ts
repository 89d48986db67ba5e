/**
 * Decodes requests to erase events, and encodes their responses. Requests are validated completely.
 * An erasure becomes an append to the stream `$erasures`.
 */
import { randomUUID } from 'node:crypto';
import type { Append, AppendResult, ErasureAppend, StreamAppend } from '../../domain/append.ts';
import { levelOf } from '../../domain/removal/decide-erasure.ts';
import { joinFields } from '../../domain/removal/erased-fields.ts';
import { validateFields } from '../../domain/validate/validate-fields.ts';
import { erasureEvent, ERASURES_STREAM, mergeRanges } from '../../domain/removal/erasure.ts';
import type { ErasureRequest, RevisionRange } from '../../domain/removal/erasure.ts';
import { limits } from '../../domain/limits.ts';
import {
  invalidArgument,
  validateCount,
  validateEventId,
  validateInteger,
  validateText,
  validateUserStreamId,
} from '../../domain/validate/validate-text.ts';
import { defined } from '../../lib/assert.ts';
import { checkRevisions } from '../../pipeline/erase/field-check.ts';
import type { NamedFields } from '../../pipeline/erase/field-check.ts';
import type { CallerPipeline } from '../../pipeline/event-pipeline.ts';
import { EraseEventsRequest, EraseEventsResponse, EraseStreamRequest } from '../../wire/gen/graveyar/v1/event_store.ts';
import type { RevisionRange as RangeMessage } from '../../wire/gen/graveyar/v1/event_store.ts';
import { decodeRequest } from '../../wire/request-reader.ts';
import { deletionPart, toVersion } from './metadata-request.ts';
import { toStoreIdentity } from './store-identity.ts';

/** The append of an erasure. One with fields needs {@link checkedAppend}. */
export type EventsErasure = Append & { readonly named: NamedFields | undefined };

/** Reads an EraseEventsRequest message. Throws INVALID_ARGUMENT. */
export function readEraseEvents(message: Uint8Array): EventsErasure {
  const request = decodeRequest(EraseEventsRequest, message);
  const { ranges, all, expectedVersion } = request;
  if (all === ranges.length > 0) {
    throw invalidArgument('ranges', all ? 'are set together with `all`' : 'are missing', 'either `ranges` or `all`');
  }
  const erased = all ? null : toRanges(ranges);
  const { fields: named, reason } = readFieldsAndReason(request, 1);
  const part = {
    ...erasurePart({ ...request, reason }, erased),
    expectedVersion: toVersion(expectedVersion, 'expected_version'),
  };
  return { streams: [{ ...part, store: toStoreIdentity(request.store, 'store') }], condition: null, named };
}

/** Checks the events, and returns the append that erases their fields. It checks no rights. */
export async function checkedAppend(
  { streams }: Append,
  named: NamedFields,
  system: CallerPipeline,
  signal: AbortSignal,
): Promise<Append> {
  const part = defined(streams[0], 'the part of an erasure') as ErasureAppend;
  const checkedTo = await checkRevisions(part.erasure, named, { system, signal });
  const erasure = { ...part.erasure, fields: named.all, checkedTo };
  return { streams: [{ ...part, erasure }], condition: null, level: levelOf(erasure) };
}

/** With fields, the reason must stand beside them. Throws INVALID_ARGUMENT. */
export function readFieldsAndReason(
  { fields, reason }: Pick<EraseEventsRequest, 'fields' | 'reason'>,
  reasonBytesMin: number,
): { readonly fields: NamedFields | undefined; readonly reason: string } {
  if (fields !== undefined && reason !== '') {
    const problem = 'is set together with fields, so a server before 0.9.0 would erase the whole events';
    throw invalidArgument('fields.reason', `must have the reason, but "reason" ${problem}`);
  }
  const text = fields?.reason ?? reason;
  validateText(text, reasonBytesMin, limits.erasureReasonBytes, () => (fields ? 'fields.reason' : 'reason'));
  if (fields === undefined) return { fields, reason };
  const all = validateFields(joinFields(fields, fields.optional), 'fields', limits.erasureFields);
  return { fields: { all, required: joinFields(fields, undefined) }, reason: text };
}

/**
 * The append of an EraseStreamRequest message: a deletion and an erasure. Throws INVALID_ARGUMENT.
 */
export function readEraseStream(message: Uint8Array): Append {
  const request = decodeRequest(EraseStreamRequest, message);
  // The same id for both events, in two streams, makes the whole call safe to repeat.
  const id = request.id === '' ? randomUUID() : request.id;
  const erasure = erasurePart({ ...request, id }, null);
  return { streams: [deletionPart({ ...request, id }, ''), erasure], condition: null };
}

/** The EraseEventsResponse or EraseStreamResponse message, which are alike. */
export function encodeErased(results: readonly AppendResult[]): Uint8Array {
  const { lastPosition } = defined(results.at(-1), 'a result for the erasure');
  return EraseEventsResponse.encode({ position: lastPosition }).finish();
}

type RequestFields = Pick<EraseEventsRequest, 'streamId' | 'reason' | 'requestedBy' | 'id'>;

function erasurePart(
  { streamId, reason, requestedBy, id }: RequestFields,
  ranges: ErasureRequest['ranges'],
): StreamAppend {
  validateUserStreamId(streamId, () => 'stream_id');
  validateText(reason, 1, limits.erasureReasonBytes, () => 'reason');
  validateText(requestedBy, 0, limits.erasureRequesterBytes, () => 'requested_by');
  const event = erasureEvent(id === '' ? randomUUID() : validateEventId(id, () => 'id'), { requestedBy });
  const erasure = { streamId, ranges, reason };
  return { streamId: ERASURES_STREAM, events: [event], expectedVersion: { kind: 'any' }, erasure };
}

function toRanges(messages: readonly RangeMessage[]): readonly RevisionRange[] {
  validateCount(messages.length, 1, limits.erasureRanges, 'ranges', () => 'ranges');
  const ranges = messages.map(({ from, to }, i): RevisionRange => {
    validateInteger(from, 0, () => `ranges[${i}].from`);
    validateInteger(to, from, () => `ranges[${i}].to`);
    return [from, to];
  });
  return mergeRanges(ranges);
}
