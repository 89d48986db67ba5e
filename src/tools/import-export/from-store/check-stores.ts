/**
 * Checks that the two stores belong together, before an import writes. The target must be new, or
 * hold an earlier run with the same source and flags. Each check rejects with the reason.
 */
import { PermissionDeniedError } from '../../../client/index.ts';
import type { GraveyarClient } from '../../../client/index.ts';
import type { RecordedEvent } from '../../../domain/event.ts';
import { isTakenOver } from '../../../domain/move/record.ts';
import { isSystemStream, metadataStreamOf, subjectOf, SYSTEM_PREFIX } from '../../../domain/removal/stream-metadata.ts';
import { EXIT } from '../../../runtime/exit/exit-code.ts';
import { CommandFailure } from '../../../runtime/exit/failure.ts';
import { isAfter } from '../source/source-store.ts';
import type { SourceEvent, SourceStore } from '../source/source-store.ts';
import { readEdge } from '../read-streams.ts';
import { fitName, looksFitted, placeOf, substituteId } from './fit-event.ts';
import { NEW_STORE_ADVICE } from './move.ts';
import type { MoveContext } from './move.ts';
import { EMPTY_CHECKPOINT } from './move-checkpoint.ts';
import type { Anchor, MoveCheckpoint } from './move-checkpoint.ts';

/** Returns the checkpoint from which the import goes on. */
export async function checkTarget(move: MoveContext): Promise<MoveCheckpoint> {
  const { client, record, exclude, originalTimes } = move;
  const saved = record.checkpoint;
  if (saved === null) {
    await checkIsNew(client);
    return firstCheckpoint(move);
  }
  if (saved.originalTimes !== originalTimes) {
    const used = saved.originalTimes ? 'with' : 'without';
    throw new CommandFailure(
      `this import began ${used} --original-times; continue it ${used} that flag, or ${NEW_STORE_ADVICE}`,
    );
  }
  // Without the flag, the ACLs would get back the names of groups that are roles here.
  if (saved.finished?.tookOver === true && !move.takeOver && !move.eventsOnly) {
    throw new CommandFailure('this move was completed with --take-over; repeat it with that flag');
  }
  const dropped = saved.exclude.find((stream) => !exclude.has(stream));
  if (dropped !== undefined) {
    throw new CommandFailure(
      `this import began with --exclude "${dropped}"; exclude that stream again, or ${NEW_STORE_ADVICE}`,
    );
  }
  for (const stream of exclude.difference(new Set(saved.exclude))) {
    if (stream.startsWith(SYSTEM_PREFIX) || (await readEdge(client, fitName(stream))).state === 'missing') continue;
    throw new CommandFailure(`--exclude: this store has the stream "${stream}" already; ${NEW_STORE_ADVICE}`);
  }
  return { ...saved, exclude: [...exclude] };
}

/** The checkpoint before the first event. */
export function firstCheckpoint({ exclude, originalTimes }: MoveContext): MoveCheckpoint {
  return { ...EMPTY_CHECKPOINT, exclude: [...exclude], originalTimes };
}

async function checkIsNew(client: GraveyarClient): Promise<void> {
  for await (const { streamId } of client.readAll({ includeSystem: true })) {
    const stream = subjectOf(streamId) ?? streamId;
    if (isSystemStream(stream)) continue;
    const merge = 'to add the events to this store, then export the new store, and import that file into this store';
    throw new CommandFailure(`this store is not new: it has the stream "${stream}"; ${NEW_STORE_ADVICE}; ${merge}`);
  }
}

/** Throws the error of reading the record of a move, and says which users may read it. */
export function explainDenial(cause: unknown): never {
  if (!(cause instanceof PermissionDeniedError)) throw cause;
  const others =
    'a user who is not an administrator needs the actions read and append on *, and can continue only a move that they began';
  throw new CommandFailure(
    `this user may not import another store into this one; import as an administrator; ${others}`,
    EXIT.denied,
    {
      cause,
    },
  );
}

/** Returns the newest event of an application. It has a `sourcePosition` if it was imported. */
export async function newestEvent(client: GraveyarClient): Promise<RecordedEvent | null> {
  for await (const event of client.readAll({ direction: 'backwards' })) {
    if (!isTakenOver(event.streamId)) return event;
  }
  return null;
}

/**
 * Rejects unless the source has the history that the checkpoint comes from. `found` is its first
 * event from the position of `seen` on. A scavenge may have dropped `seen` itself.
 */
export async function checkSource(
  source: SourceStore,
  { seen, copied }: Pick<MoveCheckpoint, 'seen' | 'copied'>,
  found: SourceEvent | null,
): Promise<void> {
  if (seen === null || found?.id === seen.id) return;
  if (found === null || !isAfter(found.sourcePosition, seen.sourcePosition)) throw otherSource(seen);
  if (copied !== null && !(await hasOrRemoved(source, copied))) throw otherSource(copied);
}

/**
 * Rejects unless the source knows `newest`, the newest event here. An interrupted run leaves events
 * after its checkpoint, for which {@link checkSource} cannot vouch.
 */
export async function checkUnsaved(
  source: SourceStore,
  { seen }: MoveCheckpoint,
  newest: RecordedEvent | null,
): Promise<void> {
  if (newest?.sourcePosition === undefined || !isAfter(newest.sourcePosition, seen?.sourcePosition ?? null)) return;
  const anchor = { ...newest, sourcePosition: newest.sourcePosition };
  const end = await source.newest();
  if (end === null || isAfter(anchor.sourcePosition, end.sourcePosition)) throw otherSource(anchor);
  // A changed name does not tell the stream's name in the source.
  if (!looksFitted(anchor.streamId) && !(await hasOrRemoved(source, anchor))) throw otherSource(anchor);
}

/** Whether the source shows the event, or a removal explains that it does not. */
async function hasOrRemoved(source: SourceStore, { streamId, revision, id }: Anchor): Promise<boolean> {
  const { state, lastRevision } = await source.endOf(streamId);
  if (state === 'tombstoned' || state === 'unreadable') return true;
  // No removal lowers the revision of a stream.
  if (lastRevision !== null && lastRevision < revision) return false;
  const event = await source.first(streamId, revision);
  if (event?.revision === revision) return event.id === id || substituteId(event) === id;
  const metadata = await source.last(metadataStreamOf(streamId));
  // A deletion writes `$tb`, and so does the re-creation of the stream.
  return metadata !== null && (state === 'found' || Buffer.from(metadata.data).includes('$tb'));
}

function otherSource(anchor: Anchor): CommandFailure {
  const lacks = `${placeOf(anchor)} at position ${anchor.sourcePosition.commit}`;
  return new CommandFailure(
    `the source is another store than before, or was restored: it lacks ${lacks}; pass the original source as --from, or ${NEW_STORE_ADVICE}`,
  );
}
