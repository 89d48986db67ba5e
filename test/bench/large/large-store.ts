/**
 * The large store in its directory, and the processes that work on it. Each process has its own
 * memory limit. Where that is a cgroup, it also limits the page cache that the process fills.
 */
import { spawn } from 'node:child_process';
import { once } from 'node:events';
import { existsSync, readFileSync, writeFileSync } from 'node:fs';
import { join } from 'node:path';
import { text } from 'node:stream/consumers';
import { GraveyarClient } from '../../../src/client/index.ts';
import { memoryGroup } from '../../stress/abuse/memory-group.ts';
import type { MemoryGroup } from '../../stress/abuse/memory-group.ts';
import { eventually } from '../../support/eventually.ts';
import { startServerProcess } from '../../support/processes/server-process.ts';
import type { ServerProcess } from '../../support/processes/server-process.ts';
import { Meter } from './meter.ts';

export interface LargeOptions {
  readonly directory: string;
  /** The program that is measured. */
  readonly main: string;
  readonly memoryMiB: number;
  /** The first of four ports. The store remembers its addresses, so each run must have the same. */
  readonly port: number;
}

const DEADLINE_MILLIS = 300_000;

/** Call `end` at last. */
export class LargeStore {
  readonly meter = new Meter();
  readonly options: LargeOptions;
  /** How much of the workload the store has. */
  readonly filled = { appends: 0, events: 0 };
  readonly #releases: (() => unknown)[] = [];
  #open: { server: ServerProcess; client: GraveyarClient } | null = null;

  constructor(options: LargeOptions) {
    this.options = options;
    const path = this.path('filled.json');
    if (existsSync(path)) Object.assign(this.filled, JSON.parse(readFileSync(path, 'utf8')));
  }

  get server(): ServerProcess {
    if (this.#open === null) throw new Error('the store is closed');
    return this.#open.server;
  }

  get client(): GraveyarClient {
    if (this.#open === null) throw new Error('the store is closed');
    return this.#open.client;
  }

  path(name: string): string {
    return join(this.options.directory, name);
  }

  saveFilled(): void {
    writeFileSync(this.path('filled.json'), JSON.stringify(this.filled));
  }

  /** Starts the server unless it runs, and waits until it is ready. */
  async open(): Promise<void> {
    if (this.#open !== null) return;
    const server = await this.serve('server', this.options.port);
    this.#open = { server, client: new GraveyarClient(server.address, { deadlineMillis: DEADLINE_MILLIS }) };
    await eventually('readiness', async () => (await fetch(`${server.metricsUrl}/readyz`)).ok, DEADLINE_MILLIS);
  }

  async close(signal: NodeJS.Signals = 'SIGTERM'): Promise<void> {
    this.#open?.client.close();
    this.#open?.server.kill(signal);
    await this.#open?.server.exited;
    this.#open = null;
  }

  /** Starts a server whose data directory and log are named after its role. It takes two ports. */
  async serve(role: string, port: number, flags: readonly string[] = []): Promise<ServerProcess> {
    const memory = ['--memory-limit', `${this.options.memoryMiB}MiB`];
    const server = await startServerProcess({
      dataDirectory: this.path(role),
      logFile: this.path(`${role}.log`),
      main: this.options.main,
      wrapper: this.#group().wrapper,
      flags: ['--host', '127.0.0.1', '--port', `${port}`, '--peer-port', `${port + 1}`, ...memory, ...flags],
    });
    this.meter.watch(role, server.pid, server.exited);
    return server;
  }

  /** Runs a program until it ends or `signal` aborts. Rejects if it fails. */
  async run(words: readonly string[], signal: AbortSignal): Promise<{ stdout: string; stderr: string }> {
    const [program = '', ...args] = [...this.#group().wrapper, ...words];
    const child = spawn(program, args, { cwd: this.options.directory, stdio: ['ignore', 'pipe', 'pipe'] });
    const exited = once(child, 'close');
    signal.addEventListener('abort', () => child.kill('SIGKILL'));
    this.meter.watch('command', child.pid ?? 0, exited);
    const [stdout, stderr] = await Promise.all([text(child.stdout), text(child.stderr), exited]);
    if (child.exitCode !== 0 && !signal.aborted) {
      throw new Error(`${words.join(' ')} ended with ${child.exitCode ?? child.signalCode}: ${stderr}`);
    }
    return { stdout, stderr };
  }

  async end(): Promise<void> {
    await this.close();
    for (const release of this.#releases) release();
  }

  #group(): MemoryGroup {
    return memoryGroup({ defer: (release) => this.#releases.push(release) }, this.options.memoryMiB);
  }
}
