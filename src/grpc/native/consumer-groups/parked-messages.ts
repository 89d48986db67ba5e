/**
 * Decodes requests about parked events, and encodes their responses.
 */
import { validateGroupName } from '../../../domain/consumer-group.ts';
import type { ParkedFilter } from '../../../domain/consumer-group.ts';
import { limits } from '../../../domain/limits.ts';
import { selectionProblem } from '../../../domain/validate/validate-selection.ts';
import { invalidArgument, validateCount, validateText } from '../../../domain/validate/validate-text.ts';
import { PARKED_MAX } from '../../../jobs/consumer-groups/dispatch/parking-lot.ts';
import type { UnparkRequest } from '../../../jobs/consumer-groups/unparking.ts';
import type { ListedParkedEvent, ParkedPage, ParkedQuery } from '../../../jobs/consumer-groups/parked-page.ts';
import * as wire from '../../../wire/gen/graveyar/v1/consumer_groups.ts';
import { RecordedEvent } from '../../../wire/gen/graveyar/v1/event_store.ts';
import { toPageSize } from '../list-streams-request.ts';
import { toMicros } from '../filter-request.ts';

/** One request can name all parked events. */
export const SELECTED_IDS_MAX = PARKED_MAX;

/** The longest text of each condition of a filter, in bytes. */
export const FILTER_BYTES = { stream: limits.streamIdBytes, type: limits.eventTypeBytes, reason: 4096 } as const;

/** The parked events of one consumer group that a request is about. */
export interface SelectedEvents extends UnparkRequest {
  readonly group: string;
  readonly filter: ParkedFilter | undefined;
}

/** Validates a ListParkedRequest or SearchParkedRequest. Throws INVALID_ARGUMENT. */
export function toParkedQuery(
  request: wire.ListParkedRequest & Partial<wire.SearchParkedRequest>,
): ParkedQuery & { readonly group: string } {
  const { group, pageSize, after = null, filter, summary } = request;
  validateGroupName(group, 'group');
  const limit = toPageSize(pageSize);
  return { group, after, limit: summary === true ? 0 : limit, ...(filter && { filter: toParkedFilter(filter) }) };
}

/** Validates an UnparkRequest, or one of the two that lack its options. Throws INVALID_ARGUMENT. */
export function toSelection(request: wire.ReplayParkedRequest & Partial<wire.UnparkRequest>): SelectedEvents {
  const { group, selection, filter, discard, releaseHeld } = request;
  validateGroupName(group, 'group');
  const { ids = [], before, all = false } = selection ?? {};
  validateCount(ids.length, 0, SELECTED_IDS_MAX, 'ids', () => 'selection.ids');
  const hasCondition = ids.length > 0 || before !== undefined || filter !== undefined;
  const problem = selectionProblem({ all, hasCondition, discard: discard === true });
  if (problem !== null) throw invalidArgument('selection', ...problem);
  return {
    group,
    reason: discard === true ? 'discarded' : 'replayed',
    ids: ids.length === 0 ? undefined : new Set(ids),
    before: before && toMicros(before.seconds, before.nanos),
    filter: filter && toParkedFilter(filter),
    releasesHeld: releaseHeld,
  };
}

/** An empty text or an empty filter is refused, because it would select all events by accident. */
function toParkedFilter(message: wire.ParkedFilter): ParkedFilter {
  const given = (['stream', 'type', 'reason'] as const).filter((name) => message[name] !== undefined);
  if (given.length === 0) throw invalidArgument('filter', 'has no condition', 'a stream, a type or a reason');
  for (const name of given) validateText(message[name] ?? '', 1, FILTER_BYTES[name], () => `filter.${name}`);
  return Object.fromEntries(given.map((name) => [name, message[name]]));
}

/** The ListParkedResponse message. */
export function encodeParked({ events, next }: ParkedPage): Uint8Array {
  return wire.ListParkedResponse.encode({ events: events.map(parkedMessage), more: next !== null }).finish();
}

/** The SearchParkedResponse message. */
export function encodeMatches({ events, reasons, next }: ParkedPage): Uint8Array {
  return wire.SearchParkedResponse.encode({
    events: events.map(parkedMessage),
    reasons: Array.from(reasons, ([reason, ids]) => ({ reason, count: ids.length, ids: [...ids] })),
    next: next ?? undefined,
  }).finish();
}

function parkedMessage({ parked: { id, attempts, parkedAt }, reason, content }: ListedParkedEvent): wire.ParkedEvent {
  return { id, attempts, reason, parkedAt, event: content === null ? undefined : RecordedEvent.decode(content) };
}
