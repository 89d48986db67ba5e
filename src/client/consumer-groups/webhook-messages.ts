/**
 * Converts the settings of webhooks to their message.
 */
import { WEBHOOK_RANGES } from '../../domain/consumer-group.ts';
import type { WebhookSettings as SettingsMessage } from '../../wire/gen/graveyar/v1/consumer_groups.ts';
import { checkKeys, checkList, checkSecret, checkWhole, invalid } from '../arguments.ts';

/** Where and how the server pushes the events of a consumer group. */
export interface WebhookSettings {
  /** An http or https URL that the server's `--webhook-allow` allows. */
  readonly url: string;
  /** The secret that signs requests: `whsec_` and 24 to 64 random bytes in base64. */
  readonly secret: string;
  /** How long the previous secret also signs after a change. The default is 24 hours. */
  readonly overlapMillis?: number | undefined;
  /** Extra headers. They replace all earlier headers. */
  readonly headers?: Readonly<Record<string, string>> | undefined;
  /** The only authorities to trust, in PEM. Empty text selects the usual authorities. */
  readonly authority?: string | undefined;
  /** The most events in a request. The default is 1. With more, every body is a JSON array. */
  readonly batchMax?: number | undefined;
  /** The most requests at once. The default is 16. */
  readonly requestsMax?: number | undefined;
  /** The statuses that always blame the event. The default is 400, 409, 413 and 422. */
  readonly refusals?: readonly number[] | undefined;
}

/** What the server shows of a webhook. It contains no secret. */
export interface Webhook {
  /** The URL, with `***` in place of its path, query and credentials. */
  readonly url: string;
  readonly headerNames: readonly string[];
  readonly hasAuthority: boolean;
  readonly batchMax: number;
  readonly requestsMax: number;
  readonly refusals: readonly number[];
  /** The user whose rights apply. It is empty if the webhook was saved without authentication. */
  readonly owner: string;
  /** How much longer the previous secret also signs. */
  readonly overlapMillis: number;
  /** It changes with the hidden settings. */
  readonly version?: string;
  /**
   * Whether the receiver has accepted an event from this leader since the consumer group last
   * changed.
   */
  readonly hasAccepted?: boolean | undefined;
  /** If so, the number of accepted requests, and the time of the last one in ISO 8601. */
  readonly acceptedRequests?: number | undefined;
  /** See `acceptedRequests`. */
  readonly lastAcceptedAt?: string | undefined;
}

const NUMBERS = ['overlapMillis', 'batchMax', 'requestsMax'] as const;

/** Settings that are missing are not set. Throws InvalidArgumentError, which quotes no secret. */
export function webhookMessage(settings: Partial<WebhookSettings>): SettingsMessage {
  if (typeof settings === 'string') throw invalid('webhook', 'is text', 'an object with url and secret');
  checkKeys(settings, ['url', 'secret', 'headers', 'authority', 'refusals', ...NUMBERS], 'webhook');
  const { headers, refusals } = settings;
  const message: SettingsMessage = { headers: undefined, refusals: undefined };
  for (const name of ['url', 'secret', 'authority'] as const) {
    if (settings[name] !== undefined) message[name] = checkSecret(settings[name], `webhook.${name}`);
  }
  for (const name of NUMBERS) {
    const { min, max } = WEBHOOK_RANGES[name];
    if (settings[name] !== undefined) message[name] = checkWhole(settings[name], `webhook.${name}`, min, max);
  }
  if (headers !== undefined) message.headers = { lines: headerLines(headers) };
  if (refusals !== undefined) {
    message.refusals = {
      statuses: checkList(refusals, 'webhook.refusals', (one, at) => checkWhole(one, at, 400, 599)),
    };
  }
  return message;
}

function headerLines(headers: object): string[] {
  const field = 'webhook.headers';
  if (Object.prototype.toString.call(headers) !== '[object Object]' || Object.keys(headers).join().includes(':')) {
    throw invalid(field, 'is not valid', 'a plain object with the names and values of headers');
  }
  return Object.entries(headers).map(([name, value]) => `${name}: ${checkSecret(value, `${field}.${name}`)}`);
}
