/**
 * Verifies a data directory that no server has open: the checksums and order of the log, the
 * records and indexes of the state, the bundles, and that log and state belong together. Does not
 * modify log or state. Prints nothing.
 */
import { StoreError } from '../../domain/errors.ts';
import { checkBundles } from './check-bundles.ts';
import { checkState } from './check-state.ts';
import type { StateReport } from './check-state.ts';
import type { ProblemList } from './problem-list.ts';
import { BUNDLE_DIRECTORY } from '../files/directory/create-directory.ts';
import { DataDirectory } from '../files/directory/data-directory.ts';
import { nodeFileSystem } from '../files/node-file-system.ts';
import { inspectRaftLog } from '../log/raft-log/inspect.ts';
import type { RaftLogInspection } from '../log/raft-log/inspect.ts';
import { openState } from '../rocks/open-state.ts';
import { readSavedIndex } from '../state/bundles/saved-index.ts';

/** A violation found by the check. */
export interface CheckProblem {
  readonly where: 'log' | 'state' | 'bundles';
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
    const state = await inspectState(directory, onProgress);
    const index = 'report' in state ? state.report.appliedIndex : 0;
    const { logPath, identity } = directory;
    const log = await inspectRaftLog(nodeFileSystem, logPath, identity.logId, { index });
    return makeReport(path, state, log);
  } finally {
    await directory.close();
  }
}

/** The state's share of the progress, if there are bundles too. */
const STATE_PART = 3 / 4;

type StateInspection =
  | { readonly report: StateReport; readonly bundles: ProblemList | null }
  | { readonly damage: string };

async function inspectState({ path, statePath }: DataDirectory, onProgress: CheckProgress): Promise<StateInspection> {
  try {
    const keyValue = await openState(statePath, { readOnly: true });
    try {
      const directory = { fileSystem: nodeFileSystem, path: `${path}/${BUNDLE_DIRECTORY}` };
      const saved = await readSavedIndex(directory, keyValue);
      const part = saved === null ? 1 : STATE_PART;
      const report = await checkState(keyValue, {
        onProgress: (done, all) => onProgress(Math.floor(part * done), all),
      });
      // Bundles can be compared only with sound pages.
      if (saved === null || report.problemCount > 0) return { report, bundles: null };
      const { events } = report;
      const progress = (share: number): void => onProgress(Math.round((part + (1 - part) * share) * events), events);
      return { report, bundles: await checkBundles(directory, saved, keyValue, progress) };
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
  const { problems, problemCount } = problemsOf(state, log);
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

function problemsOf(state: StateInspection, log: RaftLogInspection): Pick<CheckReport, 'problems' | 'problemCount'> {
  const ofLog = log.problems.map((message): CheckProblem => ({ where: 'log', kind: 'damaged', message }));
  if ('damage' in state) {
    const problems = [...ofLog, { where: 'state', kind: 'damaged', message: state.damage } as const];
    return { problems, problemCount: problems.length };
  }
  const { report, bundles } = state;
  const problems = [
    ...ofLog,
    ...report.problems.map((problem): CheckProblem => ({ where: 'state', ...problem })),
    ...(bundles?.kept ?? []).map((problem): CheckProblem => ({ where: 'bundles', ...problem })),
  ];
  return { problems, problemCount: ofLog.length + report.problemCount + (bundles?.count ?? 0) };
}
