/**
 * Finds the line with a stream's current ACL, which an export writes before the stream's first
 * event. The stream's own metadata may be outside the selection, or follow the events, so that an
 * interrupted export lacks it.
 *
 * Invariants: wherever the file is cut, no event lacks its ACL. Memory does not grow with the
 * streams.
 */
import { PermissionDeniedError, StreamTombstonedError } from '../../client/index.ts';
import type { GraveyarClient, ReadLimits, StreamAcl } from '../../client/index.ts';
import { hasLists } from '../../domain/removal/acl-lists.ts';
import { isSystemStream, subjectOf } from '../../domain/removal/stream-metadata.ts';
import { forEachConcurrently } from '../../lib/flow/for-each-concurrently.ts';
import { scratchDatabase, ScratchMap } from '../../lib/scratch.ts';
import { ASKED_MAX } from './expired-events.ts';
import { lateMetadata } from './late-metadata.ts';
import { formatAclLine, portableMetadata } from './metadata-line.ts';
import type { StreamNotes } from './stream-notes.ts';

/** A line of an export. */
export interface StreamLine {
  readonly stream: string;
  readonly isMetadata: boolean;
  /** The line without its newline. */
  readonly text: string;
}

interface Options {
  readonly hasBackupRight: boolean;
  /** Whether the export writes the changes of metadata, so that a line of metadata is current. */
  readonly writesMetadata: boolean;
  readonly limits: ReadLimits;
  readonly notes: StreamNotes;
}

export class AclLines {
  readonly #client: GraveyarClient;
  readonly #options: Options;
  readonly #database = scratchDatabase('');
  /** By stream: its line, which is empty if it has no ACL. */
  readonly #lines = new ScratchMap<string>(this.#database, 'lines');
  /** By stream: the last pass over the file that has met its ACL. */
  readonly #met = new ScratchMap<number>(this.#database, 'met');
  #pass = 1;
  #asked = 0;
  /** Whether any stream has an ACL. It is null until all metadata of the store has been read. */
  #hasAny: boolean | null = null;
  #earlier: (() => AsyncIterable<string>) | null = null;

  constructor(client: GraveyarClient, options: Options) {
    this.#client = client;
    this.#options = options;
  }

  /** Takes the file's next lines, and returns their text with the lines of their ACLs. */
  async join(lines: readonly StreamLine[]): Promise<string> {
    const acls = await this.#aclsOf(lines);
    if (acls.size > 0 && this.#earlier !== null) {
      for await (const stream of this.#earlier()) this.#met.set(stream, this.#pass);
      this.#earlier = null;
    }
    const isMet = new Map(acls.keys().map((stream) => [stream, this.#met.get(stream) === this.#pass]));
    let joined = '';
    for (const { stream, isMetadata, text } of lines) {
      if (!isMetadata && isMet.get(stream) === false) joined += `${acls.get(stream)}\n`;
      if (acls.has(stream)) isMet.set(stream, !isMetadata || this.#options.writesMetadata);
      joined += `${text}\n`;
    }
    for (const [stream, met] of isMet) this.#met.set(stream, met ? this.#pass : 0);
    return joined;
  }

  /** Begins at the start of the file again. */
  restart(): void {
    this.#pass += 1;
  }

  /** Skips the lines that the file has. Their streams with metadata are listed only if needed. */
  skip(streams: () => AsyncIterable<string>): void {
    this.#earlier = streams;
  }

  [Symbol.dispose](): void {
    this.#database.close();
  }

  /** Returns the lines of those streams that have an ACL. */
  async #aclsOf(lines: readonly StreamLine[]): Promise<ReadonlyMap<string, string>> {
    const streams = this.#hasAny === false ? [] : [...new Set(lines.map(({ stream }) => stream))];
    const unknown = this.#hasAny === null ? streams.filter((stream) => this.#lines.get(stream) === undefined) : [];
    this.#asked += unknown.length;
    if (unknown.length > 0 && this.#asked > ASKED_MAX && this.#options.hasBackupRight) await this.#readAll();
    else await forEachConcurrently(unknown, async (stream) => this.#lines.set(stream, await this.#ask(stream)));
    return new Map(
      streams.map((stream) => [stream, this.#lines.get(stream) ?? ''] as const).filter(([, line]) => line !== ''),
    );
  }

  async #ask(stream: string): Promise<string> {
    const { limits, notes } = this.#options;
    // An old release has allowed such names, and no ACL applies to them.
    if (isSystemStream(stream)) return '';
    try {
      const { metadata, revision } = await this.#client.streamMetadata(stream, limits);
      return lineOf(stream, metadata.acl, revision);
    } catch (error) {
      if (error instanceof PermissionDeniedError) notes.add('closed', stream);
      else if (!(error instanceof StreamTombstonedError)) throw error;
      return lineOf(stream, { read: [] }, null);
    }
  }

  async #readAll(): Promise<void> {
    this.#hasAny = false;
    for await (const { streamId, data, revision } of lateMetadata(this.#client, 0, this.#options.limits)) {
      const stream = subjectOf(streamId);
      if (stream === null || isSystemStream(stream)) continue;
      const line = lineOf(stream, portableMetadata(data).acl, revision);
      if (line !== '') this.#hasAny = true;
      if (line !== '' || this.#lines.get(stream) !== undefined) this.#lines.set(stream, line);
    }
  }
}

function lineOf(stream: string, acl: StreamAcl | undefined, revision: number | null): string {
  return acl !== undefined && hasLists(acl) ? formatAclLine(stream, acl, revision) : '';
}
