/**
 * Crash rounds: a real server under load is killed at a random moment, its directory is checked
 * offline, and it starts again. The clients continue all the time, and repeat what was interrupted
 * under the same event ids. In the end, the checker judges their whole history.
 */
import { GraveyarClient } from '../../../src/client/index.ts';
import { readFinalLogs } from '../../support/client/final-logs.ts';
import { Recorder } from '../../support/client/recorder.ts';
import { runSdkClients } from '../../support/client/sdk-clients.ts';
import { Workload } from '../../support/client/workload.ts';
import { checkHistory } from '../../support/history/check-history.ts';
import { freePorts } from '../../support/processes/free-ports.ts';
import { runGraveyar, startServerProcess } from '../../support/processes/server-process.ts';
import type { ServerProcess } from '../../support/processes/server-process.ts';
import { SeededRandom } from '../../support/seeded-random.ts';
import { temporaryDirectory } from '../../support/temporary-directory.ts';
import { pause, within } from '../../support/within.ts';

export interface CrashOptions {
  readonly rounds: number;
  /**
   * Determines the moments and the operations. The timing of the machine is not reproducible.
   */
  readonly seed: number;
  readonly signal: 'SIGKILL' | 'SIGTERM';
  readonly onRound?: (round: RoundReport) => void;
}

/** The result of one round. */
export interface RoundReport {
  readonly round: number;
  readonly killedAfterMillis: number;
  /** Appends acknowledged since the first round, and events in the store. */
  readonly acknowledged: number;
  readonly stored: number;
  /** Entries in the log that were not yet applied to the state. */
  readonly unapplied: number;
}

export interface CrashReport {
  readonly rounds: readonly RoundReport[];
  /** Appends that were in progress when the server ended. */
  readonly interrupted: number;
}

const RUN_MILLIS_MAX = 1500;
const CLIENTS = 32;
const BUSY_STREAMS = 12;
const STOP_MILLIS = 60_000;
/** Small, so that the log rotates segments and is compacted many times. */
const FLAGS = ['--segment-size', '1MiB', '--log-size', '1MiB'];

/** Runs all rounds on one directory. Throws at the first error, with the seed. */
export async function runCrashRounds(options: CrashOptions): Promise<CrashReport> {
  const { rounds, seed } = options;
  const directory = await temporaryDirectory();
  const [port] = await freePorts(1);
  const address = `127.0.0.1:${port ?? 0}`;
  const dataDirectory = `${directory.path}/data`;
  const start = (): Promise<ServerProcess> =>
    startServerProcess({ dataDirectory, flags: [...FLAGS, '--port', String(port)] });
  const recorder = new Recorder(`${directory.path}/history.jsonl`);
  const ended = new AbortController();
  let server = await start();
  const clients = runSdkClients({
    count: CLIENTS,
    recorder,
    workload: new Workload(new SeededRandom(seed, 'workload'), BUSY_STREAMS),
    addresses: [address],
    restMillis: () => 0,
    signal: ended.signal,
  });
  const failed = clients.then(() => Promise.reject(new Error('the clients stopped')));
  failed.catch(() => undefined);
  try {
    const random = new SeededRandom(seed, 'moments');
    const reports: RoundReport[] = [];
    const ends: number[] = [];
    for (let round = 1; round <= rounds; round++) {
      const killedAfterMillis = 20 + random.below(RUN_MILLIS_MAX);
      await Promise.race([pause(killedAfterMillis), failed]);
      ends.push(recorder.now());
      await end(server, options.signal);
      const { events: stored, logUnapplied: unapplied } = await checkDirectory(dataDirectory);
      const acknowledged = recorder.lines.filter(({ op, result }) => op !== 'read' && result === 'ok').length;
      const report = { round, killedAfterMillis, acknowledged, stored, unapplied };
      reports.push(report);
      options.onRound?.(report);
      server = await start();
      await serves(address);
    }
    ended.abort();
    await within(STOP_MILLIS, 'the clients to stop', clients);
    const logs = await readFinalLogs([{ name: 'server', clientAddress: address }], directory.path);
    const [violation] = checkHistory(recorder.lines, logs);
    if (violation !== undefined) throw new Error(`${violation.kind}: ${violation.message}`);
    await end(server, 'SIGTERM');
    const appends = recorder.lines.filter(({ op }) => op !== 'read');
    const interrupted = appends.filter(({ call, ret = Infinity }) => ends.some((at) => call < at && at < ret));
    return { rounds: reports, interrupted: interrupted.length };
  } catch (error) {
    throw new Error(`seed ${seed}: ${(error as Error).message}`, { cause: error });
  } finally {
    ended.abort();
    server.kill('SIGKILL');
    await server.exited;
    await clients.catch(() => undefined);
    await recorder.close();
    await directory.remove();
  }
}

async function end(server: ServerProcess, signal: 'SIGKILL' | 'SIGTERM'): Promise<void> {
  server.kill(signal);
  const exit = await server.exited;
  if (signal === 'SIGTERM' && exit.code !== 0) throw new Error(`the server exited with ${JSON.stringify(exit)}`);
}

/** Resolves when the server has answered a read. */
async function serves(address: string): Promise<void> {
  const client = new GraveyarClient(address, { deadlineMillis: STOP_MILLIS });
  try {
    await client.listStreamsPage({ pageSize: 1 });
  } finally {
    client.close();
  }
}

async function checkDirectory(path: string): Promise<{ events: number; logUnapplied: number }> {
  const { code, stdout, stderr } = await runGraveyar(['check', path, '--json'], { timeoutMillis: 120_000 });
  if (code !== 0) throw new Error(`check exited with ${String(code)}: ${stdout} ${stderr}`);
  return JSON.parse(stdout) as { events: number; logUnapplied: number };
}
