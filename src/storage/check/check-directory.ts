/**
 * Verifies a data directory that no server has open: the checksums and order of the log, the
 * records and indexes of the state, and that log and state belong together. Does not modify log or
 * state. Prints nothing.
 */
import { StoreError } from '../../domain/errors.ts';
import { checkState } from './check-state.ts';
import type { StateReport } from './check-state.ts';
import { DataDirectory } from '../files/directory/data-directory.ts';
import { nodeFileSystem } from '../files/node-file-system.ts';
import { inspectRaftLog } from '../log/raft-log/inspect.ts';
import type { RaftLogInspection } from '../log/raft-log/inspect.ts';
import { openState } from '../rocks/open-state.ts';

/** A violation found by the check. */
export interface CheckProblem {
  readonly where: 'log' | 'state';
  readonly kind: string;
  readonly message: string;
}

/** The result of a check. `--json` prints these names. */
export interface CheckReport {
  readonly directory: string;
  readonly clean: boolean;
  readonly events: number;
  /** How many of them are removed for good. */
  readonly removedEvents: number;
  readonly streams: number;
  readonly records: number;
  readonly appliedIndex: number;
  readonly logSegments: number;
  readonly logFirstIndex: number;
  readonly logLastIndex: number;
  /** Entries in the log that the next start will apply to the state. Not a problem. */
  readonly logUnapplied: number;
  /**
   * Bytes of writes that were never acknowledged. The next start will cut them off. Not a problem.
   */
  readonly logLeftoverBytes: number;
  /** The first problems; {@link problemCount} counts all. */
  readonly problems: readonly CheckProblem[];
  /** The number of all problems. */
  readonly problemCount: number;
}

/** Receives the finished share of the check, scaled to the number of events, and that number. */
export type CheckProgress = (checked: number, total: number) => void;

/**
 * Checks the data directory at `path`, which must exist, and locks it meanwhile. The report
 * contains any damage. Rejects with STORAGE_LOCKED, STORAGE_FORMAT_TOO_NEW or STORAGE_IO when the
 * directory cannot be checked.
 */
export async function checkDirectory(path: string, onProgress: CheckProgress): Promise<CheckReport> {
  const directory = await DataDirectory.open({ path });
  try {
    const state = await inspectState(directory.statePath, onProgress);
    const index = 'report' in state ? state.report.appliedIndex : 0;
    const { logPath, identity } = directory;
    const log = await inspectRaftLog(nodeFileSystem, logPath, identity.logId, { index });
    return makeReport(path, state, log);
  } finally {
    await directory.close();
  }
}

type StateInspection = { readonly report: StateReport } | { readonly damage: string };

async function inspectState(path: string, onProgress: CheckProgress): Promise<StateInspection> {
  try {
    const keyValue = await openState(path, { readOnly: true });
    try {
      return { report: await checkState(keyValue, { onProgress }) };
    } finally {
      await keyValue.close();
    }
  } catch (error) {
    if (error instanceof StoreError && error.code === 'STORAGE_CORRUPT') return { damage: error.message };
    throw error;
  }
}

function makeReport(directory: string, state: StateInspection, log: RaftLogInspection): CheckReport {
  const report = 'report' in state ? state.report : null;
  const damage = 'damage' in state ? [{ where: 'state' as const, kind: 'damaged', message: state.damage }] : [];
  const problems: CheckProblem[] = [
    ...log.problems.map((message) => ({ where: 'log' as const, kind: 'damaged', message })),
    ...damage,
    ...(report?.problems ?? []).map(({ kind, message }) => ({ where: 'state' as const, kind, message })),
  ];
  const problemCount = log.problems.length + damage.length + (report?.problemCount ?? 0);
  const appliedIndex = report?.appliedIndex ?? 0;
  return {
    directory,
    clean: problemCount === 0,
    events: report?.events ?? 0,
    removedEvents: report?.removedEvents ?? 0,
    streams: report?.streams ?? 0,
    records: report?.records ?? 0,
    appliedIndex,
    logSegments: log.segments.length,
    logFirstIndex: log.firstIndex,
    logLastIndex: log.lastIndex,
    logUnapplied: Math.max(0, log.lastIndex - appliedIndex),
    logLeftoverBytes: log.leftoverBytes,
    problems,
    problemCount,
  };
}
