// The leader notices what happens to its archive behind its back, and repairs it.
import { readdir, readFile, rm, writeFile } from 'node:fs/promises';
import { join } from 'node:path';
import { expect, it } from 'vitest';
import { LIST_MILLIS } from '../../../src/jobs/archive/archive-maintenance.ts';
import { appendRecords } from '../../../src/backup/append-records.ts';
import { openOrCreateArchive } from '../../../src/backup/open-archive.ts';
import { verifyArchive } from '../../../src/backup/maintenance/verify-archive.ts';
import { ArchivedCluster } from '../../support/backup/archived-cluster.ts';
import { eventually } from '../../support/eventually.ts';

async function firstPath({ target }: ArchivedCluster, part: string): Promise<string> {
  const paths = await readdir(target, { recursive: true });
  return join(target, paths.sort().find((path) => path.includes(part)) ?? part);
}

/** Lets minutes pass until the status has the error, and no window. */
async function withdrawn(scene: ArchivedCluster, text: string): Promise<void> {
  await scene.status('a', `no window, and "${text}"`, ({ restorable, error }) => {
    scene.skippedMillis += LIST_MILLIS;
    return restorable === null && error?.includes(text) === true;
  });
}

const alter = async (path: string): Promise<void> => writeFile(path, (await readFile(path)).reverse());

it.for([
  { what: 'lost', damage: rm },
  { what: 'altered', damage: alter },
])('offers no window until it has written a $what object again', ({ damage }) =>
  ArchivedCluster.run(['a'], async (scene) => {
    await scene.archived('a', await scene.append(1, 's'));
    const position = await scene.append(2, 's');
    for (const part of ['/manifest.', '/records/0', '/marks/end-']) {
      await scene.archived('a', position);
      await eventually('one end mark, at the end', async () => {
        const archive = await scene.archive();
        return archive.mark('end')?.position === archive.end && (await archive.io.list('marks')).length === 1;
      });
      scene.fault = 'refuses';
      await damage(await firstPath(scene, part));
      await withdrawn(scene, 'was refused');
      scene.fault = null;
      await scene.archived('a', position);
      expect((await verifyArchive(await scene.archive())).problems, part).toEqual([]);
    }
    expect(await scene.inArchive('s')).toHaveLength(2);
  }),
);

it('asks for the key in the command that replaces a lost archive, if it encrypts', () =>
  ArchivedCluster.run(['a'], async (scene) => {
    await scene.archived('a', await scene.append(1, 's'));
    await scene.close('a');
    await rm(scene.target, { recursive: true });
    await scene.open('a', { key: new Uint8Array(32) });
    await withdrawn(scene, 'with "graveyar backup create --key-file KEY"');
  }));

it('waits for a backup after its bucket was emptied, although it has written later files', () =>
  ArchivedCluster.run(['a'], async (scene) => {
    await scene.archived('a', await scene.append(1, 's'));
    const position = await scene.append(2, 's');
    await scene.archived('a', position);
    const { target, manifest } = await scene.archive();
    scene.fault = 'refuses';
    for (const part of ['/manifest.', '/records/0']) await rm(await firstPath(scene, part));
    await withdrawn(scene, 'the archive of this store is missing');
    const { store } = scene.cluster.member('a').node;
    const archive = await openOrCreateArchive(target, manifest, null);
    await appendRecords(archive, { end: store.appliedEnd, records: (from) => store.records(from) });
    scene.fault = null;
    await scene.archived('a', position);
    expect(await scene.inArchive('s')).toHaveLength(2);
  }));
