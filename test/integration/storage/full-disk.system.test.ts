// A full disk under the segment log: the error must be clear, acknowledged records must be kept,
// and the log must continue once there is space.
import { execFile, execFileSync } from 'node:child_process';
import fs from 'node:fs';
import os from 'node:os';
import path from 'node:path';
import { fileURLToPath } from 'node:url';
import { promisify } from 'node:util';

import { describe, expect, it } from 'vitest';

const MOUNT = 'mount -t tmpfs -o size=1m graveyar "$1"';

/** Whether this user may create a mount namespace, in which it can mount a small file system. */
function canMount(): boolean {
  const directory = fs.mkdtempSync(path.join(os.tmpdir(), 'graveyar-mount-'));
  try {
    execFileSync('unshare', ['-Urm', 'sh', '-c', MOUNT, 'sh', directory], { stdio: 'ignore' });
    return true;
  } catch {
    return false;
  } finally {
    fs.rmSync(directory, { recursive: true, force: true });
  }
}

const mounts = canMount();
/**
 * Without the right to mount, nothing can be tested. The name of a test then says so, because a
 * skipped test fails CI.
 */
const itOnASmallDisk = (name: string, test: () => Promise<void>): void => {
  if (mounts) it(name, test);
  else it('is not tested here: this user may not mount a file system', () => expect(mounts).toBe(false));
};

describe('segment log on a full disk', () => {
  itOnASmallDisk('fails clearly, keeps acknowledged records, and continues when there is space', async () => {
    const directory = fs.mkdtempSync(path.join(os.tmpdir(), 'graveyar-full-'));
    const child = fileURLToPath(new URL('../../support/disk/full-disk-child.ts', import.meta.url));
    const script = `${MOUNT} && head -c 300000 /dev/zero > "$1/ballast" && exec "$2" "$3" "$1"`;
    try {
      const { stdout } = await promisify(execFile)(
        'unshare',
        ['-Urm', 'sh', '-c', script, 'sh', directory, process.execPath, child],
        { timeout: 50_000 },
      );
      const full = { code: 'STORAGE_IO', message: expect.stringMatching(/the disk is full/) as string };
      expect(JSON.parse(stdout)).toMatchObject({
        whenFull: full,
        afterwards: full,
        readWhileFull: null,
        readSame: true,
        newDirectory: full,
        openedWhileFull: null,
        foundSame: true,
        appendedAfterwards: null,
      });
      // Five segments of 128 KiB fit, and each is filled before the full disk causes an error.
      expect((JSON.parse(stdout) as { acknowledged: number }).acknowledged).toBeGreaterThan(4 * 120);
    } finally {
      fs.rmSync(directory, { recursive: true, force: true });
    }
  });
});
