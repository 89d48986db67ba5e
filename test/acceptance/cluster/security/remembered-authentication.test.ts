// A store that has run with --authentication needs it on every server that later opens its data.
import { writeFileSync } from 'node:fs';
import { join } from 'node:path';
import { beforeEach, expect, it, onTestFinished } from 'vitest';
import { GraveyarClient, UnauthenticatedError } from '../../../../src/client/index.ts';
import type { ClientOptions } from '../../../../src/client/index.ts';
import { startCluster } from '../../../support/processes/cluster-processes.ts';
import { cleanEnvironment, runGraveyar, startServerProcess } from '../../../support/processes/server-process.ts';
import { temporaryDirectory } from '../../../support/temporary-directory.ts';
import type { TemporaryDirectory } from '../../../support/temporary-directory.ts';

const ADMIN = { username: 'admin', password: 'correct horse' };
const PAID = [{ type: 'paid' }];

let directory: TemporaryDirectory;
let secured: readonly string[];
const at = (name: string): string => join(directory.path, name);

beforeEach(async () => {
  directory = await temporaryDirectory();
  onTestFinished(() => directory.remove());
  writeFileSync(at('password'), ADMIN.password);
  secured = ['--authentication', '--admin-password-file', at('password')];
});

async function serve(name: string, ...flags: readonly string[]) {
  const server = await startServerProcess({ dataDirectory: at(name), flags });
  onTestFinished(() => server.kill('SIGKILL'));
  const connect = (options: ClientOptions = {}): GraveyarClient => {
    const client = new GraveyarClient(server.address, options);
    onTestFinished(() => client.close());
    return client;
  };
  const run = async (...args: readonly string[]): Promise<void> => {
    const env = cleanEnvironment({ GRAVEYAR_USERNAME: ADMIN.username, GRAVEYAR_PASSWORD: ADMIN.password });
    const result = await runGraveyar([...args, '--address', server.address], { env });
    expect(result.code, result.stderr).toBe(0);
  };
  return { log: server.log, stop: () => server.stop(), connect, run };
}

async function restore(into: string, ...flags: readonly string[]): Promise<string> {
  const result = await runGraveyar(['backup', 'restore', '--from', at('archive'), '--into', at(into), ...flags]);
  expect(result.code, result.stderr).toBe(0);
  return result.stdout;
}

const salaries = (client: GraveyarClient) => client.readStream('salaries', { consistency: 'local' }).toArray();

it('needs credentials after a restart without the flag, until --disable-authentication opens it', async () => {
  const first = await serve('store', ...secured);
  await first.connect({ credentials: ADMIN }).append('salaries', PAID);
  await first.stop();

  const forgetful = await serve('store', '--insecure');
  await expect(salaries(forgetful.connect())).rejects.toThrow(UnauthenticatedError);
  expect(await salaries(forgetful.connect({ credentials: ADMIN }))).toHaveLength(1);
  writeFileSync(at('password'), 'another horse');
  const reset = await runGraveyar(['users', 'reset-admin', at('store'), '--password-file', at('password')]);
  expect(reset.code, reset.stderr).toBe(0);
  await expect.poll(() => JSON.stringify(forgetful.log), { timeout: 60_000 }).toContain('reset the password');
  expect(await salaries(forgetful.connect({ credentials: { ...ADMIN, password: 'another horse' } }))).toHaveLength(1);
  await forgetful.stop();

  const opened = await serve('store', '--disable-authentication');
  expect(await salaries(opened.connect())).toHaveLength(1);
  await opened.stop();
  await expect(salaries((await serve('store')).connect())).rejects.toThrow(UnauthenticatedError);
}, 120_000);

it('stays open if it only has users, and its restore says that', async () => {
  const first = await serve('store', '--admin-password-file', at('password'));
  await first.connect().append('salaries', PAID);
  await first.run('backup', 'create', '--to', at('archive'));
  await first.stop();
  expect(await salaries((await serve('store')).connect())).toHaveLength(1);
  expect(await restore('restored')).toContain('The archive does not record that the store needs authentication');
}, 120_000);

it('needs credentials after a restore, even to a moment before it was secured', async () => {
  const open = await serve('store');
  await open.connect().append('salaries', PAID);
  await open.stop();
  const closed = await serve('store', ...secured);
  await closed.run('backup', 'create', '--to', at('archive'));
  await closed.stop();

  for (const [name, ...flags] of [['whole'], ['earlier', '--to-position', '1']] as const) {
    expect(await restore(name, '--name', name, ...flags)).toContain('The store needs authentication');
    await expect(salaries((await serve(name, '--name', name)).connect())).rejects.toThrow(UnauthenticatedError);
  }
}, 120_000);

it('closes running members and new ones that lack the flag', async () => {
  let flags: readonly string[] = ['--admin-password-file', at('password')];
  const cluster = await startCluster(at('cluster'), 3, { flags: () => flags });
  onTestFinished(() => cluster.stop());
  await cluster.client().append('salaries', PAID);
  const leader = await cluster.leader();
  const [changed, other] = cluster.nodes.filter((node) => node !== leader);
  if (changed === undefined || other === undefined) throw new Error('the cluster has fewer than three members');
  const seen: string[] = [];
  const subscribed = Promise.withResolvers<undefined>();
  const follow = async (): Promise<void> => {
    for await (const { type } of cluster.client({}, [other]).subscribe({ stream: 'salaries' })) {
      seen.push(type);
      subscribed.resolve(undefined);
    }
  };
  const ended = follow().catch((error: unknown) => error);
  expect(await Promise.race([subscribed.promise, ended])).toBeUndefined();

  flags = [...flags, '--authentication'];
  await changed.stop();
  await changed.start();
  cluster.clientOptions = { credentials: ADMIN };
  await cluster.leader((members) => members.every(({ healthy }) => healthy === true));
  const members = await cluster.client().cluster.members();
  await cluster.client().cluster.transferLeadership(members.find(({ name }) => name === changed.name)?.id ?? 0);
  expect(await ended).toBeInstanceOf(UnauthenticatedError);
  await cluster.client().append('salaries', [{ type: 'raised' }]);
  expect(seen).toEqual(['paid']);

  const joining = await cluster.joining('node-4');
  await joining.start();
  for (const node of cluster.nodes) {
    const anonymous = new GraveyarClient(node.address);
    onTestFinished(() => anonymous.close());
    await expect(salaries(anonymous)).rejects.toThrow(UnauthenticatedError);
  }
}, 120_000);
