/**
 * Prepares the files of a database after a crash, because RocksDB assumes that unsynced writes
 * survive in order.
 *
 * A power loss may keep a later write in its write-ahead logs and lose an earlier one. RocksDB
 * would replay over such a hole, and move the result into a table. But its writes are numbered, and
 * the manifest has the last number in the tables. So the logs are whole if their numbers continue
 * that one without a gap. This also finds tables that a damaged manifest has forgotten.
 *
 * Invariants: only what was never synced is removed. After any interruption, the next attempt
 * judges what is left by the same rules.
 */
import { readdir, readFile } from 'node:fs/promises';
import { StoreError } from '../../domain/errors.ts';
import { corruption } from '../record/corruption.ts';
import { nodeFileSystem as files } from '../files/node-file-system.ts';
import type { RocksOptions } from './binding.ts';
import { readRecords } from './log-records.ts';
import { lacksSector, readManifest } from './manifest.ts';

export interface RecoveryOptions {
  /** No file is changed, and logs with a hole are only ignored. */
  readonly readOnly?: boolean;
  /** Runs before logs with a hole are deleted. If it rejects, they stay. */
  readonly beforeDroppingLogs?: () => Promise<void>;
}

/** A write begins with the number of its first change (8 bytes), and its count of changes (4). */
const WRITE_HEADER_BYTES = 12;

/**
 * Resolves with the options with which RocksDB must open the directory. Throws STORAGE_CORRUPT for
 * damage that RocksDB would miss, STORAGE_IO, and errors of the file system.
 */
export async function recoverFiles(path: string, options: RecoveryOptions): Promise<RocksOptions> {
  const names = await readdir(path);
  if (!names.includes('CURRENT')) {
    // RocksDB would create a new database over the old files.
    const left = names.find((name) => /^(\d+\.(sst|log|blob)|MANIFEST-\d+)$/.test(name));
    if (left === undefined) return { createIfMissing: true };
    throw corruption(`the RocksDB database ${path}`, `it contains ${left}, but the file CURRENT is missing`);
  }
  const current = (await readFile(`${path}/CURRENT`, 'latin1')).trimEnd();
  // RocksDB reports a missing manifest itself.
  if (!names.includes(current)) return {};
  const manifest = `${path}/${current}`;
  const { logNumber, sequence, nextFile, flawAt } = await readManifest(manifest);
  const logs = names
    .filter((name) => /^\d+\.log$/.test(name) && parseInt(name) >= logNumber)
    .sort((one, other) => parseInt(one) - parseInt(other));
  if (flawAt !== null) {
    // RocksDB deletes the log of a flush only after it has synced the edit.
    const isTorn = logs.some((name) => parseInt(name) < nextFile) && (await lacksSector(manifest, flawAt));
    if (!isTorn) throw corruption(`the RocksDB file ${manifest}`, `the record at byte ${flawAt} is invalid`);
    await cutManifest(manifest, flawAt, options);
  }
  if (await areWhole(path, logs, sequence)) return {};
  if (options.readOnly === true) return { bestEffortsRecovery: true };
  await options.beforeDroppingLogs?.();
  for (const log of logs) await files.unlink(`${path}/${log}`);
  await files.syncDirectory(path);
  return {};
}

/** Returns whether the writes in the logs follow the change `sequence` without a gap. */
async function areWhole(path: string, logs: readonly string[], sequence: number): Promise<boolean> {
  let next = sequence + 1;
  for (const log of logs) {
    // RocksDB itself stops at a wrong checksum, which leaves no hole.
    const flawAt = await readRecords(`${path}/${log}`, 'unverified', (write) => {
      const follows = write.length >= WRITE_HEADER_BYTES && Number(write.readBigUInt64LE(0)) === next;
      next = follows ? next + write.readUInt32LE(8) : NaN;
    });
    if (flawAt !== null || Number.isNaN(next)) return false;
  }
  return true;
}

async function cutManifest(path: string, size: number, { readOnly }: RecoveryOptions): Promise<void> {
  if (readOnly === true) {
    const reason = 'a power loss has interrupted its last write';
    throw new StoreError(
      'STORAGE_IO',
      `cannot read ${path}: ${reason}; start the server on this data directory, which repairs the file`,
      {
        path,
        reason,
      },
    );
  }
  const file = await files.open(path, 'write');
  try {
    await file.truncate(size);
    await file.datasync();
  } finally {
    await file.close();
  }
}
