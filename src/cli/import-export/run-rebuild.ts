/**
 * `graveyar import FILE --rebuild`: runs a rebuild, or its dry run, and prints the outcome.
 */
import { EXIT } from '../../exit/exit-code.ts';
import { CommandFailure, describeFailure } from '../../exit/failure.ts';
import { newestTime } from '../../import-export/probes.ts';
import { RebuildFile } from '../../import-export/rebuild/rebuild-file.ts';
import { Rebuild } from '../../import-export/rebuild/rebuild.ts';
import { printable } from '../../lib/text/printable.ts';
import { counted } from '../../lib/text/quantities.ts';
import { write, writeJson } from '../terminal.ts';
import type { Terminal } from '../terminal.ts';
import { RepeatingReaders } from './repeating-readers.ts';
import { withInput } from './run-file-import.ts';
import type { FileImportFlags } from './run-file-import.ts';

type Flags = FileImportFlags & { readonly json?: boolean };

const UNFINISHED = 'streams may be empty or incomplete until you run the same command again; keep their writers paused';
const OTHER_READERS =
  'these events also arrive again at subscriptions, read models, and any consumer groups or projections that you have no right to list';

/** Rejects with a conflict after it has named the streams that it cannot rebuild. */
export async function runRebuild(path: string, flags: Flags, terminal: Terminal): Promise<void> {
  const file = new RebuildFile();
  try {
    const outcome = await withInput(path, flags, terminal, async ({ client, batches, parser, progress }) => {
      const origin = await file.load(batches, parser, await newestTime(client));
      const rebuild = new Rebuild(client, file, origin, terminal.interrupted);
      await rebuild.plan();
      const readers = new RepeatingReaders(client);
      await readers.load();
      let events = 0;
      const count: RepeatingReaders['count'] = (copy, place) => {
        readers.count(copy, place);
        progress.update((events += 1), null);
      };
      if (flags.dryRun === true) for (const copy of rebuild.copies()) count(copy);
      else await rebuild.run(count).catch(unfinished);
      return { events, readers: await readers.describe() };
    });
    await report(file, outcome, flags, terminal);
  } finally {
    file.close();
  }
}

function unfinished(cause: unknown): never {
  const { lines, exitCode } = describeFailure(cause);
  throw new CommandFailure([...lines, UNFINISHED].join('\n'), exitCode, { cause });
}

async function report(
  file: RebuildFile,
  outcome: { readonly events: number; readonly readers: readonly string[] },
  { dryRun = false, json = false }: Flags,
  { stdout, stderr }: Terminal,
): Promise<void> {
  const streams = { rebuilt: 0, whole: 0, failed: 0 };
  for (const { stream, events, plan, problem, hasHoles } of file.streams.values()) {
    const line = (predicate: string): string => `${printable(`stream ${JSON.stringify(stream)} ${predicate}`)}\n`;
    if (hasHoles === true) await write(stderr, `warning: ${line('stays without the events that the archive lacks')}`);
    if (problem !== undefined) {
      streams.failed += 1;
      await write(stderr, line(problem));
    } else if (plan === undefined) streams.whole += 1;
    else {
      streams.rebuilt += 1;
      if (dryRun && !json) await write(stdout, line(`would get ${counted(events - plan.from, 'event')}`));
    }
  }
  const [count, events] = [counted(streams.rebuilt, 'stream'), counted(outcome.events, 'event')];
  const lines = [
    dryRun
      ? `dry run: would rebuild ${count} with ${events}; nothing was written`
      : `rebuilt ${count}, and appended ${events}`,
    ...(streams.whole > 0 ? [`${counted(streams.whole, 'stream is', 'streams are')} whole already`] : []),
    ...outcome.readers.map((line) => printable(line)),
    ...(outcome.events > 0 ? [OTHER_READERS] : []),
  ];
  await (json ? writeJson(stdout, { ...streams, ...outcome }) : write(stdout, `${lines.join('\n')}\n`));
  if (streams.failed === 0) return;
  throw new CommandFailure(`${counted(streams.failed, 'stream needs', 'streams need')} your attention`, EXIT.conflict);
}
