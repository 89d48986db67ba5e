/**
 * Runs one member of a local cluster: `graveyar serve` in a child process. Passes its log on line
 * by line.
 */
import { spawn } from 'node:child_process';
import { mkdirSync } from 'node:fs';
import { createInterface } from 'node:readline';
import { SERVING_MESSAGE } from '../../lib/serving-message.ts';

export interface MemberPlan {
  readonly name: string;
  /** The data directory. */
  readonly directory: string;
  readonly host: string;
  readonly port: number;
  readonly metricsPort: number;
  readonly peerPort: number;
  /** The value of `--initial-members`. */
  readonly initialMembers: string;
}

/** How a member's process exited. */
export interface MemberExit {
  /** Null: a signal ended the process, or it never started. */
  readonly code: number | null;
  readonly words: string;
}

/** Marks the log line of a member that serves clients: its message, after the coloured level. */
const SERVING = `\u001b[0m ${SERVING_MESSAGE} `;

export interface MemberProcess {
  readonly pid: number;
  /** Resolves when the member serves clients; never, if it exits before. */
  readonly serving: Promise<void>;
  readonly exited: Promise<MemberExit>;
  /** Sends SIGTERM and resolves when the process has exited. */
  stop(): Promise<void>;
}

/**
 * Starts a member. `onLine` receives its log lines. If this process exits first, for whatever
 * reason it can handle, the member gets SIGTERM.
 */
export function startMemberProcess(
  plan: MemberPlan,
  environment: Readonly<Record<string, string | undefined>>,
  onLine: (line: string) => void,
): MemberProcess {
  mkdirSync(plan.directory, { recursive: true });
  const flags = [
    ...['--name', plan.name, '--data-directory', plan.directory, '--host', plan.host, '--port', String(plan.port)],
    ...['--metrics-host', plan.host, '--metrics-port', String(plan.metricsPort)],
    ...['--peer-host', plan.host, '--peer-port', String(plan.peerPort), '--initial-members', plan.initialMembers],
    ...['--log-format', 'pretty'],
  ];
  const program = process.argv[1] ?? '';
  const child = spawn(process.execPath, [...process.execArgv, program, 'serve', ...flags], {
    env: withoutSettings(environment),
    stdio: ['ignore', 'ignore', 'pipe'],
    // Ctrl-C signals every process of the terminal's group. Members are in their own groups, so
    // that the command can stop them in order.
    detached: true,
  });
  const abandon = (): void => {
    child.kill('SIGTERM');
  };
  process.once('exit', abandon);
  const serving = new Promise<void>((resolve) => {
    createInterface({ input: child.stderr }).on('line', (line) => {
      onLine(line);
      if (line.includes(SERVING)) resolve();
    });
  });
  const exited = new Promise<MemberExit>((resolve) => {
    child.once('error', (error) => {
      resolve({ code: null, words: error.message });
    });
    child.once('close', (code, signal) => {
      process.removeListener('exit', abandon);
      resolve({ code, words: signal === null ? `exit code ${code ?? 0}` : `signal ${signal}` });
    });
  });
  return {
    pid: child.pid ?? 0,
    serving,
    exited,
    async stop() {
      child.kill('SIGTERM');
      await exited;
    },
  };
}

/** Removes `GRAVEYAR_` variables, which are meant for a single server. */
function withoutSettings(
  environment: Readonly<Record<string, string | undefined>>,
): Record<string, string | undefined> {
  return Object.fromEntries(Object.entries(environment).filter(([name]) => !isOurs(name)));
}

/** Returns the names of the variables that are set, and that members do not get. */
export function withheldVariables(environment: Readonly<Record<string, string | undefined>>): string[] {
  return Object.keys(environment).filter((name) => isOurs(name) && (environment[name] ?? '') !== '');
}

function isOurs(name: string): boolean {
  return name.startsWith('GRAVEYAR_');
}
