/**
 * An event that a consumer group has delivered, and the messages that deliver it.
 */
import { setMaxListeners } from 'node:events';
import { DELIVERY } from '../../lib/protobuf/tags.ts';
import { RequestReader, skip } from '../../wire/request-reader.ts';
import { GROUP_RANGES, tooLateReason } from '../../domain/consumer-group.ts';
import type { Refusal as RefusalMessage } from '../../wire/gen/graveyar/v1/consumer_groups.ts';
import { checkKeys, checkWord, invalid } from '../arguments.ts';
import { RecordedEvent, readEvent } from '../read/recorded-event.ts';

/** What happens to an event that was not handled. */
export type Refusal =
  /**
   * It is delivered again. Default: after the consumer group's growing delay. With a delay of more
   * than an hour, the event is parked instead: use the setting `dueAt` for that.
   */
  | { readonly action: 'retry'; readonly delayMillis?: number; readonly reason?: string }
  /** It is set aside until it is replayed or discarded. */
  | { readonly action: 'park'; readonly reason?: string }
  /** It counts as handled. */
  | { readonly action: 'skip'; readonly reason?: string };

/** What settles deliveries: the connection that delivered them. */
export interface Settler {
  acknowledge(delivery: Delivery): void;
  refuse(delivery: Delivery, refusal: Refusal): void;
}

/** The key of the method that aborts the signal of a delivery. Applications do not get it. */
export const ABORT: unique symbol = Symbol('abort');

/** An event to handle. Settle it once: acknowledge or refuse it. */
export class Delivery {
  readonly event: RecordedEvent;
  /** How often the event was delivered, including this time. */
  readonly attempt: number;
  /** Identifies it in its connection. */
  readonly id: number;
  readonly #settler: Settler;
  /** It is created on first use, because most handlers never look at their signal. */
  #controller: AbortController | null = null;

  constructor(event: RecordedEvent, attempt: number, id: number, settler: Settler) {
    this.event = event;
    this.attempt = attempt;
    this.id = id;
    this.#settler = settler;
  }

  /**
   * Aborted when the event is taken away from its handler: the handler has thrown or exceeded
   * `handlerMillisMax`, the time limit of the consumer group has run out, or the consumer has left
   * or lost its connection. The event may then be delivered again, and later events of its stream
   * may follow, so the handler should stop.
   */
  get signal(): AbortSignal {
    if (this.#controller === null) {
      this.#controller = new AbortController();
      // A handler may pass the signal to any number of concurrent calls.
      setMaxListeners(0, this.#controller.signal);
    }
    return this.#controller.signal;
  }

  /**
   * Aborts the signal.
   * @internal
   */
  [ABORT](reason: unknown): void {
    (this.#controller ??= new AbortController()).abort(reason);
  }

  /**
   * The event was handled. Has no effect when the event was taken away: another consumer may get
   * it again.
   */
  acknowledge(): void {
    this.#settler.acknowledge(this);
  }

  /**
   * The event was not handled. An invalid refusal throws InvalidArgumentError and settles nothing.
   */
  refuse(refusal: Refusal): void {
    checkRefusal(refusal);
    this.#settler.refuse(this, refusal);
  }
}

/** Accepts any string as the reason and any number as the delay: both come from error handlers. */
function checkRefusal(refusal: Refusal): void {
  checkKeys(refusal, ['action', 'reason', 'delayMillis'], 'refusal');
  const { action, reason = '', delayMillis = 0 } = refusal as Record<string, unknown>;
  checkWord(action, ['retry', 'park', 'skip'], 'refusal.action');
  if (typeof reason !== 'string') throw invalid('refusal.reason', 'is not text', 'text');
  if (typeof delayMillis !== 'number') throw invalid('refusal.delayMillis', 'is not a number', 'milliseconds');
}

/** Decodes the deliveries of a ConsumeResponse; null for any other message. */
export function decodeDeliveries(message: Uint8Array, settler: Settler): Delivery[] | null {
  if (message[0] !== DELIVERY.list) return null;
  const reader = new RequestReader(message);
  reader.uint32();
  const end = reader.uint32() + reader.pos;
  const deliveries: Delivery[] = [];
  while (reader.pos < end) {
    const tag = reader.uint32();
    if (tag === DELIVERY.item) deliveries.push(readDelivery(reader, reader.uint32() + reader.pos, settler));
    else skip(reader, tag);
  }
  return deliveries;
}

function readDelivery(reader: RequestReader, end: number, settler: Settler): Delivery {
  let event: RecordedEvent | null = null;
  let id = 0;
  let attempt = 0;
  while (reader.pos < end) {
    const tag = reader.uint32();
    if (tag === DELIVERY.event) event = readEvent(reader, reader.uint32() + reader.pos);
    else if (tag === DELIVERY.id) id = reader.safeInteger();
    else if (tag === DELIVERY.attempt) attempt = reader.uint32();
    else skip(reader, tag);
  }
  return new Delivery(event ?? new RecordedEvent(), attempt, id, settler);
}

/** A reason has at most 1,024 bytes: a character takes up to three of them. */
const REASON_LENGTH = 340;

/** The message of a refusal. */
export function refusalMessage(delivery: number, refusal: Refusal): RefusalMessage {
  // A server of 0.8.0 would end the consumer for such a delay.
  if (refusal.action === 'retry' && (refusal.delayMillis ?? 0) > GROUP_RANGES.longestRetryMillis.max)
    return refusalMessage(delivery, { action: 'park', reason: tooLateReason(refusal.reason ?? '') });
  const reason = (refusal.reason ?? '').slice(0, REASON_LENGTH).toWellFormed();
  return { delivery, action: actionOf(refusal), reason };
}

function actionOf(refusal: Refusal): RefusalMessage['action'] {
  if (refusal.action === 'park') return { $case: 'park', park: {} };
  if (refusal.action === 'skip') return { $case: 'skip', skip: {} };
  const { delayMillis } = refusal;
  if (delayMillis === undefined || Number.isNaN(delayMillis)) return undefined;
  // Delays are computed, with jitter and powers. An error here would end the consumer.
  return { $case: 'retryAfterMillis', retryAfterMillis: Math.max(0, Math.ceil(delayMillis)) };
}
