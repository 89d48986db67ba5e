/**
 * A file system of a few megabytes, so tests can fill a disk. Requires root and Linux.
 */
import { spawnSync } from 'node:child_process';
import { appendFileSync, mkdtempSync, rmSync, statfsSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { eventually } from '../eventually.ts';

const OCCUPANT = 'occupant';

export interface SmallDisk {
  readonly path: string;
  /** Changes the size of the file system. */
  resize(bytes: number): void;
  /** Leaves this much free space. */
  shrink(freeBytes: number): Promise<void>;
  makeReadOnly(): void;
  /** Takes all free space, as another process would, with a file in this folder of the disk. */
  occupy(folder?: string): void;
  /** Frees the space that {@link occupy} took. */
  vacate(): void;
  remove(): void;
}

/** Mounts a tmpfs of `bytes` bytes. Returns null, and logs the reason, if that is not permitted. */
export function mountSmallDisk(bytes: number, path = mkdtempSync(join(tmpdir(), 'graveyar-disk-'))): SmallDisk | null {
  const mount = spawnSync('mount', ['-t', 'tmpfs', '-o', `size=${bytes}`, 'graveyar-test', path], { encoding: 'utf8' });
  if (mount.status !== 0) {
    console.log(`cannot mount a small disk: ${mount.stderr || String(mount.error)}`);
    rmSync(path, { recursive: true });
    return null;
  }
  return {
    path,
    resize: (size) => remount(path, `size=${size}`),
    // A file system cannot shrink below its content, which may grow between the two steps.
    shrink: (freeBytes) =>
      eventually('the disk to shrink', () => {
        const { blocks, bavail, bsize } = statfsSync(path);
        return spawnSync('mount', ['-o', `remount,size=${(blocks - bavail) * bsize + freeBytes}`, path]).status === 0;
      }),
    makeReadOnly: () => remount(path, 'ro'),
    occupy: (folder = '') => occupy(join(path, folder, OCCUPANT)),
    vacate: () => rmSync(join(path, OCCUPANT)),
    remove: () => {
      spawnSync('umount', ['-l', path]);
      rmSync(path, { recursive: true, force: true });
    },
  };
}

function occupy(file: string): void {
  const piece = Buffer.alloc(64 * 1024);
  try {
    for (;;) appendFileSync(file, piece);
  } catch (error) {
    if ((error as NodeJS.ErrnoException).code !== 'ENOSPC') throw error;
  }
}

function remount(path: string, option: string): void {
  const { status, stderr } = spawnSync('mount', ['-o', `remount,${option}`, path], { encoding: 'utf8' });
  if (status !== 0) throw new Error(`remount failed: ${stderr}`);
}
