/**
 * Runs the compared programs as child processes on loopback. Writes their output to a file.
 */
import { spawn } from 'node:child_process';
import type { ChildProcess, SpawnOptions } from 'node:child_process';
import { openSync } from 'node:fs';
import { connect } from 'node:net';

const START_MILLIS = 30_000;

/** A system that is ready for calls. */
export interface RunningPeer {
  /** Where the leader serves clients, as `host:port`. */
  readonly address: string;
  readonly version: string;
  readonly end: () => Promise<void>;
}

/** A running program. */
export class PeerProcess {
  readonly #child: ChildProcess;
  readonly #exited: Promise<void>;

  constructor(program: string, args: readonly string[], log: string, options: SpawnOptions = {}) {
    const file = openSync(log, 'a');
    this.#child = spawn(program, args, {
      ...options,
      stdio: ['ignore', file, file],
      env: { ...process.env, ETCD_UNSUPPORTED_ARCH: '', ...options.env },
    });
    this.#exited = new Promise((resolve) => {
      this.#child.once('close', () => resolve());
      this.#child.once('error', () => resolve());
    });
  }

  /** Waits for `ready`. Ends the process if that rejects. */
  async until(ready: Promise<unknown>): Promise<void> {
    await ready.catch(async (error: unknown) => {
      await this.end();
      throw error;
    });
  }

  /** Kills the process and waits until it has ended. */
  async end(signal: NodeJS.Signals = 'SIGKILL'): Promise<void> {
    this.#child.kill(signal);
    await this.#exited;
  }
}

/** Resolves when something listens on the port. */
export async function listening(port: number): Promise<void> {
  const deadline = performance.now() + START_MILLIS;
  while (!(await answers(port))) {
    if (performance.now() > deadline) throw new Error(`nothing listens on port ${port}`);
    await new Promise((resolve) => setTimeout(resolve, 50));
  }
}

function answers(port: number): Promise<boolean> {
  return new Promise((resolve) => {
    const socket = connect({ host: '127.0.0.1', port });
    socket.once('connect', () => {
      socket.destroy();
      resolve(true);
    });
    socket.once('error', () => resolve(false));
  });
}
