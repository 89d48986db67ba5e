// How the real program starts, refuses to start and stops: messages and exit codes.
import { spawn } from 'node:child_process';
import {
  existsSync,
  mkdirSync,
  mkdtempSync,
  openSync,
  readdirSync,
  readFileSync,
  rmSync,
  statSync,
  writeFileSync,
  writeSync,
} from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { afterEach, beforeEach, describe, expect, it } from 'vitest';
import { GraveyarClient } from '../../../src/client/index.ts';
import { checksum } from '../../../src/storage/record/checksum.ts';
import { mountSmallDisk } from '../../support/disk/small-disk.ts';
import { eventually } from '../../support/eventually.ts';
import {
  cleanEnvironment,
  graveyarArguments,
  runGraveyar,
  startServerProcess,
} from '../../support/processes/server-process.ts';
import type { CommandResult, ServerProcess } from '../../support/processes/server-process.ts';

let scratch: string;
const running: ServerProcess[] = [];

beforeEach(() => {
  scratch = mkdtempSync(join(tmpdir(), 'graveyar-serve-'));
});
afterEach(async () => {
  for (const server of running.splice(0)) {
    server.kill('SIGKILL');
    await server.exited;
  }
  rmSync(scratch, { recursive: true, force: true });
});

async function start(dataDirectory: string, flags: readonly string[] = []): Promise<ServerProcess> {
  const server = await startServerProcess({ dataDirectory, flags });
  running.push(server);
  return server;
}

/** Runs `serve` with a configuration or directory that it must reject. */
function refused(dataDirectory: string, ...flags: string[]): Promise<CommandResult> {
  return runGraveyar(['serve', '--data-directory', dataDirectory, '--port', '0', '--metrics-port', '0', ...flags]);
}

/** The error message of a failed command, which must not contain a stack trace. */
function words({ stderr }: CommandResult): string {
  expect(stderr).not.toMatch(/\n\s+at /);
  return stderr.slice(stderr.indexOf('graveyar: '));
}

async function appendSome(server: ServerProcess, count: number, bytes = 100): Promise<void> {
  const client = new GraveyarClient(server.address);
  for (let n = 0; n < count; n++) await client.append('s', [{ type: 't', data: new Uint8Array(bytes) }]);
  client.close();
}

describe('a server', () => {
  it('serves clients, metrics and readiness, and stops cleanly', async () => {
    const server = await start(join(scratch, 'data'));
    await appendSome(server, 3);
    expect((await fetch(`${server.metricsUrl}/readyz`)).status).toBe(200);
    const metrics = await (await fetch(`${server.metricsUrl}/metrics`)).text();
    expect(metrics).toContain('graveyar_appends_total{outcome="accepted"} 3');
    expect(metrics).toMatch(/\ngraveyar_store_rocksdb_live_sst_bytes \d/);
    expect(metrics).toMatch(/\ngraveyar_commit_seconds_count [1-9]/);
    expect(await server.stop()).toEqual({ code: 0, signal: null });
    expect(server.log.map(({ message }) => message).slice(-2)).toEqual(['stopping', 'stopped']);
    const again = await start(join(scratch, 'data'));
    expect(again.log.find(({ message }) => message === 'serving')).toMatchObject({ events: 3 });
  });

  it('reads its TLS files again on SIGHUP, and keeps serving', async () => {
    const server = await start(join(scratch, 'data'));
    server.kill('SIGHUP');
    await eventually('the signal', () => server.log.some(({ message }) => message.startsWith('SIGHUP: ')));
    await appendSome(server, 1);
    expect(server.log.map(({ message }) => message)).not.toContain('stopping');
  });

  it('stops cleanly when its terminal is closed', async () => {
    const log = join(scratch, 'log');
    const flags = ['--data-directory', join(scratch, 'data'), '--port', '0', '--metrics-port', '0'];
    const command = [process.execPath, ...graveyarArguments('serve', ...flags, '--log-format', 'json')];
    // `script` runs the command in a terminal of its own, which is closed with it.
    const shell = `exec ${command.map((word) => `'${word}'`).join(' ')} 2> '${log}'`;
    const terminal = spawn('script', ['--quiet', '--command', shell, '/dev/null'], {
      env: cleanEnvironment(),
      stdio: ['pipe', 'ignore', 'ignore'],
    });
    const isLogged = (message: string) => (): boolean =>
      existsSync(log) && readFileSync(log, 'utf8').includes(`"message":"${message}"`);
    await eventually('the start', isLogged('serving'), 150_000);
    terminal.kill('SIGKILL');
    await eventually('the stop', isLogged('stopped'), 60_000);
  });

  it('ends subscriptions when it stops instead of waiting for them', async () => {
    const server = await start(join(scratch, 'data'), ['--grace-period', '30s']);
    const client = new GraveyarClient(server.address);
    const ended = new AbortController();
    const messages = client.subscribe({}, { signal: ended.signal }).messages();
    expect((await messages.next()).value).toMatchObject({ kind: 'confirmed' });
    const startedAt = Date.now();
    expect(await server.stop()).toEqual({ code: 0, signal: null });
    expect(Date.now() - startedAt).toBeLessThan(20_000);
    ended.abort();
    client.close();
  });

  it('prints its settings, and reports every invalid one', async () => {
    const printed = await runGraveyar(['serve', '--print-config', '--port', '5000', '--insecure'], {
      env: { GRAVEYAR_HOST: '0.0.0.0', GRAVEYAR_CONFIG: '', GRAVEYAR_VERSION: '1' },
    });
    expect(printed.stderr).toContain('GRAVEYAR_VERSION: no such setting; it is ignored');
    expect(JSON.parse(printed.stdout)).toMatchObject({ port: 5000, host: '0.0.0.0', metricsPort: 4001 });
    const file = join(scratch, 'bad.json');
    writeFileSync(file, '{"prot": 1}');
    const wrong = await runGraveyar(['serve', '--config', file, '--port', 'x'], {
      env: { GRAVEYAR_LOG_LEVEL: 'loud' },
    });
    expect(wrong.code).toBe(2);
    expect(words(wrong).split('\n')).toEqual([
      'graveyar: the configuration has 3 errors:',
      `  "prot" in ${file}: no such setting; did you mean port?`,
      '  --port: "x" must be a whole number from 0 to 65535',
      '  GRAVEYAR_LOG_LEVEL: "loud" must be one of silent, fatal, error, warn, info, debug',
      '',
    ]);
    expect((await runGraveyar(['serve', '--config', join(scratch, 'missing.json')])).code).toBe(2);
  });
});

describe('a server refuses to start', () => {
  it('on a directory that another server has open', async () => {
    const server = await start(join(scratch, 'data'));
    const second = await refused(join(scratch, 'data'));
    expect(second.code).toBe(3);
    expect(words(second)).toContain(`locked by process ${server.pid}`);
    expect((await runGraveyar(['check', join(scratch, 'data')])).code).toBe(3);
  });

  it('on a port that is in use', async () => {
    const server = await start(join(scratch, 'data'));
    const port = server.address.split(':')[1] ?? '';
    const second = await refused(join(scratch, 'other'), '--port', port);
    expect(second.code).toBe(7);
    expect(words(second)).toBe(
      `graveyar: clients: ${server.address} is in use by another process; stop it or choose another port\n`,
    );
    // The failed server has released its data directory.
    expect((await runGraveyar(['check', join(scratch, 'other')])).code).toBe(0);
  });

  it('on data written by a newer version', async () => {
    const server = await start(join(scratch, 'data'));
    await server.stop();
    const identity = join(scratch, 'data', 'identity.json');
    const future = { ...(JSON.parse(readFileSync(identity, 'utf8')) as Record<string, unknown>), format: 99 };
    delete (future as Record<string, unknown>)['crc32'];
    const crc32 = checksum(Buffer.from(JSON.stringify(future)))
      .toString(16)
      .padStart(8, '0');
    writeFileSync(identity, JSON.stringify({ ...future, crc32 }));
    const newer = await refused(join(scratch, 'data'));
    expect(newer.code).toBe(5);
    expect(words(newer)).toContain('99');
  });

  it('on a directory of another owner, until it is forked', async () => {
    const directory = join(scratch, 'data');
    const server = await start(directory, ['--owner', 'production']);
    await appendSome(server, 3);
    await server.stop();
    const elsewhere = await refused(directory, '--owner', 'staging');
    expect(elsewhere.code).toBe(11);
    expect(words(elsewhere)).toContain(`graveyar cluster fork ${directory}`);

    const inspected = await runGraveyar(['cluster', 'fork', directory, '--inspect']);
    const summary = JSON.parse(inspected.stdout) as { clusterId: string };
    expect(summary).toMatchObject({ owner: 'production', generation: 1, events: 3 });
    const forked = await runGraveyar(['cluster', 'fork', directory, '--owner', 'staging', '--json']);
    expect([forked.code, forked.stderr]).toEqual([0, '']);
    expect((JSON.parse(forked.stdout) as { clusterId: string }).clusterId).not.toBe(summary.clusterId);
    const again = await start(directory, ['--owner', 'staging']);
    expect(again.log.find(({ message }) => message === 'serving')).toMatchObject({ events: 4 });
  });

  it('on a damaged log, and check locates the damage', async () => {
    const directory = join(scratch, 'data');
    const server = await start(directory);
    await appendSome(server, 20);
    server.kill('SIGKILL');
    await server.exited;
    const log = join(directory, 'log');
    const [segment] = readdirSync(log).filter((name) => statSync(join(log, name)).size > 8192);
    const path = join(log, segment ?? '');
    // In the payload of the first record. Later records were synced after it, so this is damage,
    // not a torn write.
    writeSync(openSync(path, 'r+'), Buffer.from('damage'), 0, 6, 4096 + 40);
    const check = await runGraveyar(['check', directory, '--json']);
    expect(check.code).toBe(1);
    expect(JSON.parse(check.stdout)).toMatchObject({ clean: false, problems: [{ where: 'log' }] });
    const damaged = await refused(directory);
    expect(damaged.code).toBe(4);
    expect(words(damaged)).toContain(segment);
  });

  it('on a state without its log', async () => {
    const directory = join(scratch, 'data');
    const server = await start(directory);
    await appendSome(server, 5);
    await server.stop();
    rmSync(join(directory, 'log'), { recursive: true });
    mkdirSync(join(directory, 'log'));
    const gone = await refused(directory);
    expect(gone.code).toBe(4);
    expect(words(gone)).toContain('log');
  });

  it('on a path that it cannot write to', async () => {
    const file = join(scratch, 'file');
    writeFileSync(file, '');
    const noDirectory = await refused(file);
    expect(noDirectory.code).toBe(6);
    expect(words(noDirectory)).toContain(file);
    // Root can write everywhere except on a read-only file system.
    const disk = process.getuid?.() === 0 ? mountSmallDisk(8 * 1024 * 1024) : null;
    const directory = disk?.path ?? join(scratch, 'read-only');
    try {
      if (disk === null) mkdirSync(directory, { mode: 0o555 });
      else disk.makeReadOnly();
      const refusal = await refused(join(directory, 'data'));
      expect(refusal.code).toBe(6);
      expect(words(refusal)).toContain(directory);
    } finally {
      disk?.remove();
    }
  });
});
