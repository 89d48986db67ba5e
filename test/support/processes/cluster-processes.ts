/**
 * A cluster of real server processes on loopback, for tests that kill and restart them.
 */
import { writeFile } from 'node:fs/promises';
import { join } from 'node:path';
import { GraveyarClient } from '../../../src/client/index.ts';
import type { ClientOptions, ClusterMember } from '../../../src/client/index.ts';
import { freePorts } from './free-ports.ts';
import { cleanEnvironment, MAIN, startServerProcess } from './server-process.ts';
import type { ServerProcess } from './server-process.ts';

/** One member: its addresses and its process while it runs. */
export class ClusterNode {
  readonly name: string;
  readonly address: string;
  readonly peerAddress: string;
  dataDirectory: string;
  /** The program of its next start. */
  main = MAIN;
  /** A server over a CQL database has no peer port. */
  hasPeers = true;
  process: ServerProcess | null = null;
  readonly #flags: () => readonly string[];
  readonly #environment: Readonly<Record<string, string>>;

  constructor(
    name: string,
    ports: readonly [number, number],
    dataDirectory: string,
    flags: () => readonly string[],
    environment: Readonly<Record<string, string>> = {},
    host = '127.0.0.1',
  ) {
    this.name = name;
    this.#environment = environment;
    this.address = `${host}:${ports[0]}`;
    this.peerAddress = `127.0.0.1:${ports[1]}`;
    this.dataDirectory = dataDirectory;
    this.#flags = flags;
  }

  /** Starts the process, and resolves when it serves. */
  async start(): Promise<void> {
    const port = (address: string): string => address.split(':')[1] ?? '';
    const peers = this.hasPeers ? ['--peer-port', port(this.peerAddress)] : [];
    const own = ['--name', this.name, '--port', port(this.address), ...peers];
    this.process = await startServerProcess({
      main: this.main,
      dataDirectory: this.dataDirectory,
      flags: [...own, ...this.#flags()],
      spawn: { env: cleanEnvironment(this.#environment, this.main) },
    });
  }

  async kill(): Promise<void> {
    this.process?.kill('SIGKILL');
    await this.process?.exited;
    this.process = null;
  }

  /** Sends SIGTERM. Throws unless the process exits with code 0. */
  async stop(): Promise<void> {
    const exit = await this.process?.stop();
    this.process = null;
    if (exit !== undefined && exit.code !== 0) throw new Error(`${this.name} ended with ${JSON.stringify(exit)}`);
  }
}

/** A cluster. Use {@link startCluster} to create and start one. */
export class ClusterProcesses {
  readonly nodes: ClusterNode[];
  readonly #directory: string;
  readonly #clients: GraveyarClient[] = [];
  /** Defaults for clients that are created from now on. */
  clientOptions: ClientOptions;

  /** `clientOptions`: see there. */
  constructor(directory: string, nodes: ClusterNode[], clientOptions: ClientOptions = {}) {
    this.clientOptions = clientOptions;
    this.#directory = directory;
    this.nodes = nodes;
  }

  /** Creates a client for all nodes, which `stop` closes. */
  client(options: ClientOptions = {}, nodes: readonly ClusterNode[] = this.nodes): GraveyarClient {
    const client = new GraveyarClient(
      nodes.map(({ address }) => address),
      { ...this.clientOptions, ...options },
    );
    this.#clients.push(client);
    return client;
  }

  /** Waits for a leader for which `condition` holds, and returns its node. */
  async leader(condition: (members: readonly ClusterMember[]) => boolean = () => true): Promise<ClusterNode> {
    const client = this.client();
    const end = performance.now() + 60_000;
    for (;;) {
      const members = await client.cluster.members().catch(() => []);
      const leader = members.find(({ role }) => role === 'leader');
      const node = this.nodes.find(({ address }) => address === leader?.clientAddress);
      if (node !== undefined && condition(members)) return node;
      if (performance.now() > end)
        throw new Error(`no leader within 60 s that meets the condition: ${JSON.stringify(members)}`);
      await new Promise((resolve) => setTimeout(resolve, 50));
    }
  }

  /** Creates a node that joins with an invitation. It is not started. */
  async joining(name: string): Promise<ClusterNode> {
    const addresses = this.nodes.map(({ peerAddress }) => peerAddress).join(',');
    const [ports] = await freePairs(1);
    const { token } = await this.client().cluster.invite();
    const tokenFile = join(this.#directory, `${name}.token`);
    await writeFile(tokenFile, `${token}\n`);
    const node = new ClusterNode(name, ports, join(this.#directory, name), () => [
      '--join',
      addresses,
      '--join-token-file',
      tokenFile,
    ]);
    this.nodes.push(node);
    return node;
  }

  async stop(): Promise<void> {
    for (const client of this.#clients) client.close();
    await Promise.all(this.nodes.map((node) => node.kill()));
  }
}

/** Options of a cluster. */
export interface ClusterOptions {
  /** Flags for every node, or for each by its name. */
  readonly flags?: readonly string[] | ((name: string) => readonly string[]);
  /** Environment variables for every node. */
  readonly environment?: Readonly<Record<string, string>>;
  /** The program, if it is not this checkout's: the `main` of a release. */
  readonly main?: string;
  /** A name of 127.0.0.1, which the members advertise to clients. */
  readonly host?: string;
  /** Options for every client. */
  readonly client?: ClientOptions;
}

/**
 * Starts a cluster of initial members with their data below `directory`. Resolves when it has a
 * leader.
 */
export async function startCluster(
  directory: string,
  count = 3,
  { flags = [], client = {}, environment = {}, main = MAIN, host }: ClusterOptions = {},
): Promise<ClusterProcesses> {
  const ports = await freePairs(count);
  const nodes: ClusterNode[] = ports.map((pair, at) => {
    const name = `node-${at + 1}`;
    const all = (): string[] => [
      ...['--initial-members', nodes.map((node) => `${node.name}=${node.peerAddress}`).join(',')],
      ...(host === undefined ? [] : ['--advertise-client', `${host}:${pair[0]}`]),
      ...(typeof flags === 'function' ? flags(name) : flags),
    ];
    return new ClusterNode(name, pair, join(directory, name), all, environment, host);
  });
  for (const node of nodes) node.main = main;
  return startAll(new ClusterProcesses(directory, nodes, client));
}

async function startAll(cluster: ClusterProcesses): Promise<ClusterProcesses> {
  try {
    await Promise.all(cluster.nodes.map((node) => node.start()));
    await cluster.leader();
    return cluster;
  } catch (error) {
    await cluster.stop();
    throw error;
  }
}

/**
 * Starts initial members with these names that run as if in the pods `<name>-0`, with these
 * credentials and this environment. Resolves when they have a leader.
 */
export async function membersInPods(
  directory: string,
  names: readonly string[],
  credentials: string,
  environment: Readonly<Record<string, string>>,
): Promise<ClusterProcesses> {
  const ports = await freePairs(names.length);
  const nodes: ClusterNode[] = names.map((name, at) => {
    const flags = (): string[] => [
      ...['--initial-members', nodes.map((node) => `${node.name}=${node.peerAddress}`).join(',')],
      ...['--kubernetes-pod', `${name}-0`, '--kubernetes-credentials', credentials],
    ];
    return new ClusterNode(name, ports[at] ?? [0, 0], join(directory, name), flags, environment);
  });
  return startAll(new ClusterProcesses(directory, nodes));
}

/**
 * Creates nodes that wait for a cluster (`--wait-for-cluster`), with optional flags and environment
 * variables. They are not started.
 */
export async function waitingNodes(
  directory: string,
  count: number,
  flags: readonly string[] = [],
  environment: Readonly<Record<string, string>> = {},
): Promise<ClusterProcesses> {
  const ports = await freePairs(count);
  const nodes = ports.map((pair, at) => {
    const name = `node-${at + 1}`;
    return new ClusterNode(name, pair, join(directory, name), () => ['--wait-for-cluster', ...flags], environment);
  });
  return new ClusterProcesses(directory, nodes);
}

/** Pairs of free ports: one for clients, one for peers. */
async function freePairs(count: number): Promise<[[number, number], ...[number, number][]]> {
  const ports = await freePorts(2 * count);
  const pairs = Array.from({ length: count }, (_, at): [number, number] => [
    ports[2 * at] ?? 0,
    ports[2 * at + 1] ?? 0,
  ]);
  return pairs as [[number, number], ...[number, number][]];
}
