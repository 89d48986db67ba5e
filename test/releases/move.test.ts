// A move needs this release on both sides, and says so before it writes.
import { expect, it, onTestFinished } from 'vitest';
import { moving } from '../support/kurrent/moving.ts';
import { runInProcess } from '../support/processes/in-process.ts';
import { runGraveyar, startServerProcess } from '../support/processes/server-process.ts';
import { checkOutRelease } from '../support/releases/checkout.ts';
import { temporaryDirectory } from '../support/temporary-directory.ts';

it('already a dry run refuses a server of 0.4.0', async () => {
  const [{ source, member }, directory] = [await moving(), await temporaryDirectory()];
  const old = await startServerProcess({ dataDirectory: directory.path, main: checkOutRelease('d5dd0d9f').main });
  onTestFinished(() => old.stop().then(directory.remove));
  source.append('s');
  for (const flags of [['--dry-run'], []]) {
    const { stderr } = await runInProcess(['import', '--from', member.url, '--address', old.address, ...flags]);
    expect(stderr).toContain('upgrade it to 0.5.0');
  }
});

it('only the command of 0.4.0 completes an import that it began', async () => {
  const { source, member, target, run, revisions } = await moving();
  const { main } = checkOutRelease('d5dd0d9f');
  const args = ['import', '--from', member.url, '--address', target.address];
  source.append('s');
  await runGraveyar([...args, '--events-only'], { main });
  source.append('s');
  expect((await run()).stderr).toContain('a release before 0.5.0 began');
  expect((await runGraveyar(args, { main })).code).toBe(0);
  expect(await revisions('s')).toEqual([0, 1]);
});
