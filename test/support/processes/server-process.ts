/**
 * A real server in a separate process, for tests that kill it. Tests read its log.
 */
import { spawn } from 'node:child_process';
import type { ChildProcess, SpawnOptions } from 'node:child_process';
import { createWriteStream } from 'node:fs';
import { createInterface } from 'node:readline';
import { join } from 'node:path';
import { printHostPort } from '../../../src/runtime/net/host-port.ts';
import { DIRECT_IMPORTS } from '../../tooling/compile-cache.ts';
import { ROOT } from '../../tooling/source-tree.ts';
import { WORKERS_ENVIRONMENT } from '../workers.ts';

export const MAIN = join(ROOT, 'src', 'main.ts');
/** Tests pass on their faster imports and a planted fault. Benchmarks pass on nothing. */
const NODE_FLAGS = process.execArgv.filter((flag) => flag === DIRECT_IMPORTS || flag.endsWith('/mutations/plant.ts'));
/** `npm run bench` sets this default for all servers. */
const MEMORY_LIMIT = process.env['TEST_MEMORY_LIMIT'];

/** One line of the server's log. */
export type LogLine = Readonly<Record<string, unknown>> & { readonly level: string; readonly message: string };

/** How a process ended. */
export interface Exit {
  readonly code: number | null;
  readonly signal: NodeJS.Signals | null;
}

/** A server that was started, and may not serve yet. */
export interface SpawnedServer {
  readonly pid: number;
  readonly log: readonly LogLine[];
  /** The line with which it reports its addresses. */
  readonly serving: Promise<LogLine>;
  readonly exited: Promise<Exit>;
  kill(signal: NodeJS.Signals): void;
  /** Sends SIGTERM, and resolves with the exit. */
  stop(): Promise<Exit>;
}

/** A server that serves. */
export interface ServerProcess extends SpawnedServer {
  readonly address: string;
  readonly metricsUrl: string;
}

export interface ServerProcessOptions {
  readonly dataDirectory: string;
  /** The program, if it is not this checkout's: the `main` of a release. */
  readonly main?: string;
  readonly flags?: readonly string[];
  readonly spawn?: SpawnOptions;
  /**
   * A command that receives the server's command line as arguments and executes it: `['nice', '-n',
   * '5']`.
   */
  readonly wrapper?: readonly string[];
  /** A file to which the log is also appended. */
  readonly logFile?: string;
}

/** Generous: on a busy machine, a start has taken more than a minute. */
const START_MILLIS = 150_000;

/** The arguments with which Node runs `graveyar` from source. */
export function graveyarArguments(...args: readonly string[]): string[] {
  return [MAIN, ...args];
}

/** The environment without variables that configure a server. `main`: the program that gets it. */
export function cleanEnvironment(extra: Readonly<Record<string, string>> = {}, main = MAIN): Record<string, string> {
  const inherited = Object.entries(process.env).filter(
    (entry): entry is [string, string] => entry[1] !== undefined && !entry[0].startsWith('GRAVEYAR_'),
  );
  // The first release refuses variables that it does not know.
  return { ...Object.fromEntries(inherited), ...(main === MAIN ? WORKERS_ENVIRONMENT : {}), ...extra };
}

/** Servers that run. None outlives this process, even if it is interrupted. */
const running = new Set<ChildProcess>();
process.once('exit', () => {
  for (const child of running) child.kill('SIGKILL');
});

/** Starts a server, on free ports unless the flags say otherwise. Does not wait until it serves. */
export function spawnServer(options: ServerProcessOptions): SpawnedServer {
  const { dataDirectory, main = MAIN, flags = [], wrapper = [], logFile } = options;
  const defaults = {
    '--data-directory': dataDirectory,
    '--port': '0',
    '--metrics-port': '0',
    '--log-format': 'json',
    ...(MEMORY_LIMIT === undefined ? {} : { '--memory-limit': MEMORY_LIMIT }),
  };
  // A repeated flag would put a warning into the log.
  const fixed = Object.entries(defaults).flatMap((pair) => (flags.includes(pair[0]) ? [] : pair));
  // An installed package or an earlier release must run as it was shipped.
  const nodeFlags = main === MAIN ? NODE_FLAGS : [];
  const [command = '', ...args] = [...wrapper, process.execPath, ...nodeFlags, main, 'serve', ...fixed, ...flags];
  const child = spawn(command, args, {
    env: cleanEnvironment({}, main),
    ...options.spawn,
    stdio: ['ignore', 'ignore', 'pipe'],
  });
  running.add(child);
  if (logFile !== undefined) child.stderr.pipe(createWriteStream(logFile, { flags: 'a' }));
  const log: LogLine[] = [];
  const exited = new Promise<Exit>((resolve) => {
    child.once('close', (code, signal) => {
      running.delete(child);
      resolve({ code, signal });
    });
  });
  const serving = new Promise<LogLine>((resolve) => {
    readLog(child, (text) => {
      const line = parseLine(text);
      log.push(line);
      if (line.message === 'serving') resolve(line);
    });
  });
  return {
    pid: child.pid ?? 0,
    log,
    serving,
    exited,
    kill: (signal) => void child.kill(signal),
    stop: () => {
      child.kill('SIGTERM');
      return exited;
    },
  };
}

/** Starts a server. Rejects with its log if it exits before it serves. */
export async function startServerProcess(options: ServerProcessOptions): Promise<ServerProcess> {
  const server = spawnServer(options);
  let timer: NodeJS.Timeout | undefined;
  const late = new Promise<'late'>((resolve) => (timer = setTimeout(() => resolve('late'), START_MILLIS)));
  const first = await Promise.race([server.serving, server.exited, late]);
  clearTimeout(timer);
  if (first === 'late' || !('message' in first)) {
    server.kill('SIGKILL');
    const log = server.log.map((line) => JSON.stringify(line)).join('\n');
    throw new Error(`the server did not start (${JSON.stringify(first)}):\n${log}`);
  }
  return {
    ...server,
    address: addressIn(first, 'host', 'port'),
    metricsUrl: `http://${addressIn(first, 'metricsHost', 'metricsPort')}`,
  };
}

function addressIn(line: LogLine, host: string, port: string): string {
  return printHostPort({ host: String(line[host]), port: Number(line[port]) });
}

function readLog(child: ChildProcess, listener: (line: string) => void): void {
  if (child.stderr === null) throw new Error('the server has no standard error');
  createInterface({ input: child.stderr }).on('line', listener);
}

/** Text that is no log line, such as a stack trace, becomes the message of one. */
function parseLine(text: string): LogLine {
  try {
    return JSON.parse(text) as LogLine;
  } catch {
    return { level: 'none', message: text };
  }
}

/** The result of a CLI command. */
export interface CommandResult extends Exit {
  readonly stdout: string;
  readonly stderr: string;
}

/** Runs `graveyar` until it exits. Kills it after `timeoutMillis`. */
export function runGraveyar(
  args: readonly string[],
  options: {
    /** The program, if it is not this checkout's: the `main` of a release. */
    readonly main?: string;
    readonly input?: string | Uint8Array;
    readonly env?: Record<string, string>;
    readonly timeoutMillis?: number;
    readonly spawn?: SpawnOptions;
    /** Receives the text on standard error as it is written. */
    readonly onStderr?: (text: string) => void;
    /** Sends SIGTERM when the text on standard error matches. */
    readonly stopWhen?: RegExp;
  } = {},
): Promise<CommandResult> {
  const child = spawn(process.execPath, [...NODE_FLAGS, options.main ?? MAIN, ...args], {
    env: cleanEnvironment(options.env),
    timeout: options.timeoutMillis ?? 60_000,
    killSignal: 'SIGKILL',
    ...options.spawn,
    stdio: ['pipe', 'pipe', 'pipe'],
  });
  let stdout = '';
  let stderr = '';
  child.stdout.setEncoding('utf8').on('data', (text: string) => (stdout += text));
  child.stderr.setEncoding('utf8').on('data', (text: string) => {
    stderr += text;
    options.onStderr?.(text);
    if (!child.killed && options.stopWhen?.test(stderr) === true) child.kill('SIGTERM');
  });
  // A command that fails early does not read its input.
  child.stdin.on('error', () => undefined);
  child.stdin.end(options.input ?? '');
  return new Promise((resolve, reject) => {
    child.once('error', reject);
    child.once('close', (code, signal) => resolve({ code, signal, stdout, stderr }));
  });
}
