/**
 * The server processes of one story, with authentication, webhooks and a continuous archive. Their
 * addresses outlast restarts and restores, so that clients keep their connections.
 */
import { cp, mkdir, readdir, rm, writeFile } from 'node:fs/promises';
import { join } from 'node:path';
import type * as Sdk from '../../../src/client/index.ts';
import { eventually } from '../../support/eventually.ts';
import { nth } from '../../support/nth.ts';
import { ClusterNode } from '../../support/processes/cluster-processes.ts';
import { freePorts } from '../../support/processes/free-ports.ts';
import { runCli } from '../../support/run-cli.ts';
import { SOUND_SITE } from './conditions/condition.ts';
import type { Condition, Site } from './conditions/condition.ts';

/** The server, the commands and the SDK of this checkout, or of a release. */
export interface Product {
  readonly root: string;
  readonly sdk: typeof Sdk;
}

export type CommandResult = Awaited<ReturnType<typeof runCli>>;

const PASSWORD = 'a-made-up-password';
/** Credentials are checked against the latest clock while members disagree. */
export const TOKEN_MILLIS = 365 * 86_400_000;
const FLAGS = [
  '--memory-limit=1GiB',
  '--segment-size=1MiB',
  '--grace-period=200ms',
  '--authentication',
  '--webhook-allow=localhost',
];

export class Servers {
  readonly nodes: readonly ClusterNode[];
  /** Has the data directories and the archive, and nothing else. */
  readonly disks: string;
  readonly archive: string;
  /** The client of the administrator. */
  readonly admin: Sdk.GraveyarClient;
  readonly site: Site;
  readonly #product: Product;
  readonly #directory: string;
  readonly #clients: Sdk.GraveyarClient[] = [];
  /** A token spares each call the hashing of the password. */
  #token = '';
  #membership: (name: string) => readonly string[];

  private constructor(product: Product, directory: string, ports: readonly number[], site: Site) {
    this.site = site;
    this.#product = product;
    this.#directory = directory;
    this.disks = join(directory, 'disks');
    this.archive = join(this.disks, 'archive');
    const files = [
      `--archive-to=${this.archive}`,
      `--admin-password-file=${join(directory, 'password')}`,
      `--webhook-key-file=${join(directory, 'key')}`,
    ];
    this.nodes = Array.from({ length: ports.length / 2 }, (_, at) => {
      const name = `node-${at + 1}`;
      const flags = (): string[] => [...FLAGS, ...files, ...site.flags(), ...this.#membership(name)];
      const own = [nth(ports, 2 * at), nth(ports, 2 * at + 1)] as const;
      const node = new ClusterNode(name, own, join(this.disks, name), flags, site.environment);
      node.hasPeers = site.newKeyspace === undefined;
      node.main = join(product.root, 'src', 'main.ts');
      return node;
    });
    const members = this.nodes.map(({ name, peerAddress }) => `${name}=${peerAddress}`).join();
    this.#membership = () => (this.nodes.length === 1 || site.newKeyspace ? [] : [`--initial-members=${members}`]);
    this.admin = this.client(() => ({ token: this.#token }));
  }

  /** Prepares `members` servers below `directory`. */
  static async prepare(product: Product, directory: string, members: number, condition?: Condition): Promise<Servers> {
    await mkdir(join(directory, 'disks'), { recursive: true });
    await writeFile(join(directory, 'password'), PASSWORD, { mode: 0o600 });
    await writeFile(join(directory, 'key'), 'ab'.repeat(32), { mode: 0o600 });
    const site = (await condition?.site(join(directory, 'disks'))) ?? SOUND_SITE;
    return new Servers(product, directory, await freePorts(2 * members), site);
  }

  /** Starts the empty store. */
  async start(): Promise<void> {
    await Promise.all(this.nodes.map((node) => node.start()));
    const first = this.client({ username: 'admin', password: PASSWORD });
    this.#token = (await first.access.createToken('admin', { validMillis: TOKEN_MILLIS })).secret;
  }

  /** Creates a client, which `stop` closes. */
  client(credentials: NonNullable<Sdk.ClientOptions['credentials']>): Sdk.GraveyarClient {
    const addresses = this.nodes.map(({ address }) => address);
    const client = new this.#product.sdk.GraveyarClient(addresses, { credentials, onWarning: () => undefined });
    this.#clients.push(client);
    return client;
  }

  /** Runs a command as the administrator. */
  attempt(...args: readonly string[]): Promise<CommandResult> {
    const environment = {
      GRAVEYAR_ADDRESS: this.nodes.map(({ address }) => address).join(),
      GRAVEYAR_TOKEN: this.#token,
    };
    return runCli(this.#product.root, args, environment);
  }

  /** Like {@link attempt}, but rejects if the command fails. */
  async run(...args: readonly string[]): Promise<CommandResult> {
    const result = await this.attempt(...args);
    if (result.code !== 0) throw new Error(`graveyar ${args.join(' ')} exits with ${result.code}: ${result.stderr}`);
    return result;
  }

  /** Replaces the store by its state before `position`, in the steps of the manual. */
  async restore(position: number): Promise<void> {
    await this.run('backup', 'create', '--to', this.archive);
    await Promise.all(this.nodes.map((node) => node.kill()));
    const keyspace = await this.site.newKeyspace?.();
    // A data directory may be a mount.
    for (const { dataDirectory } of keyspace === undefined ? this.nodes : [])
      for (const name of await readdir(dataDirectory)) await rm(join(dataDirectory, name), { recursive: true });
    const oldLineages = await readdir(this.archive);
    const first = nth(this.nodes, 0);
    const point = ['--to-position', String(position)];
    await this.run('backup', 'restore', '--from', this.archive, '--into', keyspace ?? first.dataDirectory, ...point);
    await Promise.all(oldLineages.map((name) => rm(join(this.archive, name), { recursive: true })));
    await (keyspace === undefined ? this.#regrow() : Promise.all(this.nodes.map((node) => node.start())));
  }

  /** Starts the restored member, and adds the others. */
  async #regrow(): Promise<void> {
    const first = nth(this.nodes, 0);
    const tokenOf = (name: string): string => join(this.#directory, `${name}.token`);
    this.#membership = (name) =>
      name === first.name ? [] : [`--join=${first.peerAddress}`, `--join-token-file=${tokenOf(name)}`];
    await first.start();
    await Promise.all(this.nodes.slice(1).map((node) => this.#join(node, tokenOf(node.name))));
    for (const { name } of this.nodes.slice(1)) await this.run('cluster', 'promote', name);
  }

  /** Kills the servers, and copies all files of the story and the present logs to `target`. */
  async keep(target: string): Promise<void> {
    for (const node of this.nodes) {
      const lines = (node.process?.log ?? []).map((line) => `${JSON.stringify(line)}\n`);
      await writeFile(join(this.#directory, `${node.name}.log`), lines.join(''));
      await node.kill();
    }
    await cp(this.#directory, target, { recursive: true });
  }

  async stop(): Promise<void> {
    for (const client of this.#clients) client.close();
    await Promise.all(this.nodes.map((node) => node.kill()));
    await this.site.close?.();
  }

  async #join(node: ClusterNode, tokenFile: string): Promise<void> {
    await writeFile(tokenFile, (await this.admin.cluster.invite()).token, { mode: 0o600 });
    await node.start();
    const isListed = async (): Promise<boolean> =>
      (await this.admin.cluster.members()).some(({ name }) => name === node.name);
    await eventually(`${node.name} to join`, isListed);
  }
}
