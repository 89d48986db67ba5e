/**
 * Corrects the lines of an export before it is resumed, so that the file equals an uninterrupted
 * export. Invariant: whatever it cannot correct, it names in a warning or a note.
 */
import { createHash } from 'node:crypto';
import { createReadStream } from 'node:fs';
import { open, realpath, rename, rm, stat } from 'node:fs/promises';
import type { GraveyarClient, ReadLimits } from '../../../client/index.ts';
import type { ProposedEvent, RecordedEvent } from '../../../domain/event.ts';
import { targetOf } from '../../../domain/query/relink.ts';
import type { LinkTarget } from '../../../domain/query/relink.ts';
import { afterLoss } from '../../../domain/removal/erase-fields.ts';
import { ERASURES_STREAM, lossAt } from '../../../domain/removal/erasure.ts';
import type { RevisionRange } from '../../../domain/removal/erasure.ts';
import type { StoreIdentity } from '../../../domain/store-identity.ts';
import { CommandFailure } from '../../../runtime/exit/failure.ts';
import { counted } from '../../../lib/text/quantities.ts';
import type { AclLines } from '../acl-lines.ts';
import { formatEventLine, parseEventLine } from '../event-line.ts';
import type { LinkedEvent } from '../event-line.ts';
import { parseEventTime } from '../../../lib/text/parse-time.ts';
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
  readonly acls: AclLines;
  readonly limits: ReadLimits;
  readonly notes: StreamNotes;
  readonly warn: (text: string) => void;
}

/** The members of an exported line that a correction needs. */
interface Exported {
  readonly stream: string;
  readonly revision: number;
  readonly position: number;
  readonly createdAt: string;
  readonly type: string;
  readonly dataText?: string;
  readonly linkTarget?: LinkedEvent | null;
  readonly [other: string]: unknown;
}

/** Returns what replaces a line. Null drops it. */
type Correct = (line: string, exported: Exported) => string | null;

const ANEW = 'export into a new file';

/** Corrects a file of complete lines that ends before the position `from`. */
export async function correctExport(correction: Correction, from: number): Promise<void> {
  const { client, file, hasFilter, selects, keepDeleted, acls, limits, notes, warn } = correction;
  const saved = await checkSelection(correction);
  const keepsDeleted = saved.keepsDeleted || keepDeleted;
  const changes = await changesSince(client, from, limits);
  const isReadable = await addNotices(correction, changes);
  for (const expired of await expiredEvents(client, () => streamsOf(correction), limits)) addRemoval(changes, expired);
  const corrected: Correct = (line, exported) => {
    if (exported['onlyAcl'] === true) return null;
    const { stream, revision, streamMetadata } = exported;
    const change = changes.get(stream);
    const kept = keepsDeleted ? line : withCurrentTarget(line, exported, changes);
    if (change === undefined) return kept;
    // With a filter, the export would not write the metadata that replaces this line.
    if (streamMetadata !== undefined)
      return change.hasMetadata && !hasFilter ? null : withoutErasedCustom(line, exported, change.erasedMetadata);
    if (!keepsDeleted && isDeleted(exported, changes)) return null;
    const loss = lossAt(change.erased, revision);
    if (loss === false) return kept;
    const { event, linkTarget } = parseEventLine(kept, () => '');
    const left = afterLoss({ ...event, ...placeOf(exported) }, loss);
    // If a tag or a text has selected the event, its mere presence would reveal that content.
    return selects(left) ? formatEventLine(left, left.erased ? undefined : linkTarget) : null;
  };
  if (changes.size === 0 && isReadable === null && saved.from === 0) {
    acls.skip(() => streamsWithMetadata(correction));
    return;
  }
  const streams = new Set<string>();
  const [before, after] = [createHash('sha1'), createHash('sha1')];
  let deleted = 0;
  const noted: Correct = (line, exported) => {
    const kept = corrected(line, exported);
    before.update(`${line}\n`);
    if (isDeleted(exported, changes)) deleted += 1;
    if (isReadable !== null && kept !== null) streams.add(exported.stream);
    return kept;
  };
  for await (const { lines } of batchesOf(correction)) after.update(await textOf(lines, noted, acls));
  if (!before.digest().equals(after.digest())) await rewrite(correction, corrected);
  for (const stream of streams) if ((await isReadable?.(stream)) === false) notes.add('hidden', stream);
  if (deleted === 0 || keepDeleted) return;
  const events = counted(deleted, 'deleted event');
  if (keepsDeleted)
    warn(
      `${file} keeps ${events}, as it did in earlier releases; ${ANEW} to drop deleted events, or pass --keep-deleted to keep them`,
    );
  else notes.say(`removed ${events} from the file`);
}

/** Returns the corrected lines, with the current ACL before the first event of each stream. */
async function textOf(lines: readonly string[], corrected: Correct, acls: AclLines): Promise<string> {
  const kept = lines.flatMap((line) => {
    const exported = JSON.parse(line) as Exported;
    const text = corrected(line, exported);
    return text === null ? [] : [{ text, stream: exported.stream, isMetadata: 'streamMetadata' in exported }];
  });
  return acls.join(kept);
}

async function* streamsWithMetadata(correction: Correction): AsyncGenerator<string> {
  for await (const { lines } of batchesOf(correction)) {
    for (const line of lines.filter((one) => one.includes('"streamMetadata"'))) {
      const exported = JSON.parse(line) as Exported;
      if ('streamMetadata' in exported) yield exported.stream;
    }
  }
}

/** Records the filters and the store. */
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

function withoutErasedCustom(line: string, exported: Exported, erased: readonly RevisionRange[]): string | null {
  const { revision } = exported;
  const { custom, ...streamMetadata } = exported['streamMetadata'] as Readonly<Record<string, unknown>>;
  if (custom === undefined || !erased.some(([first, last]) => first <= revision && revision <= last)) return line;
  // An export has no line for first metadata that sets nothing.
  return revision === 0 && Object.keys(streamMetadata).length === 0
    ? null
    : JSON.stringify({ ...exported, streamMetadata });
}

function placeOf({
  stream,
  revision,
  position,
  createdAt,
}: Exported): Omit<RecordedEvent, keyof ProposedEvent | 'erased'> {
  return { streamId: stream, revision, position, createdAt: parseEventTime(createdAt) ?? 0 };
}

function isDeleted({ stream, revision, createdAt, streamMetadata }: Exported, changes: Changes): boolean {
  const change = changes.get(stream);
  if (change === undefined || streamMetadata !== undefined) return false;
  return revision < change.removedBelow || (parseEventTime(createdAt) ?? Infinity) < change.removedBefore;
}

function batchesOf({ file, limits }: Correction): ReturnType<typeof readLines> {
  return readLines(createReadStream(file, { signal: limits.signal }));
}

/** Replaces the file atomically with a corrected copy. */
async function rewrite(correction: Correction, corrected: Correct): Promise<void> {
  const { file, acls } = correction;
  acls.restart();
  const path = await realpath(file);
  const copy = `${path}.resuming`;
  const output = await open(copy, 'w', (await stat(path)).mode);
  try {
    for await (const { lines, problems } of batchesOf(correction)) {
      if (problems !== undefined) throw new CommandFailure(`${file} is not valid UTF-8, so it cannot be resumed`);
      await output.appendFile(await textOf(lines, corrected, acls));
    }
    await output.sync();
    await rename(copy, path);
  } finally {
    await output.close();
    await rm(copy, { force: true });
  }
}
