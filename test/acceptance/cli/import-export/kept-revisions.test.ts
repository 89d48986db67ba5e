// With --keep-revisions, an export and an import give equal revisions, and destroy nothing.
import { readFile } from 'node:fs/promises';
import { expect, it, onTestFinished } from 'vitest';
import type { GraveyarClient } from '../../../../src/client/index.ts';
import { importInto } from '../../../support/client/import-into.ts';
import { startService } from '../../../support/grpc/grpc-service.ts';
import { runInProcess } from '../../../support/processes/in-process.ts';
import { temporaryDirectory } from '../../../support/temporary-directory.ts';

const KEEP = '--keep-revisions';
const STREAMS = ['whole', 'cut', 'counted', 'empty', 'expired', 'deleted', 'again', 'links'];
const EVENTS = [{ type: 't' }, { type: 't' }, { type: 't' }];

async function start(): Promise<{ readonly address: string; readonly client: GraveyarClient }> {
  const service = await startService();
  onTestFinished(() => service.stop());
  return { address: service.address, client: service.client() };
}

/** Returns what each stream shows, and the revision of an event that it appends there. */
function useStreams(client: GraveyarClient): Promise<unknown> {
  const use = async (stream: string): Promise<unknown> => {
    const shown = await client
      .readStream(stream)
      .toArray()
      .then((events) => events.map((event) => [event.revision, event.id, event.text()]), String);
    const { maxCount } = (await client.streamMetadata(stream)).metadata;
    return [stream, shown, maxCount, (await client.append(stream, EVENTS)).firstRevision];
  };
  return Promise.all(STREAMS.map(use));
}

const lines = (...revisions: unknown[]): string =>
  revisions.map((revision) => `${JSON.stringify({ stream: 'a', type: 't', revision })}\n`).join('');

it('keeps the revisions of truncated, empty and deleted streams, also when it is repeated', async () => {
  const [{ client, address }, target, renumbered] = [await start(), await start(), await start()];
  const { path, remove } = await temporaryDirectory();
  onTestFinished(remove);
  await client.transaction(
    STREAMS.map((streamId) => ({ streamId, events: EVENTS, createdAt: 1000 })),
    { sequence: true },
  );
  await client.append('links', [{ type: '$>', data: '2@cut' }]);
  await client.setStreamMetadata('cut', { truncateBefore: 2 });
  await client.setStreamMetadata('counted', { maxCount: 1 });
  await client.setStreamMetadata('empty', { truncateBefore: 3, maxCount: 9 });
  await client.setStreamMetadata('expired', { maxAgeSeconds: 3600 });
  for (const stream of ['deleted', 'again']) await client.deleteStream(stream);
  const exporting = ['export', `${path}/events`, '--address', address, '--resume', KEEP];
  expect(await runInProcess(exporting)).toMatchObject({ code: 0 });
  await client.append('again', EVENTS);
  expect(await runInProcess(exporting)).toMatchObject({ code: 0 });
  const file = await readFile(`${path}/events`);

  for (const flags of [['--dry-run'], ['--keep-times'], [], ['--dry-run']]) {
    const { code, stdout, stderr } = await importInto(target, file, KEEP, ...flags);
    expect(code, stdout + stderr).toBe(0);
  }
  expect(await useStreams(target.client)).toEqual(await useStreams(client));
  expect((await importInto(renumbered, file)).stderr).toContain('empty streams in the file are ignored');
  expect(await renumbered.client.readStream('cut').toArray()).toMatchObject([{ revision: 0 }]);
});

it.each([
  [lines(3, 5), 'line 2: stream "a" skips from revision 3 to 5'],
  [lines(4), 'line 1: stream "a" is at revision 2 here'],
  [lines(0), 'is at revision 2'],
  ['{"stream":"a","nextRevision":9,"deleted":true}\n', 'line 1: stream "a" is at revision 2 here'],
  [lines(undefined), 'needs a "revision" from 0 to 4294967296'],
])('refuses %j, and removes nothing', async (file, message) => {
  const target = await start();
  await target.client.append('a', EVENTS);
  expect((await importInto(target, file, KEEP, '--dry-run')).stdout).toContain(message);
  expect((await importInto(target, file, KEEP)).stderr).toContain(message);
  expect(await target.client.readStream('a', { limit: 1 }).toArray()).toMatchObject([{ revision: 0 }]);
});

it('skips the events that have expired during the export', async () => {
  const target = await start();
  await importInto(target, `{"stream":"a","streamMetadata":{"maxCount":2}}\n${lines(3, 8, 9)}`, KEEP);
  expect(await target.client.readStream('a').toArray()).toMatchObject([{ revision: 8 }, { revision: 9 }]);
});
