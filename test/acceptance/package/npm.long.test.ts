// The workflow's own step publishes a release to a registry on loopback, and a user installs it by
// name. The registry fetches only the server's dependencies from elsewhere.
import { cpSync, mkdirSync, readFileSync, writeFileSync } from 'node:fs';
import { join } from 'node:path';
import { afterAll, beforeAll, expect, it, onTestFinished } from 'vitest';
import { parse } from 'yaml';
import { readText } from '../../../src/build/checkout.ts';
import { BUILD } from '../../../src/lib/build-info.ts';
import { codeBlocks } from '../docs/markdown.ts';
import { nth } from '../../support/nth.ts';
import { freePorts } from '../../support/processes/free-ports.ts';
import { startServerProcess } from '../../support/processes/server-process.ts';
import { temporaryDirectory } from '../../support/temporary-directory.ts';
import { Daemon } from '../../tooling/kubernetes/daemon.ts';
import { npmProgram } from '../../tooling/npm-programs.ts';
import { releaseFiles, REPOSITORY, run, userShell } from './sources.ts';

const NAMES = ['graveyar-client', 'graveyar_db'];
const { path: home, remove } = await temporaryDirectory();
const address = `127.0.0.1:${nth(await freePorts(1), 0)}`;
const usual = userShell(home);
const shell = {
  ...Object.fromEntries(Object.entries(usual).filter(([name]) => !/^npm_config/i.test(name))),
  npm_config_registry: `http://${address}/`,
  npm_config_userconfig: join(home, 'npmrc'),
  npm_config_cache: join(home, 'npm'),
  npm_config_audit: 'false',
};
const workflow = parse(readText('.github/workflows/publish.yml')) as { jobs: { npm: { steps: { run: string }[] } } };
const release = join(home, 'release');
let registry: Daemon;

function publish(variables: Record<string, string> = {}, folder = release): Promise<string> {
  const given = { GITHUB_REF_NAME: `v${BUILD.version}`, PUBLISH_TO_NPM: 'true', PROVENANCE: 'false' };
  return run(folder, { ...shell, ...given, ...variables }, 'bash', '-ec', workflow.jobs.npm.steps.at(-1)?.run ?? '');
}

/** Publishes two empty packages with our names. */
async function publishEmpty(version: string): Promise<string> {
  const folder = join(home, version);
  mkdirSync(folder);
  for (const name of NAMES) {
    writeFileSync(join(folder, 'package.json'), JSON.stringify({ name, version }));
    await run(folder, shell, 'sh', '-c', 'npm pack && sha256sum *.tgz > SHA256SUMS');
  }
  return publish({ GITHUB_REF_NAME: `v${version}` }, folder);
}

beforeAll(async () => {
  cpSync((await releaseFiles()).folder, release, { recursive: true });
  const config = {
    storage: 'storage',
    max_body_size: '100mb',
    auth: { htpasswd: { file: 'users' } },
    uplinks: { usual: { url: (await run(home, usual, 'npm', 'config', 'get', 'registry')).trim() } },
    packages: { 'graveyar*': { access: '$all', publish: '$authenticated' }, '**': { access: '$all', proxy: 'usual' } },
  };
  writeFileSync(join(home, 'config.yaml'), JSON.stringify(config));
  const args = [join(await npmProgram('verdaccio'), 'bin/verdaccio'), '-c', join(home, 'config.yaml'), '-l', address];
  registry = new Daemon({ program: process.execPath, args, logDirectory: home, environment: usual });
  await registry.start(() => Promise.resolve(registry.logTail().includes('http address')));
  const [body, headers] = ['{"name":"test","password":"made-up"}', { 'content-type': 'application/json' }];
  const user = await fetch(`http://${address}/-/user/org.couchdb.user:test`, { method: 'PUT', body, headers });
  const { token } = (await user.json()) as { token: string };
  // This stands in for the token that npm gives a trusted publisher.
  writeFileSync(shell.npm_config_userconfig, `//${address}/:_authToken=${token}\n`);
}, 1_200_000);
afterAll(() => registry.stop().then(remove));

it('publishes nothing until that is set up, and then the very files, once', async () => {
  expect(await publish({ PUBLISH_TO_NPM: '' })).toMatch(/^::notice::/);
  await expect(publish({ npm_config_userconfig: join(home, 'nobody') })).rejects.toThrow('ENEEDAUTH');
  expect(await publish()).toContain(`+ graveyar_db@${BUILD.version}`);
  expect((await publish()).match(/already/g)).toHaveLength(2);
  for (const name of NAMES) {
    const file = `${name}-${BUILD.version}.tgz`;
    const served = await (await fetch(`http://${address}/${name}/-/${file}`)).bytes();
    expect(readFileSync(join(release, file)).equals(served)).toBe(true);
    expect(await run(home, shell, 'npm', 'view', name, 'repository.url')).toBe(`git+${REPOSITORY}.git\n`);
  }
});

it("lets a user install by name, and run the example of the client's README", async () => {
  const application = join(home, 'application');
  mkdirSync(application);
  await run(application, shell, 'npm', 'install', '--prefix', '.', 'graveyar-client');
  const readme = readFileSync(join(application, 'node_modules/graveyar-client/README.md'), 'utf8');
  expect(readme).toContain(`(${REPOSITORY}/blob/v${BUILD.version}/docs/start.md)`);
  writeFileSync(join(application, 'main.mjs'), nth(codeBlocks(readme), 0).text);
  const server = await startServerProcess({
    main: 'graveyar_db',
    dataDirectory: join(home, 'data'),
    wrapper: ['sh', '-c', 'exec npx --yes "$@"'],
    spawn: { env: shell, cwd: application, detached: true },
  });
  onTestFinished(async () => {
    process.kill(-server.pid, 'SIGKILL');
    await server.exited;
  });
  expect(await run(application, shell, 'node', 'main.mjs', server.address)).toBe('order-placed { total: 10 }\n');
});

it('keeps the default after a preview and an older patch, and refuses other files for a version', async () => {
  for (const version of ['99.0.0-rc.1', '0.0.1']) await publishEmpty(version);
  const tags: unknown = JSON.parse(await run(home, shell, 'npm', 'view', 'graveyar_db', 'dist-tags', '--json'));
  expect(tags).toEqual({ latest: BUILD.version, next: '99.0.0-rc.1', maintenance: '0.0.1' });
  await expect(publishEmpty(BUILD.version)).rejects.toMatchObject({
    stdout: expect.stringContaining('another file') as string,
  });
});
