/**
 * Copies a store record by record, as a snapshot does, and builds the indexes of the target anew.
 *
 * Invariants: the source is not changed. The target is completed only when it has every event of a
 * stopped source, and all of them were read back and compared. A copy may be interrupted at any
 * moment.
 */
import type { RecordSource } from '../../storage/ports/record-source.ts';
import { verifyRecord } from '../../storage/record/record.ts';
import { recordsIn } from '../../storage/record/removed-records.ts';
import { appendFork, forkedAt } from '../own-events.ts';
import { addMissing } from './add-missing.ts';
import { CopyRefused } from './ports.ts';
import type { CopyPurpose, CopySource, CopyTarget } from './ports.ts';
import { recordsOf } from './stored-items.ts';
import { verifyCopy } from './verify-copy.ts';

export interface CopyOptions {
  /** Leave the target incomplete, so that a later run can add newer events. */
  readonly partial: boolean;
  readonly keepsIdentity: boolean;
  /** The source must have at least this many events. Null: unknown. */
  readonly events: number | null;
  readonly signal: AbortSignal;
  /** Reports how many events a phase has processed, and its total. */
  readonly onProgress: (phase: 'copied' | 'verified', done: number, total: number) => void;
  /** A group ends when it has this size. */
  readonly groupBytes?: number;
}

/** The result of a copy. `--json` prints these names. */
export interface CopyReport {
  /** Positions that the target has of the source, including those of removed events. */
  readonly events: number;
  /** How many of these events this attempt has added. */
  readonly copied: number;
  /** Whether servers can start on the target. */
  readonly complete: boolean;
}

/**
 * Begins or continues a copy. Rejects with CopyRefused, with errors of the engines, and with the
 * signal's reason. The caller closes the source.
 */
export async function copyStore(
  source: CopySource,
  openTarget: (purpose: CopyPurpose) => Promise<CopyTarget>,
  options: CopyOptions,
): Promise<CopyReport> {
  await checkSource(source, options);
  const target = await openTarget({ replica: source.replica, kept: options.keepsIdentity ? source.identity : null });
  try {
    const { end } = source;
    const forked = await forkedAt(target.state, source.identity);
    const resumedAt = forked ?? target.state.appliedEnd;
    if (forked !== null && forked < end) {
      throw new CopyRefused(
        `the target was finalized after ${forked} events and cannot take more, but the source has ${end}: copy into a new directory or keyspace`,
      );
    }
    if (resumedAt > end) {
      throw new CopyRefused(
        `the target has ${resumedAt} events, but the source only ${end}: the source was rolled back`,
      );
    }
    const pair = { source, state: target.state, resumedAt, signal: options.signal };
    const verify = (from: number, to: number): ReturnType<typeof verifyCopy> =>
      verifyCopy(pair, from, to, (position) => {
        options.onProgress('verified', position - from, to - from);
      });
    // Do not append to a target whose history differs from the source's.
    await verifyCopy(pair, Math.max(0, resumedAt - 1), resumedAt, () => undefined);
    const onProgress = (done: number, total: number): void => options.onProgress('copied', done, total);
    if (forked === null) await addMissing(checked(recordsOf(source)), target, { ...options, onProgress });
    await target.flush();
    const { hasErasures } = await verify(target.verified, end);
    // New erasures may cover content that an earlier attempt has copied.
    if (hasErasures) await verify(0, target.verified);
    await target.noteVerified();
    if (!options.partial) {
      await source.assertStopped();
      if (!options.keepsIdentity && forked === null) {
        await appendFork(target, source.identity, end);
        await target.flush();
      }
      await target.complete();
    }
    return { events: end, copied: end - resumedAt, complete: !options.partial };
  } finally {
    await target.close();
  }
}

async function checkSource(source: CopySource, { partial, events }: CopyOptions): Promise<void> {
  if (events !== null && source.end < events) {
    throw new CopyRefused(`the source has only ${source.end} of ${events} events: let it catch up with its cluster`);
  }
  if (partial) return;
  if (source.mayLag && events === null) {
    throw new CopyRefused(
      'the source is one of several members, and the others may have later events: stop all clients, and set --events to the number of events that "graveyar cluster status" shows for the leader',
    );
  }
  await source.assertStopped();
}

/** Records have no checksum in a store, so each is decoded. */
function checked(source: RecordSource): RecordSource {
  return {
    end: source.end,
    async *records(from) {
      for await (const items of source.records(from)) {
        for (const record of recordsIn(items)) verifyRecord(record);
        yield items;
      }
    },
  };
}
