/**
 * Builds validated appends. An append to a metadata stream (`$$name`) changes the metadata of the
 * stream that it describes.
 */
import type { ExpectedVersion, StreamAppend } from '../../../domain/append.ts';
import type { ProposedEvent } from '../../../domain/event.ts';
import { validateMetadataAppend, validateStreamAppend } from '../../../domain/validate/validate-append.ts';
import { subjectOf, SYSTEM_PREFIX } from '../../../domain/removal/stream-metadata.ts';
import { invalidArgument } from '../../../domain/validate/validate-text.ts';
import { setsDefaultAcl } from './default-acl-append.ts';

/**
 * Metadata would not decide who may use these streams. It does for other names that begin with `$`,
 * such as the output of projections.
 */
const WITHOUT_METADATA = /^\$(?:settings$|idx-|persistentsubscription-)/u;

/**
 * Throws INVALID_ARGUMENT for a name that begins with `$`. Clients of this API expect such streams
 * to have an effect, as `$ce-` streams do, which ordinary ones would not have.
 */
export function refuseSystemName(streamId: string, field: string): void {
  if (!streamId.startsWith(SYSTEM_PREFIX)) return;
  throw invalidArgument(field, 'stream names that begin with $ are reserved');
}

/** Throws INVALID_ARGUMENT. */
export function streamPart(
  streamId: string,
  expectedVersion: ExpectedVersion,
  events: readonly ProposedEvent[],
): StreamAppend {
  const subject = subjectOf(streamId);
  const isReserved = subject === null ? !setsDefaultAcl(streamId) : WITHOUT_METADATA.test(subject);
  if (isReserved) refuseSystemName(subject ?? streamId, 'stream_id');
  const part = { streamId, expectedVersion, events };
  if (subject === null) return validateStreamAppend(part);
  return { ...validateMetadataAppend(part), mayBeWrittenBack: true };
}
