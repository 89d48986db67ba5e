// Tests the data directory on real files: creation, identity, format version and lock. Interrupted
// creation is tested on a disk in memory.
import { spawn } from 'node:child_process';
import { once } from 'node:events';
import fs from 'node:fs';
import os from 'node:os';
import path from 'node:path';

import { afterEach, beforeEach, describe, expect, it } from 'vitest';

import { checksum } from '../../../src/storage/record/checksum.ts';
import type { DataDirectoryOptions } from '../../../src/storage/files/directory/data-directory.ts';
import { DataDirectory } from '../../../src/storage/files/directory/data-directory.ts';
import type { FileLock } from '../../../src/storage/files/directory/file-lock.ts';
import { newMember } from '../../../src/storage/files/directory/identity.ts';
import { SegmentLog } from '../../../src/storage/log/segment-log/segment-log.ts';
import { MemoryFileSystem } from '../../support/disk/memory-file-system.ts';

let root: string;

beforeEach(() => {
  root = fs.mkdtempSync(path.join(os.tmpdir(), 'graveyar-directory-'));
});

afterEach(() => {
  fs.rmSync(root, { recursive: true, force: true });
});

function rejection(promise: Promise<unknown>): Promise<unknown> {
  return promise.then(
    () => 'no error',
    (error: unknown) => error,
  );
}

/** Writes an identity file with this content and a valid checksum. */
function writeSigned(path: string, fields: object): void {
  const content = Object.fromEntries(Object.entries(fields).filter(([name]) => name !== 'crc32'));
  const crc32 = checksum(Buffer.from(JSON.stringify(content)))
    .toString(16)
    .padStart(8, '0');
  fs.writeFileSync(path, JSON.stringify({ ...content, crc32 }));
}

describe('data directory', () => {
  it('is created once and then keeps its identity', async () => {
    const location = `${root}/deep/data`;
    const first = await DataDirectory.open({ path: location });
    const { identity } = first;
    expect(first.fresh).toBe(true);
    expect(identity.memberId).toBeGreaterThan(0);
    expect(fs.readdirSync(location).sort()).toEqual(['identity.json', 'lock', 'log', 'state']);
    await first.close();
    const second = await DataDirectory.open({ path: location });
    expect(second.fresh).toBe(false);
    expect(second.identity).toEqual(identity);
    await second.close();
    const other = await DataDirectory.open({ path: `${root}/other` });
    expect(other.identity.memberId).not.toBe(identity.memberId);
    expect(other.identity.clusterId).not.toBe(identity.clusterId);
    await other.close();
  });

  it('permanently records the cluster that it joins', async () => {
    const directory = await DataDirectory.open({ path: root, newIdentity: { clusterId: null } });
    await directory.joinCluster('c-1');
    await expect(directory.joinCluster('c-2')).rejects.toThrow(/joins c-2/);
    await directory.close();
    const again = await DataDirectory.open({ path: root });
    expect(again.identity.clusterId).toBe('c-1');
    await again.close();
  });

  it('refuses to be opened twice and names the holder of the lock', async () => {
    const directory = await DataDirectory.open({ path: root });
    const locked = { code: 'STORAGE_LOCKED', details: { path: `${root}/lock`, holder: String(process.pid) } };
    await expect(DataDirectory.open({ path: root })).rejects.toMatchObject(locked);
    await directory.close();
    const again = await DataDirectory.open({ path: root });
    await again.close();
  });

  it('is unlocked when its holder is killed', async () => {
    const source = new URL('../../../src/storage/files/directory/data-directory.ts', import.meta.url).href;
    const code = `import { DataDirectory } from ${JSON.stringify(source)};
      globalThis.held = await DataDirectory.open({ path: ${JSON.stringify(root)} });
      console.log('open');
      setInterval(() => {}, 1000);`;
    const child = spawn(process.execPath, ['--input-type=module', '-e', code], {
      stdio: ['ignore', 'pipe', 'inherit'],
    });
    await once(child.stdout, 'data');
    const error = await rejection(DataDirectory.open({ path: root }));
    expect(error).toMatchObject({ code: 'STORAGE_LOCKED', details: { holder: String(child.pid) } });
    child.kill('SIGKILL');
    await once(child, 'exit');
    const directory = await DataDirectory.open({ path: root });
    expect(directory.fresh).toBe(false);
    await directory.close();
  });

  it('refuses a newer format and any modification of the identity', async () => {
    await (await DataDirectory.open({ path: root })).close();
    const file = `${root}/identity.json`;
    const text = fs.readFileSync(file, 'utf8');
    writeSigned(file, { ...(JSON.parse(text) as object), format: 4 });
    await expect(DataDirectory.open({ path: root })).rejects.toMatchObject({
      code: 'STORAGE_FORMAT_TOO_NEW',
      details: { found: 4, supported: 3 },
    });
    for (const damage of [text.replace('"memberId": ', '"memberId": 1'), text.slice(0, -10), '', 'null', '[]', '{}']) {
      fs.writeFileSync(file, damage);
      await expect(DataDirectory.open({ path: root })).rejects.toMatchObject({ code: 'STORAGE_CORRUPT' });
    }
  });

  it('opens a directory of the previous version, which has neither starts nor owners', async () => {
    await (await DataDirectory.open({ path: root })).close();
    writeSigned(`${root}/identity.json`, { format: 1, memberId: 7, clusterId: 'c', logId: 9 });
    const directory = await DataDirectory.open({ path: root });
    expect(directory.identity).toEqual(newMember({ memberId: 7, clusterId: 'c', logId: 9 }));
    await directory.beginStart('who runs it now');
    await directory.close();
    expect(JSON.parse(fs.readFileSync(`${root}/identity.json`, 'utf8'))).toMatchObject({
      format: 3,
      memberId: 7,
      generation: 1,
      owner: 'who runs it now',
    });
  });

  it('counts the starts of its member', async () => {
    for (let generation = 1; generation <= 3; generation++) {
      const directory = await DataDirectory.open({ path: root });
      expect(directory.identity.generation).toBe(generation - 1);
      await directory.beginStart(null);
      expect(directory.identity.generation).toBe(generation);
      await directory.close();
    }
  });

  it('starts only with its first owner', async () => {
    const directory = await DataDirectory.open({ path: root });
    await directory.beginStart('production/1');
    for (const owner of ['staging/2', null]) {
      const error = await rejection(directory.beginStart(owner));
      expect(error).toMatchObject({ code: 'IDENTITY_CONFLICT', details: { path: root } });
      expect((error as Error).message).toContain('production/1');
      expect((error as Error).message).toContain(`graveyar cluster fork ${root}`);
    }
    expect(directory.identity.generation).toBe(1);
    await directory.beginStart('production/1');
    await directory.close();
  });

  it('does not start if a fork of it was interrupted', async () => {
    const directory = await DataDirectory.open({ path: root, newIdentity: { forking: true } });
    await expect(directory.beginStart(null)).rejects.toMatchObject({ code: 'IDENTITY_CONFLICT' });
    await directory.close();
  });

  it('keeps the last damage that was recorded', async () => {
    const directory = await DataDirectory.open({ path: root });
    await directory.noteDamage('a page');
    await directory.noteDamage('another page');
    await directory.close();
    const again = await DataDirectory.open({ path: root });
    expect(again.identity.damage).toBe('another page');
    await again.close();
  });

  it('belongs to a new member after its data was discarded, even if the power fails at any step', async () => {
    let completed = false;
    for (let step = 1; !completed; step++) {
      const fileSystem = new MemoryFileSystem(step);
      const lock = (): Promise<FileLock> => Promise.resolve({ release: () => Promise.resolve() });
      const options: DataDirectoryOptions = { path: '/data', fileSystem, lock };
      const directory = await DataDirectory.open(options);
      const { identity, logPath, statePath } = directory;
      for (const path of [logPath, statePath]) await (await fileSystem.open(`${path}/old`, 'create')).close();
      fileSystem.failAt(step);
      completed = (await rejection(directory.discard())) === 'no error';
      fileSystem.crash();
      const next = await DataDirectory.open(options);
      if (completed) expect(next.fresh).toBe(true);
      if (next.fresh) {
        expect(next.identity.memberId).not.toBe(identity.memberId);
        expect(next.identity.clusterId).toBeNull();
        expect([...(await fileSystem.list(logPath)), ...(await fileSystem.list(statePath))]).toEqual([]);
      } else {
        expect(next.identity).toEqual(identity);
      }
    }
  });

  it('refuses a directory with other content, and one that has lost its identity', async () => {
    fs.writeFileSync(`${root}/thesis.doc`, 'x');
    const error = await rejection(DataDirectory.open({ path: root }));
    expect(error).toMatchObject({ code: 'STORAGE_CORRUPT' });
    expect((error as Error).message).toContain('thesis.doc');
    fs.unlinkSync(`${root}/thesis.doc`);
    await (await DataDirectory.open({ path: root })).close();
    fs.unlinkSync(`${root}/identity.json`);
    await expect(DataDirectory.open({ path: root })).rejects.toMatchObject({ code: 'STORAGE_CORRUPT' });
  });

  it('explains that a path is not a directory or not writable', async () => {
    fs.writeFileSync(`${root}/file`, 'x');
    const notDirectory = await rejection(DataDirectory.open({ path: `${root}/file` }));
    expect(notDirectory).toMatchObject({ code: 'STORAGE_IO' });
    expect((notDirectory as Error).message).toContain(`${root}/file`);

    fs.mkdirSync(`${root}/closed`);
    fs.chmodSync(root, 0o755);
    fs.chmodSync(`${root}/closed`, 0o555);
    const denied = await asOrdinaryUser(() => rejection(DataDirectory.open({ path: `${root}/closed` })));
    expect(denied).toMatchObject({ code: 'STORAGE_IO' });
    expect((denied as Error).message).toMatch(/permission denied/);
  });

  it('can be created after a crash at any step, and is never lost once created', async () => {
    let completed = false;
    for (let step = 1; !completed; step++) {
      const fileSystem = new MemoryFileSystem(step);
      const options: DataDirectoryOptions = {
        path: '/data',
        fileSystem,
        lock: () => Promise.resolve({ release: () => Promise.resolve() }),
        initialise: async ({ logPath, identity: { logId } }) => {
          const log = await SegmentLog.open({
            fileSystem,
            directory: logPath,
            logId,
            segmentBytes: 8192,
            visit: () => undefined,
          });
          await log.close();
        },
      };
      fileSystem.failAt(step);
      const outcome = await rejection(DataDirectory.open(options));
      completed = outcome === 'no error';
      fileSystem.crash();
      const directory = await DataDirectory.open(options);
      if (completed) expect(directory.fresh).toBe(false);
      const { logPath: location, identity } = directory;
      const log = await SegmentLog.open({
        fileSystem,
        directory: location,
        logId: identity.logId,
        create: false,
        visit: () => undefined,
      });
      await log.close();
      fileSystem.crash();
      expect((await DataDirectory.open(options)).identity).toEqual(identity);
    }
  });
});

/**
 * Runs `action` with the rights of an ordinary user, because file permissions do not apply to root.
 */
async function asOrdinaryUser<T>(action: () => Promise<T>): Promise<T> {
  const { seteuid, geteuid } = process;
  if (geteuid?.() !== 0 || seteuid === undefined) return action();
  seteuid(65_534);
  try {
    return await action();
  } finally {
    seteuid(0);
  }
}
