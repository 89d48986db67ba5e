/**
 * Scenarios for races of two leaders over a CQL database that simulated seeds meet too rarely. Each
 * throws if its promise is broken.
 */
import { randomUUID } from 'node:crypto';
import { isStoreError } from '../../../src/domain/errors.ts';
import { defined } from '../../../src/lib/assert.ts';
import { systemClock } from '../../../src/lib/clock.ts';
import { createPipeline } from '../../../src/pipeline/create-pipeline.ts';
import { FencedLog } from '../../../src/storage/cql/log/fenced-log.ts';
import type { LogTable } from '../../../src/storage/cql/log/log-table.ts';
import { CqlFailure } from '../../../src/storage/cql/log/log-table.ts';
import { rewrittenId } from '../../../src/storage/cql/log/row-version.ts';
import { IntentLog } from '../../../src/storage/cql/removal/intent-log.ts';
import { keyKinds } from '../../../src/storage/state/keys.ts';
import { ensure } from '../simulation/virtual/violation.ts';
import { EAGER, openPatientStore, untilRemoved } from '../../support/cql/cql-subjects.ts';
import { memoryTables } from '../../support/cql/memory-tables.ts';
import { ANY, proposed } from '../../support/events.ts';
import { eventually } from '../../support/eventually.ts';
import { appendOfStep } from '../../support/store/life-steps.ts';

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

/** A leader removes a record from its page, and stops before it deletes the entry of its stream. */
export async function interruptedRewriteIsFinished(): Promise<void> {
  const tables = memoryTables();
  const { state } = tables;
  const working = { write: state.write.bind(state), drop: state.drop.bind(state) };
  let isInterrupted = false;
  const refuse = (): Promise<void> => {
    isInterrupted = true;
    return Promise.reject(new CqlFailure('nothing-done', 'unavailable'));
  };
  state.drop = (range, stamp) => (range.part[0] === keyKinds.streamIndex ? refuse() : working.drop(range, stamp));
  state.write = (changes, stamp) =>
    changes.some(({ part, value }) => part[0] === keyKinds.streamIndex && value === null)
      ? refuse()
      : working.write(changes, stamp);
  const first = await openPatientStore(tables, 1, EAGER);
  await first.grant(signal);
  const pipeline = createPipeline(first);
  // The last record of a deleted stream keeps its entry.
  for (const id of [1, 2]) {
    const part = { streamId: 's', events: [proposed(id)], expectedVersion: ANY };
    await pipeline.append({ streams: [part], condition: null }, signal);
  }
  await pipeline.append(appendOfStep({ kind: 'soft', name: 's', expected: 'any' }, [3]), signal);
  await eventually('the deletion of the entry', () => isInterrupted);
  await pipeline.stop();
  await first.close();
  const before = state.count(keyKinds.streamIndex).rows;

  Object.assign(state, working);
  const next = await openPatientStore(tables, 2, EAGER);
  await next.grant(signal);
  await untilRemoved(next).finally(() => next.close());
  const { rows } = state.count(keyKinds.streamIndex);
  ensure(rows === before - 1, 'a removed record has no index entry', () => `${rows} of ${before} entries are left`);
}
