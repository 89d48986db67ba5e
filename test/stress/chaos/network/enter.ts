/**
 * Runs a program in a network whose links it can disturb: in network namespaces created for it,
 * else behind proxies, else on plain loopback, without links. The program starts itself again
 * (`--within`) inside that network.
 */
import { spawn } from 'node:child_process';
import { CLIENT_PORT, PEER_PORT } from '../store-under-test.ts';
import { LoopbackNetwork } from './loopback.ts';
import { clientPrefix, createNamespaces, NamespaceNetwork, namespacesAllowed, removeNamespaces } from './namespaces.ts';
import type { Network } from './network.ts';
import { ProxyNetwork } from './proxy.ts';

/** How the network is implemented. */
export type NetworkKind = 'namespaces' | 'proxy' | 'loopback';

export interface Entering {
  readonly kind: NetworkKind;
  readonly hosts: number;
  /** This program's file and arguments. */
  readonly command: readonly string[];
  /** The program is killed after this time. */
  readonly millis: number;
}

/**
 * Runs the program again with `--within` in a network of this kind, or behind a proxy where
 * namespaces are not allowed. Resolves with its exit code.
 */
export async function enterNetwork({ kind, hosts, command, millis }: Entering): Promise<number> {
  const again = [process.execPath, ...command, '--within'];
  if (kind !== 'namespaces') return run([...again, kind], millis);
  if (!(await namespacesAllowed())) return run([...again, process.platform === 'linux' ? 'proxy' : 'loopback'], millis);
  const spaces = { name: `gy${process.pid}`, hosts };
  try {
    await createNamespaces(spaces);
    return await run([...clientPrefix(spaces), ...again, spaces.name], millis);
  } finally {
    await removeNamespaces(spaces);
  }
}

/** Returns the network that `--within` names, and how to close it. */
export async function networkWithin(
  name: string,
  hosts: number,
): Promise<{ network: Network; kind: NetworkKind; close: () => void }> {
  const nothing = (): void => undefined;
  if (name === 'loopback') return { network: new LoopbackNetwork(hosts), kind: name, close: nothing };
  if (name !== 'proxy') return { network: new NamespaceNetwork({ name, hosts }), kind: 'namespaces', close: nothing };
  // Other tests use the nets below 127.200.
  const network = new ProxyNetwork(hosts, 200 + (process.pid % 55));
  await network.open([CLIENT_PORT, PEER_PORT]);
  return {
    network,
    kind: name,
    close: () => {
      network.close();
    },
  };
}

/**
 * Runs a command, and kills it after `millis`. Forwards signals, so that the command can clean up.
 */
function run([program = '', ...args]: readonly string[], millis: number): Promise<number> {
  const child = spawn(program, args, { stdio: 'inherit', timeout: millis, killSignal: 'SIGKILL' });
  for (const signal of ['SIGINT', 'SIGTERM'] as const) process.on(signal, () => child.kill('SIGTERM'));
  return new Promise((resolve, reject) => {
    child.once('error', reject);
    child.once('close', (code) => resolve(code ?? 1));
  });
}
