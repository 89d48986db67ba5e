// Listening on `::`: every port accepts IPv4 and IPv6, or IPv4 alone if the kernel has no IPv6.
// Also which port serves what.
import { networkInterfaces } from 'node:os';
import { join } from 'node:path';
import { afterEach, beforeEach, describe, expect, it, onTestFinished } from 'vitest';
import { EXIT } from '../../../src/runtime/exit/exit-code.ts';
import { GraveyarClient } from '../../../src/client/index.ts';
import { defined } from '../../../src/lib/assert.ts';
import { systemClock } from '../../../src/lib/clock.ts';
import { parseHostPort, printHostPort } from '../../../src/runtime/net/host-port.ts';
import { dialTcp } from '../../../src/runtime/net/dial.ts';
import { waitingNodes } from '../../support/processes/cluster-processes.ts';
import type { ClusterProcesses } from '../../support/processes/cluster-processes.ts';
import { runGraveyar, startServerProcess } from '../../support/processes/server-process.ts';
import type { ServerProcess } from '../../support/processes/server-process.ts';
import { temporaryDirectory } from '../../support/temporary-directory.ts';
import type { TemporaryDirectory } from '../../support/temporary-directory.ts';

const EVERYWHERE = [
  ...['--host', '--metrics-host', '--peer-host'].flatMap((flag) => [flag, '::']),
  ...['--advertise-peer', 'localhost:1', '--insecure'],
];
/** Makes Node's binding fail as on a kernel without IPv6. */
const PRELOADED = `process.binding('tcp_wrap').TCP.prototype.bind6 = () => process.binding('uv').UV_EAFNOSUPPORT`;
const WITHOUT_IPV6 = { NODE_OPTIONS: `--import=data:text/javascript,${encodeURIComponent(PRELOADED)}` };
const hasIpv6 = Object.values(networkInterfaces()).some((each) => each?.some(({ address }) => address === '::1'));

let directory: TemporaryDirectory;
let processes: ClusterProcesses | null = null;

beforeEach(async () => {
  directory = await temporaryDirectory();
});

afterEach(async () => {
  await processes?.stop();
  await directory.remove();
});

/** Starts a member that waits for a cluster, so that all its ports are open. */
async function start(environment: Readonly<Record<string, string>> = {}): Promise<ServerProcess> {
  processes = await waitingNodes(directory.path, 1, EVERYWHERE, environment);
  const node = defined(processes.nodes[0], 'a node');
  await node.start();
  return defined(node.process, 'a process');
}

/** Checks that each port accepts connections at this address. */
async function expectReached({ address, metricsUrl, log }: ServerProcess, host: string): Promise<void> {
  const at = (port: number): string => printHostPort({ host, port });
  const client = new GraveyarClient(at(parseHostPort(address)?.port ?? 0), { discover: false });
  expect(await client.cluster.status()).toMatchObject({ clusterId: null });
  client.close();
  expect((await fetch(`http://${at(Number(new URL(metricsUrl).port))}/livez`)).status).toBe(200);
  const peers = log.find(({ message }) => message === 'listening for members');
  (await dialTcp({ host, port: Number(peers?.['port']) }, { clock: systemClock })).destroy();
}

describe('a server that listens on ::', () => {
  it.skipIf(!hasIpv6)('accepts IPv4 and IPv6', async () => {
    const server = await start();
    await expectReached(server, '127.0.0.1');
    await expectReached(server, '::1');
  });

  it('accepts IPv4 if the kernel has no IPv6', async () => {
    const server = await start(WITHOUT_IPV6);
    expect(parseHostPort(server.address)?.host).toBe('0.0.0.0');
    await expectReached(server, '127.0.0.1');
  });
});

describe('a server that other machines can reach', () => {
  it('does not start without TLS and authentication, unless that is accepted', async () => {
    const flags = ['--host', '0.0.0.0', '--data-directory', join(directory.path, 'data')];
    const { code, stderr } = await runGraveyar(['serve', ...flags]);
    expect(code).toBe(EXIT.usage);
    expect(stderr).toMatch(/--host: other machines could reach this server at 0\.0\.0\.0, .* --insecure$/m);
  });

  it('says what it lacks: in its log, its metrics, its HTTP API and the status of the cluster', async () => {
    const { address, metricsUrl, log } = await start();
    const risks = ['no-client-tls', 'no-authentication', 'no-member-tls'];
    expect(log.find(({ level }) => level === 'warn')).toMatchObject({ risks });
    expect(JSON.stringify(log.filter(({ level }) => level === 'warn'))).toMatch(/metrics port.*--web loopback/);
    const metrics = await (await fetch(`http://127.0.0.1:${new URL(metricsUrl).port}/metrics`)).text();
    for (const risk of risks) expect(metrics).toContain(`graveyar_insecure{risk="${risk}"} 1`);
    const seen = await (await fetch(`http://127.0.0.1:${new URL(metricsUrl).port}/api/v1/cluster`)).json();
    expect(seen).toMatchObject({ state: { risks } });
    const local = `127.0.0.1:${parseHostPort(address)?.port ?? 0}`;
    const { stdout } = await runGraveyar(['cluster', 'status', '--address', local]);
    expect(stdout).toMatch(/^insecure no TLS for clients, no authentication of clients, no TLS between members$/m);
  });
});

describe('a server that listens on an IPv6 address', () => {
  it('explains the failure if the kernel has no IPv6', async () => {
    const flags = ['--host', '::1', '--metrics-port', '0', '--data-directory', join(directory.path, 'data')];
    const { code, stderr } = await runGraveyar(['serve', ...flags], { env: WITHOUT_IPV6 });
    expect(code).toBe(EXIT.address);
    expect(stderr).toContain('clients: [::1]:4000 needs IPv6, which is not available on this machine');
  });
});

it('--web-port takes the page and the API away from the metrics port, and both answer probes', async () => {
  const server = await startServerProcess({ dataDirectory: directory.path, flags: ['--web-port', '0'] });
  onTestFinished(() => server.kill('SIGKILL'));
  const statuses = (base: string): Promise<number[]> =>
    Promise.all(['', 'api/v1/me', 'metrics', 'livez'].map(async (path) => (await fetch(base + path)).status));
  expect(await statuses(`${server.metricsUrl}/`)).toEqual([404, 404, 200, 200]);
  expect(await statuses(String((await server.serving)['page']))).toEqual([200, 200, 404, 200]);
  expect(await server.stop()).toMatchObject({ code: 0 });
});
