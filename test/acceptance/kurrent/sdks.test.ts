// Our scenarios with each published SDK, on one member and on three, with and without TLS.
import { spawn } from 'node:child_process';
import { readFileSync, writeFileSync } from 'node:fs';
import { join } from 'node:path';
import { afterAll, beforeAll, describe, expect, it } from 'vitest';
import { clientAddress } from '../../../operator/resources/names.ts';
import { defined } from '../../../src/lib/assert.ts';
import { eventually } from '../../support/eventually.ts';
import { clusterCertificates } from '../../support/processes/cluster-certificates.ts';
import { freePorts } from '../../support/processes/free-ports.ts';
import { runGraveyar } from '../../support/processes/server-process.ts';
import type { ServerProcess } from '../../support/processes/server-process.ts';
import { RawClient } from '../../support/grpc/grpc-service.ts';
import { serviceOfTest } from '../../support/grpc/service-of-test.ts';
import { temporaryDirectory } from '../../support/temporary-directory.ts';
import { documented } from './documented.ts';
import { killAll, leaderPort, startMembers } from './members.ts';
import { BUILD_MILLIS, PROGRAMS, run, SDKS } from './sdk-programs.ts';
import type { CommandOf } from './sdk-programs.ts';

const sdks = SDKS.filter(({ name }) => new RegExp(process.env['SDKS'] ?? '').test(name));
const commands = new Map<string, CommandOf>();
const directory = await temporaryDirectory();
const file = (name: string): string => join(directory.path, name);
const TLS = { certificate: file('tls.crt'), key: file('tls.key'), authority: file('ca.crt') };

/** The names that the operator gives to a Service and to members. The certificate has them. */
const SERVICE = 'store-r.shop.svc';
const podHost = (at: number): string => clientAddress('store', 'shop', `store-${at}`).replace(/:\d+$/, '');
/** Runs a command for which these names resolve. */
const AS_IN_POD = ['unshare', '-rm', 'sh', '-c', 'mount --bind "$0" /etc/hosts && exec "$@"', file('hosts')];

beforeAll(async () => {
  for (const [name, text] of Object.entries(clusterCertificates.server)) writeFileSync(file(name), text);
  writeFileSync(file('hosts'), `127.0.0.1 localhost ${SERVICE} ${[0, 1, 2].map(podHost).join(' ')}\n`);
  for (const sdk of sdks) commands.set(sdk.name, await sdk.build());
}, BUILD_MILLIS);
afterAll(directory.remove);

/** Starts a program. `reached` resolves when it waits for input or has exited, or after 90 s. */
function start([command = '', ...args]: readonly string[]) {
  const child = spawn(command, args);
  const output = { stdout: '', stderr: '' };
  for (const name of ['stdout', 'stderr'] as const)
    child[name].on('data', (text: Buffer) => (output[name] += text.toString()));
  child.stdin.on('error', () => undefined);
  const isIdle = (): boolean =>
    child.exitCode !== null || (!child.stdin.writableEnded && output.stdout.includes('waiting'));
  // The caller's assertion shows the output.
  return { child, output, reached: () => eventually('the program', isIdle, 90_000).catch(() => undefined) };
}

it.each(sdks)('$name has the documented version', ({ name, manifest }) => {
  const [, version = 'none'] = documented(name)[0] ?? [];
  expect(readFileSync(join(PROGRAMS, manifest), 'utf8')).toContain(version);
});

describe.each([
  { title: 'one member', count: 1, tls: null },
  { title: 'one member with TLS', count: 1, tls: TLS },
  { title: 'three members', count: 3, tls: null },
  { title: 'three members with TLS and the names of Kubernetes', count: 3, tls: TLS },
])('$title', ({ count, tls }) => {
  const isInPods = count > 1 && tls !== null;
  const running = new Map<string, ReturnType<typeof start>>();
  let servers: ServerProcess[] = [];
  let ports: number[];
  let follower: number;
  const urlOf = (scheme: string, hosts: string): string =>
    tls === null
      ? `${scheme}://${hosts}?tls=false`
      : `${scheme}://admin:changeit@${hosts}?tls=true&tlsCaFile=${tls.authority}`;
  const discovering = (): string => urlOf('kurrentdb+discover', `${isInPods ? SERVICE : 'localhost'}:${follower}`);
  const listing = (scheme: string): string => urlOf(scheme, ports.map((port) => `localhost:${port}`).join(','));
  const commandOf = (name: string, program: Parameters<CommandOf>[0], url: string): string[] => [
    ...(isInPods ? AS_IN_POD : []),
    ...defined(commands.get(name), 'a program that was built')(program),
    ...[url, `${name}${program}`.replace(/\W/g, '')],
  ];

  beforeAll(async () => {
    ports = await freePorts(count);
    servers = await startMembers(directory.path, ports, tls, isInPods ? podHost : undefined);
    const leader = await leaderPort(ports[0] ?? 0, tls);
    follower = ports.find((port) => port !== leader) ?? leader;
  }, 300_000);
  afterAll(async () => {
    for (const { child } of running.values()) child.kill('SIGKILL');
    await killAll(servers);
  });

  it.each(sdks)('$name gets started', async ({ name }) => {
    const url = (count === 1) === (tls === null) ? listing('kurrentdb') : discovering();
    expect(await run('.', commandOf(name, 'getting-started', url))).toBe('{"text":"hello"}\n');
  });

  if (!isInPods) {
    it('can be imported', async () => {
      const { stdout, stderr } = await runGraveyar(
        ['import', '--from', discovering().replace(':changeit@', '@'), '--address', (await serviceOfTest()).address],
        { env: { GRAVEYAR_SOURCE_PASSWORD: 'changeit' } },
      );
      expect(stdout, stderr).toContain(`imported ${sdks.length} events`);
    });
  }

  it.each(sdks)('$name passes the documented scenarios', async ({ name }) => {
    const command = commandOf(name, 'scenarios', isInPods ? discovering() : listing('esdb'));
    const program = start([...command, urlOf('kurrentdb', `localhost:${follower}`)]);
    running.set(name, program);
    await program.reached();
    const [, , scenarios = ''] = documented(name)[0] ?? [];
    expect(program.output.stdout.trim().split('\n'), program.output.stderr).toEqual([
      ...scenarios.split(', '),
      'waiting',
    ]);
  });

  it(count > 1 ? 'all go on when the leader is killed' : 'all go on after a pause', async () => {
    const leader = await leaderPort(follower, tls);
    if (count > 1) await killAll(servers.filter((_, at) => ports[at] === leader));
    for (const { child } of running.values()) child.stdin.end('\n');
    await Promise.all([...running.values()].map(({ reached }) => reached()));
    for (const [name, { child, output }] of running)
      expect.soft(child.exitCode, `${name}: ${output.stderr.slice(-1500)}`).toBe(0);
  });

  if (count > 1 && tls === null) {
    it('the leader resigns on request', async () => {
      const leader = await leaderPort(follower, tls);
      const raw = new RawClient(`localhost:${leader}`);
      expect(await raw.unary('event_store.client.operations.Operations/ResignNode', Buffer.of())).toHaveLength(0);
      raw.close();
      expect(await leaderPort(leader, tls)).not.toBe(leader);
    });
  }
});
