/**
 * `graveyar import FILE`: opens the input, connects to the store, and shows the progress.
 */
import { createReadStream, statSync } from 'node:fs';
import { basename } from 'node:path';
import { Readable } from 'node:stream';
import type { GraveyarClient } from '../../client/index.ts';
import { EXIT } from '../../runtime/exit/exit-code.ts';
import { CommandFailure } from '../../runtime/exit/failure.ts';
import { timeZoneOf } from '../events/event-time.ts';
import { CommandProgress } from '../progress.ts';
import { withClient } from '../server-address.ts';
import type { ServerFlags } from '../server-address.ts';
import { chunksOf } from '../terminal.ts';
import type { Terminal } from '../terminal.ts';
import type { Reread } from '../../tools/import-export/check-input.ts';
import { importEvents } from '../../tools/import-export/import-events.ts';
import type { ImportResult } from '../../tools/import-export/import-events.ts';
import { Columns } from '../../tools/import-export/input/columns.ts';
import type { ColumnFlags, InputOptions } from '../../tools/import-export/input/columns.ts';
import { openInput } from '../../tools/import-export/input/input-format.ts';
import { LineParser } from '../../tools/import-export/input/line-parser.ts';
import type { LineBatch } from '../../tools/import-export/input/line-source.ts';
import { HeldInput } from './held-input.ts';

/** The flags, as commander passes them. */
export interface FileImportFlags extends ServerFlags, ColumnFlags, Omit<InputOptions, 'columns'> {
  readonly name?: string;
  readonly keepTimes?: boolean;
  readonly keepRevisions?: boolean;
  readonly originalTimes?: boolean;
  readonly allowWiderAcls?: boolean;
  readonly unbuffered?: boolean;
  readonly dryRun?: boolean;
  readonly timeZone?: string;
}

const CHUNK_BYTES = 64 * 1024;

/** An open file, and a connection to the store. */
interface OpenInput {
  readonly client: GraveyarClient;
  readonly batches: AsyncIterable<LineBatch>;
  readonly parser: LineParser;
  readonly reread: Reread | null;
  readonly progress: CommandProgress;
  /** The size of the input, or null if it is unknown. */
  readonly bytes: number | null;
}

/** Imports the file, or standard input for `-`. */
export function runFileImport(
  file: string,
  flags: FileImportFlags,
  terminal: Terminal,
): Promise<ImportResult & { readonly seconds: number }> {
  const { keepTimes = false, keepRevisions = false, originalTimes = false, dryRun = false } = flags;
  const { clock, interrupted } = terminal;
  const { ignoreRevisions = false, allowWiderAcls = false, unbuffered = false } = flags;
  const work = ({ client, batches, parser, reread, progress, bytes }: OpenInput): Promise<ImportResult> => {
    const onProgress = (events: number, read: number): void =>
      progress.update(events, bytes === null ? null : read / bytes);
    const options = { parser, keepTimes, keepRevisions, originalTimes, dryRun, clock, onProgress, interrupted };
    return importEvents(batches, client, { ...options, reread, ignoreRevisions, allowWiderAcls });
  };
  return withInput(file, flags, terminal, work, { holdsPipe: !unbuffered });
}

/**
 * Runs `work` with the file, and adds the time that it has taken to its result. With `holdsPipe`,
 * piped JSON can be read again.
 */
export async function withInput<T extends { readonly events: number }>(
  file: string,
  flags: FileImportFlags,
  terminal: Terminal,
  work: (input: OpenInput) => Promise<T>,
  { holdsPipe = false } = {},
): Promise<T & { readonly seconds: number }> {
  const { clock, interrupted } = terminal;
  const input: InputOptions = { ...flags, columns: new Columns(flags) };
  const zone = flags.timeZone === undefined ? null : timeZoneOf('--time-zone', flags.timeZone);
  const { source, bytes } = open(file, terminal);
  const progress = new CommandProgress({ clock, stream: terminal.stderr, unit: 'events' });
  await using held = new HeldInput();
  const hold = async (piped: AsyncIterable<Uint8Array>): Promise<AsyncIterable<Uint8Array>> => {
    await held.fill(piped);
    return held.read();
  };
  try {
    const result = await withClient(flags, terminal, async (client) => {
      const chunks = chunksOf(source, interrupted);
      const { batches, isGzip, isPlain } = await openInput(
        chunks,
        input,
        holdsPipe && bytes === null ? hold : undefined,
      );
      // A file has the same ids whether it is packed or not.
      const name = flags.name ?? basename(file, isGzip ? '.gz' : '');
      const parser = new LineParser(name, input, zone);
      async function* reread(): ReturnType<Reread> {
        const again: InputOptions = { ...flags, columns: new Columns(flags) };
        const other = new LineParser(name, again, zone);
        const copy = held.bytes === null ? open(file, terminal).source : Readable.from(held.read());
        try {
          const opened = await openInput(chunksOf(copy, interrupted), again);
          for await (const batch of opened.batches) yield { batch, parser: other };
        } finally {
          copy.destroy();
        }
      }
      const size = held.bytes ?? bytes;
      return work({
        client,
        batches,
        parser,
        reread: size === null ? null : reread,
        progress,
        bytes: isPlain ? size : null,
      });
    });
    progress.update(result.events, 1);
    return { ...result, seconds: progress.seconds };
  } finally {
    // After a failure, an open pipe would keep the process alive.
    source.destroy();
    progress.finish();
  }
}

/** Opens the input. `bytes` is its size, or null when that is unknown. */
function open(file: string, terminal: Terminal): { source: Readable; bytes: number | null } {
  if (file === '-') return { source: terminal.stdin, bytes: null };
  try {
    const stats = statSync(file);
    if (stats.isDirectory()) throw new Error(`${file} is a directory`);
    return {
      // Both readers of a file may share one offset, as with /dev/stdin on macOS.
      source: createReadStream(file, { highWaterMark: CHUNK_BYTES, start: stats.isFile() ? 0 : undefined }),
      bytes: stats.isFile() ? stats.size : null,
    };
  } catch (error) {
    throw new CommandFailure(`cannot read the file: ${(error as Error).message}`, EXIT.usage);
  }
}
