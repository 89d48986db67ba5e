// Follows docs/operating/sites.md on real processes. The commands come from the page itself.
import { readFileSync, rmSync, writeFileSync } from 'node:fs';
import { expect, it, onTestFinished } from 'vitest';
import { GraveyarClient } from '../../../src/client/index.ts';
import { defined } from '../../../src/lib/assert.ts';
import { codeBlocks } from '../docs/markdown.ts';
import { nth } from '../../support/nth.ts';
import { freePorts } from '../../support/processes/free-ports.ts';
import { runInProcess } from '../../support/processes/in-process.ts';
import { startServerProcess } from '../../support/processes/server-process.ts';
import type { ServerProcess } from '../../support/processes/server-process.ts';
import { temporaryDirectory } from '../../support/temporary-directory.ts';
import { ROOT } from '../../tooling/source-tree.ts';

const SECTIONS = readFileSync(`${ROOT}/docs/operating/sites.md`, 'utf8').split(/^#+ /m);
const HOSTS = ['10.1.0.1', '10.1.0.2', '10.1.0.3', '10.2.0.1', '10.3.0.1'];
const VOTERS = ['a', 'b', 'c'];

function commandsUnder(heading: string, block = 0): string[] {
  const section = SECTIONS.find((text) => text.startsWith(`${heading}\n`)) ?? '';
  return nth(codeBlocks(section), block)
    .text.replace(/\\\n */g, '')
    .trim()
    .split('\n');
}

/** The machines of the page. Each has three ports on loopback in place of 4000 to 4002. */
class Machines {
  readonly #ports: readonly number[];
  readonly #environment: Record<string, string> = {};
  readonly #servers = new Map<string, { process: ServerProcess; command: string }>();

  constructor(ports: readonly number[]) {
    this.#ports = ports;
  }

  static async create(): Promise<Machines> {
    const { path, remove } = await temporaryDirectory();
    const machines = new Machines(await freePorts(3 * HOSTS.length));
    process.chdir(path);
    onTestFinished(async () => {
      await machines.kill(...machines.#servers.keys());
      process.chdir(ROOT);
      await remove();
    });
    return machines;
  }

  /** Runs the commands, which must succeed. Consecutive servers start together. */
  async type(...commands: string[]): Promise<void> {
    const starting: Promise<void>[] = [];
    for (const command of commands) {
      if (command.startsWith('graveyar serve')) starting.push(this.#serve(command));
      else await Promise.all(starting).then(() => this.#run(command));
    }
    await Promise.all(starting);
  }

  async kill(...names: string[]): Promise<void> {
    for (const name of names) this.server(name).kill('SIGKILL');
    await Promise.all(names.map((name) => this.server(name).exited));
  }

  restart(...names: string[]): Promise<void> {
    return this.type(...names.map((name) => defined(this.#servers.get(name), name).command));
  }

  server(name: string): ServerProcess {
    return defined(this.#servers.get(name), name).process;
  }

  client(...names: string[]): GraveyarClient {
    const read = (file: string): Buffer => readFileSync(`certs/admin/${file}`);
    const tls = { ca: read('ca.crt'), cert: read('tls.crt'), key: read('tls.key') };
    const addresses = names.map((name) => this.server(name).address);
    return new GraveyarClient(addresses, { tls, deadlineMillis: 60_000 });
  }

  /** The value of a series, or NaN if the server lacks it. */
  async metric(name: string, series: string): Promise<number> {
    const text = await (await fetch(`${this.server(name).metricsUrl}/metrics`)).text();
    return parseFloat(text.split(`\n${series} `)[1] ?? '');
  }

  #port(host: string, offset: number): number {
    return nth(this.#ports, 3 * HOSTS.indexOf(host) + offset);
  }

  #words(command: string): string[] {
    return command
      .replace(/([\d.]+):400(\d)/g, (_, host: string, last: string) => `${host}:${this.#port(host, Number(last))}`)
      .replace(/\b10\.\d\.0\.\d/g, '127.0.0.1')
      .split(' ');
  }

  async #run(line: string): Promise<void> {
    const [command = '', file] = line.split(' > ');
    const [program, ...words] = this.#words(command);
    if (program === 'export') {
      Object.assign(this.#environment, Object.fromEntries(words.map((word) => word.split(/=(.*)/))));
      return;
    }
    const { code, stdout, stderr } = await runInProcess(words, [], this.#environment);
    expect(code, `${line}\n${stderr}`).toBe(0);
    if (file !== undefined) writeFileSync(file, stdout);
  }

  async #serve(command: string): Promise<void> {
    const host = /--host (\S+)/.exec(command)?.[1] ?? '';
    const peerPort = / --(join|initial-members|peer-port) /.test(command) ? ` --peer-port ${this.#port(host, 2)}` : '';
    const ports = ` --port ${this.#port(host, 0)} --metrics-port ${this.#port(host, 1)}${peerPort}`;
    const flags = this.#words(command.replace(' --peer-port 4002', '') + ports).slice(2);
    const process = await startServerProcess({ dataDirectory: '', flags });
    this.#servers.set(nth(flags, flags.indexOf('--name') + 1), { process, command });
  }
}

const typesAt = (client: GraveyarClient, consistency: 'local' | 'linearizable' = 'linearizable'): Promise<string[]> =>
  Array.fromAsync(client.readStream('orders', { consistency }), ({ type }) => type);

async function leaderOf(client: GraveyarClient): Promise<string> {
  return (await client.cluster.members()).find(({ role }) => role === 'leader')?.name ?? '';
}

it('three sites lose no event with the site of the leader, which leads again when it returns', async () => {
  const machines = await Machines.create();
  await machines.type(...commandsUnder('Three sites'));
  using client = machines.client(...VOTERS);
  await expect.poll(() => leaderOf(client)).toBe('a');
  await client.append('orders', [{ type: 'before' }]);
  await machines.kill('a');
  await client.append('orders', [{ type: 'meanwhile' }]);
  await machines.restart('a');
  await expect.poll(() => leaderOf(client)).toBe('a');
  expect(await typesAt(client)).toEqual(['before', 'meanwhile']);
});

/** Starts the main site and the standby, which then both have the event `copied`. */
async function startWithStandby(machines: Machines): Promise<void> {
  const members = VOTERS.map((name, at) => `${name}=${nth(HOSTS, at)}`);
  const initial = `--initial-members ${members.map((member) => `${member}:4002`).join(',')}`;
  const serve = (name: string, at: number): string =>
    `graveyar serve --name ${name} --host ${nth(HOSTS, at)} --tls-directory certs/${name} --data-directory ${name} ${initial}`;
  await machines.type(`graveyar certs create --member ${members.join(' --member ')}`, ...VOTERS.map(serve));
  using client = machines.client(...VOTERS);
  await client.append('orders', [{ type: 'copied' }]);
  await machines.type(...commandsUnder('A standby site'));
  await standbyCatchesUp(machines, client);
}

async function untilHealthy(client: GraveyarClient, name: string): Promise<void> {
  const learner: unknown = expect.objectContaining({ name, role: 'learner', healthy: true });
  await expect.poll(() => client.cluster.members()).toContainEqual(learner);
}

async function standbyCatchesUp(machines: Machines, main: GraveyarClient): Promise<void> {
  await untilHealthy(main, 's');
  await expect.poll(() => entriesBehind(machines, main)).toBe(0);
  await expect.poll(() => machines.metric('s', 'graveyar_store_lag_seconds')).toBeLessThan(3);
  using client = machines.client('s');
  await expect.poll(() => typesAt(client, 'local')).toEqual(await typesAt(main));
}

async function entriesBehind(machines: Machines, main: GraveyarClient): Promise<number> {
  return machines.metric(await leaderOf(main), 'graveyar_member_lag_entries{member="s"}');
}

/** The main site acknowledges the event `lost` without the standby, and then fails. */
async function loseMainSite(machines: Machines): Promise<void> {
  using client = machines.client(...VOTERS);
  await machines.kill('s');
  await client.append('orders', [{ type: 'lost' }]);
  // A leader that was elected meanwhile has no value for the standby.
  await expect.poll(() => entriesBehind(machines, client)).not.toBe(0);
  await machines.kill(...VOTERS);
  await machines.restart('s');
  await expect.poll(() => machines.metric('s', 'graveyar_store_lag_seconds')).toBeGreaterThan(3);
  await expect.poll(() => machines.metric('s', 'graveyar_stuck{cause="leader"}')).toBe(1);
}

it('a standby is promoted, the lost events are saved, and the store goes back', async () => {
  const machines = await Machines.create();
  await startWithStandby(machines);
  await loseMainSite(machines);

  await machines.server('s').stop();
  await machines.type(...commandsUnder('Promote the standby'));
  using second = machines.client('s');
  await second.append('orders', [{ type: 'taken-over' }], { expectedVersion: 0 });

  // As the page warns, old voters that return accept appends. They must not affect the fork.
  await machines.restart('a', 'b');
  {
    using stray = machines.client('a', 'b');
    await stray.append('orders', [{ type: 'stray' }], { expectedVersion: 1 });
  }
  await machines.kill('a', 'b');
  await machines.type(...commandsUnder('Save the lost events'));
  expect(readFileSync('last.jsonl', 'utf8').match(/(?<="type":")\w+/g)).toEqual(['copied', 'lost', 'stray']);
  await machines.kill('old');

  for (const [at, name] of VOTERS.entries()) {
    const forMember = (line: string): string => line.replace(/\ba\b/g, name).replace('10.1.0.1', nth(HOSTS, at));
    await machines.type(...commandsUnder('Go back').map(forMember));
    await untilHealthy(second, name);
  }
  await machines.type(...commandsUnder('Go back', 1), ...commandsUnder('Go back', 2));
  await machines.kill('s');
  using main = machines.client(...VOTERS);
  await main.append('orders', [{ type: 'back' }]);
  expect(await typesAt(main)).toEqual(['copied', 'taken-over', 'back']);

  rmSync('s', { recursive: true });
  await machines.type(...commandsUnder('A standby site').filter((line) => !line.includes('certs create')));
  await standbyCatchesUp(machines, main);
}, 600_000);
