/**
 * Brings the files of a Parquet export up to the end of their source.
 *
 * Invariant: `removalsEnd` advances only when every file is corrected, and the user may read all
 * streams. An interrupted export applies the same removals again.
 */
import type { RecordedEvent } from '../../../domain/event.ts';
import { afterLoss } from '../../../domain/removal/erase-fields.ts';
import { EXIT } from '../../../runtime/exit/exit-code.ts';
import { CommandFailure, stopIfInterrupted } from '../../../runtime/exit/failure.ts';
import { MiB } from '../../../lib/sizes.ts';
import { counted } from '../../../lib/text/quantities.ts';
import { ErasedRevisions } from '../../../storage/state/erased-revisions.ts';
import { eventOf } from './columns.ts';
import type { ExportFolder } from './export-folder.ts';
import type { ExportSource } from './export-source.ts';
import { readRows, sizeOf, versionOf } from './parquet-file.ts';
import type { ExportBatches } from './parquet-file.ts';

/** The last file takes new rows while it is smaller, so frequent exports leave no tiny files. */
const SMALL_FILE_BYTES = 16 * MiB;
/** A file ends at this size, which limits what an erasure rewrites and an interruption loses. */
const FULL_FILE_BYTES = 128 * MiB;

export interface Update {
  readonly folder: ExportFolder;
  readonly source: ExportSource;
  readonly selects: (event: RecordedEvent) => boolean;
  readonly progress: { update(events: number, fraction: number): void };
  readonly interrupted: AbortSignal;
  /** Gets a line for each file that was corrected. */
  readonly report: (line: string) => void;
}

/** Resolves with the number of new events. The source must continue the folder's history. */
export async function updateFolder(update: Update): Promise<number> {
  const { folder, source, progress, interrupted, report } = update;
  const { files, next } = folder.manifest;
  for (const [i, { from, version }] of files.entries()) {
    if ((await versionOf(folder.pathOf(from))) === version) continue;
    progress.update(0, i / files.length);
    stopIfInterrupted(interrupted);
    await folder.write(from, source.events(from, files[i + 1]?.from ?? next));
    report(`exported ${folder.pathOf(from)} again, because it was missing, damaged or outdated`);
  }
  if (files.length > 0) await applyRemovals(update);
  await checkReadable(update);
  // A right that was missing for a moment may have hidden a notice, so the next export reads all.
  await folder.save({ removalsEnd: source.mayRead === null ? source.end : 0 });
  return addEvents(update);
}

async function applyRemovals({ folder, source, selects, progress, interrupted, report }: Update): Promise<void> {
  const erased = new ErasedRevisions();
  const deleted = new ErasedRevisions();
  for await (const { kind, streamId, ranges, fields } of source.removals(folder.manifest.removalsEnd)) {
    (kind === 'erased' ? erased : deleted).add(streamId, ranges, fields);
  }
  for (const { streamId, ranges } of (await source.expired?.(() => streamsOf(folder))) ?? [])
    deleted.add(streamId, ranges);
  if (erased.additions + deleted.additions === 0) return;
  const corrected = (event: RecordedEvent): RecordedEvent[] => {
    if (deleted.of(event.streamId)?.(event.revision) === true) return [];
    const left = afterLoss(event, !event.erased && (erased.of(event.streamId)?.(event.revision) ?? false));
    const isSame =
      left.data === event.data && left.metadata === event.metadata && left.tags.length === event.tags.length;
    // If a tag or a text has selected the event, its mere presence would reveal that content.
    return isSame ? [event] : [left].filter(selects);
  };
  async function* correctedRows(path: string): ExportBatches {
    for await (const rows of readRows(path)) yield rows.map(eventOf).flatMap(corrected);
  }
  for (const [i, { from }] of folder.manifest.files.entries()) {
    progress.update(0, i / folder.manifest.files.length);
    stopIfInterrupted(interrupted);
    const path = folder.pathOf(from);
    const counts = { erased: 0, deleted: 0, fields: 0 };
    for await (const rows of readRows(path, ['stream', 'revision', 'erased'])) {
      for (const row of rows) {
        const loss = !row.erased && (erased.of(row.stream)?.(Number(row.revision)) ?? false);
        if (loss === true) counts.erased += 1;
        else if (deleted.of(row.stream)?.(Number(row.revision)) === true) counts.deleted += 1;
        else if (loss !== false) counts.fields += 1;
      }
    }
    // Only its content shows whether a row still has the fields.
    for await (const rows of counts.fields > 0 ? readRows(path) : []) {
      const named = rows.filter((row) => typeof erased.of(row.stream)?.(Number(row.revision)) === 'object');
      counts.erased += named.map(eventOf).filter((event) => corrected(event)[0] !== event).length;
    }
    if (counts.erased + counts.deleted === 0) continue;
    await folder.write(from, correctedRows(path));
    report(`rewrote ${path}: ${counted(counts.erased, 'event')} erased, ${counts.deleted} deleted`);
  }
}

async function* streamsOf(folder: ExportFolder): AsyncGenerator<readonly string[]> {
  for (const { from } of folder.manifest.files) {
    for await (const rows of readRows(folder.pathOf(from), ['stream'])) yield rows.map(({ stream }) => stream);
  }
}

/** The server hides the removal notices of a stream from a user who may no longer read it. */
async function checkReadable({ folder, source: { mayRead }, interrupted }: Update): Promise<void> {
  if (mayRead === null) return;
  for (const path of folder.manifest.files.map(({ from }) => folder.pathOf(from))) {
    stopIfInterrupted(interrupted);
    for await (const rows of readRows(path, ['stream'])) {
      for (const stream of new Set(rows.map((row) => row.stream))) {
        if (await mayRead(stream)) continue;
        const problem = `this user may not read the stream ${JSON.stringify(stream)}, and would miss its erasures`;
        throw new CommandFailure(`${problem}; grant the right, or delete ${path} and export again`, EXIT.denied);
      }
    }
  }
}

async function addEvents({ folder, source, progress, interrupted }: Update): Promise<number> {
  const start = folder.manifest.next;
  const batches = source.events(start, source.end)[Symbol.asyncIterator]();
  /** Resolves with no events only at the end of the source. */
  const take = async (): Promise<readonly RecordedEvent[]> => {
    for (;;) {
      stopIfInterrupted(interrupted);
      const batch = await batches.next();
      if (batch.done === true) return [];
      if (batch.value.length > 0) return batch.value;
    }
  };
  let waiting = await take();
  let count = 0;
  const next = (): number => waiting[0]?.position ?? Math.max(start, source.end);
  async function* rowsOfFile(continued?: { from: number; size: number }): ExportBatches {
    if (continued) for await (const rows of readRows(folder.pathOf(continued.from))) yield rows.map(eventOf);
    for (let size = continued?.size ?? 0; waiting.length > 0 && size < FULL_FILE_BYTES;) {
      yield waiting;
      for (const event of waiting) size += sizeOf(event);
      count += waiting.length;
      waiting = await take();
      progress.update(count, (next() - start) / (source.end - start));
    }
  }
  // An export without events gets an empty file, because a query fails on a folder without files.
  while (waiting.length > 0 || folder.manifest.files.length === 0) {
    const continued = folder.manifest.files.slice(-1).find(({ size }) => size < SMALL_FILE_BYTES);
    await folder.write(continued?.from ?? folder.manifest.next, rowsOfFile(continued), next);
  }
  if (folder.manifest.next < next()) await folder.save({ next: next() });
  progress.update(count, 1);
  return count;
}
