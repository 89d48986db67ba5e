// Programs get the answers that a real EventStoreDB 24.10 gave them, except for known differences.
import { expect, it, onTestFinished } from 'vitest';
import { HAS_RECORDED_ANSWERS, replay } from '../support/kurrent/recorded-answers.ts';
import { startServerProcess } from '../support/processes/server-process.ts';
import { temporaryDirectory } from '../support/temporary-directory.ts';

/** The records excuse these programs, but we give the real answers. */
const NOT_EXCUSED = '^(subscribe-after-0-of-absent|group-parked-stream)$';

it.skipIf(!HAS_RECORDED_ANSWERS)('the recorded programs get the recorded answers', { timeout: 900_000 }, async () => {
  const directory = await temporaryDirectory();
  const server = await startServerProcess({ dataDirectory: directory.path });
  onTestFinished(async () => {
    await server.stop();
    await directory.remove();
  });
  const all = await replay('recorded', '--address', server.address);
  expect(all.output).toMatch(/^\d+ of 374 same; \d+ known differences; 0 differ$/m);
  const strict = await replay('recorded', '--address', server.address, '--strict', '--only', NOT_EXCUSED);
  expect(strict.output).toMatch(/^2 of 2 same/m);
});
