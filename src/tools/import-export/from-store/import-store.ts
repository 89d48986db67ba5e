/**
 * Imports a whole store. It copies and verifies the events, and once the source is quiet, runs the
 * last step: metadata, deletions and the take-over. Only then does it open the target to its users.
 *
 * Invariant: the move completes only if the source has not changed during the last step.
 */
import type { GraveyarClient } from '../../../client/index.ts';
import { CommandFailure } from '../../../runtime/exit/failure.ts';
import type { SourceEvent, SourceStore } from '../source/source-store.ts';
import { delay } from '../../../lib/clock.ts';
import type { ImportResult } from '../import-events.ts';
import { checkTarget, checkUnsaved, explainDenial, firstCheckpoint, newestEvent } from './check-stores.ts';
import { DryCopy } from './dry-copy.ts';
import { EventCopy } from './event-copy.ts';
import type { EventSink } from './event-copy.ts';
import { placeOf } from './fit-event.ts';
import { lastStep, skippedStep } from './last-step.ts';
import type { LastStep } from './last-step.ts';
import { Ledger } from './ledger.ts';
import type { Finding } from './findings.ts';
import { MoveRecord } from './move-record.ts';
import type { MoveContext, StoreImportOptions } from './move.ts';
import { SourceFollower } from './source-follower.ts';

export interface StoreImportResult extends Omit<ImportResult, 'notes'>, Omit<LastStep, 'findings'> {
  /** Whether the target is open to its users. */
  readonly isComplete: boolean;
  /** Streams that were not copied, because their names begin with `$`. */
  readonly leftOut: readonly string[];
  /** The position after the last imported event. */
  readonly end: number;
  /** The number of comparisons of stream reads while the events were copied. */
  readonly sampled: number;
  readonly findings: readonly Finding[];
  /** The number of findings that the list lacks. */
  readonly unlistedFindings: number;
}

const POLL_MILLIS = 200;
const CHECKPOINT_MILLIS = 5000;
/**
 * The source must have no writes for this long before the last step. The wait is longer once a
 * writer was seen.
 */
const QUIET_MILLIS = 250;
const QUIET_AFTER_WRITES_MILLIS = 2000;
/** The import gives up if the source has changed this often while it should be quiet. */
const LATE_WRITES_MAX = 3;
const EXAMPLES_MAX = 500;

/** Imports what the source has. May be repeated after any interruption. */
export async function importStore(
  source: SourceStore,
  client: GraveyarClient,
  options: StoreImportOptions,
): Promise<StoreImportResult> {
  using ledger = new Ledger();
  const record = await MoveRecord.open(client).catch(explainDenial);
  const move: MoveContext = { ...options, source, client, record, ledger };
  const saved = await checkTarget(move);
  const newest = await newestEvent(client);
  await checkUnsaved(source, saved, newest);
  using dry = options.dryRun ? new DryCopy(move) : null;
  if (dry === null) await ledger.load(record.notes());
  const sink = dry ?? new EventCopy(move, newest?.sourcePosition ?? null);
  const follower = new SourceFollower(move, sink, dry === null ? saved : firstCheckpoint(move), newest);
  if (options.follow) return await follow(move, follower, sink).catch((error: unknown) => explain(move, error));
  await follower.catchUp();
  await follower.save();
  const { findings, ...step } = await finish(move, follower);
  for (const finding of ledger.entries('finding')) findings.add(JSON.parse(finding) as Finding);
  const { end, sampled, times } = follower.checkpoint;
  const { events, existing: duplicates, refusals } = follower;
  return {
    events,
    duplicates,
    ...refusals.summary,
    end,
    sampled,
    ...times,
    ...step,
    isComplete: record.state === 'complete',
    leftOut: [...ledger.entries('left-out'), ...(move.takeOver ? [] : ledger.entries('system', '$settings'))],
    findings: findings.listed,
    unlistedFindings: findings.unlisted,
  };
}

/** Ends only with an error or an interruption. */
async function follow(move: MoveContext, follower: SourceFollower, sink: EventSink): Promise<never> {
  const { clock, interrupted, onCaughtUp } = move;
  for (let savedAt = -Infinity; ;) {
    const askedAt = clock.monotonicMillis();
    await follower.catchUp();
    await sink.flush();
    onCaughtUp(askedAt);
    if (askedAt - savedAt >= CHECKPOINT_MILLIS) {
      await follower.save();
      savedAt = askedAt;
    }
    await delay(clock, POLL_MILLIS, interrupted);
  }
}

/** Rejects with the error that ended `--follow`, or says that the target has left the move. */
async function explain({ client, record, interrupted }: MoveContext, cause: unknown): Promise<never> {
  if (interrupted.aborted || record.state !== 'begun') throw cause;
  const { state } = await MoveRecord.open(client);
  if (state === 'begun') throw cause;
  throw new CommandFailure(
    state === 'complete'
      ? 'another import has completed the move; to bring later events, import without --follow'
      : 'this store was replaced or restored, and has lost the import; run the command again to start over',
  );
}

async function finish(move: MoveContext, follower: SourceFollower): Promise<LastStep> {
  const { record, takeOver, eventsOnly, dryRun } = move;
  if (eventsOnly && !dryRun) return skippedStep();
  const { finished } = follower.checkpoint;
  const isDone = record.state === 'complete' && (finished?.tookOver === true || !takeOver);
  if (follower.mayWrite && !isDone) return complete(move, follower);
  const step = await lastStep(move, follower, { setsMetadata: false });
  for (const finding of finished?.examples ?? []) step.findings.add(finding);
  return { ...step, differences: finished?.differences ?? 0 };
}

/** Repeats the last step until the source has stayed the same during it. */
async function complete(move: MoveContext, follower: SourceFollower): Promise<LastStep> {
  const { record, clock, interrupted, onStatus } = move;
  let late: SourceEvent | null = null;
  for (let attempt = 1; ; attempt++) {
    onStatus('checking that the source is quiet');
    await delay(clock, late === null ? QUIET_MILLIS : QUIET_AFTER_WRITES_MILLIS, interrupted);
    let changed = await follower.catchUp();
    if (changed === null) {
      await follower.save({ isFinishing: true });
      const at = follower.checkpoint.seen?.sourcePosition ?? null;
      const step = await lastStep(move, follower, { setsMetadata: true });
      changed = await follower.catchUp();
      if (changed === null) {
        const examples = step.findings.listed.filter(({ kind }) => kind === 'difference').slice(0, EXAMPLES_MAX);
        await follower.save({ finished: { tookOver: move.takeOver, at, differences: step.differences, examples } });
        await record.complete();
        if (late !== null)
          step.findings.needsAttention(
            'writer',
            `${wrote(late)}; the event was imported, but make sure that its writer has stopped`,
          );
        return step;
      }
    }
    if (attempt < LATE_WRITES_MAX)
      move.onWarning(`${wrote(changed)}; stop its writer now, while the import tries again`);
    late = changed;
    await follower.save();
    if (attempt < LATE_WRITES_MAX) continue;
    throw new CommandFailure(`${wrote(late)}, so the move is not complete; stop all writers, and import again`);
  }
}

function wrote(event: SourceEvent): string {
  return `the source got ${placeOf(event)} during the import`;
}
