// A reset of the administrator waits for a leader, and only the leader carries it out.
import { existsSync, readFileSync, renameSync, symlinkSync, writeFileSync } from 'node:fs';
import { join } from 'node:path';
import { expect, it, onTestFinished, vi } from 'vitest';
import { notServing } from '../../../src/domain/errors.ts';
import { followResets, LOOK_MILLIS, RESET_FILE } from '../../../src/security/accounts/admin-reset.ts';
import type { ResetParts } from '../../../src/security/accounts/admin-reset.ts';
import { silentLogger } from '../../../src/runtime/telemetry/logger.ts';
import { eventually } from '../../support/eventually.ts';
import { ManualClock } from '../../support/manual-clock.ts';
import { runCli } from '../../support/run-cli.ts';
import { fastHasher, startSecured } from '../../support/security/secured-service.ts';
import { temporaryDirectory } from '../../support/temporary-directory.ts';
import { ROOT } from '../../tooling/source-tree.ts';

const ANN = { username: 'ann', password: 'password 1' };

async function request(path: string, requestedAt: number): Promise<void> {
  const password = await fastHasher().hash(ANN.password);
  writeFileSync(join(path, RESET_FILE), JSON.stringify({ name: 'ann', roles: [], password, requestedAt }));
}

it.each([
  ['self', 'reset the password', ['admin', 'reader']],
  ['other', 'discarded the reset', ['reader']],
] as const)('a request from before the start, when the leader is %s', async (elected, line, roles) => {
  const { access, as } = await startSecured();
  await as().access.setUser('ann', { roles: ['reader'] });
  const { path, remove } = await temporaryDirectory();
  onTestFinished(remove);
  const file = join(path, RESET_FILE);
  await request(path, 0);

  const clock = new ManualClock();
  const lines: string[] = [];
  const wasThere: boolean[] = [];
  const leader: ResetParts['leader'] = () => (wasThere.push(existsSync(file)) < 3 ? 'none' : elected);
  void followResets(path, { access, leader, clock, logger: { ...silentLogger, warn: (one) => lines.push(one) } });
  await eventually('the outcome', () => {
    if (wasThere.length < 3) clock.advance(LOOK_MILLIS);
    return lines.length > 0;
  });
  expect([lines, wasThere, existsSync(file)]).toEqual([[expect.stringContaining(line)], [true, true, true], false]);
  expect((await as().access.users()).at(-1)).toEqual({
    name: 'ann',
    roles,
    hasPassword: elected === 'self',
    version: expect.any(String) as string,
  });
});

/** A directory with the request that the command leaves there for a server over a CQL database. */
async function requested(): Promise<string> {
  const { path, remove } = await temporaryDirectory();
  onTestFinished(remove);
  writeFileSync(join(path, 'password'), ANN.password);
  const flags = ['--cql', '--user', 'ann', '--password-file', join(path, 'password')];
  expect(await runCli(ROOT, ['users', 'reset-admin', path, ...flags])).toMatchObject({ code: 0 });
  return path;
}

/** The first warning of a leader that looks for requests in `path`. */
function outcomeIn(path: string, access: ResetParts['access'], clock = new ManualClock()): Promise<string> {
  return new Promise((warn) => {
    void followResets(path, {
      access,
      leader: () => 'self',
      clock,
      logger: { ...silentLogger, warn },
    });
  });
}

const HOUR = 3_600_000_000;

// The times are relative to that of the password's event.
it.each([
  ['keeps a password that was set after the request', -1, HOUR, false],
  ['keeps it also if the request is recent', -1, 1, false],
  ['keeps it also if the clock of this member is behind', -2 * HOUR, -HOUR, false],
  ['replaces an older password, although the roles have changed since', 0, HOUR, true],
  ['is possible in a store whose clock was once ahead', -HOUR, -HOUR + 1, true],
])('%s', async (_, requestedAt, now, isReset) => {
  const { access, as } = await startSecured();
  await as().access.setUser('ann', { password: 'password 2' });
  const setAt = (await as().readStream('$users').toArray()).at(-1)?.createdAt ?? NaN;
  await eventually('a later time', () => Date.now() * 1000 > setAt + 1000);
  await as().access.setUser('ann', { roles: ['reader'] });
  const { path, remove } = await temporaryDirectory();
  onTestFinished(remove);
  await request(path, setAt + requestedAt);
  const clock = new ManualClock();
  clock.micros = setAt + now;
  expect(await outcomeIn(path, access, clock)).toContain(isReset ? 'reset the password' : 'cannot reset');
  expect(existsSync(join(path, RESET_FILE))).toBe(false);
  await as({ ...ANN, password: isReset ? ANN.password : 'password 2' })
    .readAll()
    .toArray();
});

it('a damaged request changes no user', async () => {
  const { access, as } = await startSecured();
  const path = await requested();
  const file = join(path, RESET_FILE);
  writeFileSync(file, readFileSync(file, 'utf8').replace(/(?<="name":")./, 'c'));
  const before = await as().access.users();
  expect(await outcomeIn(path, access, new ManualClock())).toContain('cannot reset');
  expect(await as().access.users()).toEqual(before);
});

it('can be requested in a directory of another user, like /tmp in a pod', async () => {
  const user = vi.spyOn(process, 'geteuid').mockReturnValue(54_321);
  const path = await requested().finally(() => {
    user.mockRestore();
  });
  expect(await outcomeIn(path, (await startSecured()).access)).toContain('reset the password');
});

it('follows no link, whose owner may be anybody', async () => {
  const [{ access, as }, path] = [await startSecured(), await requested()];
  renameSync(join(path, RESET_FILE), join(path, 'elsewhere'));
  symlinkSync(join(path, 'elsewhere'), join(path, RESET_FILE));
  expect(await outcomeIn(path, access)).toContain('cannot reset');
  expect(await as().access.users()).toHaveLength(1);
});

it('is audited also if the append fails, because it may still take effect', async () => {
  const { access, audit } = await startSecured();
  vi.spyOn(access.accounts, 'resetAdmin').mockRejectedValue(notServing('the leader has changed'));
  expect(await outcomeIn(await requested(), access)).toContain('cannot reset');
  expect(audit).toMatchObject([{ method: 'users reset-admin', target: 'ann', outcome: 'NOT_SERVING' }]);
});
