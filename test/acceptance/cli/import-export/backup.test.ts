// `graveyar backup create`, `list`, `verify` and `prune` with a real server and a directory.
import { cp, readdir, rename, rm, writeFile } from 'node:fs/promises';
import { afterAll, expect, it } from 'vitest';
import { systemClock } from '../../../../src/lib/clock.ts';
import { appendRecords } from '../../../../src/backup/append-records.ts';
import type { Archive } from '../../../../src/backup/archive.ts';
import { encodeManifest } from '../../../../src/backup/format/manifest.ts';
import { openArchive, openOrCreateArchive } from '../../../../src/backup/open-archive.ts';
import { openTarget } from '../../../../src/backup/targets/open-target.ts';
import type { BackupTarget } from '../../../../src/backup/targets/target.ts';
import { carryOutErasures } from '../../../../src/backup/maintenance/erase-content.ts';
import { dataIn, History, KEY, SHOP, storedIn } from '../../../support/backup/histories.ts';
import { withServer } from '../../../support/client/lived-store.ts';
import { runInProcess } from '../../../support/processes/in-process.ts';
import { temporaryDirectory } from '../../../support/temporary-directory.ts';

const directory = await temporaryDirectory();
afterAll(() => directory.remove());
const at = (name: string): string => `${directory.path}/${name}`;
const backup = (...args: string[]): ReturnType<typeof runInProcess> => runInProcess(['backup', ...args]);
const containing = (text: string): string => expect.stringContaining(text) as string;
const target = (name: string): Promise<BackupTarget> =>
  openTarget(at(name), { clock: systemClock, signal: new AbortController().signal, environment: {} });

async function archived(name: string, history: History): Promise<Archive> {
  const archive = await openOrCreateArchive(await target(name), SHOP, null);
  await appendRecords(archive, history.source());
  return archive;
}

it('backs up a running and then a stopped store, erases, prunes and verifies', async () => {
  await writeFile(at('key'), `${KEY.toString('hex')}\r\n`);
  const [to, from] = ['--to', '--from'].map((flag) => [flag, at('a/b'), '--key-file', at('key')]) as [
    string[],
    string[],
  ];
  const stored = async (): Promise<string[]> =>
    dataIn(await storedIn(await openArchive(await target('a/b'), { lineage: null, key: KEY })));
  await archived('other', new History());
  await withServer(at('data'), [], async (client, { address }) => {
    for (const name of ['kept', 'secret', 'deleted'])
      await client.append(name, [{ type: 't', data: Buffer.from(name) }]);
    const first = await backup('create', ...to, '--address', address, '--rate', '1MiB/s', '--json');
    expect(JSON.parse(first.stdout)).toMatchObject({ events: 3, added: 3, warnings: [] });
    expect((await backup('create', ...to, '--address', address)).stdout).toMatch(/^added 0 events/);
    expect(await backup('create', '--to', at('other'), '--address', address)).toMatchObject({
      code: 11,
      stderr: containing('another store'),
    });
    expect(await backup('create', ...to, '--from', at('data'))).toMatchObject({ code: 3 });
    await client.eraseEvents('secret', [0], { reason: 'a test' });
    await client.deleteStream('deleted');
  });
  expect(await stored()).toEqual(['kept', 'secret', 'deleted']);
  expect(JSON.parse((await backup('create', ...to, '--from', at('data'), '--json')).stdout)).toMatchObject({
    added: 2,
    erasedFiles: 1,
  });
  expect(await stored()).toEqual(['kept', 'deleted']);
  expect((await backup('prune', ...from, '--keep', '30d')).stdout).toMatch(/^freed \d+ B in 0 files; .* last 30 days/);
  expect((await backup('list', ...from)).stdout).toMatch(/5 events in \d files?, .*encrypted\n.*\n.*Z +0 to 5\n$/);
  expect(JSON.parse((await backup('prune', ...from, '--keep', '1ms', '--json')).stdout)).toMatchObject({ position: 5 });
  expect(await stored()).toEqual(['kept']);
  const restorable = [
    { from: 0, to: 2 },
    { from: 5, to: 5 },
  ];
  expect(JSON.parse((await backup('list', ...from, '--json')).stdout)).toMatchObject({ lineages: [{ restorable }] });
  expect((await backup('list', '--from', at('a/b'))).stdout).toContain('pass the --key-file of this archive');
  expect(await backup('verify', ...from)).toMatchObject({ code: 0, stdout: containing('is intact: 5 events') });
  expect(await backup('verify', '--from', at('a/b'))).toMatchObject({ code: 12, stderr: containing('no key file') });
});

it('retires a lineage only when that is confirmed, and only for a relative', async () => {
  const parent = await archived('family', new History().append('a').append('b'));
  const identity = { ...SHOP, lineage: 'second', ancestors: [{ lineage: 'first', position: 2 }] };
  const child = await openOrCreateArchive(await target('family'), identity, null);
  await appendRecords(child, new History().append('a').append('b').erase('a').source());
  const retire = ['retire', '--from', at('family'), '--successor', 'second', '--lineage'];
  expect(await backup(...retire, 'first')).toMatchObject({ code: 2, stderr: containing('Use --yes') });
  for (const other of ['second', 'none', ''])
    expect(await backup(...retire, other, '--yes')).toMatchObject({ code: 2 });
  expect(dataIn(await storedIn(parent))).toEqual(['a:0', 'b:1']);
  expect((await backup(...retire, 'first', '--yes')).stdout).toContain('rewrote 1 file');
  expect(dataIn(await storedIn(parent))).toEqual(['b:1']);
});

it('says that the last file is missing', async () => {
  const { files } = await archived('cut', new History().append('a', 'b'));
  await rm(at(`cut/first/records/${files[0]?.name ?? ''}`));
  expect(await backup('verify', '--from', at('cut'))).toMatchObject({
    code: 4,
    stdout: 'the file with positions 0 to 1 is missing\n',
  });
  expect((await backup('list', '--from', at('cut'))).stdout).toContain('later files are missing');
});

it('lists, verifies and prunes all lineages, beside a stray copy', async () => {
  const history = new History().append('a').delete('a').append('b');
  const parent = await archived('all', history);
  await cp(at('all/first'), at('all/before-repair'), { recursive: true });
  const identity = { ...SHOP, lineage: 'second', ancestors: [{ lineage: 'first', position: 3 }] };
  const child = await openOrCreateArchive(await target('all'), identity, null);
  await appendRecords(child, history.append('c').source());
  const from = ['--from', at('all')];
  expect((await backup('list', ...from)).stdout.match(/RESTORABLE/g)).toHaveLength(2);
  expect(await backup('verify', ...from)).toMatchObject({ code: 0, stdout: containing('2 lineages are intact') });
  expect(await backup('prune', ...from, '--keep', '1ms')).toMatchObject({ code: 0, stderr: containing('copied') });
  expect(dataIn([...(await storedIn(parent)), ...(await storedIn(child))])).toEqual(['b:2', 'b:2', 'c:3']);
  await rm(at(`all/first/${encodeManifest(SHOP, null).name}`));
  expect(await backup('verify', ...from)).toMatchObject({ code: 4, stdout: containing('manifest is missing') });
});

it('offers no moment of an archive with an altered file, and salvages it even without its manifest', async () => {
  const history = new History();
  for (let i = 0; i < 2; i += 1) await archived('damaged', history.append('a'));
  const { links } = await archived('damaged', history.append('a'));
  await writeFile(at(`damaged/first/records/${links[1]?.file.name ?? ''}`), 'x'.repeat(links[1]?.file.bytes ?? 0));
  const from = ['--from', at('damaged')];
  const lineages = [{ restorable: [], problems: [containing('is damaged')] }];
  expect(JSON.parse((await backup('list', ...from, '--json')).stdout)).toMatchObject({ lineages });
  const restore = ['restore', ...from, '--into', at('salvaged')];
  expect(await backup(...restore)).toMatchObject({ code: 4 });
  await rm(at('salvaged'), { recursive: true });
  await rm(at(`damaged/first/${encodeManifest(SHOP, null).name}`));
  expect(await backup(...restore)).toMatchObject({ code: 4, stderr: containing('--salvage --lineage first') });
  expect((await backup(...restore, '--salvage', '--lineage', 'first')).stdout).toContain('positions 1 to 1 are lost');
  await withServer(at('salvaged'), [], async (client) => {
    await client.append('a', [{ type: 'new' }], { expectedVersion: 1 });
    expect(await client.readStream('a').toArray()).toHaveLength(3);
  });
});

it('explains wrong arguments, and creates nothing', async () => {
  await archived('wrong', new History());
  const before = await readdir(directory.path);
  for (const [args, code, text] of [
    [['list', '--from', at('none')], 2, 'has no archive'],
    [['list', '--from', at('wrong/first')], 2, 'use its parent folder as the target'],
    [['list', '--from', at('wrong'), '--lineage', 'second'], 2, 'has no lineage second'],
    [['prune', '--from', at('wrong'), '--keep', '1 month'], 2, 'there are no months'],
    [['create', '--to', at('new'), '--from', at('none')], 9, 'is not a data directory'],
    [['create', '--to', at('new'), '--from', at('data'), '--address', '127.0.0.1:1'], 2, 'not both'],
    [['create', '--to', at('new'), '--rate', '102399'], 2, 'at least 100KiB'],
    [['create', '--to', at('new'), '--rate', '102400', '--key-file', at('none')], 2, 'cannot read the key file'],
  ] as const) {
    expect(await backup(...args), args.join(' ')).toMatchObject({ code, stderr: containing(text) });
  }
  expect(await readdir(directory.path)).toEqual(before);
});

it('does not write into the mount point of a volume that is gone', async () => {
  const archive = await archived('volume', new History());
  await rename(at('volume'), at('unmounted'));
  await expect(appendRecords(archive, new History().append('a').source())).rejects.toMatchObject({
    code: 'STORAGE_IO',
  });
  expect(await readdir(directory.path)).not.toContain('volume');
});

it('erases half-written files too', async () => {
  const archive = await archived('crashed', new History().append('a').erase('a'));
  await writeFile(at('crashed/first/records/.writing-1'), 'a:0');
  await carryOutErasures(archive);
  expect(await readdir(at('crashed/first/records'))).toEqual(archive.files.map(({ name }) => name));
});
