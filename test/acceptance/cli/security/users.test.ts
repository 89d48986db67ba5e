// `graveyar users`, `roles` and `tokens` against a real server that requires authentication.
import { writeFileSync } from 'node:fs';
import { join } from 'node:path';
import { afterAll, beforeAll, describe, expect, it, onTestFinished } from 'vitest';
import { GraveyarClient } from '../../../../src/client/index.ts';
import { eventually } from '../../../support/eventually.ts';
import { freePorts } from '../../../support/processes/free-ports.ts';
import { runGraveyar, startServerProcess } from '../../../support/processes/server-process.ts';
import type { CommandResult, ServerProcess } from '../../../support/processes/server-process.ts';
import { temporaryDirectory } from '../../../support/temporary-directory.ts';
import type { TemporaryDirectory } from '../../../support/temporary-directory.ts';

const PASSWORD = 'correct horse';

let scratch: TemporaryDirectory;
let server: ServerProcess;

beforeAll(async () => {
  scratch = await temporaryDirectory();
  const file = join(scratch.path, 'admin.txt');
  writeFileSync(file, `${PASSWORD}\n`);
  const flags = ['--authentication', '--admin-password-file', file];
  server = await startServerProcess({ dataDirectory: join(scratch.path, 'data'), flags });
  await eventually('the administrator', async () => (await graveyar('users', 'list')).code === 0, 60_000);
}, 200_000);

afterAll(async () => {
  await server.stop();
  await scratch.remove();
});

const ADMIN = { GRAVEYAR_USERNAME: 'admin', GRAVEYAR_PASSWORD: PASSWORD };

function as(env: Record<string, string>, args: readonly string[], input?: string): Promise<CommandResult> {
  const options = { env: { GRAVEYAR_ADDRESS: server.address, ...env } };
  return runGraveyar([...args], input === undefined ? options : { ...options, input });
}

function graveyar(...args: string[]): Promise<CommandResult> {
  return as(ADMIN, args);
}

it('audit lines are logged at every log level', { timeout: 200_000 }, async () => {
  const [port = 0] = await freePorts(1);
  const flags = ['--port', `${port}`, '--metrics-port', '0', '--authentication', '--log-level', 'error'];
  const client = new GraveyarClient(`127.0.0.1:${port}`, { connectMillis: 150_000, deadlineMillis: 150_000 });
  onTestFinished(() => client.close());
  const [{ stderr }] = await Promise.all([
    runGraveyar(['serve', '--data-directory', join(scratch.path, 'quiet'), ...flags], {
      stopWhen: /"audit"/,
      timeoutMillis: 150_000,
    }),
    client.access.users().catch(String),
  ]);
  expect(stderr).toContain('"outcome":"denied"');
  expect(stderr).not.toContain('"serving"');
});

describe('a server that requires authentication', () => {
  it.each([
    ['users', ['disable', 'enable', 'set', 'remove']],
    ['roles', ['set', 'remove']],
  ])(
    'changes %s only at the version of --expect',
    async (list, verbs) => {
      expect(await graveyar(list, 'set', 'seen', '--expect', 'none')).toMatchObject({ code: 0 });
      for (const verb of verbs) {
        expect((await graveyar(list, verb, 'seen', '--expect', 'none')).stderr).toContain('"seen" exists already');
        const listed = JSON.parse((await graveyar(list, 'list', '--json')).stdout) as Record<string, string>[];
        const version = listed.find(({ name }) => name === 'seen')?.['version'] ?? '';
        expect(await graveyar(list, verb, 'seen', '--expect', version)).toMatchObject({ code: 0 });
      }
    },
    120_000,
  );

  it('has a default ACL from when it is set until it is removed', async () => {
    const set = await graveyar(
      'roles',
      'set-default-acl',
      '{"$userStreamAcl":{"$r":"$all","$w":["sales","ann"],"$d":[],"$mr":[],"$mw":[]}}',
    );
    expect(set.stdout).toContain('every user may read the streams that do not begin with $');
    expect(set.stdout).toContain('sales, ann may append to the streams that do not');
    expect(set.stdout).toContain('only administrators may delete the streams that do not');
    const ofView = await graveyar('roles', 'set-default-acl', '--view', '$all', '{"$acl":{"$r":"projector"}}');
    expect(ofView.stdout).toContain('projector may read the view $all');
    expect(ofView.stderr).toBe('');
    const { stdout } = await graveyar('roles', 'list');
    expect(stdout).toMatch(/\$userStreamAcl +write +sales, ann/);
    expect(stdout).toMatch(/\$all +read +projector/);
    const listed = JSON.parse((await graveyar('roles', 'list', '--json')).stdout) as unknown[];
    expect(listed.at(-1)).toHaveProperty('defaultAcl.0', {
      streams: '$userStreamAcl',
      access: 'read',
      names: ['$all'],
    });
    await graveyar('roles', 'remove-default-acl');
    expect((await graveyar('roles', 'list')).stdout).not.toContain('default ACL');
  });

  it('is managed by its administrator, and used with passwords and tokens', async () => {
    const role = await graveyar('roles', 'set', 'billing', '--grant', 'read,append on invoices-*');
    expect(role).toMatchObject({ code: 0, stdout: 'role billing was set\n' });
    const set = ['users', 'set', 'ann', '--roles', 'billing', '--password-file', '-'];
    expect(await as(ADMIN, set, 'password 1\n')).toMatchObject({ code: 0, stdout: 'user ann was set\n', stderr: '' });
    await graveyar('users', 'disable', 'ann');
    expect((await graveyar('users', 'list')).stdout).toContain('ann (disabled)');
    await graveyar('users', 'enable', 'ann');
    expect((await graveyar('users', 'list')).stdout).toBe(
      'user   roles    password\nadmin  admin    yes\nann    billing  yes\n',
    );
    expect((await graveyar('roles', 'list')).stdout).toMatch(/^billing +no +read,append on invoices-\*$/m);

    const token = (await graveyar('tokens', 'create', 'ann', '--description', 'tests')).stdout.trim();
    const append = ['append', 'invoices-1', '--type', 't'];
    expect((await as({ GRAVEYAR_TOKEN: token }, append)).code).toBe(0);
    const file = join(scratch.path, 'token.txt');
    writeFileSync(file, `${token}\n`);
    expect((await as({ GRAVEYAR_TOKEN_FILE: file }, append)).code).toBe(0);
    const missing = await as({ GRAVEYAR_TOKEN_FILE: `${file}.old` }, append);
    expect(missing).toMatchObject({
      code: 2,
      stderr: expect.stringMatching(/^graveyar: GRAVEYAR_TOKEN_FILE: ENOENT/) as string,
    });
    const byPassword = { GRAVEYAR_PASSWORD: 'password 1' };
    expect((await as(byPassword, [...append, '--username', 'ann'])).code).toBe(0);

    const denied = await as({ GRAVEYAR_TOKEN: token }, ['append', 'orders-1', '--type', 't']);
    const message = 'graveyar: user "ann" needs the action "append" on stream "orders-1"; nothing was done\n';
    expect(denied).toMatchObject({ code: 12, stderr: message });
    const [id = ''] = /^[0-9a-f]{16}/m.exec((await graveyar('tokens', 'list')).stdout) ?? [];
    expect((await graveyar('tokens', 'revoke', id)).code).toBe(0);
    expect((await as({ GRAVEYAR_TOKEN: token }, append)).code).toBe(12);
  });

  it('lets a user change the own password, and the owner of the directory reset an administrator', async () => {
    const reset = ['users', 'reset-admin', '--user', 'eve', '--password-file', '-'];
    expect((await as({}, [...reset, scratch.path], 'password 1')).stderr).toContain('is not a data directory');
    const data = join(scratch.path, 'data');
    expect(await as({}, [...reset, data], 'short')).toMatchObject({ code: 2 });
    expect(await as({}, [...reset, data], '\ufeffpassword 1\r\n\r\n')).toMatchObject({ code: 0, stderr: '' });
    await eventually('the reset', () => JSON.stringify(server.log).includes('users reset-admin'), 60_000);
    const eve = { GRAVEYAR_USERNAME: 'eve', GRAVEYAR_PASSWORD: 'password 1' };
    const changed = await as(eve, ['users', 'change-password', '--password-file', '-'], 'password 2\n');
    expect(changed).toMatchObject({ code: 0, stdout: 'the password was changed\n' });
    const listed = await as({ ...eve, GRAVEYAR_PASSWORD: 'password 2' }, ['users', 'list']);
    expect(listed.stdout).toMatch(/^eve +admin +yes$/m);
  });

  it('says which credentials are missing, and logs none', async () => {
    const append = ['append', 's', '--type', 't'];
    expect(await as({}, append)).toMatchObject({
      code: 12,
      stderr: expect.stringContaining('no credentials') as string,
    });
    expect(await as({ GRAVEYAR_USERNAME: 'ann' }, append)).toMatchObject({
      code: 2,
      stderr: 'graveyar: GRAVEYAR_PASSWORD: needed for user "ann"\n',
    });
    expect((await as({ ...ADMIN, GRAVEYAR_PASSWORD: 'wrong secret' }, append)).code).toBe(12);
    const log = JSON.stringify(server.log);
    expect(log).toContain('"message":"audit"');
    expect(log).not.toMatch(/horse|secret|graveyar-token/);
  });
});

it('exports everything with the action backup, and without it only on request', { timeout: 200_000 }, async () => {
  const admin = new GraveyarClient(server.address, { credentials: { username: 'admin', password: PASSWORD } });
  onTestFinished(() => admin.close());
  await admin.append('hidden', [{ type: 'secret' }]);
  await admin.setStreamMetadata('hidden', { acl: { read: ['bob'] } });
  await admin.access.setRole('backup', [{ actions: ['backup'], streams: 'other-*' }]);
  await admin.access.setUser('nightly', { roles: ['reader', 'backup'] });
  const env = { GRAVEYAR_TOKEN: (await admin.access.createToken('nightly')).secret };
  const refused = await as(env, ['export', '-']);
  expect([refused.code, refused.stderr]).toEqual([12, expect.stringContaining('"backup"')]);
  const partial = await as(env, ['export', '-', '--partial']);
  expect([partial.code, partial.stdout]).toEqual([0, expect.not.stringContaining('hidden')]);
  await admin.access.setRole('backup', [{ actions: ['backup'], streams: '*' }]);
  expect((await as(env, ['export', '-'])).stdout).toMatch(/"type":"secret".*"acl":\{"read":\["bob"\]/s);
});
