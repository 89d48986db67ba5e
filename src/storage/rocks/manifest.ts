/**
 * Reads from RocksDB's manifest how far the tables have got. Knows the numbers with which an edit
 * begins (`db/version_edit.cc`), but not the lists of files that follow them.
 */
import { readFile } from 'node:fs/promises';
import { readRecords } from './log-records.ts';

export interface Manifest {
  /** The tables have all writes of the logs before this one. */
  logNumber: number;
  /** The number of the last change that the tables have. */
  sequence: number;
  /** Files from this number on were created after the last edit. */
  nextFile: number;
  /** The offset of the first edit that cannot be read, or null. The numbers are those before it. */
  flawAt: number | null;
}

const FIELDS: Partial<Record<number, keyof Manifest>> = { 2: 'logNumber', 3: 'nextFile', 4: 'sequence' };
/** The tags of the other numbers: the previous log, the oldest log, and the last column family. */
const OTHER_TAGS = [9, 10, 203];
const SECTOR_BYTES = 512;

/** Errors of the file system are thrown unchanged. */
export async function readManifest(path: string): Promise<Manifest> {
  const manifest: Manifest = { logNumber: 0, sequence: 0, nextFile: 0, flawAt: null };
  manifest.flawAt = await readRecords(path, 'verified', (edit) => {
    const numbers = varintsOf(edit);
    for (const tag of numbers) {
      const [field, { value = 0 }] = [FIELDS[tag], numbers.next()];
      if (field !== undefined) manifest[field] = value;
      else if (!OTHER_TAGS.includes(tag)) return;
    }
  });
  return manifest;
}

/** Returns whether a sector has only zeros from `from` on, as one that was never written has. */
export async function lacksSector(path: string, from: number): Promise<boolean> {
  const bytes = await readFile(path);
  for (let at = from, end; at < bytes.length; at = end) {
    end = at - (at % SECTOR_BYTES) + SECTOR_BYTES;
    if (bytes.subarray(at, end).every((byte) => byte === 0)) return true;
  }
  return false;
}

function* varintsOf(bytes: Uint8Array): Generator<number, undefined> {
  let [value, scale] = [0, 1];
  for (const byte of bytes) {
    value += (byte & 0x7f) * scale;
    scale *= 0x80;
    if (byte >= 0x80) continue;
    yield value;
    [value, scale] = [0, 1];
  }
}
