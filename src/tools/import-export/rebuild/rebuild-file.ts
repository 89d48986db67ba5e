/**
 * Holds a file of `backup extract --removed-since` in a scratch database, with what the import has
 * found out about its streams.
 *
 * Invariant: a file that is cut short or invalid is refused as a whole, before anything is written.
 */
import { createHash } from 'node:crypto';
import { withoutContent } from '../../../domain/event.ts';
import type { ProposedEvent } from '../../../domain/event.ts';
import { LINK_TYPE } from '../../../domain/query/derived-stream.ts';
import type { RevisionRange } from '../../../domain/removal/erasure.ts';
import { EXIT } from '../../../runtime/exit/exit-code.ts';
import { CommandFailure } from '../../../runtime/exit/failure.ts';
import { scratchDatabase, ScratchMap } from '../../../lib/scratch.ts';
import { counted } from '../../../lib/text/quantities.ts';
import { EventLineError, parseEventLine } from '../event-line.ts';
import type { LineParser, ParsedEvent } from '../input/line-parser.ts';
import type { LineBatch } from '../input/line-source.ts';
import type { MetadataLine, RebuildFacts } from '../metadata-line.ts';
import { failureAt } from '../refusals.ts';

/** What a stream needs: the events from the index `from` on, after the revision `after`. */
export interface StreamPlan {
  readonly from: number;
  readonly after: number;
  /** Whether the stream must be deleted first. */
  readonly deletes: boolean;
}

export interface FileStream extends RebuildFacts {
  readonly stream: string;
  /** The metadata to restore, as JSON, which keeps the digits of long numbers. */
  readonly metadata: string;
  /** Its old limits, or Infinity. */
  readonly maxCount: number;
  readonly maxAgeSeconds: number;
  /** The revision of its first line, and the position of its last one. */
  firstRevision: number;
  lastPosition: number;
  /** The number of its lines, and of those among them that its maximum age would have removed. */
  lines: number;
  expired: number;
  /** The last revision that a deletion or truncation has removed since the extract. */
  removedTo?: number;
  /** It is not set if the stream is whole. */
  plan?: StreamPlan | undefined;
  /** The revision of an event in the whole stream is its index plus this. */
  offset?: number | undefined;
  /** Whether it has readable events, and whether some of those must be erased. */
  hasReadable?: boolean;
  erases?: boolean;
  /** How the rebuild changes its limits, in words. */
  limitChanges?: readonly string[];
  /** Why the stream cannot be rebuilt. */
  problem?: string;
}

/** An event of the file. `index` counts within its stream. */
export interface FileEvent {
  readonly stream: string;
  readonly index: number;
  readonly event: ProposedEvent;
  /** The place of the original. */
  readonly original: { readonly revision: number; readonly position: number };
}

/** What a read of the store is compared with. */
interface KnownEvent {
  readonly index: number;
  readonly revision: number;
  readonly digest: string;
  /** The position of its erasure, or 0 if the file knows that. */
  readonly erasedAt: number | null;
}

const TABLES = `CREATE TABLE events (stream, id, revision, place, digest, erasedAt, line, UNIQUE (stream, id));
  CREATE INDEX revisions ON events (stream, revision); CREATE TABLE tags (tag BLOB UNIQUE, position)`;
const NEEDS_EXTRACT = '--rebuild needs a file of "graveyar backup extract --removed-since", without --as';

/** Returns the stream's category with its dash. It is empty if the id has no dash. */
export function categoryPrefix(stream: string): string {
  return stream.slice(0, stream.indexOf('-') + 1);
}

/** A link gets another revision of its target, so its data does not count. */
export function digestOf({ type, data, metadata, tags }: ProposedEvent): string {
  const hash = createHash('sha1').update(JSON.stringify([type, tags, metadata.length]));
  hash.update(metadata);
  if (type !== LINK_TYPE) hash.update(data);
  return hash.digest('base64');
}

export class RebuildFile {
  readonly #database = scratchDatabase(TABLES);
  readonly streams = new ScratchMap<FileStream>(this.#database, 'streams');
  /** By the prefix of a category that gets copies: the position of its first original. */
  readonly categories = new ScratchMap<readonly [prefix: string, position: number]>(this.#database, 'categories');
  readonly #add = this.#database.prepare('INSERT OR IGNORE INTO events VALUES (?, ?, ?, ?, ?, ?, ?)');
  readonly #byId = this.#database.prepare(
    'SELECT place AS "index", revision, digest, erasedAt FROM events WHERE stream = ? AND id = ?',
  );
  readonly #byRevision = this.#database.prepare('SELECT place FROM events WHERE stream = ? AND revision = ?');
  readonly #erase = this.#database.prepare(
    'UPDATE events SET erasedAt = coalesce(erasedAt, ?) WHERE stream = ? AND revision BETWEEN ? AND ?',
  );
  readonly #countErased = this.#database.prepare(
    'SELECT count(erasedAt) AS count FROM events WHERE stream = ? AND place >= ?',
  );
  readonly #addTag = this.#database.prepare('INSERT OR IGNORE INTO tags VALUES (?, ?)');
  #origin: RebuildFacts | undefined;

  /** Reads the file, and returns where it is from. `now` is the store's time, in microseconds. */
  async load(source: AsyncIterable<LineBatch>, parser: LineParser, now: number): Promise<RebuildFacts> {
    for await (const batch of source) {
      for (const [at, text] of batch.lines.entries()) {
        try {
          const line = parser.take(batch, at);
          if (line === null) continue;
          if ('nextRevision' in line) throw new EventLineError(NEEDS_EXTRACT);
          if ('metadata' in line) this.#addStream(line);
          else if (this.#origin === undefined) throw new EventLineError(NEEDS_EXTRACT);
          else this.#addEvent(line, text, now - parser.timeOf(line));
        } catch (error) {
          throw error instanceof EventLineError ? failureAt(parser.place(parser.number), error) : error;
        }
      }
    }
    if (this.#origin === undefined) throw new CommandFailure(`the file is empty; ${NEEDS_EXTRACT}`, EXIT.usage);
    for (const { stream, lines, events } of this.streams.values()) {
      if (lines === events) continue;
      const problem = `has ${counted(lines, 'event')} of stream ${JSON.stringify(stream)} instead of ${events}`;
      throw new CommandFailure(`the file ${problem}, so nothing was written; extract it again`);
    }
    return this.#origin;
  }

  find(stream: string, id: string): KnownEvent | undefined {
    return this.#byId.get(Buffer.from(stream), id) as KnownEvent | undefined;
  }

  /** Returns the number of a stream's erased events from an index on. */
  erasedFrom(stream: string, index: number): number {
    return Number(this.#countErased.get(Buffer.from(stream), index)?.['count']);
  }

  /** Returns the index of the event that had this revision. */
  indexOf(stream: string, revision: number): number | undefined {
    const row = this.#byRevision.get(Buffer.from(stream), revision);
    return row && Number(row['place']);
  }

  /** Drops the content of the events that had these revisions, and returns their number. */
  erase(stream: string, [from, to]: RevisionRange, position: number): number {
    return Number(this.#erase.run(position, Buffer.from(stream), from, to).changes);
  }

  /** Yields the ids of a stream's events from an index on. */
  *idsFrom(stream: string, index: number): Generator<string> {
    const ids = this.#database.prepare('SELECT id FROM events WHERE stream = ? AND place >= ?');
    for (const row of ids.iterate(Buffer.from(stream), index)) yield String(row['id']);
  }

  /** Yields the events in the order of the file. */
  *events(): Generator<FileEvent> {
    for (const row of this.#database.prepare('SELECT place, erasedAt, line FROM events ORDER BY rowid').iterate()) {
      const { stream, event, revision = 0, position = 0 } = parseEventLine(String(row['line']), () => '');
      const kept = row['erasedAt'] === null ? event : withoutContent(event);
      yield { stream, index: Number(row['place']), event: kept, original: { revision, position } };
    }
  }

  /** Takes the copies in their order. */
  noteCopy({ stream, event, original }: FileEvent): void {
    const prefix = categoryPrefix(stream);
    if (prefix !== '' && this.categories.get(prefix) === undefined)
      this.categories.set(prefix, [prefix, original.position]);
    for (const tag of event.tags) this.#addTag.run(Buffer.from(tag), original.position);
  }

  /** Yields the noted tags in batches, each with the position of its first original. */
  *copiedTags(size: number): Generator<ReadonlyMap<string, number>> {
    const batch = this.#database.prepare('SELECT CAST(tag AS TEXT) AS tag, position FROM tags WHERE rowid > ? LIMIT ?');
    for (let done = 0; ; done += size) {
      const rows = batch.all(done, size);
      if (rows.length === 0) return;
      yield new Map(rows.map(({ tag, position }) => [String(tag), Number(position)]));
    }
  }

  close(): void {
    this.#database.close();
  }

  #addStream({ stream, metadata, rebuild }: MetadataLine): void {
    if (rebuild === undefined) throw new EventLineError(NEEDS_EXTRACT);
    const { lineage, end } = (this.#origin ??= rebuild);
    if (lineage !== rebuild.lineage || end !== rebuild.end || this.streams.get(stream) !== undefined) {
      throw new EventLineError('another extract begins here; import each file by itself');
    }
    const { maxCount = Infinity, maxAgeSeconds = Infinity } = metadata;
    const old = { metadata: JSON.stringify(metadata), maxCount, maxAgeSeconds };
    this.streams.set(stream, { ...rebuild, ...old, stream, firstRevision: 0, lastPosition: 0, lines: 0, expired: 0 });
  }

  #addEvent({ stream, event, revision, position = 0, isDerived }: ParsedEvent, text: string, ageMicros: number): void {
    const known = this.streams.get(stream);
    if (known === undefined || revision === undefined || isDerived) throw new EventLineError(NEEDS_EXTRACT);
    const row = [Buffer.from(stream), event.id, revision, known.lines, digestOf(event), 'erased' in event ? 0 : null];
    if (this.#add.run(...row, text).changes === 0) throw new EventLineError('an earlier line has the same "id"');
    if (known.lines === 0) known.firstRevision = revision;
    known.lastPosition = position;
    known.lines += 1;
    if (ageMicros > known.maxAgeSeconds * 1e6) known.expired = known.lines;
    this.streams.set(stream, known);
  }
}
