/**
 * What a receiver does with a request, written only with the published packages.
 */
import type { IncomingHttpHeaders } from 'node:http';
import { CloudEvent, HTTP } from 'cloudevents';
import { Webhook } from 'standardwebhooks';

export const SECRET = `whsec_${Buffer.from('the signing secret of all tests.').toString('base64')}`;

/** Returns the events of a request. Throws unless it is signed, and has valid CloudEvents. */
export function verified(body: string, headers: IncomingHttpHeaders, secret = SECRET): CloudEvent<unknown>[] {
  new Webhook(secret).verify(body, headers as Record<string, string>);
  return [HTTP.toEvent({ headers, body })].flat().map((event) => {
    if (!(event instanceof CloudEvent) || !event.validate()) throw new Error('the event is not valid');
    return event as CloudEvent<unknown>;
  });
}
