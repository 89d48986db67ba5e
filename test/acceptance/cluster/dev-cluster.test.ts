// `graveyar dev-cluster` starts a cluster, survives the loss of its leader, and stops on Ctrl-C.
import { spawn } from 'node:child_process';
import type { ChildProcessByStdio } from 'node:child_process';
import { connect, createServer } from 'node:net';
import type { Server } from 'node:net';
import type { Readable } from 'node:stream';
import { afterEach, describe, expect, it } from 'vitest';
import { GraveyarClient } from '../../../src/client/index.ts';
import { eventually } from '../../support/eventually.ts';
import { freePorts } from '../../support/processes/free-ports.ts';
import { cleanEnvironment, graveyarArguments } from '../../support/processes/server-process.ts';
import { temporaryDirectory } from '../../support/temporary-directory.ts';

const cleanups: (() => Promise<void> | void)[] = [];
afterEach(async () => {
  for (const clean of cleanups.splice(0).reverse()) await clean();
}, 60_000);

/** Returns the first of `count` consecutive free ports. */
async function portsInARow(count: number): Promise<number> {
  for (;;) {
    const [first = 0] = await freePorts(1);
    const others = await Promise.all(
      Array.from({ length: count }, (_, at) =>
        listenOn(first + 1 + at).then(
          () => true,
          () => false,
        ),
      ),
    );
    if (others.every((isFree) => isFree)) return first;
  }
}

async function listenOn(port: number): Promise<void> {
  const server = await hold(port);
  await new Promise((resolve) => server.close(resolve));
}

/** Occupies the port until the server is closed. */
function hold(port: number): Promise<Server> {
  return new Promise((resolve, reject) => {
    const server = createServer();
    server.once('error', reject);
    server.listen(port, '127.0.0.1', () => resolve(server));
  });
}

/** Rejects when nothing accepts connections at the address. */
function connects(address: string): Promise<void> {
  const [host, port] = address.split(':');
  return new Promise((resolve, reject) => {
    const socket = connect({ host, port: Number(port) }, () => {
      socket.destroy();
      resolve();
    });
    socket.once('error', reject);
  });
}

const NAMES = ['node-1', 'node-2', 'node-3'];

/** A running `graveyar dev-cluster`, with its output. */
interface DevCluster {
  readonly child: ChildProcessByStdio<null, Readable, Readable>;
  readonly port: number;
  readonly output: () => string;
  readonly exited: Promise<number | null>;
  readonly pidOf: (name: string) => number;
}

async function startDevCluster(port: number, variables: Record<string, string> = {}): Promise<DevCluster> {
  const directory = await temporaryDirectory();
  cleanups.push(() => directory.remove());
  const args = graveyarArguments('dev-cluster', '--directory', directory.path, '--port', String(port));
  const child = spawn(process.execPath, args, { env: cleanEnvironment(variables), stdio: ['ignore', 'pipe', 'pipe'] });
  let output = '';
  for (const stream of [child.stdout, child.stderr])
    stream.setEncoding('utf8').on('data', (text: string) => (output += text));
  const exited = new Promise<number | null>((resolve) => child.once('close', resolve));
  const pidOf = (name: string): number => Number(new RegExp(`${name} *\\| started, process (\\d+)`).exec(output)?.[1]);
  cleanups.push(async () => {
    for (const name of NAMES) {
      try {
        process.kill(pidOf(name), 'SIGKILL');
      } catch {
        // It has ended.
      }
    }
    child.kill('SIGKILL');
    await exited;
  });
  return { child, port, output: () => output, exited, pidOf };
}

async function addressesOf({ output }: DevCluster): Promise<string[]> {
  await eventually('the addresses', () => output().includes('export GRAVEYAR_ADDRESS='), 60_000);
  return /GRAVEYAR_ADDRESS=(\S+)/.exec(output())?.[1]?.split(',') ?? [];
}

function runs(pid: number): boolean {
  try {
    process.kill(pid, 0);
    return true;
  } catch {
    return false;
  }
}

function running({ pidOf }: DevCluster): string[] {
  return NAMES.filter((name) => runs(pidOf(name)));
}

describe('graveyar dev-cluster', { timeout: 240_000 }, () => {
  it('runs three members, survives the loss of the leader, and stops all members', async () => {
    const cluster = await startDevCluster(await portsInARow(23));
    const addresses = await addressesOf(cluster);
    expect(addresses).toEqual([0, 10, 20].map((offset) => `127.0.0.1:${cluster.port + offset}`));
    // Every printed address accepts connections.
    await Promise.all(addresses.map((address) => connects(address)));
    const client = new GraveyarClient(addresses, { deadlineMillis: 120_000 });
    cleanups.push(() => {
      client.close();
    });
    await client.append('s', [{ type: 'a' }]);
    const leader = (await client.cluster.members()).find(({ role }) => role === 'leader')?.name ?? '';
    process.kill(cluster.pidOf(leader), 'SIGKILL');
    expect(await client.append('s', [{ type: 'b' }])).toMatchObject({ lastRevision: 1 });
    await eventually('the report of its end', () => cluster.output().includes(`${leader} | ended: `), 30_000);
    expect((await client.readStream('s').toArray()).map(({ type }) => type)).toEqual(['a', 'b']);
    cluster.child.kill('SIGINT');
    expect(await cluster.exited, cluster.output()).toBe(0);
    expect(running(cluster)).toEqual([]);
  });

  it('stops its members when its terminal is closed', async () => {
    const cluster = await startDevCluster(await portsInARow(23));
    await addressesOf(cluster);
    // A closing terminal sends the signal twice, and no longer reads the output.
    cluster.child.stdout.destroy();
    cluster.child.stderr.destroy();
    cluster.child.kill('SIGHUP');
    cluster.child.kill('SIGHUP');
    expect(await cluster.exited, cluster.output()).toBe(0);
    // The last output of the members has no reader, which may end the command before them.
    await eventually('the end of the members', () => running(cluster).length === 0, 60_000);
  });

  it('leaves no members behind when it is interrupted twice', async () => {
    const cluster = await startDevCluster(await portsInARow(23));
    await addressesOf(cluster);
    cluster.child.kill('SIGINT');
    cluster.child.kill('SIGTERM');
    await cluster.exited;
    await eventually('the end of the members', () => running(cluster).length === 0, 60_000);
  });

  it('leaves no members behind when its reader goes away', async () => {
    const cluster = await startDevCluster(await portsInARow(23));
    await addressesOf(cluster);
    cluster.child.stdout.destroy();
    // The report of its end has no reader, so writing it ends the command.
    process.kill(cluster.pidOf('node-2'), 'SIGKILL');
    await cluster.exited;
    await eventually('the end of the others', () => running(cluster).length === 0, 60_000);
  });

  it('exits with the code of the first failed member when none is left, and prints no addresses', async () => {
    const port = await portsInARow(23);
    const holders = await Promise.all([0, 10, 20].map((offset) => hold(port + offset)));
    cleanups.push(() => {
      for (const holder of holders) holder.close();
    });
    const cluster = await startDevCluster(port);
    expect(await cluster.exited, cluster.output()).toBe(7);
    expect(cluster.output()).toContain('graveyar: all members have exited; the first failure: exit code 7\n');
    expect(cluster.output()).not.toContain('GRAVEYAR_ADDRESS');
  });

  it('names the variables that its members ignore, without their values', async () => {
    const variables = { GRAVEYAR_AUTHENTICATION: 'true', GRAVEYAR_ADMIN_PASSWORD: 'top-secret', GRAVEYAR_AUDIT: '' };
    const { output, child, exited } = await startDevCluster(await portsInARow(23), variables);
    await eventually('the start of the members', () => output().includes('node-3 | started'), 60_000);
    child.kill('SIGTERM');
    await exited;
    expect(output()).toMatch(/^note: the members ignore .*GRAVEYAR_AUTHENTICATION, GRAVEYAR_ADMIN_PASSWORD;/m);
    expect(output()).not.toMatch(/top-secret|GRAVEYAR_AUDIT/);
  });

  it('prints only the addresses of members that serve', async () => {
    const port = await portsInARow(23);
    const holder = await hold(port);
    cleanups.push(() => {
      holder.close();
    });
    const cluster = await startDevCluster(port);
    expect(await addressesOf(cluster)).toEqual([10, 20].map((offset) => `127.0.0.1:${port + offset}`));
    expect(cluster.output()).toContain('node-1 | ended: exit code 7\n');
    cluster.child.kill('SIGTERM');
    expect(await cluster.exited, cluster.output()).toBe(0);
  });
});
