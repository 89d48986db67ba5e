// Archives of released formats open, and key files are read as people write them.
import { writeFile } from 'node:fs/promises';
import { fileURLToPath } from 'node:url';
import { afterAll, describe, expect, it } from 'vitest';
import { systemClock } from '../../../src/lib/clock.ts';
import { readKeyFile, sealOf } from '../../../src/backup/format/encryption.ts';
import { restorableWindows } from '../../../src/backup/restore-points.ts';
import { openArchive } from '../../../src/backup/open-archive.ts';
import { readArchive, recordsOfStreams } from '../../../src/backup/read-archive.ts';
import { openTarget } from '../../../src/backup/targets/open-target.ts';
import { verifyArchive } from '../../../src/backup/maintenance/verify-archive.ts';
import { dataIn, itemsOf, KEY, SECOND } from '../../support/backup/histories.ts';
import { savedForms } from '../../support/saved-forms.ts';
import { temporaryDirectory } from '../../support/temporary-directory.ts';

const directory = await temporaryDirectory();
afterAll(() => directory.remove());

// Never write these files again: users have archives like them.
it.each([
  ['plain', null, []],
  ['encrypted', KEY, [{ lineage: 'plain', position: 1 }]],
])('opens the %s archive of format 1', async (lineage, key, ancestors) => {
  const path = fileURLToPath(new URL('../../support/backup/format-1', import.meta.url));
  const target = await openTarget(path, { clock: systemClock, signal: new AbortController().signal, environment: {} });
  const archive = await openArchive(target, { lineage, key });
  expect(archive.manifest).toMatchObject({ clusterId: 'shop', ancestors });
  expect(await verifyArchive(archive)).toMatchObject({ events: 8, problems: [], notes: [] });
  expect(await restorableWindows(archive)).toEqual([
    { from: 0, to: 1, fromTime: SECOND, toTime: 2 * SECOND - 1 },
    { from: 5, to: 8, fromTime: 4 * SECOND, toTime: 9 * SECOND },
  ]);
  expect(dataIn(await itemsOf(readArchive(archive)))).toEqual(['kept:0', 'kept:6', 'größe:7']);
  expect(dataIn((await Array.fromAsync(recordsOfStreams(archive, ['größe'], 0, 8))).flat())).toEqual(['größe:7']);
});

it('opens an encrypted section only in its lineage and place', () => {
  const sealed = Buffer.concat(sealOf(KEY, 'one').close('here', Buffer.from('text')));
  const opened = [
    sealOf(KEY, 'one').open('here', sealed),
    sealOf(KEY, 'one').open('there', sealed),
    sealOf(KEY, 'two').open('here', sealed),
  ];
  expect(opened).toEqual([Buffer.from('text'), null, null]);
});

describe('a key file', () => {
  const key = Buffer.from(Array.from({ length: 32 }, (_, i) => 255 - 3 * i));
  const read = async (bytes: Uint8Array | string): Promise<Uint8Array> => {
    await writeFile(`${directory.path}/key`, bytes);
    return readKeyFile(`${directory.path}/key`);
  };

  it('gives the same key however it is written and saved', async () => {
    const hex = key.toString('hex');
    const texts = [
      hex,
      ` ${hex.toUpperCase()} `,
      `${hex.slice(0, 60)}\n${hex.slice(60)}`,
      key.toString('base64'),
      key.toString('base64url'),
    ];
    for (const [name, bytes] of [...texts.flatMap(savedForms), ['raw', key] as const])
      expect(await read(bytes), name).toEqual(key);
  });

  it.each(['', 'a'.repeat(32), 'a'.repeat(63), 'a'.repeat(65), 'a password of thirty-two letters'])(
    'with %j is refused',
    (text) => expect(read(text)).rejects.toThrow('must hold 32 random bytes'),
  );

  it('that is missing is named', () =>
    expect(readKeyFile(`${directory.path}/none`)).rejects.toThrow(/cannot read the key file .*none/));
});
