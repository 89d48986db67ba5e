/**
 * The state of a verification. The lines of the file lie on disk, each with the stored event that
 * has its id. Only the counts and a bounded list of differences are in memory.
 */
import { hash } from 'node:crypto';
import type { StatementSync } from 'node:sqlite';
import type { GraveyarClient, ReadLimits } from '../../../client/index.ts';
import type { ProposedEvent } from '../../../domain/event.ts';
import { LINK_TYPE } from '../../../domain/query/derived-stream.ts';
import { scratchDatabase } from '../../../lib/scratch.ts';
import type { ImportOptions } from '../import-events.ts';
import { StreamOrder } from '../stream-order.ts';

export interface VerifyOptions extends Omit<ImportOptions, 'allowWiderAcls' | 'reread' | 'dryRun'> {
  readonly client: GraveyarClient;
  readonly limits: ReadLimits;
  /** Whether to list the streams of the store that the file lacks. */
  readonly allStreams: boolean;
}

/** `line` is the number of the line, row or item, and `revision` is that of the stored event. */
export interface Place {
  readonly stream: string;
  readonly line?: number;
  readonly revision?: number;
}

/** At most this many differences of each kind are listed. */
export const LISTED_MAX = 1000;
/** A payload stays as it is only if it is shorter than a digest, so the two cannot be confused. */
const DIGEST_LENGTH = 44;
/** The fields in the result of {@link contentOf}. The event's `erasedFields` may follow them. */
export const FIELDS = ['type', 'data', 'contentType', 'metadata', 'tags'];

/**
 * The columns from `position` on describe the stored event, and `found` is its content if that
 * differs. A line about a stream itself has its kind as its id, and no time.
 */
const TABLES = `
  CREATE TABLE lines (key INTEGER PRIMARY KEY, line, stream, id, content, time, version, isRelinked,
    position, revision, createdAt, erased, found, UNIQUE (stream, id));
  CREATE TABLE removals (stream, kind, first, last, UNIQUE (stream, kind, first, last))`;

export class Comparison {
  readonly options: VerifyOptions;
  readonly order: StreamOrder;
  readonly notes = new Set<string>();
  readonly database = scratchDatabase(TABLES);
  /** Counts the events without a difference. `retimed` is a part of the other counts. */
  readonly passed = { equal: 0, repeated: 0, erased: 0, expired: 0, relinked: 0, retimed: 0 };
  /** Each of these fails the verification. The last three count streams. */
  readonly failed = {
    missing: 0,
    changed: 0,
    outOfOrder: 0,
    additional: 0,
    reorderedStreams: 0,
    otherStreams: 0,
    unreadable: 0,
  };
  readonly differences: (Place & { readonly kind: string; readonly message: string })[] = [];
  readonly #statements = new Map<string, StatementSync>();
  /** Settles when the table `removals` is filled. The first stream that needs it sets this. */
  removals: Promise<void> | undefined;
  events = 0;
  hasDerivedIds = false;

  constructor(options: VerifyOptions) {
    this.options = options;
    this.order = new StreamOrder(options.keepRevisions || options.parser.mapsRevision);
  }

  /** Returns the statement, which is prepared once. To iterate, use {@link rows}. */
  sql(text: string): Omit<StatementSync, 'iterate'> {
    return this.#statements.getOrInsertComputed(text, () => this.database.prepare(text));
  }

  /** Iterates over a query. A statement has only one cursor, so each loop gets its own. */
  rows<Row>(text: string, parameters: Record<string, string> = {}): Iterable<Row> {
    return this.database.prepare(text).iterate(parameters) as Iterable<Row>;
  }

  /** Whether the file has a line of the stream. */
  has(stream: string): boolean {
    return this.sql('SELECT 1 FROM lines WHERE stream = ?').get(stream) !== undefined;
  }

  fail(kind: keyof Comparison['failed'], place: Place, message: string): void {
    if (++this.failed[kind] <= LISTED_MAX) this.differences.push({ kind, ...place, message });
  }
}

/** Returns a JSON array that is equal for equal events. It has digests of long payloads. */
export function contentOf({ type, data, contentType, metadata, tags, erasedFields }: ProposedEvent): string {
  const short = (bytes: Uint8Array): string =>
    bytes.length < DIGEST_LENGTH || type === LINK_TYPE
      ? Buffer.from(bytes).toString('latin1')
      : hash('sha256', bytes, 'base64');
  const fields = [type, short(data), contentType, short(metadata), JSON.stringify(tags.toSorted())];
  return JSON.stringify(erasedFields === undefined ? fields : [...fields, erasedFields]);
}
