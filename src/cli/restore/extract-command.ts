/**
 * `graveyar backup extract`: writes one stream of an archive as lines that `import` reads.
 */
import { randomUUID } from 'node:crypto';
import type { Command } from 'commander';
import { isStoreError } from '../../domain/errors.ts';
import { withAcl } from '../../domain/removal/metadata-document.ts';
import { validateUserStreamId } from '../../domain/validate/validate-text.ts';
import { EXIT } from '../../exit/exit-code.ts';
import { CommandFailure } from '../../exit/failure.ts';
import { printable } from '../../lib/text/printable.ts';
import { counted } from '../../lib/text/quantities.ts';
import type { ExtractedStream } from '../../transfer/restore/extract-stream.ts';
import { addArchiveFlags, withArchive } from '../backup/archive-flags.ts';
import type { ArchiveFlags } from '../backup/archive-flags.ts';
import { formatEventLine } from '../../import-export/event-line.ts';
import { formatEventTime } from '../events/event-time.ts';
import { write } from '../terminal.ts';
import type { Terminal } from '../terminal.ts';
import { portableMetadata } from '../../import-export/metadata-line.ts';
import { addMomentFlags, MOMENT_HELP, momentOf } from './moment-flags.ts';

const HELP = `
Writes the metadata and the events that the stream had at a point in time to standard output. Events that were erased
later stay erased. An import gives the events new revisions, positions and times, so subscribers get them again.

${MOMENT_HELP}

If the stream was deleted, you can import the file at once. If it was truncated, the stream still knows the event ids,
and an import would skip those events. In that case, save its newer events, delete the stream, and import both files. If
a wrong maximum count or age removed the events, begin by importing only the first line, which restores the old limits.
A tombstoned stream never takes events again, so choose another name with --as.

Example:
  graveyar backup extract orders-1 --from /mnt/backups --at "10min ago" > orders-1.ndjson
  graveyar import orders-1.ndjson`;

const WRITE_LENGTH = 256 * 1024;

interface ExtractFlags extends ArchiveFlags {
  readonly at?: string;
  readonly atPosition?: number;
  readonly as?: string;
  readonly oldAcls?: boolean;
}

/** Adds the command to `graveyar backup`. */
export function addExtractCommand(backup: Command, terminal: Terminal): void {
  const command = addArchiveFlags(backup.command('extract <stream>')).description(
    'write one stream as it was at a point in time, in the format of import',
  );
  addMomentFlags(command, '--at', '--at-position')
    .option('--as <stream>', 'give the stream this name in the output')
    .option('--old-acls', 'write the ACL as it was, even if the stream was closed later')
    .addHelpText('after', HELP)
    .action((streamId: string, flags: ExtractFlags) => extract(streamId, flags, terminal));
}

async function extract(streamId: string, flags: ExtractFlags, terminal: Terminal): Promise<void> {
  momentOf('--at', flags.at, flags.atPosition, terminal.clock);
  const stream = flags.as ?? streamId;
  checkStream('stream', streamId);
  checkStream('--as', stream);
  const { extractStream, restrictedAcl, retentionOf } = await import('../../transfer/restore/extract-stream.ts');
  await withArchive(flags, terminal, async (archive) => {
    const wanted = momentOf('--at', flags.at, flags.atPosition, terminal.clock, archive);
    const found = await extractStream(archive, streamId, wanted);
    const then = retentionOf(found.metadata.then);
    const now = retentionOf(found.metadata.now);
    if (!found.exists) throw notFound(streamId, found, then.state !== 'open');
    const restricted = await restrictedAcl(archive, streamId, found);
    const document = found.metadata.then?.data ?? null;
    const wantedDocument = restricted === null || flags.oldAcls === true ? document : withAcl(document, restricted.acl);
    let text = metadataLine(found, wantedDocument, stream, stream === streamId);
    let count = 0;
    for await (const events of found.events()) {
      terminal.interrupted.throwIfAborted();
      count += events.length;
      for (const event of events) text += `${formatEventLine({ ...event, streamId: stream })}\n`;
      if (text.length < WRITE_LENGTH) continue;
      await write(terminal.stdout, text);
      text = '';
    }
    await write(terminal.stdout, text);
    const notes = [`extracted ${counted(count, 'event')}, as of position ${found.moment.position}`];
    if (restricted !== null) {
      const acl = printable(`ACL: ${restricted.lists.join(', ')}`);
      if (flags.oldAcls === true) notes.push(`warning: an import reopens the stream, and drops its ${acl}`);
      else notes.push(`note: the stream stays restricted by its ${acl}; see --old-acls`);
    }
    if (archive.end < archive.reach) {
      notes.push(
        `warning: the archive lacks the file with position ${archive.end}: repeat the erasures and ACLs in it`,
      );
    }
    if (stream !== streamId) {
      notes.push(
        `note: the archive keeps these events in ${JSON.stringify(streamId)} too: to erase them later, erase both streams`,
      );
    } else if (now.state === 'tombstoned') {
      notes.push('note: the stream is tombstoned now, and takes no events: extract it with --as');
    } else if (now.state === 'open') {
      notes.push(
        'note: import skips the events that a stream has had since it was last deleted; --help says what to do',
      );
    }
    if (stream === streamId && (now.maxCount ?? Infinity) < (then.maxCount ?? Infinity)) {
      notes.push(
        'note: its maximum count is lower now, and would remove imported events: import the first line alone first',
      );
    }
    terminal.stderr.write(`${notes.join('\n')}\n`);
  });
}

/**
 * Returns the line that sets the metadata as it was at the moment, if that is needed. It has a new
 * id, because the store would take the old one for a repetition.
 */
function metadataLine(
  { metadata: { now } }: ExtractedStream,
  document: Uint8Array | null,
  stream: string,
  isSameStream: boolean,
): string {
  const streamMetadata = document === null ? {} : portableMetadata(document);
  const replaced = isSameStream && now !== null ? portableMetadata(now.data) : {};
  if (Object.keys({ ...streamMetadata, ...replaced }).length === 0) return '';
  return `${JSON.stringify({ stream, id: randomUUID(), streamMetadata })}\n`;
}

function notFound(streamId: string, { moment, metadata: { then } }: ExtractedStream, isDeleted: boolean): Error {
  const problem =
    isDeleted && then !== null
      ? `was deleted at ${formatEventTime(then.createdAt)}: extract it with --at-position ${then.position}`
      : `had no events below position ${moment.position}`;
  return new CommandFailure(`stream ${JSON.stringify(streamId)} ${problem}`, EXIT.notFound);
}

function checkStream(name: string, streamId: string): void {
  try {
    validateUserStreamId(streamId, () => name);
  } catch (error) {
    throw isStoreError(error) ? new CommandFailure(error.message, EXIT.usage, { cause: error }) : error;
  }
}
