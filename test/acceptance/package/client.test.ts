// The client package as applications install, import, compile and bundle it.
import { chmodSync, mkdirSync, readdirSync, readFileSync, statSync, symlinkSync, writeFileSync } from 'node:fs';
import { join } from 'node:path';
import { build } from 'esbuild';
import { afterAll, beforeAll, describe, expect, it, onTestFinished } from 'vitest';
import * as sdk from '../../../src/client/index.ts';
import { codeBlocks, commandsOf } from '../docs/markdown.ts';
import { serviceOfTest } from '../../support/grpc/service-of-test.ts';
import { startPostgres } from '../../support/processes/postgres.ts';
import { checkOutRelease, LAST_RELEASE } from '../../support/releases/checkout.ts';
import { temporaryDirectory } from '../../support/temporary-directory.ts';
import { CLIENT_PACKAGE, ENTRY_POINTS, OPTIONAL_PEERS } from '../../../src/build/client-package/entry-points.ts';
import { ROOT } from '../../tooling/source-tree.ts';
import { releaseFiles, OLD_NODES, oldNodeShell, run, userShell } from './sources.ts';

/** It must end by itself, and print {@link OUTPUT}. */
const APPLICATION = `
import { WrongExpectedVersionError } from 'graveyar-client';
import { startTestStore } from 'graveyar-client/testing';

async function main() {
  const { client, stop } = await startTestStore();
  await client.groups.create('mail', { stream: 'cart' });
  await client.transaction([{ streamId: 'cart', events: [{ type: 'added' }, { type: 'paid', tags: ['ann'] }] }]);
  await client.append('cart', [{ type: 'sent', data: new Uint8Array(500_000) }]);
  const stale = await client.append('cart', [{ type: 'late' }], { expectedVersion: 0 }).catch((error) => error);
  console.log(stale instanceof WrongExpectedVersionError);
  for await (const { event } of client.deliveries('mail')) { console.log(event.type); break; }
  const query = { items: [{ types: [], tags: ['ann'] }] };
  for await (const event of client.readAll({ filter: { kind: 'query', query } })) console.log(event.type);
  await client.setStreamMetadata('cart', { maxCount: 1 });
  for await (const event of client.readAll({ filter: { kind: 'type-regex', pattern: '^[aps]' } })) console.log(event.type);
  for await (const event of client.subscribe({ stream: 'cart' })) { console.log(event.type); break; }
  await stop();
}
main();
`;
const OUTPUT = 'true\nadded\npaid\nsent\nsent\n';

const scratch = await temporaryDirectory();
const application = join(scratch.path, 'application');
const installed = join(application, 'node_modules', CLIENT_PACKAGE);
let tarball: string;

const write = (name: string, text: string): void => writeFileSync(join(application, name), text);
const shell = userShell(scratch.path);
const node = (...args: string[]): Promise<string> => run(application, shell, 'node', ...args);
const tool = (name: string, ...args: string[]): Promise<string> => node(join(ROOT, 'node_modules/.bin', name), ...args);

/** Installs the package into a new application with this package.json. */
async function install(folder: string, manifest: object): Promise<void> {
  mkdirSync(folder);
  writeFileSync(join(folder, 'package.json'), JSON.stringify(manifest));
  writeFileSync(join(folder, 'main.mjs'), APPLICATION);
  await run(folder, shell, 'npm', 'install', '--engine-strict', tarball);
}

beforeAll(async () => {
  tarball = (await releaseFiles()).client;
  await install(application, {});
});
afterAll(scratch.remove);

it('installs nothing else, and takes less than 15 MB without native code', () => {
  const names = readdirSync(join(application, 'node_modules')).filter((name) => !name.startsWith('.'));
  expect(names).toEqual([CLIENT_PACKAGE]);
  const files = readdirSync(installed, { recursive: true, encoding: 'utf8' }).map((path) => join(installed, path));
  expect(files.reduce((sum, path) => sum + statSync(path).size, 0)).toBeLessThan(15_000_000);
  expect(files.filter((path) => /\.(node|bare|wasm)$/.test(path))).toEqual([]);
  expect(readFileSync(join(installed, 'NOTICE'), 'utf8')).not.toMatch(/^# \S*native/m);
});

it('is clean under publint and attw', async () => {
  expect(await tool('publint', 'run', tarball, '--strict')).toContain('All good');
  expect(await tool('attw', tarball, '--no-definitely-typed')).toContain('No problems found');
});

it.each(OLD_NODES)('says at once that Node %s is too old', async (version) => {
  await expect(run(application, await oldNodeShell(scratch.path, version), 'node', 'main.mjs')).rejects.toThrow(
    `graveyar-client needs Node 26 or later, but this is Node ${version}`,
  );
});

describe('installed', () => {
  it('runs an application on the test store, which writes no file', async () => {
    expect(await node('--permission', '--allow-net', '--allow-fs-read=*', 'main.mjs')).toBe(OUTPUT);
  });

  it('runs a server projection in the test store, also in TypeScript', async () => {
    const program = `import { startTestStore } from 'graveyar-client/testing';
      const { client, stop } = await startTestStore();
      const count = (type) => 'fromAll().when({ $init: () => 0, $any: (n' + type + ') => n + 1 })';
      await client.append('cart', [{ type: 'added' }]);
      await client.serverProjections.create('count', count(''));
      console.log((await client.serverProjections.state('count', { atLeast: 0 })).state);
      console.log(await client.serverProjections.create('typed', count(': number')).then(() => 'created', String));
      await stop();`;
    const output = await node('--input-type=module', '-e', program);
    expect(output).toMatch(/^1\ncreated/);
  });

  it('gives import and require the same classes, under their own names', async () => {
    const program = `import('graveyar-client').then((imported) => {
      const same = Object.entries(require('graveyar-client')).filter(([name, one]) => imported[name] === one);
      console.log(JSON.stringify(same.filter(([name, one]) => (one.name ?? name) === name).map(([name]) => name).sort()));
    })`;
    expect(JSON.parse(await node('-e', program))).toEqual(Object.keys(sdk).sort());
  });
});

it.each(['esm', 'cjs'] as const)('works in a minified bundle of the format %s', async (format) => {
  const outfile = join(scratch.path, format === 'esm' ? 'bundle.mjs' : 'bundle.cjs');
  const options = { bundle: true, platform: 'node', minify: true, logLevel: 'silent', format, outfile } as const;
  const { warnings } = await build({ ...options, entryPoints: [join(application, 'main.mjs')] });
  expect(warnings).toEqual([]);
  expect(await node(outfile)).toBe(OUTPUT);
});

it('works beside an old grpc-js, even if the application forces it on all packages', async () => {
  const folder = join(scratch.path, 'old-grpc');
  const old = { '@grpc/grpc-js': '1.8.22' };
  await install(folder, { dependencies: old, overrides: old });
  const program = `
    const grpc = require('@grpc/grpc-js');
    const { GraveyarClient } = require('graveyar-client');
    for (const credentials of [grpc.credentials.createInsecure(), new grpc.Metadata()]) {
      try { new GraveyarClient('db', { credentials }); } catch (error) { console.log(error.code); }
    }
    require('graveyar-client/testing').startTestStore().then(({ address, stop }) => {
      const own = new grpc.Client(address, grpc.credentials.createInsecure());
      own.makeUnaryRequest('/grpc.health.v1.Health/Check', (x) => x, (x) => x, Buffer.alloc(0), async (error) => {
        console.log(error);
        own.close();
        await stop();
        await import('./main.mjs');
      });
    });`;
  const output = await run(folder, shell, 'node', '-e', program);
  expect(output).toBe(`INVALID_ARGUMENT\nINVALID_ARGUMENT\nnull\n${OUTPUT}`);
});

it('runs the test kit and a cached decider under Jest, whose tests have a realm of their own', async () => {
  const folder = join(scratch.path, 'jest');
  await install(folder, { devDependencies: { jest: '30.5.2' } });
  const program = `
    const { given, startTestStore } = require('graveyar-client/testing');
    const evolve = jest.fn((state) => (state.taken.push(state.free--), state));
    const seats = {
      initialState: () => ({ free: 3, taken: [] }),
      evolve,
      decide(_, state) {
        if (--state.free < 0) throw new RangeError('sold out');
        return { type: 'taken', data: { left: [state.free] } };
      },
    };
    test('sells each seat once', async () => {
      const { client, stop } = await startTestStore();
      try {
        const cached = client.typed().commandHandler(seats, { cache: { streamsMax: 1 } });
        for (const free of [2, 1, 0]) expect((await cached.handle('show', null)).state.free).toBe(free);
        expect(evolve).toHaveBeenCalledTimes(3);
        await expect(cached.handle('show', null)).rejects.toThrow(RangeError);
        const stored = client.typed().commandHandler(seats, { snapshots: { name: 'n', version: 1, every: 1 } });
        for (const one of [cached, stored, stored]) expect(await one.load('show')).toStrictEqual({ free: 0, taken: [3, 2, 1] });
        // The load that stores the snapshot folds twice, and the next one folds nothing.
        expect(evolve).toHaveBeenCalledTimes(9);
      } finally {
        await stop();
      }
      given(seats).when(null).thenEvents([{ type: 'taken', data: { left: [2] } }]);
      given(seats, Array(3).fill({ type: 'taken' })).when(null).thenThrows(RangeError);
    }, 60_000);`;
  writeFileSync(join(folder, 'seats.test.js'), program);
  const jest = ['node_modules/.bin/jest', '--json', '--cacheDirectory', join(folder, 'cache')];
  expect(await run(folder, shell, 'node', ...jest)).toContain('"numPassedTests":1');
});

describe('with the tools of a developer', () => {
  const testWith = (runner: string): string => `
    import assert from 'node:assert';
    import { test } from '${runner}';
    import { startTestStore } from 'graveyar-client/testing';
    test('appends', async () => {
      await using store = await startTestStore();
      assert.equal((await store.client.append('cart', [{ type: 'added' }])).lastRevision, 0);
    });`;

  beforeAll(() => {
    for (const name of ['vitest', '@types', ...Object.keys(OPTIONAL_PEERS)]) {
      mkdirSync(join(application, 'node_modules', name, '..'), { recursive: true });
      symlinkSync(join(ROOT, 'node_modules', name), join(application, 'node_modules', name));
    }
  });

  it('tests run under node:test and vitest', async () => {
    write('node.mts', testWith('node:test'));
    expect(await node('--test', '--test-reporter=tap', 'node.mts')).toContain('# pass 1');
    write('vitest.test.mts', testWith('vitest'));
    expect(await tool('vitest', 'run', '--no-color')).toMatch(/Tests +1 passed/);
  });

  it('every subpath loads, and its types compile in both formats', async () => {
    const subpaths = Object.keys(ENTRY_POINTS).map((name) => `${CLIENT_PACKAGE}/${name}`.replace(/\/index$/, ''));
    const imports = subpaths.map((name, at) => `export * as subpath${at} from '${name}';`).join('\n');
    write('all.mjs', imports);
    expect(await node('all.mjs')).toBe('');
    const wrong = "// @ts-expect-error\nnew sdk.GraveyarClient('db').append(5, []);";
    for (const name of ['typed.mts', 'typed.cts']) {
      write(name, `${imports}\nimport * as sdk from 'graveyar-client';\n${wrong}\n${testWith('node:test')}`);
    }
    const flags = ['--noEmit', '--strict', '--module', 'node16', '--target', 'es2022', '--types', 'node'];
    expect(await tool('tsc', ...flags, 'typed.mts', 'typed.cts')).toBe('');
  });
});

const MANUALS = [
  ['today', ROOT],
  ['the last release', checkOutRelease(LAST_RELEASE).root],
] as const;

it.each(MANUALS)('the example application of %s compiles, passes its tests and runs', async (manual, root) => {
  const folder = join(scratch.path, `accounts-${manual}`);
  await install(folder, { type: 'module' });
  mkdirSync(join(folder, 'node_modules/.bin'), { recursive: true });
  for (const name of ['@types', '.bin/tsc', 'pg']) {
    symlinkSync(join(ROOT, 'node_modules', name), join(folder, 'node_modules', name));
  }
  const blocks = codeBlocks(readFileSync(join(root, 'docs/applications/example.md'), 'utf8'));
  for (const { text } of blocks.filter(({ language }) => language === 'ts')) {
    expect(text).not.toMatch(/\bas (?!const\b)|\bany\b|@ts-/);
    writeFileSync(join(folder, text.slice('// '.length, text.indexOf('\n'))), text);
  }
  const data = await temporaryDirectory();
  chmodSync(data.path, 0o755);
  const postgres = await startPostgres(data.path);
  onTestFinished(() => postgres.end().then(data.remove));
  const env = {
    ...shell,
    DATABASE_URL: `postgres://postgres@${postgres.address}/postgres`,
    GRAVEYAR_ADDRESS: (await serviceOfTest()).address,
  };
  const commands = blocks.filter(({ language }) => language === 'console').flatMap(commandsOf);
  const outputs = [];
  for (const { command } of commands) outputs.push(await run(folder, env, 'sh', '-c', command));
  const tests = blocks.flatMap(({ text }) => text.match(/^test\(/gm) ?? []).length;
  expect(outputs).toEqual([
    '',
    expect.stringMatching(new RegExp(` pass ${tests}$`, 'm')),
    `${commands[2]?.shown.join('\n') ?? ''}\n`,
  ]);
});
