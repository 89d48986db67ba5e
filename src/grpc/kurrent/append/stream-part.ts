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
  // Clients limit the results of a projection through their metadata.
  if (subjectOf(streamId)?.startsWith('$projections-') !== true && !setsDefaultAcl(streamId))
    refuseSystemName(subjectOf(streamId) ?? streamId, 'stream_id');
  const part = { streamId, expectedVersion, events };
  if (subjectOf(streamId) === null) return validateStreamAppend(part);
  return { ...validateMetadataAppend(part), mayBeWrittenBack: true };
}
