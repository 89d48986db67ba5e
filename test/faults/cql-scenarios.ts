/**
 * Scenarios for races of two leaders over a CQL database that simulated seeds meet too rarely. Each
 * throws if its promise is broken.
 */
import { randomUUID } from 'node:crypto';
import { isStoreError } from '../../src/domain/errors.ts';
import { defined } from '../../src/lib/assert.ts';
import { systemClock } from '../../src/lib/clock.ts';
import { FencedLog } from '../../src/storage/cql/log/fenced-log.ts';
import type { LogTable } from '../../src/storage/cql/log/log-table.ts';
import { CqlFailure } from '../../src/storage/cql/log/log-table.ts';
import { rewrittenId } from '../../src/storage/cql/log/row-version.ts';
import { IntentLog } from '../../src/storage/cql/removal/intent-log.ts';
import { ensure } from '../simulation/virtual/violation.ts';
import { memoryTables } from '../support/cql/memory-tables.ts';

const { signal } = new AbortController();
const RETRIES = { clock: systemClock, random: () => 0.5 };

async function takeOver(table: LogTable, epoch: number): Promise<FencedLog> {
  return defined(await FencedLog.takeOver(table, RETRIES, epoch, 0, signal), 'the log of the newest epoch');
}

/** The next leader has read the intent log already, so it would not clean up after this rewrite. */
export async function deposedLeaderRewritesNothing(): Promise<void> {
  const { log, state } = memoryTables();
  const intentLog = new IntentLog({ table: state, ask: (ask) => ask(), log: await takeOver(log, 1) });
  const entry = { buckets: [0], pages: [], records: [] };
  ensure(await intentLog.allowsRewrite(entry), 'a leader may rewrite', () => 'it is refused');
  await takeOver(log, 2);
  ensure(!(await intentLog.allowsRewrite(entry)), 'a deposed leader rewrites nothing', () => 'it is allowed');
}

/** The answer to a commit is lost, and the next leader rewrites the page before the repetition. */
export async function rewrittenCommitIsRecognized(): Promise<void> {
  const { log } = memoryTables();
  const first = await takeOver(log, 1);
  const row = { position: 0, group: randomUUID(), size: 1, data: Uint8Array.of(1) };
  const swap = log.swap.bind(log);
  log.swap = async (...attempt) => {
    log.swap = swap;
    await swap(...attempt);
    await takeOver(log, 2);
    const rewritten = { ...row, group: rewrittenId(row.group, 1, RETRIES.random) };
    await log.rewrite(0, 2, { expected: row, rows: [rewritten], dropped: [] });
    return swap(...attempt);
  };
  const outcome = await first.commit({ id: row.group, count: 1, rows: [row], chunks: [] }, Uint8Array.of(0), signal);
  ensure(outcome === 'committed', 'a commit that took effect is not reported as lost', () => outcome);
}

/** A commit takes effect without an answer, and then the database refuses every statement. */
export async function unansweredCommitStaysUnknown(): Promise<void> {
  const { log } = memoryTables();
  const leader = await takeOver(log, 1);
  const waiting = new AbortController();
  const swap = log.swap.bind(log);
  log.swap = async (...attempt) => {
    log.swap = () => {
      // The leader gives up in the pause after this refusal, when no attempt is in progress.
      setImmediate(() => waiting.abort());
      return Promise.reject(new CqlFailure('nothing-done', 'unavailable'));
    };
    await swap(...attempt);
    throw new CqlFailure('unknown', 'timeout');
  };
  const row = { position: 0, group: randomUUID(), size: 1, data: Uint8Array.of(1) };
  const outcome = await leader
    .commit({ id: row.group, count: 1, rows: [row], chunks: [] }, Uint8Array.of(0), waiting.signal)
    .catch((error: unknown) => (isStoreError(error) ? error.code : String(error)));
  ensure(outcome === 'OUTCOME_UNKNOWN', 'a commit that took effect is not reported as refused', () => outcome);
}
