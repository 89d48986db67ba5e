// A leader of 0.5.0 refuses trials and edits with an etag, and its own updates outdate an etag.
import { expect, it, onTestFinished } from 'vitest';
import { GraveyarClient } from '../../src/client/index.ts';
import type { ServerProjectionsClient } from '../../src/client/index.ts';
import { MAIN, startServerProcess } from '../support/processes/server-process.ts';
import { collecting } from '../support/projections/scripts.ts';
import { checkOutRelease } from '../support/releases/checkout.ts';
import { temporaryDirectory } from '../support/temporary-directory.ts';

const SCRIPT = collecting('fromStream("in")');

it('0.5.0 ignores no etag, and a trial names the release that it needs', async () => {
  const { path, remove } = await temporaryDirectory();
  onTestFinished(remove);
  // The releases take turns on one server, because an election could change a cluster's leader.
  async function ledBy<T>(main: string, use: (projections: ServerProjectionsClient) => Promise<T>): Promise<T> {
    const server = await startServerProcess({ main, dataDirectory: `${path}/data` });
    using client = new GraveyarClient(server.address);
    return await use(client.serverProjections).finally(() => server.stop());
  }

  const { etag } = await ledBy(MAIN, async (projections) => {
    await projections.create('p', SCRIPT);
    return projections.get('p');
  });
  await ledBy(checkOutRelease('5e7bbda1').main, async (projections) => {
    await expect(projections.try('p', SCRIPT)).rejects.toThrow('trying a script needs 0.6.0');
    await expect(projections.replace('p', etag, { emit: true })).rejects.toThrow('etag needs 0.6.0');
    expect(await projections.get('p')).toMatchObject({ emit: false, version: 0, etag: '' });
    await projections.update('p', { script: `${SCRIPT};` });
  });
  await ledBy(MAIN, async (projections) => {
    await expect(projections.replace('p', etag, { emit: true })).rejects.toMatchObject({ code: 'PROJECTION_CHANGED' });
  });
});
