/**
 * Manages segment files: their names, opening all of them, and creating new ones.
 *
 * Invariants: a file with a segment's name has its full size, its blocks and a valid header on
 * disk; until then it has a temporary name. The sequence numbers of the files have no gaps. Knows
 * nothing of the frames inside.
 */
import { StoreError } from '../../../domain/errors.ts';
import { assert } from '../../../lib/assert.ts';
import { KiB } from '../../../lib/sizes.ts';
import type { FileSystem, StorageFile } from '../../files/file-system.ts';
import { corrupt } from './damage.ts';
import type { SegmentHeader } from './segment-header.ts';
import { decodeSegmentHeader, encodeSegmentHeader, SEGMENT_BYTES_MAX, SEGMENT_HEADER_BYTES } from './segment-header.ts';

/** An open segment file with a valid header and size. */
export interface SegmentFile {
  readonly path: string;
  readonly file: StorageFile;
  readonly header: SegmentHeader;
}

const SEGMENT_NAME = /^(\d{10})\.segment$/;
const PREPARING_SUFFIX = '.preparing';
/** A new segment is filled in multiples of this size. A write of the log may wait behind one. */
const STEP_BYTES = 256 * KiB;

/** File name of segment `sequence`. */
export function segmentName(sequence: number): string {
  return `${String(sequence).padStart(10, '0')}.segment`;
}

/**
 * Durably creates a new segment file, blank after the header, and opens it for reading and writing.
 * Each step waits for `pace`, which gets the share that is filled and returns the share to reach.
 */
export async function createSegmentFile(
  fileSystem: FileSystem,
  directory: string,
  sequence: number,
  bytes: number,
  logId: number,
  pace?: (filled: number) => Promise<number>,
): Promise<SegmentFile> {
  assert(
    bytes > SEGMENT_HEADER_BYTES && bytes <= SEGMENT_BYTES_MAX,
    `a segment of ${bytes} bytes is out of range (more than ${SEGMENT_HEADER_BYTES}, at most ${SEGMENT_BYTES_MAX})`,
  );
  const path = `${directory}/${segmentName(sequence)}`;
  const preparing = path + PREPARING_SUFFIX;
  const page = encodeSegmentHeader(sequence, bytes, logId);
  await fileSystem.unlink(preparing);
  const blank = await fileSystem.open(preparing, 'create');
  try {
    for (let filled = 0; filled < bytes;) {
      const due = pace === undefined ? 1 : await pace(filled / bytes);
      filled = Math.min(bytes, Math.max(filled + STEP_BYTES, Math.ceil((due * bytes) / STEP_BYTES) * STEP_BYTES));
      await blank.preallocate(filled);
    }
    await blank.write([page], 0);
    await blank.datasync();
  } catch (error) {
    await blank.close();
    // Frees the space of the incomplete file on a full disk. A second failure is ignored, because
    // the first one is thrown.
    await fileSystem.unlink(preparing).catch(() => undefined);
    throw error;
  }
  await blank.close();
  await fileSystem.rename(preparing, path);
  await fileSystem.syncDirectory(directory);
  const file = await fileSystem.open(path, 'write');
  return { path, file, header: decodeSegmentHeader(page, path, sequence, logId) };
}

/** Removes the files whose creation a crash interrupted. */
export async function removeUnfinishedFiles(fileSystem: FileSystem, directory: string): Promise<void> {
  for (const name of await fileSystem.list(directory)) {
    if (name.endsWith(PREPARING_SUFFIX)) await fileSystem.unlink(`${directory}/${name}`);
  }
}

/**
 * Opens all segment files, in order. Each must have the size stated in its header, and none in
 * between may be missing. On failure, all files are closed again.
 */
export async function openSegmentFiles(
  fileSystem: FileSystem,
  directory: string,
  mode: 'read' | 'write',
  logId: number | undefined,
): Promise<SegmentFile[]> {
  const opened: SegmentFile[] = [];
  try {
    for (const name of await fileSystem.list(directory)) {
      const match = SEGMENT_NAME.exec(name);
      if (match === null) continue;
      const sequence = Number(match[1]);
      const before = opened.at(-1)?.header.sequence;
      if (before !== undefined && sequence !== before + 1) {
        throw corrupt(`${directory}/${segmentName(before + 1)}`, 0, null, 'the segment file is missing');
      }
      opened.push(await openSegmentFile(fileSystem, `${directory}/${name}`, mode, sequence, logId));
    }
    return opened;
  } catch (error) {
    for (const { file } of opened) await file.close();
    throw error;
  }
}

async function openSegmentFile(
  fileSystem: FileSystem,
  path: string,
  mode: 'read' | 'write',
  sequence: number,
  logId: number | undefined,
): Promise<SegmentFile> {
  const file = await fileSystem.open(path, mode);
  try {
    const page = new Uint8Array(SEGMENT_HEADER_BYTES);
    const header = decodeSegmentHeader(page.subarray(0, await file.read(page, 0)), path, sequence, logId);
    const size = await file.size();
    if (size !== header.bytes) {
      const problem = `the file has ${size} bytes instead of the ${header.bytes} in its header`;
      throw corrupt(path, Math.min(size, header.bytes), null, problem);
    }
    return { path, file, header };
  } catch (error) {
    await file.close();
    throw error;
  }
}

/** Whether the error reports a damaged log, as opposed to a failure to read it. */
export function isDamage(error: unknown): error is StoreError<'STORAGE_CORRUPT'> {
  return error instanceof StoreError && error.is('STORAGE_CORRUPT');
}
