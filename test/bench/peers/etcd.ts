/**
 * Starts three etcd nodes with default settings, which sync every write.
 */
import { execFile } from 'node:child_process';
import { existsSync } from 'node:fs';
import { join } from 'node:path';
import { promisify } from 'node:util';
import { LoopbackNetwork } from '../../stress/chaos/network/loopback.ts';
import { installPackages } from '../../tooling/kubernetes/debian-packages.ts';
import { freePorts } from '../../support/processes/free-ports.ts';
import { PeerProcess } from '../../support/processes/peer-process.ts';
import type { RunningPeer } from '../../support/processes/peer-process.ts';

const run = promisify(execFile);

interface EndpointStatus {
  readonly Endpoint: string;
  readonly Status: {
    readonly header: { readonly member_id: number };
    readonly leader: number;
    readonly version: string;
  };
}

const ELECTION_MILLIS = 50_000;

/** Installs Debian's etcd if it is missing. */
export function installEtcd(): void {
  installPackages('etcd', existsSync('/usr/bin/etcdctl') ? [] : ['etcd-server', 'etcd-client']);
}

/** Starts a cluster on three hosts, with its data in the directory. Rejects if etcd is missing. */
export async function startEtcd(directory: string, hosts = new LoopbackNetwork(3).hosts): Promise<RunningPeer> {
  await run('etcd', ['--version']);
  const ports = await freePorts(6);
  const nodes = hosts.map(({ address, prefix }, index) => ({
    prefix,
    name: `e${index}`,
    client: `http://${address}:${ports[index] ?? 0}`,
    peer: `http://${address}:${ports[index + 3] ?? 0}`,
  }));
  const initial = nodes.map(({ name, peer }) => `${name}=${peer}`).join(',');
  const processes = nodes.map(({ name, client, peer, prefix }) => {
    const identity = ['--name', name, '--data-dir', join(directory, name), '--initial-cluster', initial];
    const clients = ['--listen-client-urls', client, '--advertise-client-urls', client];
    const peers = ['--listen-peer-urls', peer, '--initial-advertise-peer-urls', peer];
    const [program, ...args] = [...prefix, 'etcd'];
    return new PeerProcess(
      program,
      [...args, ...identity, ...clients, ...peers, '--log-level', 'error'],
      join(directory, `${name}.log`),
    );
  });
  const end = async (): Promise<void> => {
    await Promise.all(processes.map((process) => process.end()));
  };
  try {
    return { ...(await leaderOf(nodes.map(({ client }) => client))), end };
  } catch (error) {
    await end();
    throw error;
  }
}

async function leaderOf(endpoints: readonly string[]): Promise<{ address: string; version: string }> {
  const deadline = performance.now() + ELECTION_MILLIS;
  for (;;) {
    const args = ['--endpoints', endpoints.join(','), 'endpoint', 'status', '-w', 'json'];
    const answer = await run('etcdctl', args, { env: { ...process.env, ETCDCTL_API: '3' } }).catch(() => ({
      stdout: '[]',
    }));
    for (const { Endpoint, Status } of JSON.parse(answer.stdout) as EndpointStatus[]) {
      if (Status.header.member_id !== Status.leader) continue;
      return { address: Endpoint.replace('http://', ''), version: `etcd ${Status.version}` };
    }
    if (performance.now() > deadline) throw new Error('etcd has no leader');
    await new Promise((resolve) => setTimeout(resolve, 200));
  }
}
