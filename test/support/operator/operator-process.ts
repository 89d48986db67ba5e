/**
 * The operator as a separate process, as in production, for tests that kill it.
 */
import { spawn } from 'node:child_process';
import type { ChildProcess } from 'node:child_process';
import { join } from 'node:path';
import { createInterface } from 'node:readline';
import type { LogLine } from '../processes/server-process.ts';
import { ROOT } from '../../tooling/source-tree.ts';

/** An operator process. */
export class OperatorProcess {
  readonly log: LogLine[] = [];
  /** The exit code; null when a signal ended the process. */
  readonly exited: Promise<number | null>;
  readonly #child: ChildProcess;

  /** `flags` are added to those that every test needs. `root`: that of a release. */
  constructor(kubeconfig: string, flags: readonly string[], root = ROOT) {
    const fixed = ['--kubeconfig', kubeconfig, '--metrics-port', '0', '--log-format', 'json'];
    const environment = Object.entries(process.env).filter(([name]) => !name.startsWith('OPERATOR_'));
    this.#child = spawn(process.execPath, [join(root, 'operator', 'main.ts'), ...fixed, ...flags], {
      env: Object.fromEntries(environment),
      stdio: ['ignore', 'ignore', 'pipe'],
    });
    this.exited = new Promise((resolve) => this.#child.once('exit', resolve));
    if (this.#child.stderr === null) throw new Error('the process has no standard error');
    createInterface(this.#child.stderr).on('line', (line) => {
      if (line.startsWith('{')) this.log.push(JSON.parse(line) as LogLine);
    });
  }

  /** Whether the process is running. */
  get isAlive(): boolean {
    return this.#child.exitCode === null && this.#child.signalCode === null;
  }

  /** Whether it has logged this message. */
  hasSaid(message: string): boolean {
    return this.log.some((line) => line.message === message);
  }

  /** Sends a request to the metrics port. */
  async get(path: string): Promise<{ readonly status: number; readonly text: string }> {
    const port = this.log.find(({ message }) => message === 'the operator is running')?.['metricsPort'];
    const response = await fetch(`http://127.0.0.1:${String(port)}${path}`);
    return { status: response.status, text: await response.text() };
  }

  /** Sends a signal, and resolves with the exit code. */
  end(signal: NodeJS.Signals): Promise<number | null> {
    this.#child.kill(signal);
    return this.exited;
  }
}
