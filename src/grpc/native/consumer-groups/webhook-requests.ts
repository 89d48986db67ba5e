/**
 * Decodes requests about webhooks. `src/jobs/webhooks` validates their settings.
 */
import { validateGroupName } from '../../../domain/consumer-group.ts';
import { invalidArgument } from '../../../domain/validate/validate-text.ts';
import type { GroupCreation } from '../../../jobs/consumer-groups/consumer-groups.ts';
import type { WebhookChange } from '../../../jobs/consumer-groups/state/webhook-record.ts';
import { CreateWebhookRequest, SetWebhookRequest } from '../../../wire/gen/graveyar/v1/consumer_groups.ts';
import { decodeRequest } from '../../../wire/request-reader.ts';
import { toNewGroup } from './group-request.ts';

interface WebhookRequest {
  readonly name: string;
  readonly change: WebhookChange;
}

/** Reads a CreateWebhookRequest message. Throws INVALID_ARGUMENT. */
export function readCreateWebhook(message: Uint8Array): WebhookRequest & { readonly group: GroupCreation } {
  const { group, webhook = {} } = decodeRequest(CreateWebhookRequest, message);
  if (group === undefined) throw invalidArgument('group', 'must be set');
  if (group.imported !== undefined) throw invalidArgument('group.imported', 'cannot be set for a webhook');
  return { name: group.name, group: toNewGroup(group), change: webhook };
}

/** Reads a SetWebhookRequest message. Throws INVALID_ARGUMENT. */
export function readSetWebhook(message: Uint8Array): WebhookRequest {
  const { name, webhook = {} } = decodeRequest(SetWebhookRequest, message);
  validateGroupName(name, 'name');
  return { name, change: webhook };
}

/** Names the request in the audit. Only the origin of a URL is sure to contain no secret. */
export function webhookTarget({ name, change }: WebhookRequest): string {
  const url = URL.parse(change.url ?? '');
  return url === null ? name : `${name} to ${url.origin.slice(0, 300)}`;
}
