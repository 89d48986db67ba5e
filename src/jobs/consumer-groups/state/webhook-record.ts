/**
 * The webhook in the definition of a consumer group, and a request to change it. Pure.
 */
import * as z from 'zod';

/** Whoever may read `$groups` sees this, so every secret is inside `sealed`. */
export const STORED_WEBHOOK = z.object({
  /** The origin of the URL, with `***` in place of the rest. */
  url: z.string(),
  headerNames: z.array(z.string()),
  /** Certificates in PEM. If it is empty, the usual authorities are trusted. */
  authority: z.string(),
  batchMax: z.int().positive(),
  requestsMax: z.int().positive(),
  refusals: z.array(z.int()),
  /** The previous secret also signs until this time, in microseconds since the epoch. */
  overlapUntil: z.number(),
  owner: z.looseObject({ user: z.string() }),
  /** Only the store with this lineage pushes, so that a copy does not call the same receiver. */
  lineage: z.string(),
  sealed: z.string(),
});

export type StoredWebhook = z.output<typeof STORED_WEBHOOK>;

/** See `WebhookSettings` in the API. What is absent stays as it is. */
export interface WebhookChange {
  readonly url?: string | undefined;
  readonly secret?: string | undefined;
  readonly overlapMillis?: number | undefined;
  readonly headers?: { readonly lines: readonly string[] } | undefined;
  readonly authority?: string | undefined;
  readonly batchMax?: number | undefined;
  readonly requestsMax?: number | undefined;
  readonly refusals?: { readonly statuses: readonly number[] } | undefined;
}
