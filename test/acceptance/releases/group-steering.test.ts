// Parked events and unfinished replays survive an upgrade, and the way back to the last release.
import { expect, it, onTestFinished } from 'vitest';
import * as today from '../../../src/client/index.ts';
import { LAST_RELEASE } from '../../support/releases/checkout.ts';
import type { ReleaseName } from '../../support/releases/checkout.ts';
import { sdkOf, whileServing } from '../../support/releases/run-release.ts';
import { temporaryDirectory } from '../../support/temporary-directory.ts';

it.each([
  ['0.6.0', '24eac4b2', null],
  ['0.8.0, and is delivered by it', LAST_RELEASE, LAST_RELEASE],
] as const)('a replay adds to that of %s', async (_, first, last) => {
  const { path, remove } = await temporaryDirectory();
  onTestFinished(remove);
  const serve = (release: ReleaseName | null, work: (client: today.GraveyarClient) => Promise<void>) =>
    whileServing(release, { dataDirectory: path }, async ({ address }) => {
      using client = new (release === null ? today : await sdkOf(release)).GraveyarClient(address);
      await work(client);
    });

  await serve(first, async (client) => {
    await client.groups.create('g', { settings: { retriesMax: 0 } });
    await client.append('s', Array<{ type: string }>(100).fill({ type: 't' }));
    const failing = client.consume('g', () => Promise.reject(new Error('down')));
    await expect.poll(() => client.groups.get('g')).toMatchObject({ parked: 100 });
    await failing.stop();
    expect(await client.groups.replay('g', { ids: [0, 1] })).toBe(2);
  });
  await serve(null, async (client) => {
    expect(await client.groups.replay('g')).toBe(98);
  });
  await serve(last, async (client) => {
    const revisions: number[] = [];
    const worker = client.consume('g', ({ revision }) => void revisions.push(revision));
    await expect.poll(() => revisions).toEqual([...Array(100).keys()]);
    await worker.stop();
  });
});
