// The package as users install it into empty folders.
import { chownSync, existsSync, mkdirSync, readdirSync, readFileSync, rmSync, statSync, writeFileSync } from 'node:fs';
import { join } from 'node:path';
import { afterAll, beforeAll, describe, expect, it, onTestFinished } from 'vitest';
import { GraveyarClient } from '../../../src/client/index.ts';
import { BUNDLES } from '../../../src/cli/start/load-program.ts';
import { BUILD } from '../../../src/lib/build-info.ts';
import { startFaultProxy } from '../../support/backup/fault-proxy.ts';
import { S3_ENVIRONMENT } from '../../support/backup/s3-server.ts';
import { eventually } from '../../support/eventually.ts';
import { freePorts } from '../../support/processes/free-ports.ts';
import { startServerProcess } from '../../support/processes/server-process.ts';
import type { ServerProcess } from '../../support/processes/server-process.ts';
import { temporaryDirectory } from '../../support/temporary-directory.ts';
import { ROOT } from '../../tooling/source-tree.ts';
import { makeSources, npm12Shell, OLD_NODES, oldNodeShell, run, userShell } from './sources.ts';
import type { Environment } from './sources.ts';

const APPLICATION = `
import { GraveyarClient } from 'graveyar_db';
const client = new GraveyarClient(process.argv[2]);
const signal = new AbortController().signal;
await client.append('carts-1', [{ type: 'added', data: { node: process.versions.node } }], { signal });
for await (const event of client.readStream('carts-1')) console.log(event.json().node);
await client.groups.create('mail', { stream: 'carts-1' });
for await (const { event } of client.deliveries('mail')) {
  console.log(event.type);
  break;
}
client.close();
`;

const TRACE_LISTEN = `
const { prototype } = require('node:net').Server, { listen } = prototype;
prototype.listen = function (...args) {
  console.error(new Error().stack);
  return listen.apply(this, args);
};
`;

const scratch = await temporaryDirectory();
let sources: Awaited<ReturnType<typeof makeSources>>;
let application: string;
let command: string;
let servers = 0;

const shell = userShell(scratch.path);

/** Installs into a new folder, and returns the path of the command. */
async function install(
  name: string,
  source: string,
  place: 'local' | 'global',
  env: Environment,
  ...more: string[]
): Promise<string> {
  const folder = join(scratch.path, name);
  mkdirSync(folder);
  const flags = ['--prefix', folder, ...more];
  if (place === 'global') flags.push('--global');
  // This turns a warning about the version of Node into an error. An install from git is exempt,
  // because it first installs the tools of the build.
  if (source === sources.tarball) flags.push('--engine-strict');
  await run(folder, env, 'npm', 'install', source, ...flags);
  return join(folder, place === 'global' ? 'bin' : 'node_modules/.bin', 'graveyar');
}

async function serve(main: string, env: Environment, ...flags: string[]): Promise<ServerProcess> {
  servers += 1;
  const server = await startServerProcess({
    main,
    flags,
    dataDirectory: join(scratch.path, `data-${servers}`),
    // Drops this process's Node from the command line, so that the one on the PATH starts it.
    wrapper: ['sh', '-c', 'exec "$@"'],
    spawn: { env, cwd: scratch.path, detached: true },
  });
  onTestFinished(async () => {
    await server.stop();
  });
  return server;
}

async function appendAndRead(main: string, env: Environment, { address, metricsUrl }: ServerProcess): Promise<void> {
  const graveyar = (...args: string[]): Promise<string> => run(scratch.path, env, main, ...args, '--address', address);
  await graveyar('append', 'orders-1', '--type', 'placed', '--data', '{"total":7}');
  expect(await graveyar('read', 'orders-1')).toContain('{"total":7}');
  await expect(graveyar('read', 'orders-2')).rejects.toMatchObject({ code: 10 });
  expect(await (await fetch(`${metricsUrl}/main.js`)).text()).toContain('Append an event');
  expect(await (await fetch(`${metricsUrl}/editor.js`)).text()).toContain('Contains @codemirror/view');
}

beforeAll(async () => {
  sources = await makeSources(scratch.path, shell);
});
afterAll(scratch.remove);

describe('installed from the tarball', () => {
  beforeAll(async () => {
    command = await install('application', sources.tarball, 'local', shell);
    application = join(scratch.path, 'application');
    writeFileSync(join(application, 'main.mjs'), APPLICATION);
  });

  it('the command and the SDK work', async () => {
    const server = await serve(command, shell);
    await appendAndRead(command, shell, server);
    expect(await run(application, shell, 'node', 'main.mjs', server.address)).toBe(`${process.versions.node}\nadded\n`);
    // Like Ctrl-C, to the whole process group. A server that got it twice would exit with 130.
    process.kill(-server.pid, 'SIGINT');
    expect(await server.exited).toEqual({ code: 0, signal: null });
  });

  it.each(Object.values(BUNDLES).flat())('runs the command %s from its bundle', async (name) => {
    expect(await run(application, shell, command, name, '--help')).toContain(`Usage: graveyar ${name}`);
  });

  it.runIf(process.getuid?.() === 0)(
    "keeps compiled code only for the package's owner, whatever the umask",
    async () => {
      const bundle = join(application, 'node_modules/graveyar_db/dist/bundles/client');
      const cache = join(bundle, 'compiled');
      const read = () =>
        run(application, shell, 'sh', '-c', 'umask 0; unset NODE_COMPILE_CACHE; "$0" read --help', command);
      rmSync(cache, { recursive: true, force: true });
      chownSync(bundle, 65532, 65532);
      await read();
      expect(existsSync(cache)).toBe(false);
      chownSync(bundle, 0, 0);
      await read();
      expect(readdirSync(cache)).not.toEqual([]);
      expect(statSync(cache).mode & 0o777).toBe(0o700);
    },
  );

  it("finds the threads, the process and the files beside the server's bundle", async () => {
    const archive = join(scratch.path, 'archive');
    const server = await serve(command, shell, '--workers', '1', '--archive-to', archive);
    using client = new GraveyarClient(server.address);
    await client.append('s', [{ type: 't' }]);
    await client.serverProjections.create('p', "fromStream('s').when({ $any: () => ({ seen: true }) })");
    expect(await client.serverProjections.state('p', { atLeast: 'end' })).toMatchObject({ state: { seen: true } });
    await eventually('the archive', () => existsSync(archive) && readdirSync(archive).length > 0);
    expect(await (await fetch(`${server.metricsUrl}/api/v1/streams/s/events`)).text()).toContain('"type":"t"');
    expect(server.log.find(({ message }) => message === 'serving')).toMatchObject({ version: BUILD.version });
    expect(server.log.filter(({ level }) => ['error', 'none'].includes(level))).toEqual([]);
  });

  it.each(['s3', 'azure'])("loads the library for %s into the server's bundle", async (scheme) => {
    const proxy = await startFaultProxy('');
    onTestFinished(() => proxy.stop());
    const asked = new Promise<string>((resolve) => (proxy.fault = (_, path) => (resolve(path), 'refuse')));
    const env = { ...shell, ...S3_ENVIRONMENT, AZURE_STORAGE_KEY: 'a2V5' };
    // A new store would wait for the target, so the second server opens the directory of the first.
    await (await serve(command, env)).stop();
    servers -= 1;
    await serve(command, env, '--archive-to', `${scheme}://shop/backups?endpoint=${proxy.endpoint}`);
    expect(await asked).toContain('backups');
  });

  it("loads the CQL driver into the server's bundle", async () => {
    const [closed, own] = await freePorts(2);
    const database = `127.0.0.1:${closed}`;
    const flags = [
      '--storage',
      'cql',
      '--cql-contact-points',
      database,
      '--cql-keyspace',
      'k',
      '--cql-datacenter',
      'd',
    ];
    await expect(serve(command, shell, '--port', String(own), ...flags)).rejects.toThrow(`ECONNREFUSED ${database}`);
  });

  it.each([
    ['', /at (async )?startMonitoring \(/],
    ['--enable-source-maps', /src\/server\/start-server\.ts:\d+/],
  ])("names the source in a stack trace of the server's bundle %s", async (flag, frame) => {
    const hook = join(scratch.path, 'trace-listen.cjs');
    writeFileSync(hook, TRACE_LISTEN);
    const server = await serve(command, { ...shell, NODE_OPTIONS: `${flag} --require "${hook}"` });
    expect(server.log.map(({ message }) => message).join('\n')).toMatch(frame);
  });

  it.each(OLD_NODES)('says in one sentence that Node %s is too old', async (version) => {
    await expect(run(application, await oldNodeShell(scratch.path, version), command, 'serve')).rejects.toMatchObject({
      code: 1,
      stderr: `graveyar: needs Node 26.15 or later, but this is Node ${version}\n`,
    });
    expect(existsSync(join(application, 'data'))).toBe(false);
  });

  it('offers the subpaths of the client package, to import and to require', async () => {
    const program = `const store = await (await import('graveyar_db/testing')).startTestStore();
      console.log(store.client instanceof require('graveyar_db').GraveyarClient);
      await store.stop();`;
    expect(await run(application, shell, 'node', '-e', `(async () => { ${program} })()`)).toBe('true\n');
  });

  it('runs the operator, although the Kubernetes client is not installed', async () => {
    expect(existsSync(join(application, 'node_modules/@kubernetes'))).toBe(false);
    const operator = join(application, 'node_modules/graveyar_db/dist/operator/main.js');
    expect(await run(application, shell, 'node', operator, '--help')).toContain('--kubeconfig');
  });

  it("reaches Azure, although Azure's SDK is not installed", async () => {
    expect(existsSync(join(application, 'node_modules/@azure'))).toBe(false);
    const proxy = await startFaultProxy('');
    onTestFinished(() => proxy.stop());
    proxy.fault = () => [404, '<Error><Message>It is gone.</Message></Error>', 'ContainerNotFound'];
    const args = ['backup', 'list', '--from', `azure://shop/backups?endpoint=${proxy.endpoint}/shop`];
    const env = { ...shell, AZURE_STORAGE_KEY: 'a2V5' };
    await expect(run(application, env, command, ...args)).rejects.toThrow('ContainerNotFound: It is gone.');
  });

  it('has the types', () => {
    const types = join(application, 'node_modules/graveyar_db/dist/client/types/src/client/index.d.ts');
    expect(readFileSync(types, 'utf8')).toContain('GraveyarClient');
  });
});

const OTHER_INSTALLS = [
  ['git', 'global'],
  ['git', 'local'],
  ['tarball', 'global'],
] as const;

it.each(OTHER_INSTALLS)('installed from %s (%s), the command works', async (source, place) => {
  const main = await install(`${source}-${place}`, sources[source], place, shell);
  await appendAndRead(main, shell, await serve(main, shell));
});

describe('npm 12', () => {
  it('packs and installs both packages, which work together', async () => {
    const env = await npm12Shell(scratch.path);
    const folder = join(scratch.path, 'npm-12');
    mkdirSync(folder);
    expect(await run(folder, env, 'npm', '--version')).toMatch(/^12\./);
    await run(sources.checkout, env, 'npm', 'pack', '--pack-destination', folder);
    await run(sources.checkout, env, 'npm', 'pack', './dist/client', '--pack-destination', folder);
    const tarballs = ['graveyar_db', 'graveyar-client'].map((name) => `./${name}-${BUILD.version}.tgz`);
    await run(folder, env, 'npm', 'install', '--prefix', folder, ...tarballs);
    const server = await serve(join(folder, 'node_modules/.bin/graveyar'), env);
    writeFileSync(join(folder, 'main.mjs'), APPLICATION.replace('graveyar_db', 'graveyar-client'));
    expect(await run(folder, env, 'node', 'main.mjs', server.address)).toBe(`${process.versions.node}\nadded\n`);
  });

  it("installs the server from git, with the manual's flag", async () => {
    const env = await npm12Shell(scratch.path);
    const [flag = ''] = /--allow-git=\w+/.exec(readFileSync(join(ROOT, 'docs/start.md'), 'utf8')) ?? [];
    const main = await install('git-npm-12', sources.git, 'global', env, flag);
    await appendAndRead(main, env, await serve(main, env));
  });
});

it.each(['ci', 'install'])('npm %s in a checkout builds nothing', async (npmCommand) => {
  // Without npm on the PATH, a build would fail.
  const env = { PATH: '', npm_command: npmCommand };
  expect(await run(scratch.path, env, process.execPath, join(ROOT, 'src/build/prepare-package.js'))).toBe('');
});
