/**
 * Encodes what a client of a persistent subscription gets.
 */
import type { Dispatched } from '../../../jobs/consumer-groups/dispatch/delivery.ts';
import { messageEvent } from '../../../jobs/consumer-groups/feed/wire-events.ts';
import type { CallerPipeline } from '../../../pipeline/event-pipeline.ts';
import { ReadResp } from '../../../wire/gen/bigint/kurrent/v1/persistentsubscriptions.ts';
import { resolvedEvent } from '../read/links.ts';
import type { EventForm } from '../read/links.ts';

/** A delivery as a message, with the id by which the client settles it. */
export interface EncodedDelivery {
  readonly id: string;
  readonly message: Uint8Array;
}

/** The first message: the client has joined. */
export function confirmation(subscriptionId: string): Uint8Array {
  return encode({ $case: 'subscriptionConfirmation', subscriptionConfirmation: { subscriptionId } });
}

/** `pipeline`: as the caller may use it, for the events that links point to. */
export async function encodeDelivery(
  { content, attempt }: Dispatched,
  form: EventForm,
  pipeline: CallerPipeline,
  signal: AbortSignal,
): Promise<EncodedDelivery> {
  const event = messageEvent(content);
  const resolved = await resolvedEvent(event, form, pipeline, signal);
  const count = { $case: 'retryCount', retryCount: attempt - 1 } as const;
  const message = encode({ $case: 'event', event: { ...resolved, count } });
  return { id: event.id, message };
}

function encode(content: ReadResp['content']): Uint8Array {
  return ReadResp.encode({ content }).finish();
}
