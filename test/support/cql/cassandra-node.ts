/**
 * One process of an Apache Cassandra for tests. It can be killed, paused and started again, and
 * never outlives this process.
 */
import { execFile, spawn } from 'node:child_process';
import type { ChildProcess } from 'node:child_process';
import { closeSync, openSync } from 'node:fs';
import { readFile, rm, writeFile } from 'node:fs/promises';
import { hostname } from 'node:os';
import { join } from 'node:path';
import { promisify } from 'node:util';
import { parse, stringify } from 'yaml';
import { pause } from '../within.ts';
import { cassandraJars, cassandraJava, serverArguments, writeConfiguration } from './cassandra-files.ts';
import type { CassandraPorts } from './cassandra-files.ts';

const START_MILLIS = 600_000;
/** Tests are short and have few cores: the optimising compiler would cost more than it saves. */
const NO_OPTIMISING = '-XX:TieredStopAtLevel=1';
const SHORT_WAITS = [
  '-Dcassandra.schema_pull_interval_ms=3000',
  '-Dcassandra.superuser_setup_delay_ms=0',
  '-Dcassandra.auth_bcrypt_gensalt_log2_rounds=4',
];
/** Unlike `group`, this does not wake a thread every millisecond. */
const SYNC = { commitlog_sync: 'batch', commitlog_sync_group_window: undefined };

const running = new Set<ChildProcess>();
process.once('exit', () => {
  for (const child of running) child.kill('SIGKILL');
});

export class CassandraNode {
  readonly #java: string;
  readonly #directory: string;
  readonly #arguments: readonly string[];
  readonly #jmxPort: number;
  #child: ChildProcess | null = null;
  #exited: Promise<void> = Promise.resolve();
  #started: Promise<void> | null = null;

  private constructor(java: string, directory: string, args: readonly string[], jmxPort: number) {
    this.#java = java;
    this.#jmxPort = jmxPort;
    this.#directory = directory;
    this.#arguments = args;
  }

  /** Prepares the directory. `settings` replace those in `cassandra.yaml`. */
  static async create(
    directory: string,
    ports: CassandraPorts,
    settings: object,
    runsLong = false,
  ): Promise<CassandraNode> {
    await writeConfiguration(directory, ports);
    const file = join(directory, 'conf', 'cassandra.yaml');
    await writeFile(file, stringify({ ...(parse(await readFile(file, 'utf8')) as object), ...SYNC, ...settings }));
    // Java looks up the name of the machine, which may have no address.
    await writeFile(join(directory, 'hosts'), `127.0.0.1 localhost ${hostname()}\n`);
    const args = serverArguments(await cassandraJars(), directory, ports).filter((flag) => !flag.endsWith('GC'));
    const java = [...(runsLong ? [] : [NO_OPTIMISING]), '-XX:+UseSerialGC', '-Djdk.net.hosts.file=hosts'];
    return new CassandraNode(await cassandraJava(), directory, [...java, ...SHORT_WAITS, ...args], ports.jmx);
  }

  /** Starts the process unless it runs, and resolves when it serves clients. */
  start(): Promise<void> {
    return (this.#started ??= this.#start());
  }

  /** Kills the process with SIGKILL, and waits for its end. */
  async kill(): Promise<void> {
    this.#child?.kill('SIGKILL');
    await this.#exited;
  }

  /** Where it keeps the tables, in a folder for each keyspace. */
  get dataDirectory(): string {
    return join(this.#directory, 'data');
  }

  /** Runs Cassandra's `nodetool` on this node, and returns what it prints. */
  async nodetool(...args: string[]): Promise<string> {
    const java = [NO_OPTIMISING, '-Xmx128m', '-Djdk.net.hosts.file=hosts', '-cp', `${await cassandraJars()}/*`];
    // It needs the same access to Java's modules as the server.
    const access = this.#arguments.filter((flag) => flag.startsWith('--add-') || flag.endsWith('=ALL-UNNAMED'));
    const tool = ['org.apache.cassandra.tools.NodeTool', '-h', '127.0.0.1', '-p', String(this.#jmxPort), ...args];
    // It keeps its history in the home directory.
    const home = `-Duser.home=${this.#directory}`;
    return (await promisify(execFile)(this.#java, [...java, ...access, home, ...tool], { cwd: this.#directory }))
      .stdout;
  }

  pause(): void {
    this.#child?.kill('SIGSTOP');
  }

  resume(): void {
    this.#child?.kill('SIGCONT');
  }

  async #start(): Promise<void> {
    const [log, output] = [join(this.#directory, 'system.log'), join(this.#directory, 'output.log')];
    await rm(log, { force: true });
    const descriptor = openSync(output, 'w');
    const child = spawn(this.#java, this.#arguments, {
      cwd: this.#directory,
      stdio: ['ignore', descriptor, descriptor],
    });
    closeSync(descriptor);
    running.add(child);
    this.#child = child;
    let reason = '';
    child.on('error', (error) => (reason = error.message));
    this.#exited = new Promise((resolve) => {
      child.once('close', () => {
        running.delete(child);
        this.#started = null;
        resolve();
      });
    });
    const read = (file: string): Promise<string> => readFile(file, 'utf8').catch(() => '');
    for (const end = performance.now() + START_MILLIS; running.has(child) && performance.now() < end;) {
      if ((await read(log)).includes('Startup complete')) return;
      await pause(200);
    }
    await this.kill();
    const texts = await Promise.all([log, output].map(async (file) => (await read(file)).slice(-2000)));
    throw new Error(`Cassandra did not start: ${reason}\n${texts.join('\n')}`);
  }
}
