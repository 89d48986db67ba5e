// The least that every run of CI does on real pods: it installs the charts, and kills the leader
// while a client appends. It takes minutes, because the pods are real.
import { expect, it } from 'vitest';
import { RUN_MILLIS, runShortForm } from './short-run.ts';

it('an installation loses no event when its leader is killed', { timeout: RUN_MILLIS }, async () => {
  const report = await runShortForm('--only', 'kill the leader');
  const names = ['install, one member', 'scale 1 to 3', 'turn on TLS and users', "kill the leader's pod 3 times"];
  expect(report?.phases).toMatchObject(names.map((name) => ({ name, failure: '', lost: 0, duplicated: 0 })));
  expect(report?.phases.at(-1)?.acknowledged).toBeGreaterThan(0);
});
