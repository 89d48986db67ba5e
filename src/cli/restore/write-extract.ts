/**
 * Writes an extract: a line about each stream that needs one, and then the events. What the user
 * must know goes to standard error.
 */
import { randomUUID } from 'node:crypto';
import { isDeepStrictEqual } from 'node:util';
import type { RecordedEvent } from '../../domain/event.ts';
import { ERASURES_STREAM } from '../../domain/removal/erasure.ts';
import { readDocument, withAcl } from '../../domain/removal/metadata-document.ts';
import { streamExists } from '../../domain/removal/retention.ts';
import { EXIT } from '../../runtime/exit/exit-code.ts';
import { CommandFailure } from '../../runtime/exit/failure.ts';
import { formatEventLine } from '../../tools/import-export/event-line.ts';
import { portableMetadata } from '../../tools/import-export/metadata-line.ts';
import type { MetadataLine, RebuildFacts } from '../../tools/import-export/metadata-line.ts';
import { blankWarning } from '../../tools/import-export/rebuild/consequences.ts';
import { printable } from '../../lib/text/printable.ts';
import { counted } from '../../lib/text/quantities.ts';
import type { Archive } from '../../backup/archive.ts';
import { MomentInGap } from '../../backup/backup-error.ts';
import { currentAt } from '../../backup/restore-points.ts';
import { changedLists, commonAcl } from '../../tools/restore/acl-intersection.ts';
import { hasLowerLimit } from '../../tools/restore/earlier-undos.ts';
import { extractStreams } from '../../tools/restore/extract-streams.ts';
import type { Extract, ExtractedStream, ExtractOptions } from '../../tools/restore/extract-streams.ts';
import { directoriesIn, eventsIn } from '../../tools/restore/later-changes.ts';
import type { Loss } from '../../tools/restore/lost-events.ts';
import { ownRecords } from '../../tools/restore/restore-store.ts';
import { formatEventTime } from '../events/event-time.ts';
import { StatusLine } from '../status-line.ts';
import { write } from '../terminal.ts';
import type { Terminal } from '../terminal.ts';
import { erasureWarning } from './later-erasures.ts';

interface Options extends ExtractOptions {
  readonly oldAcls: boolean;
}

const WRITE_LENGTH = 256 * 1024;
const UNERASED =
  'has copies of events from an earlier "import --rebuild" whose originals are erased; copies that are still readable keep their content, and removed copies get their content back only if --removed-since is later than that import';
const EARLIER_MOMENT =
  'note: the archive may not contain the retention settings that applied at that time, so choose the earlier point in time that is named below; that also undoes the intended removals and retention changes since then';
const NO_DOCUMENT = new Uint8Array(0);

/** Rejects if it finds no stream, or if a named stream did not exist at the moment of `--at`. */
export async function writeExtract(archive: Archive, options: Options, terminal: Terminal): Promise<void> {
  const { clock, stderr, interrupted } = terminal;
  let position = 0;
  const status = new StatusLine({ clock, stream: stderr }, () => `reading position ${position} of ${archive.end}`);
  const onProgress = (reached: number): void => {
    interrupted.throwIfAborted();
    position = reached;
  };
  const tell = (message: string): void => {
    status.clear();
    stderr.write(`${printable(message)}\n`);
  };
  let extract: Extract | undefined;
  try {
    extract = await extractStreams(archive, { ...options, onProgress });
    await new Output(archive, extract, options, tell).writeTo(terminal);
  } catch (error) {
    if (error instanceof MomentInGap && options.undo !== undefined) tell(EARLIER_MOMENT);
    throw error;
  } finally {
    status.dismiss();
    extract?.close();
  }
}

class Output {
  readonly #archive: Archive;
  readonly #extract: Extract;
  readonly #options: Options;
  readonly #tell: (message: string) => void;
  readonly #names: ReadonlySet<string>;
  #directories: ReturnType<typeof directoriesIn> | undefined;

  constructor(archive: Archive, extract: Extract, options: Options, tell: (message: string) => void) {
    this.#archive = archive;
    this.#extract = extract;
    this.#options = options;
    this.#tell = tell;
    this.#names = new Set(options.names);
  }

  async writeTo({ stdout }: Terminal): Promise<void> {
    const { as, undo } = this.#options;
    const { moment, end } = this.#extract;
    const counts = { streams: 0, events: 0, blank: 0 };
    let text = '';
    const flush = async (): Promise<void> => {
      await write(stdout, text);
      text = '';
    };
    for (const stream of this.#extract.streams()) {
      if (!(stream.loss === undefined ? this.#existed(stream) : this.#hasLost(stream, stream.loss))) continue;
      counts.streams += 1;
      text += await this.#firstLine(stream);
      if (text.length >= WRITE_LENGTH) await flush();
    }
    if (this.#archive.end < this.#archive.reach) {
      this.#tell(
        `warning: the archive lacks the file with position ${end}, so the erasures and ACL changes in that file are not applied; repeat them after the import`,
      );
    }
    const ends = `the archive ends at ${formatEventTime(currentAt(this.#archive))}`;
    if (undo !== undefined) this.#nameAncestors();
    if (counts.streams === 0) {
      const what =
        undo === undefined ? 'existed at that point in time' : `has lost archived events since then; ${ends}`;
      throw new CommandFailure(`no selected stream ${what}`, EXIT.notFound);
    }
    for await (const events of this.#extract.events()) {
      counts.events += events.length;
      counts.blank += events.filter(({ erased }) => erased === true).length;
      for (const event of events) text += `${formatEventLine(as === undefined ? event : { ...event, streamId: as })}\n`;
      if (text.length >= WRITE_LENGTH) await flush();
    }
    await flush();
    if (undo !== undefined) {
      for await (const line of erasureWarning(this.#laterErasures())) this.#tell(line);
      if (counts.blank > 0) this.#tell(blankWarning(counts.blank));
    }
    const events = `extracted ${counted(counts.events, 'event')}`;
    if (undo === undefined) this.#tell(`${events}, as of position ${moment.position}`);
    else this.#tell(`${events} of ${counted(counts.streams, 'stream')}; ${ends}`);
    if ((undo ?? as) === undefined) this.#tell('note: to put events back into their own streams, use --removed-since');
  }

  #nameAncestors(): void {
    for (const { lineage, position } of this.#archive.manifest.ancestors) {
      if (position <= this.#extract.moment.position) continue;
      this.#tell(`note: if events were removed before this store's fork, extract them with --lineage ${lineage}`);
    }
  }

  async *#laterErasures(): AsyncGenerator<RecordedEvent> {
    const { moment, relatives } = this.#extract;
    for (const { archive, position } of [{ archive: this.#archive, position: moment.position }, ...relatives]) {
      const erasures = eventsIn(ownRecords(archive, position)([ERASURES_STREAM]));
      for await (const event of erasures) if (event.createdAt >= moment.time) yield event;
    }
  }

  #existed({ streamId, past: { lastRevision, retention, metadata } }: ExtractedStream): boolean {
    if (lastRevision >= 0 && streamExists(retention, lastRevision)) return true;
    if (!this.#names.has(streamId)) return false;
    const problem =
      retention.state !== 'open' && metadata !== null
        ? `was deleted at ${formatEventTime(metadata.createdAt)}: extract it with --at-position ${metadata.position}`
        : `had no events below position ${this.#extract.moment.position}`;
    throw new CommandFailure(`stream ${JSON.stringify(streamId)} ${problem}`, EXIT.notFound);
  }

  #hasLost(stream: ExtractedStream, { isLost, lacking, unerased }: Loss): boolean {
    const { streamId, past, now, erasedBelow } = stream;
    if (lacking > 0)
      this.#about(
        'warning',
        stream,
        `has lost ${counted(lacking, 'event or copy', 'events or copies')} that the archive does not contain`,
      );
    if (erasedBelow > past.retention.forgottenBelow)
      this.#about('note', stream, 'was erased, and an erasure cannot be undone');
    if (isLost && unerased > 0) this.#about('warning', stream, UNERASED);
    if (isLost) return true;
    if (hasLowerLimit(now.retention, past.retention)) {
      this.#about(
        'warning',
        stream,
        'is left out of the extract, and keeps its retention limit, which is now lower than at that time; "graveyar stream set" changes the limit',
      );
    } else if (this.#names.has(streamId)) {
      this.#about('note', stream, now.lastRevision < 0 ? 'is not in the archive' : 'has no lost events to put back');
    }
    return false;
  }

  /** The line has a new id, because the store would take the old one for a repetition. */
  async #firstLine(found: ExtractedStream): Promise<string> {
    const { streamId, now, loss } = found;
    const { as: stream = streamId } = this.#options;
    const line = (members: object): string => `${JSON.stringify({ stream, id: randomUUID(), ...members })}\n`;
    const document = found.past.metadata?.data ?? NO_DOCUMENT;
    const replaced = portableMetadata((stream === streamId ? now.metadata?.data : null) ?? NO_DOCUMENT);
    if (stream !== streamId) {
      this.#about('note', found, 'keeps these events in the archive too: to erase them later, erase both streams');
    } else if (now.retention.state === 'tombstoned') {
      this.#about('note', found, 'is tombstoned now, and accepts no events: extract it under a new name with --as');
    }
    if (loss === undefined || stream !== streamId) {
      const streamMetadata = await this.#restricted(found, document);
      return Object.keys({ ...streamMetadata, ...replaced }).length === 0 ? '' : line({ streamMetadata });
    }
    const { clusterId, lineage } = this.#archive.manifest;
    const { end } = this.#extract;
    const rebuild: RebuildFacts = {
      clusterId,
      lineage,
      end,
      lastRevision: now.lastRevision,
      events: loss.events,
      hasHoles: loss.lacking > 0,
      readers: found.readers,
      since: this.#extract.moment.position,
      completesUndo: loss.completesUndo,
      isWrittenSince: loss.isWrittenSince,
      isOrderUnsure: loss.isOrderUnsure,
    };
    // Somebody who sets a wrong limit often overwrites the rest of the metadata by mistake. So the
    // old ACL and custom metadata are put back, but only if the stream has none now.
    const old = await this.#restricted(found, withAcl(document, found.lastAcl));
    return line({ streamMetadata: { ...old, ...(replaced.custom && { custom: undefined }) }, rebuild });
  }

  /** Returns old metadata without the access that was taken later. */
  async #restricted(stream: ExtractedStream, document: Uint8Array): Promise<MetadataLine['metadata']> {
    const old = readDocument(document).acl;
    const now = readDocument(stream.now.metadata?.data ?? NO_DOCUMENT).acl;
    if (isDeepStrictEqual(old, now)) return portableMetadata(document);
    this.#directories ??= directoriesIn(ownRecords(this.#archive, 0), 0);
    const acl = commonAcl(stream.streamId, old, now, (await this.#directories).now);
    if (acl === old) return portableMetadata(document);
    const lists = `ACL: ${changedLists(old, acl).join(', ')}`;
    const { oldAcls, undo } = this.#options;
    if (oldAcls)
      this.#about(
        'warning',
        stream,
        `gets its old, wider access back if you import with --allow-wider-acls, which drops the later restrictions of its ${lists}`,
      );
    else this.#about('note', stream, `stays restricted by its ${lists}${undo === undefined ? '; see --old-acls' : ''}`);
    return portableMetadata(oldAcls ? document : withAcl(document, acl));
  }

  #about(level: 'note' | 'warning', { streamId }: ExtractedStream, predicate: string): void {
    this.#tell(`${level}: stream ${JSON.stringify(streamId)} ${predicate}`);
  }
}
