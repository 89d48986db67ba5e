// A restore answers Prometheus while it runs, and leaves the port to its server afterwards.
import { PassThrough } from 'node:stream';
import { expect, it, onTestFinished, vi } from 'vitest';
import { storeLocation } from '../../../src/cli/copy/store-location.ts';
import { restoreInto } from '../../../src/cli/restore/restore-command.ts';
import { systemClock } from '../../../src/lib/clock.ts';
import { archived, History } from '../../support/backup/histories.ts';
import { freePorts } from '../../support/processes/free-ports.ts';
import { NEVER } from '../../support/restore/archived-store.ts';
import { temporaryDirectory } from '../../support/temporary-directory.ts';

it('a restore serves its metric at GRAVEYAR_RESTORE_METRICS until it ends', async () => {
  const { path, remove } = await temporaryDirectory();
  onTestFinished(remove);
  const [port = 0] = await freePorts(1);
  const scrape = async (): Promise<string> => (await fetch(`http://127.0.0.1:${port}/metrics`)).text();
  const archive = await archived(new Map(), new History().append('a').append('b'));
  const retrying = archive.retrying.bind(archive);
  const scrapes: string[] = [];
  vi.spyOn(archive, 'retrying').mockImplementation(async (work) => {
    scrapes.push(await scrape());
    return retrying(work);
  });
  const streams = { stdin: new PassThrough(), stdout: new PassThrough(), stderr: new PassThrough() };
  const environment = { GRAVEYAR_RESTORE_METRICS: `127.0.0.1:${port}` };
  const terminal = { ...streams, environment, clock: systemClock, interrupted: NEVER };
  await restoreInto(archive, storeLocation('--into', `${path}/store`, {}), { moment: { position: 1 } }, terminal);
  expect(scrapes.at(-1)).toMatch(/^graveyar_restore_advancing 1$/m);
  await expect(scrape()).rejects.toThrow('fetch failed');
});
