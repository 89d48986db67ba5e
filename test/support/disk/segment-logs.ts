/**
 * Segment logs on an in-memory file system, with segments so small that tests often roll over.
 */
import type { SegmentLogOptions } from '../../../src/storage/log/segment-log/types.ts';
import { SegmentLog } from '../../../src/storage/log/segment-log/segment-log.ts';
import type { MemoryFileSystem } from './memory-file-system.ts';

export const LOG_DIRECTORY = '/log';

export interface OpenedSegmentLog {
  readonly log: SegmentLog;
  /** The payloads found by recovery: text by frame number. */
  readonly found: Map<number, string>;
}

/** Opens the log on the file system, or creates it. */
export async function openSegmentLog(
  fileSystem: MemoryFileSystem,
  options: Partial<SegmentLogOptions> = {},
): Promise<OpenedSegmentLog> {
  await fileSystem.makeDirectory(LOG_DIRECTORY);
  const found = new Map<number, string>();
  const log = await SegmentLog.open({
    fileSystem,
    directory: LOG_DIRECTORY,
    logId: 7,
    segmentBytes: 16 << 10,
    visit: (payload, number) => found.set(number, Buffer.from(payload).toString('latin1')),
    ...options,
  });
  return { log, found };
}

/** A payload with this text. */
export function payload(text: string): Uint8Array[] {
  return [Buffer.from(text, 'latin1')];
}
