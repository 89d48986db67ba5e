// Release 0.4.0 refuses a request, a data directory and a backup that skip revisions.
import { spawnSync } from 'node:child_process';
import { expect, it, onTestFinished } from 'vitest';
import { importInto } from '../support/client/import-into.ts';
import { runInProcess } from '../support/processes/in-process.ts';
import { checkOutRelease } from '../support/releases/checkout.ts';
import { whileServing } from '../support/releases/run-release.ts';
import { temporaryDirectory } from '../support/temporary-directory.ts';

const LINE = '{"stream":"a","type":"t","revision":60}\n';

it('0.4.0 neither renumbers nor misreads a stream that begins above 0', async () => {
  const { path, remove } = await temporaryDirectory();
  onTestFinished(remove);
  const [dataDirectory, archive] = [`${path}/data`, `${path}/archive`];
  await whileServing('d5dd0d9f', { dataDirectory }, async (server) => {
    expect((await importInto(server, LINE, '--keep-revisions')).stderr).toContain('needs a server of 0.5.0');
  });
  await whileServing(null, { dataDirectory }, async (server) => {
    expect(await importInto(server, LINE, '--keep-revisions')).toMatchObject({ code: 0 });
  });
  // A later run of the stream index must not lower the format again.
  await whileServing(null, { dataDirectory }, async (server) => {
    expect(await importInto(server, '{"stream":"b","type":"t"}\n')).toMatchObject({ code: 0 });
  });
  expect(await runInProcess(['backup', 'create', '--from', dataDirectory, '--to', archive])).toMatchObject({ code: 0 });
  for (const [command, refusal] of [
    [['check', dataDirectory], 'has format 5'],
    [['backup', 'verify', '--from', archive], 'has format 2'],
  ] as const) {
    expect(await runInProcess([...command])).toMatchObject({ code: 0 });
    const { stdout, stderr } = spawnSync(process.execPath, [checkOutRelease('d5dd0d9f').main, ...command], {
      encoding: 'utf8',
      timeout: 60_000,
    });
    expect(stdout + stderr).toContain(refusal);
  }
});
