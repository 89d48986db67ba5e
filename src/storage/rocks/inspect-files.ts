/**
 * Inspects the files of a database before RocksDB opens them, for what RocksDB would get wrong.
 *
 * Its write-ahead logs are not synced, so a power loss may keep a later write and lose an earlier
 * one. RocksDB would replay over such a hole, and move the result into a table. But its writes are
 * numbered, and the manifest has the last number in the tables. So the logs are whole if their
 * numbers continue that one without a gap. This also finds tables that a damaged manifest forgot.
 *
 * Invariant: changes no file, so every start and every tool comes to the same result.
 */
import { readdir, readFile } from 'node:fs/promises';
import { join } from 'node:path';
import { corruption } from '../../record/corruption.ts';
import { readRecords } from './log-records.ts';

export interface DatabaseFiles {
  /** Whether the directory has no database. */
  readonly isNew: boolean;
  /** The paths of the write-ahead logs if they have a hole. Otherwise it is empty. */
  readonly brokenLogs: readonly string[];
}

/** The tables have the writes up to `sequence`, and all writes of the logs before `logNumber`. */
interface Flushed {
  logNumber: number;
  sequence: number;
}

/** The tags of the numbers with which an edit of the manifest begins; see `db/version_edit.cc`. */
const TAG = { logNumber: 2, nextFile: 3, sequence: 4, previousLog: 9, oldestLog: 10, lastFamily: 203 } as const;
/** A write begins with the number of its first change (8 bytes), and its count of changes (4). */
const WRITE_HEADER_BYTES = 12;

/** Throws STORAGE_CORRUPT for damage that RocksDB would miss, and errors of the file system. */
export async function inspectFiles(path: string): Promise<DatabaseFiles> {
  const names = await readdir(path);
  if (!names.includes('CURRENT')) {
    // RocksDB would create a new database over the old files.
    const left = names.find((name) => /^(\d+\.(sst|log|blob)|MANIFEST-\d+)$/.test(name));
    if (left === undefined) return { isNew: true, brokenLogs: [] };
    throw corruption(`the RocksDB database ${path}`, `it contains ${left}, but the file CURRENT is missing`);
  }
  const manifest = (await readFile(join(path, 'CURRENT'), 'latin1')).trimEnd();
  // RocksDB reports this itself.
  if (!names.includes(manifest)) return { isNew: false, brokenLogs: [] };
  const { logNumber, sequence } = await readFlushed(join(path, manifest));
  const logs = names
    .filter((name) => /^\d+\.log$/.test(name) && parseInt(name) >= logNumber)
    .sort((one, other) => parseInt(one) - parseInt(other))
    .map((name) => join(path, name));
  return { isNew: false, brokenLogs: (await follow(logs, sequence)) ? [] : logs };
}

/** Returns whether the writes in the logs follow the change `sequence` without a gap. */
async function follow(logs: readonly string[], sequence: number): Promise<boolean> {
  let next = sequence + 1;
  for (const log of logs) {
    const flaw = await readRecords(log, (write) => {
      const follows = write.length >= WRITE_HEADER_BYTES && Number(write.readBigUInt64LE(0)) === next;
      next = follows ? next + write.readUInt32LE(8) : NaN;
    });
    if (flaw !== null || Number.isNaN(next)) return false;
  }
  return true;
}

async function readFlushed(manifest: string): Promise<Flushed> {
  const flushed = { logNumber: 0, sequence: 0 };
  const flaw = await readRecords(manifest, (edit) => {
    const numbers = varintsOf(edit);
    for (const tag of numbers) {
      if (!Object.values<number>(TAG).includes(tag)) return;
      const { value = 0 } = numbers.next();
      if (tag === TAG.logNumber) flushed.logNumber = value;
      if (tag === TAG.sequence) flushed.sequence = value;
    }
  });
  if (flaw !== null) throw corruption(`the RocksDB file ${manifest}`, `impossible record at byte ${flaw}`);
  return flushed;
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
