/**
 * Converts the events of append requests.
 */
import type { ProposedEvent } from '../../../domain/event.ts';
import { invalidArgument } from '../../../domain/validate/validate-text.ts';
import type { AppendReq_ProposedMessage as ProposedMessage } from '../../../wire/gen/bigint/kurrent/v1/streams.ts';
import { REQUIRED_METADATA } from '../error-status.ts';
import { readUuid } from '../../../wire/kurrent/uuid.ts';

const NO_TAGS: readonly string[] = [];

/**
 * The event, not validated. Throws INVALID_ARGUMENT when its id, type or content type is missing.
 */
export function readProposedEvent({ id, metadata, customMetadata, data }: ProposedMessage): ProposedEvent {
  const { type, 'content-type': contentType } = metadata;
  if (type === undefined || contentType === undefined) {
    throw invalidArgument(REQUIRED_METADATA, 'lacks the type or the content type of an event', 'type, content-type');
  }
  return { id: readUuid(id, 'id'), type, contentType, data, metadata: customMetadata, tags: NO_TAGS };
}
