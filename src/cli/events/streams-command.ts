/**
 * `graveyar streams`: lists streams.
 */
import type { Command } from 'commander';
import { listArgument } from '../../runtime/config/warnings/flag-warnings.ts';
import { addServerFlags, countArgument, withClient } from '../server-address.ts';
import type { ServerFlags } from '../server-address.ts';
import { grouped, oneLine, renderTable } from '../table.ts';
import { write, writeJson } from '../terminal.ts';
import type { Terminal } from '../terminal.ts';
import { warnIfUnused } from '../unused-flags.ts';

interface StreamsFlags extends ServerFlags {
  readonly prefix?: readonly string[];
  readonly limit: number;
  readonly all?: boolean;
  readonly json?: boolean;
}

/** The number of streams per call and per printed table. */
const PAGE = 1000;

const HELP = `
Examples:
  graveyar streams
  graveyar streams --prefix orders- --limit 20
  graveyar streams --all --json | jq -r .stream`;

export function addStreamsCommand(program: Command, terminal: Terminal): void {
  const command = program
    .command('streams')
    .description('list streams in the order of their ids')
    .option('--prefix <text>', 'only streams whose id begins with this text; repeat for alternatives', listArgument)
    .option('--limit <count>', 'maximum number of streams', countArgument, 100)
    .option('--all', 'list the streams without a limit')
    .option('--json', 'print one JSON object per line')
    .addHelpText('after', HELP);
  warnIfUnused(command, ['--limit'], 'with --all', terminal);
  addServerFlags(command).action((flags: StreamsFlags) => streams(flags, terminal));
}

async function streams(flags: StreamsFlags, terminal: Terminal): Promise<void> {
  const { stdout, interrupted: signal } = terminal;
  const limit = flags.all === true ? Infinity : flags.limit;
  let rows: string[][] = [];
  let count = 0;
  const flush = async (): Promise<void> => {
    const columns = [
      { title: 'stream' },
      { title: 'last revision', align: 'right' as const },
      { title: 'first position', align: 'right' as const },
      { title: 'last position', align: 'right' as const },
    ];
    await write(stdout, `${renderTable(columns, rows)}\n`);
    rows = [];
  };
  const cut = await withClient(flags, terminal, async (client) => {
    if (limit === 0) return false;
    for (const prefix of disjoint(flags.prefix ?? [''])) {
      for await (const found of client.listStreams({ prefix, pageSize: Math.min(PAGE, limit + 1), signal })) {
        if (count === limit) return true;
        count++;
        const { streamId, lastRevision, firstPosition, lastPosition } = found;
        if (flags.json === true)
          await writeJson(stdout, { stream: streamId, lastRevision, firstPosition, lastPosition });
        else rows.push([oneLine(streamId, 80), grouped(lastRevision), grouped(firstPosition), grouped(lastPosition)]);
        if (rows.length === PAGE) await flush();
      }
    }
    return false;
  });
  if (rows.length > 0) await flush();
  if (cut) terminal.stderr.write('there are more streams: --all lists them\n');
  if (count === 0 && flags.json !== true) terminal.stderr.write('no streams\n');
}

/** Drops the prefixes that another one covers, and sorts the rest as the store sorts stream ids. */
function disjoint(prefixes: readonly string[]): readonly string[] {
  return [...new Set(prefixes)]
    .filter((prefix) => !prefixes.some((other) => other !== prefix && prefix.startsWith(other)))
    .sort((a, b) => Buffer.compare(Buffer.from(a), Buffer.from(b)));
}
