/**
 * The messages of consumers. Requests are validated completely. Events are sent as their stored
 * bytes, so deliveries are encoded by hand; a test compares them with the generated code.
 */
import { CREDITS_MAX, GROUP_RANGES, tooLateReason, validateGroupName } from '../../../domain/consumer-group.ts';
import { invalidArgument, validateText } from '../../../domain/validate/validate-text.ts';
import type { Dispatched, DeliveryRefusal } from '../../../jobs/consumer-groups/dispatch/delivery.ts';
import { DELIVERY } from '../../../lib/protobuf/tags.ts';
import { fieldLength, writeField, writeHead } from '../../../lib/protobuf/write-fields.ts';
import { varintLength } from '../../../lib/varint.ts';
import { ConsumeRequest } from '../../../wire/gen/graveyar/v1/consumer_groups.ts';
import type { Refusal as RefusalMessage } from '../../../wire/gen/graveyar/v1/consumer_groups.ts';
import { decodeRequest } from '../../../wire/request-reader.ts';

const NAME_BYTES_MAX = 256;
const REASON_BYTES_MAX = 1024;
/** A consumer holds at most 1,000 events, and a refusal has eight tags, lengths and numbers. */
const VALUES_MAX = 100_000;

/** An event that was refused. */
export interface RefusedDelivery {
  readonly delivery: number;
  readonly refusal: DeliveryRefusal;
  readonly reason: string;
}

/** A request of a consumer. */
export interface ConsumerRequest extends Omit<ConsumeRequest, 'refused'> {
  readonly refused: readonly RefusedDelivery[];
}

/** Reads a ConsumeRequest message. Throws INVALID_ARGUMENT. */
export function readConsume(message: Uint8Array, isFirst: boolean): ConsumerRequest {
  const request = decodeRequest(ConsumeRequest, message, VALUES_MAX);
  const { group, consumer, credits, refused } = request;
  if (isFirst) validateGroupName(group, 'group');
  else if (group !== '') throw invalidArgument('group', 'is set again', 'only in the first request');
  validateText(consumer, 0, NAME_BYTES_MAX, () => 'consumer');
  validateText(request.consumerId ?? '', 0, NAME_BYTES_MAX, () => 'consumer_id');
  if (credits > CREDITS_MAX) throw invalidArgument('credits', `is ${credits}`, `at most ${CREDITS_MAX}`);
  return { ...request, refused: refused.map(toRefused) };
}

function toRefused({ delivery, action, reason }: RefusalMessage, index: number): RefusedDelivery {
  validateText(reason, 0, REASON_BYTES_MAX, () => `refused[${index}].reason`);
  switch (action?.$case) {
    case undefined:
      return { delivery, refusal: { kind: 'retry', delayMillis: null }, reason };
    case 'retryAfterMillis': {
      const { retryAfterMillis: delayMillis } = action;
      if (delayMillis > GROUP_RANGES.longestRetryMillis.max)
        return { delivery, refusal: { kind: 'park' }, reason: tooLateReason(reason) };
      return { delivery, refusal: { kind: 'retry', delayMillis }, reason };
    }
    case 'park':
    case 'skip':
      return { delivery, refusal: { kind: action.$case }, reason };
  }
}

/**
 * The ConsumeResponse message with these deliveries. `now` in milliseconds of the monotonic clock.
 */
export function encodeDeliveries(dispatched: readonly Dispatched[], now: number): Uint8Array {
  const parts = dispatched.map((one) => {
    const deadline = Math.max(0, Math.round(one.dueAt - now));
    const { content, delivery, attempt } = one;
    const numbers = 3 + varintLength(delivery) + varintLength(attempt) + varintLength(deadline);
    return { content, delivery, attempt, deadline, length: fieldLength(content.length) + numbers };
  });
  const body = parts.reduce((sum, { length }) => sum + fieldLength(length), 0);
  const bytes = Buffer.allocUnsafe(fieldLength(body));
  let at = writeHead(bytes, 0, DELIVERY.list, body);
  for (const { content, delivery, attempt, deadline, length } of parts) {
    at = writeHead(bytes, at, DELIVERY.item, length);
    at = writeField(bytes, at, DELIVERY.event, content);
    at = writeHead(bytes, at, DELIVERY.id, delivery);
    at = writeHead(bytes, at, DELIVERY.attempt, attempt);
    at = writeHead(bytes, at, DELIVERY.deadline, deadline);
  }
  return bytes;
}
