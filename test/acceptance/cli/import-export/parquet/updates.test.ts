// Further Parquet exports into a folder, after the store, the rights or the folder have changed.
import fs from 'node:fs/promises';
import { syncBuiltinESMExports } from 'node:module';
import { expect, it, onTestFinished, vi } from 'vitest';
import { MiB } from '../../../../../src/lib/sizes.ts';
import { lockFile } from '../../../../../src/storage/files/directory/file-lock.ts';
import { interruptEach, UNDISTURBED } from '../../../../support/disk/interruptions.ts';
import { nth } from '../../../../support/nth.ts';
import { runInProcess } from '../../../../support/processes/in-process.ts';
import { ADMIN, startSecured } from '../../../../support/security/secured-service.ts';
import { forkedService } from '../../../../support/store/forked-service.ts';
import { exported, filesIn, newFolder, rowsIn, rowsOf, WHY } from './exports.ts';

const EVENT = { type: 't', data: { name: 'secret' }, metadata: { by: 'secret' }, tags: ['secret'] };
const FIRST = 'events-0000000000000000.parquet';

async function scene() {
  const service = await forkedService();
  const client = service.client();
  for (const stream of ['a', 'b', 'c']) await client.append(stream, [EVENT, EVENT]);
  return { service, client, live: ['--address', service.address], folder: await newFolder() };
}

/** Runs `change` when the next export opens its folder (`mkdir`), or first writes (`rename`). */
function duringExport(step: 'mkdir' | 'rename', change: () => Promise<unknown>): void {
  const spy = vi.spyOn(fs, step).mockImplementation(async (...args: unknown[]) => {
    spy.mockRestore();
    syncBuiltinESMExports();
    await change();
    await Reflect.apply(fs[step], fs, args);
  });
  syncBuiltinESMExports();
}

it('adds to a small file, begins new files, and rewrites only the file with an erased event', async () => {
  const { client, live, folder } = await scene();
  const large = { type: 'large', data: Buffer.alloc(15 * MiB) };
  for (const [count, files] of [
    [1, 1],
    [1, 1],
    [10, 3],
  ] as const) {
    for (let i = 0; i < count; i += 1) await client.append('large', [large]);
    await exported(folder, live);
    expect(filesIn(folder)).toHaveLength(files);
  }
  await client.eraseEvents('a', [1], WHY);
  await fs.chmod(`${folder}/${FIRST}`, 0o660);
  expect(await exported(folder, live)).toMatch(
    /^rewrote .*0000.parquet: 1 event erased, 0 deleted\nexported 0 events/m,
  );
  expect((await fs.stat(`${folder}/${FIRST}`)).mode & 0o777).toBe(0o660);
  await fs.rm(`${folder}/${FIRST}`);
  expect(await exported(folder, live)).toContain(`${FIRST} again`);
  expect(await rowsIn(folder)).toEqual(await rowsOf(client));
});

it('refuses a link in place of a file, because its target would keep erased events', async () => {
  const { client, live, folder } = await scene();
  await exported(folder, live);
  await fs.rename(`${folder}/${FIRST}`, `${folder}/_moved`);
  await fs.symlink('_moved', `${folder}/${FIRST}`);
  await client.eraseEvents('a', [1], WHY);
  expect(await exported(folder, live, 9)).toContain(`${FIRST} is a symbolic link`);
  await fs.rename(`${folder}/_moved`, `${folder}/${FIRST}`);
  expect(await exported(folder, live)).toContain('1 event erased');
});

it.each(['--tag', '--text'])('keeps no trace of the erased events that %s has selected', async (flag) => {
  const { client, live, folder } = await scene();
  await exported(folder, [...live, flag, 'secret']);
  expect(await rowsIn(folder)).toHaveLength(6);
  await fs.writeFile(`${folder}/.events.tmp`, 'secret');
  for (const stream of ['a', 'b', 'c']) await client.eraseEvents(stream, 'all', WHY);
  await exported(folder, [...live, flag, 'secret']);
  expect(await rowsIn(folder)).toEqual([]);
  for (const name of await fs.readdir(folder))
    expect(await fs.readFile(`${folder}/${name}`, 'latin1')).not.toContain('secret');
});

it('drops the row of an expired event, also if it is erased', async () => {
  const { client, live, folder } = await scene();
  await exported(folder, live);
  await client.setStreamMetadata('a', { maxCount: 1 });
  await client.eraseEvents('a', 'all', WHY);
  expect(await exported(folder, live)).toContain('2 events erased');
  expect(await rowsIn(folder)).toEqual(await rowsOf(client));
  await client.append('a', [EVENT]);
  expect(await exported(folder, live)).toContain('1 deleted');
  expect(await rowsIn(folder)).toEqual(await rowsOf(client));
});

it('continues only the same selection', async () => {
  const { client, live, folder } = await scene();
  await exported(folder, [...live, '--from', '7', '--type', 't', '--type', 'u']);
  await client.append('a', [EVENT, EVENT, { type: 'v' }]);
  expect(await exported(folder, [...live, '--from', '7', '--type', 't'], 9)).toContain('other filters');
  await exported(folder, [...live, '--type', 't', '--type', 'u'], 9);
  await exported(folder, [...live, '--type', 'u', '--type', 't', '--from', '7']);
  expect(await rowsIn(folder)).toEqual(await rowsOf(client, { from: 7, limit: 1 }));
});

it('continues only the same history', async () => {
  const { service, live, folder } = await scene();
  await exported(folder, live);
  for (const other of [await forkedService(), await forkedService(service, 4)]) {
    const flags = ['--address', other.address];
    expect(await exported(folder, flags, 9)).toContain('from another store, or from before a restore');
    Object.assign(other.store.identity, service.store.identity);
    expect(await exported(folder, flags, 9)).toContain('but the source ends at');
    await other.client().append(
      'd',
      Array.from({ length: 7 }, () => EVENT),
    );
    expect(await exported(folder, flags, 9)).toContain(
      'the store was rolled back to older data, and has a different event',
    );
  }
  const restored = await forkedService(service, 6);
  await restored.client().append('d', [EVENT]);
  await exported(folder, ['--address', restored.address]);
  expect(await rowsIn(folder)).toEqual(await rowsOf(restored.client()));
  await exported(folder, live, 9);
});

it('brings back the rows of a stream that was deleted during an export, and then restored', async () => {
  const { service, client, live, folder } = await scene();
  duringExport('mkdir', () => client.deleteStream('a'));
  await exported(folder, live);
  expect(await rowsIn(folder)).toHaveLength(4);
  const restored = await forkedService(service, 6);
  await exported(folder, ['--address', restored.address]);
  expect(await rowsIn(folder)).toEqual(await rowsOf(restored.client()));
});

it('applies erasures for a user with few rights, and fails when the user could miss one', async () => {
  const { as, address } = await startSecured();
  const [admin, folder, ann] = [as(), await newFolder(), { username: 'ann', password: 'password 1' }];
  const run = (flags: string[], code = 0, user: typeof ann = ann): Promise<string> =>
    exported(folder, ['--address', address, '--username', user.username, ...flags], code, {
      GRAVEYAR_PASSWORD: user.password,
    });
  await admin.access.setRole('own', [{ actions: ['read'], streams: 'own-*' }]);
  await admin.access.setUser('ann', { password: ann.password, roles: ['own'] });
  for (const stream of ['own-1', 'own-2', 'own-3', 'other']) await admin.append(stream, [EVENT, EVENT]);
  expect(await run([], 12)).toContain('--partial');
  await run(['--partial']);
  await admin.eraseEvents('own-1', [0], WHY);
  await admin.eraseStream('own-2', { ...WHY, tombstone: true });
  expect(await run(['--partial'])).toContain('3 events erased');
  expect(await run([], 9, ADMIN)).toContain('use the same rights');
  await admin.eraseEvents('own-3', [0], WHY);
  duringExport('mkdir', () => admin.setStreamMetadata('own-3', { acl: { read: [] } }));
  expect(await run(['--partial'], 12)).toContain('may not read the stream "own-3"');
  await admin.eraseEvents('own-1', [1], WHY);
  duringExport('rename', () => admin.setStreamMetadata('own-3', { acl: {} }));
  await run(['--partial']);
  await admin.setStreamMetadata('own-3', { maxCount: 1 });
  expect(await run(['--partial'])).toContain('1 event erased');
  expect(await rowsIn(folder)).toEqual(await rowsOf(as(ann)));
});

it('notices files that were put back, cut, added or locked', async () => {
  const { client, live, folder } = await scene();
  await exported(folder, live);
  const old = await fs.readFile(`${folder}/${FIRST}`);
  await client.eraseEvents('a', 'all', WHY);
  await exported(folder, live);
  for (const content of [old, old.subarray(0, 100), '']) {
    await fs.writeFile(`${folder}/${FIRST}`, content);
    await exported(folder, live);
    expect(await rowsIn(folder)).toEqual(await rowsOf(client));
  }
  const lock = await lockFile(`${folder}/.lock`);
  expect(await exported(folder, live, 3)).toContain('another export');
  await lock.release();
  await fs.writeFile(`${folder}/copy.parquet`, old);
  expect(await exported(folder, live)).toContain('copy.parquet is not part of the export');
  await fs.writeFile(`${folder}/events-0000000000000003.parquet`, old);
  expect(await exported(folder, live, 9)).toContain('may repeat rows');
  for (const [text, code] of [
    ['{', 4],
    ['{"format":2}', 5],
  ] as const) {
    await fs.writeFile(`${folder}/_manifest.json`, text);
    await exported(folder, live, code);
  }
  await fs.rm(`${folder}/_manifest.json`);
  expect(await exported(folder, live, 2)).toContain('empty folder');
  await exported(nth(filesIn(folder), 0), live, 6);
  await exported('-', live, 2);
  expect(await runInProcess(['export', '-', '--archive', folder])).toMatchObject({ code: 2 });
});

it.each(['first', 'further'])(
  'recovers from a full disk or a kill at each file operation of a %s export',
  async (kind) => {
    const { client, live, folder: template } = await scene();
    if (kind === 'further') await exported(template, live);
    await client.eraseEvents('a', [0], WHY);
    await client.deleteStream('b');
    await client.append('d', [EVENT]);
    let step = UNDISTURBED;
    const full = Object.assign(new Error('ENOSPC'), { code: 'ENOSPC', syscall: 'write' });
    const guard = (owner: unknown, names: string[]): void => {
      const methods = owner as Record<string, (...args: unknown[]) => Promise<unknown>>;
      for (const name of names) {
        const original = methods[name];
        vi.spyOn(methods, name).mockImplementation(async function (this: unknown, ...args) {
          step(name, full);
          return original?.apply(this, args);
        });
      }
    };
    await using handle = await fs.open(template);
    guard(Object.getPrototypeOf(handle), ['appendFile', 'sync']);
    guard(fs, ['mkdir', 'open', 'rename', 'rm', 'writeFile']);
    syncBuiltinESMExports();
    onTestFinished(syncBuiltinESMExports);
    const operations = await interruptEach(async () => {
      const folder = await newFolder();
      await fs.cp(template, folder, { recursive: true });
      let code = 0;
      return {
        async run(disturbed) {
          step = disturbed;
          ({ code } = await runInProcess(['export', folder, '--format', 'parquet', ...live]));
          step = UNDISTURBED;
        },
        async judge() {
          expect([0, 6]).toContain(code);
          const positions = (await rowsIn(folder)).map(([position]) => position);
          expect(positions).toEqual([...new Set(positions)]);
          if (code !== 0) await exported(folder, live);
          expect(await rowsIn(folder)).toEqual(await rowsOf(client));
          expect((await fs.readdir(folder)).sort()).toEqual(['.lock', '_manifest.json', FIRST]);
        },
      };
    });
    expect(operations).toBeGreaterThan(15);
  },
);
