// Programs get the answers that a real EventStoreDB 24.10 gave them, except for known differences.
import { execFile } from 'node:child_process';
import { join } from 'node:path';
import { promisify } from 'node:util';
import { expect, it, onTestFinished } from 'vitest';
import { plainEndpoint } from '../../../support/kurrent/endpoint.ts';
import { startServerProcess } from '../../../support/processes/server-process.ts';
import { temporaryDirectory } from '../../../support/temporary-directory.ts';
import { replay } from './programs/replay.ts';
import { ADMIN_PASSWORD, startSecuredServer } from './secured-server.ts';

it('the recorded programs get the recorded answers', { timeout: 900_000 }, async () => {
  const directory = await temporaryDirectory();
  const server = await startServerProcess({ dataDirectory: directory.path });
  onTestFinished(() => server.stop().then(directory.remove));
  const { same, known, differences } = await replay(plainEndpoint(server.address));
  expect(differences, differences.join('; ')).toEqual([]);
  expect(same + known).toBe(374);
});

it('the command takes a connection string, and fails if a step differs', async () => {
  const { address } = await startSecuredServer();
  const args = [`kurrentdb://admin@${address}?tls=false`, '--strict', '--only', '^(seed-1001|event-long-type)$'];
  const env = { ...process.env, GRAVEYAR_SOURCE_PASSWORD: ADMIN_PASSWORD };
  const run = promisify(execFile)(process.execPath, [join(import.meta.dirname, 'run-programs.ts'), ...args], { env });
  const stdout: unknown = expect.stringMatching(
    /^event-long-type, step 0: .*\nsame: 1, known differences: 0, different: 1\n$/s,
  );
  await expect(run).rejects.toMatchObject({ code: 1, stdout });
});
