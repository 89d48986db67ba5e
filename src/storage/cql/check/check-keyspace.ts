/**
 * Verifies the store in a CQL database with the rules of `../../check`. It checks what the next
 * leader would serve: the groups behind the mark are applied again, in memory. Changes nothing.
 *
 * A leader rewrites pages and deletes rows at any time, and the database has no snapshots to read
 * from. So there is no report if a server leads before, during or after the check.
 */
import { StoreError } from '../../../domain/errors.ts';
import type { CheckProblem, CheckProgress, CheckReport } from '../../check/check-directory.ts';
import { checkState } from '../../check/check-state.ts';
import type { StateReport } from '../../check/check-state.ts';
import { ProblemList } from '../../check/problem-list.ts';
import { withoutAdvice } from '../../record/corruption.ts';
import { EventState } from '../../state/event-state.ts';
import { metaKeys } from '../../state/keys.ts';
import { encodePosition } from '../../state/values.ts';
import type { CqlTables } from '../control-table.ts';
import { copyNoteIn } from '../copy-claim.ts';
import { CqlKeyValue } from '../cql-key-value.ts';
import { CqlReader } from '../cql-reader.ts';
import { UnfitDatabase } from '../driver/unfit-database.ts';
import { cqlIndexReader } from '../index-tables.ts';
import { newestTail } from '../log/buckets.ts';
import { readGroups } from '../log/log-groups.ts';
import { LogPages } from '../log/log-pages.ts';
import { SHAPE } from '../server/leader-term.ts';
import { readProgress } from '../progress.ts';
import { readErased } from '../removal/notes.ts';
import type { Ask } from '../until-answered.ts';
import { checkStreams } from './check-streams.ts';
import { CheckedKeys } from './checked-keys.ts';

/** The result of a check. `--json` prints these names. */
export interface KeyspaceReport extends Pick<
  CheckReport,
  'clean' | 'events' | 'removedEvents' | 'streams' | 'records' | 'problems' | 'problemCount'
> {
  readonly keyspace: string;
}

/**
 * The report contains any damage. Rejects with STORAGE_LOCKED if a server leads, with UnfitDatabase
 * if there is no complete store, and like `ask`.
 */
export async function checkKeyspace(
  tables: CqlTables,
  ask: Ask,
  keyspace: string,
  onProgress: CheckProgress,
): Promise<KeyspaceReport> {
  const epoch = await idleEpoch(tables, ask, keyspace);
  const ofLog = new ProblemList(Infinity);
  const state = await ofLog.guard(() => checkTables(tables, ask, ofLog, onProgress));
  if ((await idleEpoch(tables, ask, keyspace)) !== epoch) throw inUse(keyspace, null);
  const problems: CheckProblem[] = [
    ...ofLog.kept.map((problem) => ({ where: 'log' as const, ...problem })),
    ...(state?.problems ?? []).map((problem) => ({ where: 'state' as const, ...problem })),
  ];
  const { events = 0, removedEvents = 0, streams = 0, records = 0 } = state ?? {};
  const problemCount = ofLog.count + (state?.problemCount ?? 0);
  return {
    keyspace,
    clean: problemCount === 0,
    events,
    removedEvents,
    streams,
    records,
    // The advice in these errors is for a data directory.
    problems: problems.map((problem) => ({ ...problem, message: withoutAdvice(problem.message) })),
    problemCount,
  };
}

async function checkTables(
  { log, state: table }: CqlTables,
  ask: Ask,
  ofLog: ProblemList,
  onProgress: CheckProgress,
): Promise<StateReport> {
  const shown = (await ask(() => readProgress(table))).nextPosition;
  const settled = { tail: (bucket: number) => log.settledTail(bucket) };
  const { next = 0, mark = null } = (await ask(() => newestTail(settled, Math.max(0, shown - 1)))) ?? {};
  if (next < shown)
    ofLog.add('gap', `it ends at position ${next}, but servers have already made ${shown} events visible to readers`);
  const pages = new LogPages(log, ask);
  const reader = new CqlReader({ pages, table, ask });
  const keys = new CheckedKeys(new CqlKeyValue({ reader, table, ask }, mark), next);
  await ofLog.guard(async () => {
    const state = await EventState.open(keys, 'the event state', SHAPE);
    for await (const group of readGroups({ pages, table: log, ask }, state.appliedEnd, next)) {
      await state.apply([{ index: state.appliedIndex + 1, term: state.appliedTerm, group }]);
    }
    keys.excuseRemoved(state.reclaimable.view());
  });
  const erased = await ask(() => readErased(table));
  await keys.write((batch) => {
    batch.put(metaKeys.erased, encodePosition(erased));
  });
  return checkState(keys, { onProgress, entries: checkStreams, indexes: cqlIndexReader(table, ask) });
}

/** Returns the epoch of the store. No server may lead the store. */
async function idleEpoch({ control }: CqlTables, ask: Ask, keyspace: string): Promise<number> {
  const record = await ask(() => control.read());
  if (record === null) throw new UnfitDatabase(`the keyspace ${keyspace} has no store: no server has used it`);
  if (copyNoteIn(record) !== null) {
    throw new UnfitDatabase(`the keyspace ${keyspace} is an incomplete copy: complete it first`);
  }
  const leader = (await ask(() => control.nodes())).find(({ id }) => id === record.leader);
  if (leader !== undefined) throw inUse(keyspace, leader.name);
  return record.epoch;
}

function inUse(keyspace: string, holder: string | null): StoreError {
  const finding =
    holder === null
      ? `a server was the leader of the store in the keyspace ${keyspace} during the check`
      : `the server ${holder} is the leader of the store in the keyspace ${keyspace}, or was in the last minute`;
  const message = `${finding}: stop all its servers, and check again`;
  return new StoreError('STORAGE_LOCKED', message, { path: keyspace, holder });
}
