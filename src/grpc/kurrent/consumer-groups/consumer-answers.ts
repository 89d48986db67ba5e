/**
 * Encodes what a client of a persistent subscription gets.
 */
import type { RecordedEvent } from '../../../domain/event.ts';
import type { CallerPipeline } from '../../../pipeline/event-pipeline.ts';
import { ReadResp } from '../../../wire/gen/bigint/kurrent/v1/persistentsubscriptions.ts';
import { resolvedEvent } from '../read/links.ts';
import type { EventForm } from '../read/links.ts';

/** The first message: the client has joined. */
export function confirmation(subscriptionId: string): Uint8Array {
  return encode({ $case: 'subscriptionConfirmation', subscriptionConfirmation: { subscriptionId } });
}

/** `pipeline`: as the caller may use it, for the events that links point to. */
export async function encodeDelivery(
  event: RecordedEvent,
  attempt: number,
  form: EventForm,
  pipeline: CallerPipeline,
  signal: AbortSignal,
): Promise<Uint8Array> {
  const resolved = await resolvedEvent(event, form, pipeline, signal);
  const count = { $case: 'retryCount', retryCount: attempt - 1 } as const;
  return encode({ $case: 'event', event: { ...resolved, count } });
}

function encode(content: ReadResp['content']): Uint8Array {
  return ReadResp.encode({ content }).finish();
}
