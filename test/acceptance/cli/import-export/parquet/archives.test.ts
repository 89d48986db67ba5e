// Parquet exports from an archive whose content changes without a new event.
import { readdir } from 'node:fs/promises';
import { expect, it } from 'vitest';
import { withServer } from '../../../../support/client/lived-store.ts';
import { eventually } from '../../../../support/eventually.ts';
import { nth } from '../../../../support/nth.ts';
import { runInProcess } from '../../../../support/processes/in-process.ts';
import { exported, newFolder, rowsIn, rowsOf, WHY } from './exports.ts';

const EVENT = { type: 't', data: { name: 'secret' } };

async function backup(...words: string[]): Promise<void> {
  const { code, stderr } = await runInProcess(['backup', ...words]);
  expect(code, stderr).toBe(0);
}

it('leaves out what expired in an idle store, and applies the erasures of a successor', async () => {
  const [home, target, folder] = [await newFolder(), await newFolder(), await newFolder()];
  await withServer(`${home}/original`, [], async (client, { address }) => {
    await client.append('person', [EVENT, EVENT]);
    await client.setStreamMetadata('aged', { maxAgeSeconds: 2 });
    await client.append('aged', [EVENT]);
    await backup('create', '--to', target, '--address', address);
    await eventually('the event to expire', async () => (await client.readStream('aged').toArray()).length === 0);
    await backup('create', '--to', target, '--address', address);
    await exported(folder, ['--archive', target]);
    expect(await rowsIn(folder)).toEqual(await rowsOf(client));
  });
  const retired = nth(await readdir(target), 0);
  const flags = ['--archive', target, '--lineage', retired];
  await backup('restore', '--from', target, '--into', `${home}/restored`);
  await withServer(`${home}/restored`, [], async (client, { address }) => {
    await backup('create', '--to', target, '--address', address);
    const successors = (await readdir(target)).filter((name) => name !== retired);
    await backup('retire', '--yes', '--from', target, '--lineage', retired, '--successor', ...successors);
    for (const revision of [0, 1]) {
      await client.eraseEvents('person', [revision], WHY);
      await backup('create', '--to', target, '--address', address);
      expect(await exported(folder, flags)).toContain('.parquet again');
      expect(await rowsIn(folder)).toEqual(await rowsOf(client));
    }
    expect(await exported(folder, flags)).not.toContain('.parquet again');
  });
});
