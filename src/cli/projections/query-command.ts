/**
 * `graveyar query`: runs a script once. The script runs in this process, over ordinary reads, so it
 * needs only the right to read and stores nothing.
 */
import type { Command } from 'commander';
import {
  BeyondEndError,
  PermissionDeniedError,
  StreamNotFoundError,
  StreamTombstonedError,
  InvalidArgumentError,
} from '../../client/index.ts';
import type { GraveyarClient, ReadStreamOptions } from '../../client/index.ts';
import type { RecordedEvent } from '../../domain/event.ts';
import { LINK_TYPE } from '../../domain/query/derived-stream.ts';
import { isSystemStream } from '../../domain/removal/stream-metadata.ts';
import { defined } from '../../lib/assert.ts';
import { CommandFailure, stopIfInterrupted } from '../../runtime/exit/failure.ts';
import { checkTimeZones } from '../../jobs/projections/time-zones.ts';
import { Sandbox } from '../../jobs/projections/sandbox/sandbox.ts';
import { faultText } from '../../jobs/projections/sandbox/script.ts';
import type { Emitted, FoldHost, Script, Step } from '../../jobs/projections/sandbox/script.ts';
import { warningText } from '../../jobs/projections/sandbox/warnings.ts';
import { isJsonText } from '../../lib/text/json-scanner.ts';
import { printable } from '../../lib/text/printable.ts';
import { counted } from '../../lib/text/quantities.ts';
import { CommandProgress } from '../progress.ts';
import { addMomentFlags, momentOf } from '../restore/moment-flags.ts';
import { addServerFlags, withClient } from '../server-address.ts';
import type { ServerFlags } from '../server-address.ts';
import { warningsTo, write } from '../terminal.ts';
import type { Terminal } from '../terminal.ts';
import { readScript, RULES_FLAG } from './script-file.ts';

interface QueryFlags extends ServerFlags {
  readonly toTime?: string;
  readonly toPosition?: number;
  readonly kurrentRules?: boolean;
  readonly emitted?: boolean;
}

const GONE = [StreamNotFoundError, StreamTombstonedError];
/** After these errors, a link leads nowhere. */
const UNREACHABLE = [...GONE, BeyondEndError, PermissionDeniedError, InvalidArgumentError];

const HELP = `
The script has the form of a server projection, in JavaScript or TypeScript. It runs on this machine, over the events
that you may read. The result is one line of JSON, or one line for each partition.

A time looks like 2026-01-31T13:45:00Z, "2026-01-31 13:45" (local time) or "10min ago".

Examples:
  graveyar query revenue.js
  graveyar query balances.ts --to-time 2026-01-01T00:00:00Z | jq 'select(.result.balance < 0)'
  echo 'fromCategory("orders").when({ $init: () => 0, $any: (count) => count + 1 })' | graveyar query -`;

export function addQueryCommand(program: Command, terminal: Terminal): void {
  const command = program
    .command('query')
    .description('run a script over the events once, print its result, and store nothing')
    .argument('<file>', 'the script, or - for standard input')
    .option('--emitted', 'print the events of emit and linkTo instead of the result')
    .option(...RULES_FLAG)
    .addHelpText('after', HELP);
  addMomentFlags(command, '--to-time', '--to-position');
  addServerFlags(command).action(async (file: string, flags: QueryFlags) => {
    const sandbox = new Sandbox();
    try {
      const text = await readScript(file, terminal);
      checkTimeZones(text, flags.kurrentRules);
      const script = await sandbox.load(text, 0, flags.kurrentRules);
      await withClient(flags, terminal, (client) => query(script, client, flags, terminal));
    } finally {
      await sandbox.close();
    }
  });
}

async function query(script: Script, client: GraveyarClient, flags: QueryFlags, terminal: Terminal): Promise<void> {
  const print = (line: string): Promise<void> => write(terminal.stdout, `${printable(line)}\n`);
  const warn = warningsTo(terminal);
  const partitions = new Map<string, Pick<Step, 'state' | 'result'>>();
  const host: FoldHost = {
    states: (names) => Promise.resolve(names.map((name) => partitions.get(name)?.state ?? null)),
    linked: (streamId, from) => eventAt(client, streamId, { from, limit: 1, signal: terminal.interrupted }),
  };
  let emittedEvents = 0;
  for await (let events of history(script, client, flags, terminal)) {
    while (events.length > 0) {
      stopIfInterrupted(terminal.interrupted);
      const { consumed, steps, fault } = await script.fold(events, host);
      for (const { partition, state, result, shared, emitted, logs } of steps) {
        partitions.set(partition, { state, result: result === state ? state : result });
        if (shared) partitions.set(shared.partition, { state: shared.state, result: shared.state });
        for (const message of logs) await write(terminal.stderr, `log: ${printable(message)}\n`);
        if (flags.emitted === true) for (const event of emitted) await print(emittedLine(event));
        emittedEvents += emitted.length;
      }
      events = events.slice(consumed);
      if (fault === null) continue;
      const { revision, streamId, position } = defined(events[0], 'the event of a fault');
      const place = `event ${revision} of "${streamId}" (position ${position})`;
      throw new CommandFailure(printable(`the script failed at ${place}: ${faultText(fault)}`));
    }
  }
  for (const name of [...script.definition.warnings, ...script.warnings]) warn(warningText(name));
  if (partitions.size === 0) warn('no event has reached a handler of the script');
  if (flags.emitted === true) return;
  if (emittedEvents > 0)
    warn(`${counted(emittedEvents, 'emitted event was', 'emitted events were')} not stored; see --emitted`);
  if (script.definition.partitioning === 'none') return print(partitions.get('')?.result ?? 'null');
  for (const [partition, { result }] of partitions) {
    if (result !== null) await print(`{"partition":${JSON.stringify(partition)},"result":${result}}`);
  }
}

/** Yields the events that the script may select, in batches, and shows the progress. */
async function* history(
  { filter, definition }: Script,
  client: GraveyarClient,
  flags: QueryFlags,
  { clock, stderr, interrupted }: Terminal,
): AsyncGenerator<readonly RecordedEvent[]> {
  const moment = momentOf('--to-time', flags.toTime, flags.toPosition, clock);
  const options = {
    signal: interrupted,
    includeSystem: definition.source?.streams.some(isSystemStream) ?? false,
    ...(flags.timeout === undefined ? {} : { silenceMillis: flags.timeout }),
  };
  // A read of all events would silently leave out a stream that the user may not read.
  for (const streamId of definition.source?.streams ?? []) {
    await eventAt(client, streamId, { limit: 1, signal: interrupted }, GONE);
  }
  const [newest] = await Array.fromAsync(client.readAll({ ...options, direction: 'backwards', limit: 1 }));
  const end = Math.min((newest?.position ?? -1) + 1, flags.toPosition ?? Infinity);
  const lastTime = moment !== null && 'time' in moment ? moment.time : Infinity;
  const progress = new CommandProgress({ clock, stream: stderr, unit: 'events' });
  let count = 0;
  try {
    for await (const batch of client.readAll({ ...options, ...(filter && { filter }) }).batches()) {
      const events = batch.filter(({ position, createdAt }) => position < end && createdAt <= lastTime);
      yield events;
      count += events.length;
      if (events.length < batch.length) break;
      progress.update(count, (events.at(-1)?.position ?? 0) / end);
    }
    progress.update(count, 1);
  } finally {
    progress.finish();
  }
}

/** Returns the event at `options.from`, or null if it is gone or the read fails as `expected`. */
async function eventAt(
  client: GraveyarClient,
  streamId: string,
  options: ReadStreamOptions,
  expected = UNREACHABLE,
): Promise<RecordedEvent | null> {
  try {
    const events = await Array.fromAsync(client.readStream(streamId, options));
    return events.find(({ revision }) => revision === options.from) ?? null;
  } catch (error) {
    if (expected.some((kind) => error instanceof kind)) return null;
    throw error;
  }
}

function emittedLine({ streamId, type, data, metadata }: Emitted): string {
  const head = `"stream":${JSON.stringify(streamId)},"type":${JSON.stringify(type)}`;
  return `{${head},"data":${!isJsonText(data) || type === LINK_TYPE ? JSON.stringify(data) : data.replace(/[\r\n]/g, ' ')}${metadata && `,"metadata":${metadata}`}}`;
}
