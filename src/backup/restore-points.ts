/**
 * The moments that an archive can reproduce. A moment is a position between two transactions: the
 * store when it had that many events. Records that were reclaimed before they were archived, or
 * pruned since, leave gaps between these moments.
 */
import { formatEventTime } from '../lib/text/event-time.ts';
import { endOf } from '../storage/ports/record-source.ts';
import type { PageItem } from '../storage/record/removed-records.ts';
import type { Archive } from './archive.ts';
import { BackupError, MomentInGap } from './backup-error.ts';
import { linkAt } from './chain.ts';
import { gapAt, joinGaps } from './format/gaps.ts';
import type { Gap } from './format/gaps.ts';
import type { RecordFile } from './format/names.ts';
import { endsTransaction } from './format/record-file.ts';

/**
 * A state to which the archive can be restored: the events below `position`. `time` is the time of
 * the last of them, in microseconds.
 */
export interface RestorePoint {
  readonly position: number;
  readonly time: number;
}

/** Consecutive restorable moments, by position and by time. All bounds are inclusive. */
export interface RestorableWindow {
  readonly from: number;
  readonly to: number;
  readonly fromTime: number;
  readonly toTime: number;
}

/** Returns the gaps of the archive, ascending and disjoint. */
export function gapsOf({ links }: Archive): readonly Gap[] {
  return joinGaps(links.map(({ file }) => file));
}

/**
 * Returns the restorable windows in ascending order. Reads a file only for a window that begins
 * inside it.
 */
export function restorableWindows(archive: Archive): Promise<readonly RestorableWindow[]> {
  return archive.retrying(async () => {
    const windows: RestorableWindow[] = [];
    const read = rememberingLast(archive);
    for (const span of spansOf(archive)) windows.push(await windowOf(archive, span, read));
    return windows;
  });
}

/**
 * Returns the moment with all events up to a time, or with the whole transactions below a position.
 * Null selects the newest moment. Rejects with BEYOND_END, which names the nearest moments, if the
 * archive cannot reproduce it, and with STORAGE_CORRUPT if it lies behind a missing file.
 */
export function resolveRestorePoint(
  archive: Archive,
  wanted: { readonly time: number } | { readonly position: number } | null,
): Promise<RestorePoint> {
  return archive.retrying(async () => {
    const { end } = archive;
    const spans = spansOf(archive);
    let position = spans.at(-1)?.to ?? 0;
    if (wanted !== null) position = 'time' in wanted ? await positionAt(archive, wanted.time) : wanted.position;
    if ((wanted === null || position > end) && end < (archive.mark('end')?.position ?? 0)) {
      throw new BackupError(
        'STORAGE_CORRUPT',
        `${archive.target.url} lacks the file with position ${end}: put the file back, restore to that position or an earlier one, or restore with --salvage`,
      );
    }
    const moment = position > end ? null : await restorePointAt(archive, position);
    const at = moment?.position ?? position;
    if (moment !== null && at > 0 && spans.some(({ from, to }) => from <= at && at <= to)) return moment;
    throw await refusal(archive, spans, at, wanted);
  });
}

/** Returns the last restorable position without events after the time, or 0 if there is none. */
export async function lastRestorableAt(archive: Archive, time: number): Promise<number> {
  const { position } = await restorePointAt(archive, Math.min(archive.end, await positionAt(archive, time)));
  return Math.min(position, spansOf(archive).findLast(({ from }) => from <= position)?.to ?? 0);
}

type Span = Omit<RestorableWindow, 'fromTime'>;

function spansOf(archive: Archive): readonly Span[] {
  const { end } = archive;
  const spans: Span[] = [];
  let from = 0;
  for (const gap of gapsOf(archive).filter((one) => one.from < end)) {
    if (gap.from > 0) spans.push({ from, to: gap.from, toTime: gap.time - 1 });
    from = gap.to;
  }
  return from > end || end === 0 ? spans : [...spans, { from, to: end, toTime: currentAt(archive) }];
}

type ReadItems = (file: RecordFile) => Promise<readonly PageItem[]>;

/** Many windows may begin in one merged file, which is then read only once. */
function rememberingLast({ io }: Archive): ReadItems {
  let last: { readonly file: RecordFile; readonly items: ReturnType<ReadItems> } | undefined;
  return (file) => {
    if (last?.file !== file) last = { file, items: io.items(file) };
    return last.items;
  };
}

async function windowOf(archive: Archive, span: Span, read?: ReadItems): Promise<RestorableWindow> {
  const fromTime =
    span.from === 0 ? (archive.links[0]?.file.firstTime ?? 0) : (await restorePointAt(archive, span.from, read)).time;
  return { ...span, fromTime, toTime: Math.max(fromTime, span.toTime) };
}

/**
 * Returns the store's time, in microseconds, up to which the archive is known to have all events.
 */
export function currentAt(archive: Archive): number {
  const mark = archive.mark('end');
  return Math.max(archive.lastTime, mark !== undefined && mark.position <= archive.end ? mark.time : 0);
}

/** Returns a message if the files show that the store had events beyond the last file. */
export function shortfallOf({ files, reach }: Archive): readonly string[] {
  // A backup sets `erasedBelow` of each new file to the end of the store.
  const known = files.reduce((end, { erasedBelow }) => Math.max(end, erasedBelow), 0);
  if (known <= reach) return [];
  return [
    `the store had at least ${known} events, but the archive ends at ${reach}: a backup is running, or was interrupted`,
  ];
}

/**
 * Returns the position of the first event after the time, or Infinity if the archive does not reach
 * so far.
 */
async function positionAt(archive: Archive, time: number): Promise<number> {
  const { end } = archive;
  const file = archive.links.find((link) => link.to <= end && link.file.lastTime > time)?.file;
  if (file === undefined) return time <= currentAt(archive) ? end : Infinity;
  if (file.firstTime > time) return file.from;
  return (await archive.io.items(file)).find(({ createdAt }) => createdAt > time)?.firstPosition ?? file.to;
}

/** Returns the last end of a transaction at or below a position, which the archive must have. */
async function restorePointAt(
  archive: Archive,
  position: number,
  read = rememberingLast(archive),
): Promise<RestorePoint> {
  const file = archive.links[linkAt(archive.links, position - 1)]?.file;
  if (position === 0 || file === undefined) return { position: 0, time: 0 };
  if (file.to === position) return { position, time: file.lastTime };
  const isCut = (item: PageItem): boolean => endOf(item) <= position && endsTransaction(item);
  const items = await read(file);
  // What was removed may have had a transaction end anywhere, so its position must not go down.
  const gap = gapAt(file, position);
  if (gap !== undefined) return { position, time: gap.time };
  const last = items.findLast(isCut);
  return last === undefined ? restorePointAt(archive, file.from) : { position: endOf(last), time: last.createdAt };
}

async function refusal(
  archive: Archive,
  spans: readonly Span[],
  position: number,
  wanted: Parameters<typeof resolveRestorePoint>[1],
): Promise<BackupError> {
  const before = spans.findLast(({ to }) => to < position);
  const after = spans.find(({ to }) => to >= position);
  const nearest: string[] = [];
  if (before !== undefined) nearest.push(`${formatEventTime(before.toTime)} (position ${before.to})`);
  if (after !== undefined) {
    const { from, fromTime } = await windowOf(archive, after);
    nearest.push(from === 0 ? formatEventTime(fromTime) : `${formatEventTime(fromTime)} (position ${from})`);
  }
  if (wanted === null || nearest.length === 0) {
    return new BackupError(
      'BEYOND_END',
      `${archive.target.url} has no restorable point in time yet: complete a backup first`,
    );
  }
  const what = 'time' in wanted ? formatEventTime(wanted.time) : `position ${wanted.position}`;
  const removed =
    position === 0 ? 'the store had no events yet' : 'events that existed at that time were reclaimed or pruned';
  const why = position > archive.end ? 'the archive ends before that point' : removed;
  const choice = `the nearest restorable ${nearest.length === 1 ? 'point in time is' : 'points in time are'} ${nearest.join(' and ')}`;
  const message = `${what} cannot be restored: ${why}; ${choice}`;
  return before !== undefined && after !== undefined
    ? new MomentInGap(message)
    : new BackupError('BEYOND_END', message);
}
