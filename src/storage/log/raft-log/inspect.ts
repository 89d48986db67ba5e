/**
 * Inspects a Raft log without changing it: what a start would find, and whether it would refuse the
 * log.
 */
import { StoreError } from '../../../domain/errors.ts';
import { EntryType } from '../../../raft/messages.ts';
import type { FileSystem } from '../../files/file-system.ts';
import type { SegmentLogInspection } from '../segment-log/inspect.ts';
import { inspectSegmentLog } from '../segment-log/inspect.ts';
import { checkAgainstState } from './check-against-state.ts';
import { LogReplay } from './log-replay.ts';
import { replayFrame } from './replay-frame.ts';
import type { LastApplied } from './types.ts';

export interface RaftLogInspection extends SegmentLogInspection {
  readonly firstIndex: number;
  readonly lastIndex: number;
  /** Term of the last entry, 0 in an empty log. */
  readonly lastTerm: number;
  /** No configuration change in the log has a higher index. */
  readonly lastChangeIndex: number;
}

/**
 * Reads the log in `directory` and compares it with the applied state. Reports damage; throws other
 * errors.
 */
export async function inspectRaftLog(
  fileSystem: FileSystem,
  directory: string,
  logId: number,
  applied: LastApplied,
): Promise<RaftLogInspection> {
  const replay = new LogReplay();
  let lastChangeIndex = 0;
  const found = await inspectSegmentLog(fileSystem, directory, logId, (payload, number, location) => {
    const frame = replayFrame(replay, directory, payload, number, location);
    if (frame.kind === 'entry' && frame.entry.type !== EntryType.Normal) lastChangeIndex = frame.entry.index;
  });
  const problems = [...found.problems];
  try {
    if (problems.length === 0) checkAgainstState(directory, replay, applied);
  } catch (error) {
    if (!(error instanceof StoreError)) throw error;
    problems.push(error.message);
  }
  const { base, last } = replay.index;
  return {
    ...found,
    problems,
    firstIndex: base + 1,
    lastIndex: last,
    lastTerm: replay.index.term(last),
    lastChangeIndex,
  };
}
