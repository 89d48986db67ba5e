/**
 * Decodes requests about parked events, and encodes their responses.
 */
import { validateGroupName } from '../../../domain/consumer-group.ts';
import { validateCount } from '../../../domain/validate/validate-text.ts';
import { PARKED_MAX } from '../../../jobs/consumer-groups/dispatch/parking-lot.ts';
import type { StoredParkedEvent } from '../../../jobs/consumer-groups/state/parked-events.ts';
import type { ParkedPage } from '../../../jobs/consumer-groups/parked-page.ts';
import {
  ListParkedRequest,
  ListParkedResponse,
  ReplayParkedRequest,
  ReplayParkedResponse,
} from '../../../wire/gen/graveyar/v1/consumer_groups.ts';
import { RecordedEvent } from '../../../wire/gen/graveyar/v1/event_store.ts';
import { decodeRequest } from '../../../wire/request-reader.ts';
import { toPageSize } from '../list-streams-request.ts';
import { toMicros } from '../filter-request.ts';

/** One request can name all parked events. */
export const SELECTED_IDS_MAX = PARKED_MAX;

/** The parked events of one consumer group that a request is about. */
export interface SelectedEvents {
  readonly group: string;
  readonly isSelected: (event: StoredParkedEvent) => boolean;
}

/** Reads a ListParkedRequest message. Throws INVALID_ARGUMENT. */
export function readListParked(message: Uint8Array): { group: string; after: number | null; limit: number } {
  const { group, pageSize, after } = decodeRequest(ListParkedRequest, message);
  validateGroupName(group, 'group');
  return { group, after: after ?? null, limit: toPageSize(pageSize) };
}

/**
 * Reads a ReplayParkedRequest or DiscardParkedRequest message, which are alike. Throws
 * INVALID_ARGUMENT.
 */
export function readSelection(message: Uint8Array): SelectedEvents {
  const { group, selection } = decodeRequest(ReplayParkedRequest, message);
  validateGroupName(group, 'group');
  const { ids = [], before } = selection ?? {};
  validateCount(ids.length, 0, SELECTED_IDS_MAX, 'ids', () => 'selection.ids');
  const wanted = new Set(ids);
  const until = before === undefined ? Infinity : toMicros(before.seconds, before.nanos);
  return { group, isSelected: ({ id, parkedAt }) => parkedAt < until && (wanted.size === 0 || wanted.has(id)) };
}

/** The ListParkedResponse message. */
export function encodeParked({ events, more }: ParkedPage): Uint8Array {
  return ListParkedResponse.encode({
    more,
    events: events.map(({ parked: { id, attempts, parkedAt }, reason, content }) => {
      return { id, attempts, reason, parkedAt, event: content === null ? undefined : RecordedEvent.decode(content) };
    }),
  }).finish();
}

/** The ReplayParkedResponse or DiscardParkedResponse message, which are alike. */
export function encodeCount(count: number): Uint8Array {
  return ReplayParkedResponse.encode({ count }).finish();
}
