/**
 * A server process with its data on a volatile disk. A member that has lost its power needs only a
 * restart, so it is a violation if it ever exits by itself or is quarantined.
 */
import { readdirSync, readFileSync } from 'node:fs';
import { join } from 'node:path';
import { GraveyarClient } from '../../../src/client/index.ts';
import { eventually } from '../../support/eventually.ts';
import type { VolatileDisk } from '../../support/power/volatile-disk.ts';
import { cleanEnvironment, spawnServer } from '../../support/processes/server-process.ts';
import type { Exit, LogLine, SpawnedServer } from '../../support/processes/server-process.ts';
import { owed, Violation } from './violation.ts';

export interface Ports {
  readonly client: number;
  readonly metrics: number;
  readonly peer: number;
}

/** A server that outlived a killed test would keep its disk in memory. */
const DIE_WITH_PARENT = ['setpriv', '--pdeathsig', 'KILL'];

/** A member, which is not started yet. */
export class Member {
  readonly name: string;
  readonly disk: VolatileDisk;
  readonly directory: string;
  readonly ports: Ports;
  /** The log of each start. */
  readonly logs: (readonly LogLine[])[] = [];
  #process: SpawnedServer | undefined;
  #exit: Exit | undefined;

  constructor(name: string, disk: VolatileDisk, ports: Ports) {
    this.name = name;
    this.disk = disk;
    this.directory = join(disk.path, 'data');
    this.ports = ports;
  }

  /** Starts the process, and does not wait for it. */
  start(flags: readonly string[] = [], environment: Readonly<Record<string, string>> = {}): void {
    const ports = ['--port', String(this.ports.client), '--metrics-port', String(this.ports.metrics)];
    const server = spawnServer({
      dataDirectory: this.directory,
      flags: ['--name', this.name, ...ports, '--disk-reserve', '8MiB', ...flags],
      wrapper: DIE_WITH_PARENT,
      spawn: { env: cleanEnvironment(environment) },
    });
    this.#process = server;
    this.#exit = undefined;
    this.logs.push(server.log);
    void server.exited.then((exit) => (this.#exit = exit));
  }

  /** Throws if the newest process has ended. */
  requireRunning(): void {
    if (this.#exit === undefined) return;
    const { code, signal } = this.#exit;
    throw new Violation(
      `${this.name} has exited with ${String(code ?? signal)}: ${JSON.stringify(this.logs.at(-1)?.at(-1))}`,
    );
  }

  async isReady(): Promise<boolean> {
    this.requireRunning();
    const url = `http://127.0.0.1:${this.ports.metrics}/readyz`;
    // There is no answer until the process listens.
    const answer = await fetch(url, { signal: AbortSignal.timeout(3000) })
      .then(async (response) => ({ ok: response.ok, text: await response.text() }))
      .catch(() => ({ ok: false, text: '' }));
    if (answer.text.includes('quarantined')) throw new Violation(`${this.name} says: ${answer.text.trim()}`);
    return answer.ok;
  }

  ready(): Promise<void> {
    return owed(`the readiness of ${this.name}`, () => this.isReady());
  }

  signal(signal: NodeJS.Signals): void {
    this.#process?.kill(signal);
  }

  /** Pauses the process, and waits until its threads have left their system calls. */
  async freeze(): Promise<void> {
    this.signal('SIGSTOP');
    const tasks = `/proc/${String(this.#process?.pid)}/task`;
    const isStopped = (task: string): boolean => /^State:\s+T/m.test(readFileSync(join(tasks, task, 'status'), 'utf8'));
    await eventually(`the pause of ${this.name}`, () => readdirSync(tasks).every(isStopped));
  }

  async ended(): Promise<void> {
    await this.#process?.exited;
  }
}

/** Returns a client that calls only these members. */
export function connect(members: readonly Member[], deadlineMillis = 60_000): GraveyarClient {
  const addresses = members.map(({ ports }) => `127.0.0.1:${ports.client}`);
  const options = { deadlineMillis, discover: false, longestBackoffMillis: 100, onWarning: () => undefined };
  return new GraveyarClient(addresses, options);
}
