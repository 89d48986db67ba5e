/**
 * Inspects a segment log without changing it, for offline checks. The server must be stopped.
 */
import type { FileSystem } from '../../files/file-system.ts';
import { logIsMissing } from './damage.ts';
import { readLog } from './recovery.ts';
import { isDamage, openSegmentFiles } from './segment-file.ts';
import type { FrameVisitor } from './types.ts';

/** A segment file as found on disk. */
export interface InspectedSegment {
  readonly path: string;
  readonly sequence: number;
  readonly bytes: number;
  readonly frames: number;
  /** Number of its first frame; null if it has none. */
  readonly firstNumber: number | null;
}

export interface SegmentLogInspection {
  readonly segments: readonly InspectedSegment[];
  readonly frames: number;
  /**
   * Bytes of writes that were never synced, which the next start overwrites with zeros. Not a
   * problem.
   */
  readonly leftoverBytes: number;
  /** Why a start would refuse the log, with file, offset and frame. Empty if it would not. */
  readonly problems: readonly string[];
}

/**
 * Reads the whole log in `directory` and passes the payloads to `visit` until the first damage.
 * Reports damage; throws all other errors, such as a missing permission.
 */
export async function inspectSegmentLog(
  fileSystem: FileSystem,
  directory: string,
  logId: number,
  visit: FrameVisitor = () => undefined,
): Promise<SegmentLogInspection> {
  const problems: string[] = [];
  try {
    const files = await openSegmentFiles(fileSystem, directory, 'read', logId);
    try {
      if (files.length === 0) throw logIsMissing(directory);
      const state = await readLog(files, visit);
      const segments = files.map(({ path, header }, i): InspectedSegment => {
        const { frames = 0, firstNumber = null } = state.scans[i] ?? {};
        return { path, sequence: header.sequence, bytes: header.bytes, frames, firstNumber };
      });
      const frames = segments.reduce((sum, segment) => sum + segment.frames, 0);
      const leftoverBytes = state.leftovers.reduce((sum, { from, to }) => sum + to - from, 0);
      return { segments, frames, leftoverBytes, problems };
    } finally {
      for (const { file } of files) await file.close();
    }
  } catch (error) {
    if (!isDamage(error)) throw error;
    return { segments: [], frames: 0, leftoverBytes: 0, problems: [error.message] };
  }
}
