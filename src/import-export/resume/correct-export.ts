/**
 * Corrects the lines of an export before it is resumed, so that the file equals an uninterrupted
 * export. Invariant: whatever it cannot correct, it names in a warning or a note.
 */
import { createReadStream } from 'node:fs';
import { open, realpath, rename, rm, stat } from 'node:fs/promises';
import type { GraveyarClient, ReadLimits } from '../../client/index.ts';
import type { RecordedEvent } from '../../domain/event.ts';
import { targetOf } from '../../domain/query/relink.ts';
import type { LinkTarget } from '../../domain/query/relink.ts';
import { ERASURES_STREAM } from '../../domain/removal/erasure.ts';
import type { StoreIdentity } from '../../domain/store-identity.ts';
import { CommandFailure } from '../../exit/failure.ts';
import { counted } from '../../lib/text/quantities.ts';
import type { LinkedEvent } from '../event-line.ts';
import { parseEventTime } from '../../lib/text/parse-time.ts';
import { expiredEvents } from '../expired-events.ts';
import { hasBackupRight, mayRead } from '../backup-right.ts';
import type { StreamNotes } from '../stream-notes.ts';
import { readLines } from '../input/line-source.ts';
import type { ExportSource } from '../parquet/export-source.ts';
import { storeSource } from '../parquet/store-source.ts';
import { addRemoval, changesSince } from './later-changes.ts';
import type { Changes } from './later-changes.ts';
import { savedSelection, saveSelection } from './selection.ts';
import type { SavedSelection } from './selection.ts';

export interface Correction {
  readonly client: GraveyarClient;
  readonly file: string;
  readonly hasFilter: boolean;
  /** The digest of the filters. */
  readonly digest: string;
  readonly selects: (event: RecordedEvent) => boolean;
  readonly store: StoreIdentity | undefined;
  readonly keepDeleted: boolean;
  readonly limits: ReadLimits;
  readonly notes: StreamNotes;
  readonly warn: (text: string) => void;
}

/** The members of an exported line that a correction needs. */
interface Exported {
  readonly stream: string;
  readonly revision: number;
  readonly position: number;
  readonly id: string;
  readonly createdAt: string;
  readonly type: string;
  readonly dataText?: string;
  readonly linkTarget?: LinkedEvent | null;
  readonly [other: string]: unknown;
}

const ANEW = 'export into a new file';

/** Corrects a file of complete lines that ends before the position `from`. */
export async function correctExport(correction: Correction, from: number): Promise<void> {
  const { client, file, hasFilter, digest, selects, keepDeleted, limits, notes, warn } = correction;
  const saved = await checkSelection(correction);
  const keepsDeleted = saved.keepsDeleted || keepDeleted;
  const changes = await changesSince(client, from, limits);
  const isReadable = await addNotices(correction, changes);
  for (const expired of await expiredEvents(client, () => streamsOf(correction), limits)) addRemoval(changes, expired);
  const corrected = (line: string, exported = JSON.parse(line) as Exported): string | null => {
    const { stream, revision, position, createdAt, id, type, streamMetadata } = exported;
    const change = changes.get(stream);
    const kept = keepsDeleted ? line : withCurrentTarget(line, exported, changes);
    if (change === undefined) return kept;
    // With a filter, the export would not write the metadata that replaces this line.
    if (streamMetadata !== undefined) return change.hasMetadata && !hasFilter ? null : line;
    if (!keepsDeleted && isDeleted(exported, changes)) return null;
    if (!change.erased.some(([first, last]) => first <= revision && revision <= last)) return kept;
    // If a tag or a text has selected the event, its mere presence would reveal that content.
    if (saved.digest === digest && !selects(erasedEventOf(exported))) return null;
    return JSON.stringify({ stream, revision, position, createdAt, id, type, contentType: '', erased: true });
  };
  if (changes.size === 0 && isReadable === null) return;
  const streams = new Set<string>();
  let isOutdated = false;
  let deleted = 0;
  for await (const { lines } of batchesOf(correction)) {
    for (const line of lines) {
      const exported = JSON.parse(line) as Exported;
      const after = corrected(line, exported);
      isOutdated ||= after !== line;
      if (isDeleted(exported, changes)) deleted += 1;
      if (isReadable !== null && after !== null) streams.add(exported.stream);
    }
  }
  if (isOutdated) await rewrite(correction, corrected);
  for (const stream of streams) if ((await isReadable?.(stream)) === false) notes.add('hidden', stream);
  if (deleted === 0 || keepDeleted) return;
  const events = counted(deleted, 'deleted event');
  if (keepsDeleted) warn(`${file} keeps ${events}, as it did in earlier releases; ${ANEW}, or pass --keep-deleted`);
  else notes.say(`removed ${events} from the file`);
}

/** Warns of other filters, and records the store. */
async function checkSelection(correction: Correction): Promise<SavedSelection> {
  const { client, file, hasFilter, digest, store, limits, notes, warn } = correction;
  let saved = await savedSelection(file);
  if (saved === null) {
    notes.say('the earlier filters of the file are not recorded, so the export assumes that they were the same');
    saved = { digest, store, keepsDeleted: hasFilter || !(await hasBackupRight(client, limits)) };
    await saveSelection(file, saved, warn);
  }
  if (store !== undefined && store.lineage !== saved.store?.lineage)
    await saveSelection(file, { ...saved, store }, warn);
  if (saved.digest !== digest) {
    warn(`${file} was begun with other filters, and the new ones apply only after its last line; ${ANEW}`);
  }
  return saved;
}

/** Adds the removals that the system events have not shown. Resolves with a test of the rights. */
async function addNotices(
  { client, hasFilter, limits }: Correction,
  changes: Changes,
): Promise<ExportSource['mayRead']> {
  if (!hasFilter && (await mayRead(client, ERASURES_STREAM, limits))) return null;
  const source = await storeSource(client, { filter: null }, limits);
  // A removal may lie before the last line: a missing right hid it, or it came during an export.
  for await (const removal of source.removals(0)) addRemoval(changes, removal);
  return source.mayRead;
}

/** Yields the streams of the lines, and those to which their links lead. */
async function* streamsOf(correction: Correction): AsyncGenerator<readonly string[]> {
  for await (const { lines } of batchesOf(correction)) {
    yield lines
      .map((line) => JSON.parse(line) as Exported)
      .flatMap((one) => [one.stream, linkOf(one)?.streamId ?? one.stream]);
  }
}

function linkOf({ type, dataText = '', linkTarget }: Exported): LinkTarget | null {
  return linkTarget == null ? null : targetOf({ type, data: Buffer.from(dataText) });
}

/** A link's target may be gone. Its index counts from the first event that its stream still has. */
function withCurrentTarget(line: string, exported: Exported, changes: Changes): string {
  const { linkTarget } = exported;
  const target = linkOf(exported);
  if (target === null) return line;
  const index = target.revision - (changes.get(target.streamId)?.removedBelow ?? 0);
  if (index >= (linkTarget?.index ?? 0)) return line;
  const member = (value: unknown): string => `"linkTarget":${JSON.stringify(value)}`;
  // Writing the parsed line again would change large numbers in its metadata.
  return line.replace(member(linkTarget), member(index < 0 ? null : { ...linkTarget, index }));
}

function erasedEventOf({ stream: streamId, revision, position, createdAt, id, type }: Exported): RecordedEvent {
  const content = { data: Buffer.alloc(0), metadata: Buffer.alloc(0), contentType: '', tags: [], erased: true };
  return { streamId, revision, position, createdAt: parseEventTime(createdAt) ?? 0, id, type, ...content };
}

function isDeleted({ stream, revision, createdAt, streamMetadata }: Exported, changes: Changes): boolean {
  const change = changes.get(stream);
  if (change === undefined || streamMetadata !== undefined) return false;
  return revision < change.removedBelow || (parseEventTime(createdAt) ?? Infinity) < change.removedBefore;
}

function batchesOf({ file, limits }: Correction): ReturnType<typeof readLines> {
  return readLines(createReadStream(file, { signal: limits.signal }));
}

/** Replaces the file atomically with a copy that lacks the lines that `corrected` maps to null. */
async function rewrite(correction: Correction, corrected: (line: string) => string | null): Promise<void> {
  const { file } = correction;
  const path = await realpath(file);
  const copy = `${path}.resuming`;
  const output = await open(copy, 'w', (await stat(path)).mode);
  try {
    for await (const { lines, problems } of batchesOf(correction)) {
      if (problems !== undefined) throw new CommandFailure(`${file} is not valid UTF-8, so it cannot be resumed`);
      const kept = lines.map((line) => corrected(line)).filter((line) => line !== null);
      await output.appendFile(kept.map((line) => `${line}\n`).join(''));
    }
    await output.sync();
    await rename(copy, path);
  } finally {
    await output.close();
    await rm(copy, { force: true });
  }
}
