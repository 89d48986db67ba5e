// Empty directories do not become a new store while their backup target has an archive.
import { existsSync, mkdirSync, rmSync, writeFileSync } from 'node:fs';
import { join } from 'node:path';
import { afterAll, beforeAll, expect, it, onTestFinished } from 'vitest';
import { GraveyarClient } from '../../../src/client/index.ts';
import { EXIT } from '../../../src/runtime/exit/exit-code.ts';
import { freePorts } from '../../support/processes/free-ports.ts';
import { runGraveyar, spawnServer, startServerProcess } from '../../support/processes/server-process.ts';
import { temporaryDirectory } from '../../support/temporary-directory.ts';
import type { TemporaryDirectory } from '../../support/temporary-directory.ts';

const REFUSAL = 'has the archive of another store';

let directory: TemporaryDirectory;
const at = (name: string): string => join(directory.path, name);

function spawn(name: string, ...flags: readonly string[]) {
  const server = spawnServer({ dataDirectory: at(name), flags });
  onTestFinished(() => server.kill('SIGKILL'));
  return server;
}

beforeAll(async () => {
  directory = await temporaryDirectory();
  const server = await startServerProcess({ dataDirectory: at('store'), flags: [] });
  const backup = await runGraveyar(['backup', 'create', '--to', at('archive'), '--address', server.address]);
  await server.stop();
  expect(backup.code, backup.stderr).toBe(0);
}, 120_000);

afterAll(() => directory.remove());

it('a single server exits, and leaves no directory', async () => {
  const server = spawn('empty', '--archive-to', at('archive'));
  expect(await server.exited).toMatchObject({ code: EXIT.identity });
  expect(JSON.stringify(server.log)).toContain(REFUSAL);
  expect(existsSync(at('empty'))).toBe(false);
}, 120_000);

it('a new store waits for a target that cannot be read, and a restart does not', async () => {
  writeFileSync(at('mount'), 'not a directory');
  const flags = ['--archive-to', at('mount')];
  await (await startServerProcess({ dataDirectory: at('store'), flags })).stop();

  const server = spawn('new', ...flags);
  await expect.poll(() => JSON.stringify(server.log), { timeout: 60_000 }).toContain('cannot create the store');
  expect(existsSync(at('new'))).toBe(false);
  rmSync(at('mount'));
  mkdirSync(at('mount'));
  await server.serving;
}, 120_000);

it('the first of a list of members exits', async () => {
  const [first, second, ...ports] = await freePorts(4);
  const flags = ['--archive-to', at('archive'), '--initial-members', `a=127.0.0.1:${first},b=127.0.0.1:${second}`];
  spawn('b', '--name', 'b', '--port', String(ports[0]), '--peer-port', String(second), ...flags);
  const server = spawn('a', '--name', 'a', '--port', String(ports[1]), '--peer-port', String(first), ...flags);
  expect(await server.exited).toMatchObject({ code: EXIT.identity });
  expect(JSON.stringify(server.log)).toContain(REFUSAL);
}, 120_000);

it('a member refuses to be bootstrapped', async () => {
  const [port, peerPort] = await freePorts(2);
  const flags = [
    '--archive-to',
    at('archive'),
    '--wait-for-cluster',
    '--port',
    String(port),
    '--peer-port',
    String(peerPort),
  ];
  const server = await startServerProcess({ dataDirectory: at('waiting'), flags });
  onTestFinished(() => server.kill('SIGKILL'));
  using client = new GraveyarClient(server.address, { discover: false });
  const { memberId } = await client.cluster.status();
  await expect(client.cluster.bootstrap('shop', memberId)).rejects.toThrow(REFUSAL);
}, 120_000);
