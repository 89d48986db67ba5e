/**
 * Replays one frame that was read from a segment file.
 */
import { corrupt } from '../segment-log/damage.ts';
import { segmentName } from '../segment-log/segment-file.ts';
import type { FrameLocation } from '../segment-log/types.ts';
import type { LogReplay } from './log-replay.ts';
import { decodePayload } from './payload-codec.ts';
import type { RaftPayload } from './payload-codec.ts';

/**
 * Decodes frame `number` of the log in `directory` and applies it. The result has views into
 * `bytes`. Throws STORAGE_CORRUPT, with the place of the frame.
 */
export function replayFrame(
  replay: LogReplay,
  directory: string,
  bytes: Uint8Array,
  number: number,
  { segment, offset }: FrameLocation,
): RaftPayload {
  const payload = decodePayload(bytes);
  const problem = payload === null ? null : replay.apply(payload, segment, offset);
  if (payload !== null && problem === null) return payload;
  throw corrupt(`${directory}/${segmentName(segment)}`, offset, number, problem ?? 'the payload has an unknown kind');
}
