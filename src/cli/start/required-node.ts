/**
 * Runs the command on the Node that it needs, when an older one has started it.
 *
 * Node 20.19 also loads this file, so the file must import nothing that needs a newer Node.
 */
import { spawn } from 'node:child_process';
import { homedir } from 'node:os';
import { join } from 'node:path';
import { EXIT } from '../../exit/exit-code.ts';
import { systemClock } from '../../lib/clock.ts';
import { downloadNode } from './download-node.ts';

const MAJOR = 24;
const MINOR = 12;
const REQUIRED = `${MAJOR}.${MINOR}`;

/**
 * Holds the id of the process that waits for this one. It is not a setting, so its name begins with
 * an underscore.
 */
const PARENT_VARIABLE = '_GRAVEYAR_PARENT';
const PARENT_POLL_MILLIS = 100;
const FORWARDED_SIGNALS = ['SIGINT', 'SIGTERM', 'SIGHUP', 'SIGQUIT'] as const;

/** Returns whether the command runs on this version of Node, such as `24.12.0`. */
export function isRecentNode(version: string): boolean {
  const [major = 0, minor = 0] = version.split('.').map(Number);
  return major > MAJOR || (major === MAJOR && minor >= MINOR);
}

/**
 * Resolves at once on a recent Node. Otherwise it never does: the command runs on a downloaded
 * Node, and this process ends as the command ends.
 */
export async function ensureRecentNode(): Promise<void> {
  if (isRecentNode(process.versions.node)) {
    const parent = Number(process.env[PARENT_VARIABLE]);
    if (parent > 0) dieWith(parent);
    return;
  }
  try {
    const cache = process.env['XDG_CACHE_HOME'] ?? '';
    const directory = join(cache === '' ? join(homedir(), '.cache') : cache, 'graveyar-db');
    const node = downloadNode(`^${REQUIRED}.0`, directory, (path) => {
      process.stderr.write(
        `graveyar: Node ${process.versions.node} is too old; downloading Node ${MAJOR} to ${path}\n`,
      );
    });
    const args = [...process.execArgv, ...process.argv.slice(1)];
    process.execve?.(node, [node, ...args], process.env);
    await runAsChild(node, args);
  } catch (error) {
    process.stderr.write(
      `graveyar: needs Node ${REQUIRED} or later, and this is Node ${process.versions.node}. Install a newer Node, ` +
        `or fix the download: ${error instanceof Error ? error.message : String(error)}\n`,
    );
    process.exit(EXIT.failed);
  }
}

/**
 * Runs the command in a child process, on a Node without `process.execve` (before 22.15). Rejects
 * if the child cannot start.
 */
function runAsChild(node: string, args: readonly string[]): Promise<never> {
  // The child is detached. Otherwise Ctrl-C would reach the child twice, and a second signal skips
  // the shutdown.
  const env = { ...process.env, [PARENT_VARIABLE]: String(process.pid) };
  const child = spawn(node, args, { stdio: 'inherit', detached: true, env });
  for (const signal of FORWARDED_SIGNALS) process.on(signal, () => child.kill(signal));
  child.on('exit', (code, signal) => {
    if (signal !== null) process.removeAllListeners(signal).kill(process.pid, signal);
    process.exit(code ?? EXIT.failed);
  });
  return new Promise((_, reject) => child.on('error', reject));
}

/** SIGKILL cannot be forwarded, and an orphaned server would keep its ports and its lock. */
function dieWith(parent: number): void {
  try {
    process.kill(parent, 0);
  } catch {
    process.kill(process.pid, 'SIGKILL');
  }
  systemClock.setTimer(PARENT_POLL_MILLIS, () => dieWith(parent));
}
