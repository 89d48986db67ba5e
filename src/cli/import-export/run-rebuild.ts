/**
 * `graveyar import FILE --rebuild`: runs a rebuild, or its dry run, and prints the outcome.
 */
import { PermissionDeniedError, StreamNotFoundError } from '../../client/index.ts';
import type { GraveyarClient, RecordedEvent } from '../../client/index.ts';
import { ERASURES_STREAM } from '../../domain/removal/erasure.ts';
import { EXIT } from '../../runtime/exit/exit-code.ts';
import { CommandFailure, describeFailure } from '../../runtime/exit/failure.ts';
import { checkRelease, newestTime } from '../../tools/import-export/probes.ts';
import { blankWarning, Warnings, warnOfOrder, warnOfPlans } from '../../tools/import-export/rebuild/consequences.ts';
import type { Warning } from '../../tools/import-export/rebuild/consequences.ts';
import { RebuildFile } from '../../tools/import-export/rebuild/rebuild-file.ts';
import { Rebuild } from '../../tools/import-export/rebuild/rebuild.ts';
import { sharedHistory } from '../../tools/import-export/rebuild/shared-history.ts';
import { printable } from '../../lib/text/printable.ts';
import { counted } from '../../lib/text/quantities.ts';
import { erasureWarning, UNLISTED_ERASURES } from '../restore/later-erasures.ts';
import { write, writeJson } from '../terminal.ts';
import type { Terminal } from '../terminal.ts';
import { RepeatingReaders } from './repeating-readers.ts';
import { withInput } from './run-file-import.ts';
import type { FileImportFlags } from './run-file-import.ts';

type Flags = FileImportFlags & { readonly json?: boolean };

const UNFINISHED = 'streams may be empty or incomplete until you run the same command again; keep their writers paused';
const OTHER_READERS =
  'these events also arrive again at subscriptions, read models, and any consumer groups or projections that you have no right to list; rebuild a read model that counts them twice';
const FORK_ERASURES =
  'note: "graveyar backup extract" has listed the erasures that were made in the earlier lineage after the fork';
const NAMES_SHOWN = 10;

/** Rejects with a conflict after it has named the streams that it cannot rebuild. */
export async function runRebuild(path: string, flags: Flags, terminal: Terminal): Promise<void> {
  const file = new RebuildFile();
  try {
    const outcome = await withInput(path, flags, terminal, async ({ client, batches, parser, progress }) => {
      await checkRelease(client);
      const origin = await file.load(batches, parser, await newestTime(client));
      const shared = await sharedHistory(client, origin);
      const rebuild = new Rebuild(client, file, shared, {
        interrupted: terminal.interrupted,
        allowWiderAcls: flags.allowWiderAcls === true,
      });
      await rebuild.plan();
      const warnings = new Warnings();
      const blank = warnOfPlans(file, warnings);
      const readers = new RepeatingReaders(client, file, warnings);
      await readers.load();
      let events = 0;
      for (const copy of rebuild.copies()) {
        readers.foresee(copy);
        file.noteCopy(copy);
        events += 1;
      }
      await readers.followOutput();
      await warnOfOrder(client, file, warnings, terminal.interrupted);
      const tell = (line: string): Promise<void> => write(terminal.stderr, `${printable(line)}\n`);
      for (const warning of warnings.all) await tell(lineOf(warning));
      if (blank > 0) await tell(blankWarning(blank));
      if (events > 0) await warnOfErasures(client, Math.min(origin.since ?? 0, shared.end), tell);
      if (events > 0 && shared.end < origin.end) await tell(FORK_ERASURES);
      if (flags.dryRun !== true) {
        events = 0;
        const stored: RepeatingReaders['stored'] = (copy, place) => {
          readers.stored(copy, place);
          progress.update((events += 1), null);
        };
        await rebuild.run(stored).catch(unfinished);
      }
      return { events, blank, warnings: warnings.all, readers: await readers.describe(flags.dryRun === true) };
    });
    await report(file, outcome, flags, terminal);
  } finally {
    file.close();
  }
}

function lineOf({ warning, names, isCut }: Warning): string {
  const shown = names.slice(0, NAMES_SHOWN).map((name) => JSON.stringify(name));
  const rest = `${isCut ? 'over ' : ''}${names.length - shown.length} more, which --json lists`;
  return `warning: ${warning}: ${shown.join(', ')}${names.length > shown.length ? `, and ${rest}` : ''}`;
}

async function warnOfErasures(
  client: GraveyarClient,
  since: number,
  tell: (line: string) => Promise<void>,
): Promise<void> {
  async function* newestFirst(): AsyncGenerator<RecordedEvent> {
    try {
      for await (const event of client.readStream(ERASURES_STREAM, { direction: 'backwards' })) {
        if (event.position < since) return;
        yield event;
      }
    } catch (error) {
      if (!(error instanceof StreamNotFoundError)) throw error;
    }
  }
  try {
    for await (const line of erasureWarning(newestFirst())) await tell(line);
  } catch (error) {
    if (!(error instanceof PermissionDeniedError)) throw error;
    await tell(UNLISTED_ERASURES);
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
    if (hasHoles === true)
      await write(stderr, `warning: ${line('remains incomplete, because some of its events are not in the archive')}`);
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
    ...(streams.whole > 0 ? [`${counted(streams.whole, 'stream is', 'streams are')} already complete`] : []),
    ...outcome.readers.map((line) => printable(line)),
    ...(outcome.events > 0 ? [OTHER_READERS] : []),
  ];
  await (json ? writeJson(stdout, { ...streams, ...outcome }) : write(stdout, `${lines.join('\n')}\n`));
  if (streams.failed === 0) return;
  throw new CommandFailure(`${counted(streams.failed, 'stream needs', 'streams need')} your attention`, EXIT.conflict);
}
