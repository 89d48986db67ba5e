/**
 * `graveyar import FILE --verify`: compares the file with the store, and prints the outcome.
 */
import { EXIT } from '../../runtime/exit/exit-code.ts';
import { CommandFailure } from '../../runtime/exit/failure.ts';
import { LISTED_MAX } from '../../tools/import-export/verify/comparison.ts';
import { verifyFile } from '../../tools/import-export/verify/verify-file.ts';
import { printable } from '../../lib/text/printable.ts';
import { counted } from '../../lib/text/quantities.ts';
import { write, writeJson } from '../terminal.ts';
import type { Terminal } from '../terminal.ts';
import { withInput } from './run-file-import.ts';
import type { FileImportFlags } from './run-file-import.ts';

type Flags = FileImportFlags & { readonly json?: boolean; readonly allStreams?: boolean };

/** For each count: its unit, and what follows that. */
const WORDS = {
  equal: ['event', 'equal'],
  retimed: ['time', 'changed by the import, because event times never go back'],
  repeated: ['event', 'repeated in the file'],
  erased: ['event', 'erased, and not compared'],
  expired: ['event', 'expired, and not compared'],
  relinked: ['link', 'pointing to a different revision than in the file; the target was not compared'],
  missing: ['event', 'missing'],
  changed: ['line', 'changed'],
  outOfOrder: ['event', 'out of order'],
  additional: ['event', 'only in the store'],
  reorderedStreams: ['stream', 'in another order'],
  otherStreams: ['stream', 'only in the store'],
  unreadable: ['stream', 'unreadable, and not compared'],
} as const;
const DERIVED = 'lines without an id match only if the file has the name that it had in the import; see --name';

/** Rejects if anything differs, or may not be read. */
export async function runVerify(file: string, flags: Flags, terminal: Terminal): Promise<void> {
  const { keepTimes = false, keepRevisions = false, ignoreRevisions = false, originalTimes = false, timeout } = flags;
  const { clock, interrupted, stdout } = terminal;
  const limits = { signal: interrupted, ...(timeout === undefined ? {} : { silenceMillis: timeout }) };
  const { comparison, seconds } = await withInput(file, flags, terminal, async ({ batches, progress, ...input }) => {
    const onProgress = (events: number, read: number): void =>
      progress.update(events, input.bytes === null ? null : read / input.bytes);
    const options = { ...input, limits, keepTimes, keepRevisions, ignoreRevisions, originalTimes, clock, interrupted };
    const done = await verifyFile(batches, { ...options, onProgress, allStreams: flags.allStreams === true });
    return { comparison: done, events: done.events };
  });
  const { events, passed, failed, differences, notes, options } = comparison;
  if (comparison.hasDerivedIds && failed.missing > 0) notes.add(DERIVED);
  for (const note of [...notes, ...options.parser.notes]) terminal.stderr.write(`note: ${printable(note)}\n`);
  const total = Object.values(failed).reduce((sum, count) => sum + count);
  differences.sort((a, b) => (a.line ?? Number.MAX_SAFE_INTEGER) - (b.line ?? Number.MAX_SAFE_INTEGER));
  const lines = differences.map(({ stream, line, revision, message }) => {
    const at = `stream "${stream}"${revision === undefined ? '' : `, revision ${revision}`}`;
    return printable(`${line === undefined ? '' : `${options.parser.place(line)}: `}${at}: ${message}`);
  });
  lines.push(
    `checked ${counted(events, 'event')} in ${seconds.toFixed(1)} s${keepTimes ? '' : ', without their times'}`,
  );
  for (const [key, count] of Object.entries({ ...passed, ...failed })) {
    const [unit, words] = WORDS[key as keyof typeof WORDS];
    if (count > 0) lines.push(`  ${counted(count, unit)} ${words}`);
  }
  if (flags.json === true) await writeJson(stdout, { events, ...passed, ...failed, differences, seconds });
  else await write(stdout, `${lines.join('\n')}\n${total === 0 ? 'found no difference\n' : ''}`);
  if (total === 0) return;
  const shown = total > differences.length ? `; at most ${LISTED_MAX} of each kind are listed` : '';
  throw new CommandFailure(
    `not verified: found ${counted(total, 'problem')}${shown}`,
    total === failed.unreadable ? EXIT.denied : EXIT.failed,
  );
}
