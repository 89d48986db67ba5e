/**
 * Converts stream names, which are bytes in this protocol.
 */
import { isUtf8 } from 'node:buffer';
import { invalidArgument } from '../../domain/validate/validate-text.ts';
import { readRepeatedText } from '../../lib/text/repeated-text.ts';
import type { StreamIdentifier } from '../gen/bigint/kurrent/v1/shared.ts';

/** The stream id, not validated. Throws INVALID_ARGUMENT when it is missing or not UTF-8. */
export function readStreamName(identifier: StreamIdentifier | undefined): string {
  if (identifier === undefined) throw invalidArgument('stream_identifier', 'must be set');
  const { streamName } = identifier;
  const repeated = readRepeatedText(streamName, 0, streamName.length);
  if (repeated !== null) return repeated;
  if (!isUtf8(streamName)) throw invalidArgument('stream_identifier', 'is not valid UTF-8');
  return streamName.toString();
}

/** Returns the message with a stream id as UTF-8. */
export function writeStreamName(streamId: string): StreamIdentifier {
  return { streamName: Buffer.from(streamId) };
}
