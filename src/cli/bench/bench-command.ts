/**
 * `graveyar bench`: measures the throughput and latency of a store, next to an empty handler of the
 * same gRPC library.
 */
import { mkdtempDisposableSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import type { Command } from 'commander';
import { GraveyarClient } from '../../client/index.ts';
import type { ClientOptions } from '../../client/index.ts';
import { listArgument } from '../../runtime/config/warnings/flag-warnings.ts';
import { SERVING_MESSAGE } from '../../lib/serving-message.ts';
import { addTlsFlags, readClientTls } from '../client-tls.ts';
import type { TlsFlags } from '../client-tls.ts';
import { addressFlag, countArgument, durationArgument } from '../server-address.ts';
import { EXIT } from '../../runtime/exit/exit-code.ts';
import { CommandFailure } from '../../runtime/exit/failure.ts';
import { grouped, renderTable } from '../table.ts';
import { warningsTo, write, writeJson } from '../terminal.ts';
import type { Terminal } from '../terminal.ts';
import { startChild } from './child-program.ts';
import type { ChildProgram } from './child-program.ts';
import type { Measurement } from './measure.ts';
import { WORKLOADS } from './workloads.ts';
import type { Workload } from './workloads.ts';
import { warnIfUnused } from '../unused-flags.ts';

interface BenchFlags extends TlsFlags {
  readonly address?: string;
  readonly duration: number;
  readonly eventBytes: number;
  readonly workload?: readonly string[];
  readonly dataDirectory: string;
  readonly json?: boolean;
}

/** The result of one workload. `--json` prints these names. */
interface BenchResult extends Measurement {
  readonly workload: string;
  readonly inFlight: number;
  /**
   * Throughput of the same client against an empty handler of the same gRPC library, in the same
   * run; null for workloads without this baseline.
   */
  readonly emptyEventsPerSecond: number | null;
  /** `eventsPerSecond` divided by `emptyEventsPerSecond`. */
  readonly ratio: number | null;
}

/** A server to measure, and the client options for it. */
interface Target {
  readonly address: string;
  readonly options: ClientOptions;
}

/** The hidden command that runs the empty handler. */
export const EMPTY_SERVER_COMMAND = 'bench-empty-server';
export const EMPTY_SERVER_READY = 'empty server ready';

const WARM_UP_SHARE = 0.25;

/**
 * Other commands connect with these variables. `bench` ignores them as released versions did,
 * because using them could break a script that works.
 */
const UNUSED_VARIABLES = [
  'GRAVEYAR_USERNAME',
  'GRAVEYAR_PASSWORD',
  'GRAVEYAR_TOKEN',
  'GRAVEYAR_TOKEN_FILE',
  'GRAVEYAR_INSECURE',
  'GRAVEYAR_CONNECTION_DIRECTORY',
];

const HELP = `
Starts a temporary server with an empty data directory and removes both afterwards; with --address, it measures a running
server instead. Every append is synced to disk before it is acknowledged. For "append", the same client also makes a call
for each append to an empty handler of the same gRPC library; "ratio" is the throughput of the store divided by that of
the handler.

Workloads: ${[...new Set(WORKLOADS.map(({ name }) => name))].join(', ')}

Examples:
  graveyar bench
  graveyar bench --json --duration 5s
  graveyar bench --workload append --workload read-all
  graveyar bench --address 127.0.0.1:4000`;

export function addBenchCommand(program: Command, terminal: Terminal): void {
  const command = program
    .command('bench')
    .description('measure the speed of appends, reads and subscriptions')
    .addOption(addressFlag());
  if (terminal.environment['GRAVEYAR_ADDRESS'] === undefined) {
    warnIfUnused(command, ['--tls-directory'], 'without --address', terminal);
  }
  warnIfUnused(command, ['--data-directory'], 'with --address', terminal);
  addTlsFlags(command)
    .option('--duration <duration>', 'duration of each workload', durationArgument, 2500)
    .option('--event-bytes <count>', 'size of the data of each event, in bytes', countArgument, 256)
    .option('--workload <name>', 'run only this workload; repeatable', listArgument)
    .option('--data-directory <path>', 'where to create the data directory of the temporary server', tmpdir())
    .option('--json', 'print one JSON object per workload')
    .addHelpText('after', HELP)
    .action((flags: BenchFlags) => bench(flags, terminal));
}

async function bench(flags: BenchFlags, terminal: Terminal): Promise<void> {
  for (const name of UNUSED_VARIABLES.filter((one) => terminal.environment[one])) {
    warningsTo(terminal)(`${name} has no effect on bench; put a connection string into GRAVEYAR_ADDRESS instead`);
  }
  const unknown = flags.workload?.find((wanted) => WORKLOADS.every(({ name }) => name !== wanted));
  if (unknown !== undefined)
    throw new CommandFailure(`--workload: unknown workload ${unknown}; see graveyar bench --help`, EXIT.usage);
  const chosen = WORKLOADS.filter(({ name }) => flags.workload?.includes(name) ?? true);
  const address = flags.address ?? terminal.environment['GRAVEYAR_ADDRESS'];
  const tlsFlag = (['tlsCa', 'tlsCert', 'tlsKey'] as const).find((key) => flags[key] !== undefined);
  if (address === undefined && tlsFlag !== undefined)
    throw new CommandFailure('TLS flags need --address: the temporary server has no TLS', EXIT.usage);
  // The temporary server has no TLS.
  const tls = address === undefined ? null : readClientTls(flags, terminal.environment);
  using directory = mkdtempDisposableSync(join(flags.dataDirectory, 'graveyar-bench-'));
  const children: ChildProgram[] = [];
  try {
    const server: Target = {
      address: address ?? (await startOwnServer(directory.path, children, terminal)),
      options: tls === null ? {} : { tls },
    };
    const child = await startChild([EMPTY_SERVER_COMMAND], EMPTY_SERVER_READY, terminal.clock);
    children.push(child);
    const empty: Target = { address: child.address, options: {} };
    const results: BenchResult[] = [];
    for (const workload of chosen) {
      if (terminal.interrupted.aborted) break;
      const result = await runBoth(workload, server, empty, flags, terminal);
      if (flags.json === true) await writeJson(terminal.stdout, result);
      else terminal.stderr.write(`${workload.name} (${workload.inFlight} in flight) done\n`);
      results.push(result);
    }
    if (flags.json !== true) await write(terminal.stdout, `${table(results)}\n`);
  } finally {
    await Promise.all(children.map((child) => child.stop()));
  }
}

async function startOwnServer(directory: string, children: ChildProgram[], terminal: Terminal): Promise<string> {
  const ports = ['--port', '0', '--metrics-port', '0', '--log-format', 'json'];
  const server = await startChild(['serve', '--data-directory', directory, ...ports], SERVING_MESSAGE, terminal.clock);
  children.push(server);
  return server.address;
}

async function runBoth(
  workload: Workload,
  server: Target,
  empty: Target,
  flags: BenchFlags,
  terminal: Terminal,
): Promise<BenchResult> {
  const measured = await runOne(workload, server, flags, terminal);
  const baseline = workload.hasBaseline ? await runOne(workload, empty, flags, terminal) : null;
  return {
    workload: workload.name,
    inFlight: workload.inFlight,
    ...measured,
    emptyEventsPerSecond: baseline?.eventsPerSecond ?? null,
    ratio: baseline && Math.round((measured.eventsPerSecond / baseline.eventsPerSecond) * 1000) / 1000,
  };
}

/** Runs a workload twice with the same client: a short warm-up, then the measurement. */
async function runOne(
  workload: Workload,
  { address, options }: Target,
  flags: BenchFlags,
  terminal: Terminal,
): Promise<Measurement> {
  const client = new GraveyarClient(address, options);
  try {
    const { clock, interrupted: signal } = terminal;
    const context = { client, clock, signal, eventBytes: flags.eventBytes };
    await workload.run({ ...context, millis: flags.duration * WARM_UP_SHARE });
    return await workload.run({ ...context, millis: flags.duration });
  } finally {
    client.close();
  }
}

function table(results: readonly BenchResult[]): string {
  const titles = ['in flight', 'events/s', 'mean ms', 'p50 ms', 'p99 ms', 'empty handler/s', 'ratio'];
  return renderTable(
    [{ title: 'workload' }, ...titles.map((title) => ({ title, align: 'right' as const }))],
    results.map((result) => [
      result.workload,
      String(result.inFlight),
      grouped(result.eventsPerSecond),
      result.meanMillis.toFixed(2),
      result.p50Millis.toFixed(2),
      result.p99Millis.toFixed(2),
      result.emptyEventsPerSecond === null ? '' : grouped(result.emptyEventsPerSecond),
      result.ratio === null ? '' : result.ratio.toFixed(2),
    ]),
  );
}
