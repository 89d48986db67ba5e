/**
 * Builds validated appends. An append to a metadata stream (`$$name`) changes the metadata of the
 * stream that it describes.
 */
import type { ExpectedVersion, StreamAppend } from '../../../domain/append.ts';
import { StoreError } from '../../../domain/errors.ts';
import type { ProposedEvent } from '../../../domain/event.ts';
import { validateMetadataAppend, validateStreamAppend } from '../../../domain/validate/validate-append.ts';
import { METADATA_EVENT_TYPE, subjectOf, SYSTEM_PREFIX } from '../../../domain/removal/stream-metadata.ts';
import { invalidArgument, validateStreamId } from '../../../domain/validate/validate-text.ts';
import { NEEDS } from '../../../domain/access/decide.ts';
import type { ServedCall } from '../../calls/identified-call.ts';
import { setsDefaultAcl } from './default-acl-append.ts';

/**
 * Metadata would not decide who may use these streams. It does for other names that begin with `$`,
 * such as the output of projections.
 */
const WITHOUT_METADATA = /^\$(?:settings$|idx-|persistentsubscription-)/u;

/**
 * Rejects the use of a name that begins with `$`. Clients of this API expect such streams to have
 * an effect, as `$ce-` streams do, which ordinary ones would not have. As in KurrentDB, the error
 * is PERMISSION_DENIED if the caller lacks the right, which every user does for `$all`.
 */
export async function refuseSystemName(
  { admitted }: ServedCall,
  need: keyof typeof NEEDS,
  streamId: string,
  field: string,
): Promise<never> {
  const reason = 'stream names that begin with $ are reserved';
  validateStreamId(streamId, () => field);
  await admitted?.checkStream(NEEDS[need], streamId);
  if (admitted === null || streamId !== '$all') throw invalidArgument(field, reason);
  throw new StoreError('PERMISSION_DENIED', reason, {
    action: NEEDS[need].action,
    target: 'stream "$all"',
    streamId: '$all',
  });
}

/** Returns a rejection if clients cannot append to a stream of this name, and otherwise null. */
export function refusalOfName(call: ServedCall, streamId: string): Promise<never> | null {
  if (!streamId.startsWith(SYSTEM_PREFIX) || setsDefaultAcl(streamId)) return null;
  const subject = subjectOf(streamId);
  if (subject === null) return refuseSystemName(call, 'append', streamId, 'stream_id');
  return WITHOUT_METADATA.test(subject) ? refuseSystemName(call, 'changeMetadata', subject, 'stream_id') : null;
}

/** Throws INVALID_ARGUMENT. */
export function streamPart(
  streamId: string,
  expectedVersion: ExpectedVersion,
  events: readonly ProposedEvent[],
): StreamAppend {
  const part = { streamId, expectedVersion, events };
  if (subjectOf(streamId) === null) return validateStreamAppend(part);
  // KurrentDB takes an event of any type for metadata, but our storage knows metadata by its type.
  const typed = events.map((event) => ({ ...event, type: METADATA_EVENT_TYPE }));
  return { ...validateMetadataAppend({ ...part, events: typed }), mayBeWrittenBack: true };
}
