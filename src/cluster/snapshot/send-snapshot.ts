/**
 * Sends a snapshot: its message, and the records that the receiver lacks. The records are read from
 * the live state: events never change and positions are dense, so no snapshot of the storage engine
 * is needed. Records below the snapshot's end that were removed since then are sent as removed. So
 * each chunk names the entry that the receiver must apply to be consistent.
 */
import { assert } from '../../lib/assert.ts';
import { delay } from '../../lib/clock.ts';
import { errorMessage } from '../../lib/error-message.ts';
import type { Message } from '../../raft/messages.ts';
import { checksum } from '../../storage/record/checksum.ts';
import type { EventState } from '../../storage/state/event-state.ts';
import { joinGroup } from '../../storage/record/group.ts';
import { StoredRecord } from '../../storage/record/record.ts';
import { batchesOf, endOf, recordSource } from '../../storage/ports/record-source.ts';
import { recordsIn } from '../../storage/record/removed-records.ts';
import type { PageItem } from '../../storage/record/removed-records.ts';
import type { DriverParts } from '../driver/ports.ts';
import { decodeSnapshotFacts } from '../membership/configuration.ts';
import type { Quarantine } from '../quarantine.ts';
import type { SnapshotChunk, SnapshotSource } from '../transport.ts';

interface SenderParts extends Pick<
  DriverParts,
  'transport' | 'state' | 'settings' | 'clock' | 'observer' | 'logger' | 'quarantine' | 'reports'
> {
  readonly role: { readonly commitIndex: number };
}

/** How long the next attempt waits when the receiver's disk is full or hangs. */
const DISK_RETRY_MILLIS = 5_000;
/** A receiver that has waited this long for its disk would only pile up further chunks. */
const HUNG_DISK_MILLIS = 15_000;

/** Sends the MsgSnap `message`. Resolves with the outcome to report to the core; never rejects. */
export async function sendSnapshot(
  { transport, state, settings, clock, observer, logger, quarantine, reports, role }: SenderParts,
  message: Message,
  signal: AbortSignal,
): Promise<'finished' | 'failed'> {
  if (transport === null || message.snapshot === null) return 'failed';
  const { nextPosition } = decodeSnapshotFacts(message.snapshot.data);
  const { disk, storageLagMillis = 0 } = reports.of(message.to) ?? {};
  const pause = (): Promise<void> => delay(clock, DISK_RETRY_MILLIS, signal).catch(() => undefined);
  if (disk?.level === 'exhausted' || storageLagMillis > HUNG_DISK_MILLIS) {
    await pause();
    return 'failed';
  }
  try {
    const source = snapshotSource(state, nextPosition, settings.snapshotChunkBytes, () => role.commitIndex);
    const fields = { to: message.to, index: message.snapshot.index, endPosition: nextPosition };
    const startedAt = clock.monotonicMillis();
    logger.info('sending a snapshot', fields);
    await transport.sendSnapshot(message, withDamageFound(source, quarantine), signal);
    logger.info('sent a snapshot', { ...fields, millis: Math.round(clock.monotonicMillis() - startedAt) });
    observer.snapshotTransferred('sent', 'completed', nextPosition);
    return 'finished';
  } catch (error) {
    if (signal.aborted) return 'failed';
    observer.snapshotTransferred('sent', 'failed', nextPosition);
    const reason = errorMessage(error);
    logger.warn('sending a snapshot failed; it will be sent again', { to: message.to, reason });
    if (disk?.level === 'full') await pause();
    return 'failed';
  }
}

/** Quarantines this member when records cannot be read: another one should lead and send them. */
function withDamageFound(source: SnapshotSource, quarantine: Quarantine): SnapshotSource {
  return {
    async *chunksFrom(position) {
      try {
        yield* source.chunksFrom(position);
      } catch (error) {
        throw quarantine.readFailed(error);
      }
    },
  };
}

/**
 * The records below the position `end`, which must be the end of a transaction. A chunk ends where
 * a transaction does, and has at least `chunkBytes`, unless it is the last, and at most one
 * transaction more. `commitIndex` returns the index of the newest entry that may be applied.
 */
export function snapshotSource(
  state: EventState,
  end: number,
  chunkBytes: number,
  commitIndex: () => number,
): SnapshotSource {
  const source = recordSource((from) => state.records(from, 'forwards'), end);
  // The receiver makes a whole chunk visible at once, so a chunk must not end inside a transaction.
  const isFull = (last: PageItem, bytes: number): boolean =>
    bytes >= chunkBytes && !(last instanceof StoredRecord && last.continues);
  return {
    async *chunksFrom(position) {
      for await (const items of batchesOf(source, position, isFull)) {
        // An inconsistent state may lack the events that explain its own records.
        const isAltered = !state.isConsistent || state.hasErasures || recordsIn(items).length < items.length;
        // Read after the records, so that it covers every change they may show.
        yield toChunk(items, isAltered ? Math.max(commitIndex(), state.consistentFrom) : 0);
      }
    },
  };
}

function toChunk(appends: readonly PageItem[], consistentFrom: number): SnapshotChunk {
  const { bytes } = joinGroup(appends);
  const first = appends[0];
  const last = appends.at(-1);
  assert(first !== undefined && last !== undefined, 'a chunk has an append');
  const endPosition = endOf(last);
  return { firstPosition: first.firstPosition, endPosition, bytes, crc: checksum(bytes), consistentFrom };
}
