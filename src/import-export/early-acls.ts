/**
 * Sets who may read a stream before an import appends to it. The rest of the metadata follows the
 * events, because it may remove them, or forbid the importing user to append.
 *
 * Invariant: an ACL that cannot precede the events of its stream is named in a note.
 */
import type { DatabaseSync } from 'node:sqlite';
import { isDeepStrictEqual } from 'node:util';
import { BACKDATES } from '../client/graveyar-client.ts';
import { GraveyarError, PermissionDeniedError, WrongExpectedVersionError } from '../client/index.ts';
import type { GraveyarClient } from '../client/index.ts';
import { CommandFailure } from '../exit/failure.ts';
import { forEachConcurrently } from '../lib/flow/for-each-concurrently.ts';
import { scratchDatabase, ScratchMap } from '../lib/scratch.ts';
import { parseObject } from '../lib/text/raw-members.ts';
import { EventLineError } from './event-line.ts';
import type { LineParser } from './input/line-parser.ts';
import type { LineBatch } from './input/line-source.ts';
import type { MetadataLine } from './metadata-line.ts';
import { isTemporary } from './ordered-writer.ts';
import type { StreamNotes } from './stream-notes.ts';

/** Reads the input from its start, with a new parser. */
export type Reread = () => AsyncIterable<{ readonly batch: LineBatch; readonly parser: LineParser }>;

/** The last known line of metadata of a stream. */
interface LastLine {
  readonly id: string;
  readonly read: readonly string[] | undefined;
  /** Whether the import has yet to reach the line. */
  readonly isAhead: boolean;
  readonly isHandled?: true;
}

/** `open`: the store has refused the list, or would refuse it. */
type Outcome = 'unchanged' | 'set' | 'open';

interface Options {
  readonly keepTimes: boolean;
  readonly dryRun: boolean;
}

/** Beyond this many streams, every stream counts as one whose events may have been sent. */
const BEGUN_MAX = 200_000;

export class EarlyAcls {
  readonly #client: GraveyarClient;
  readonly #options: Options;
  readonly #notes: StreamNotes;
  /** The streams whose events have been sent. */
  readonly #begun = new Set<string>();
  #backdates: Promise<unknown> | undefined;
  #database: DatabaseSync | null = null;
  /** By stream. It is null until a line has an ACL, so other imports need no look-ups. */
  #lines: ScratchMap<LastLine> | null = null;

  constructor(client: GraveyarClient, options: Options, notes: StreamNotes) {
    this.#client = client;
    this.#options = options;
    this.#notes = notes;
  }

  /** Finds the ACLs of a file beforehand, because an export may have them after their events. */
  async scan(reread: Reread, parsesAll = false): Promise<void> {
    try {
      for await (const { batch, parser } of reread()) {
        if (batch.cells === 'text') return;
        for (const [at, text] of batch.lines.entries()) {
          const line = parsesAll || text.includes('"streamMetadata"') ? metadataAt(parser, batch, at) : null;
          if (line === null || !this.#add(line, true)) continue;
          if (parsesAll || parseObject(text)?.['id'] !== undefined) continue;
          // A derived id depends on all earlier lines.
          await this.scan(reread, true);
          return;
        }
      }
    } catch (error) {
      // The import meets the same fault, and reports it after the lines before it.
      if (!(error instanceof CommandFailure)) throw error;
    }
  }

  /** Takes the import's next line of metadata. */
  async take(line: MetadataLine): Promise<void> {
    const { stream, id } = line;
    const last = this.#lines?.get(stream);
    if (last?.isAhead === true) {
      if (last.id === id) this.#lines?.set(stream, { ...last, isAhead: false });
    } else if (this.#add(line, false) && (this.#begun.has(stream) || this.#begun.size >= BEGUN_MAX)) {
      // The import reports a missing right when it sets the whole metadata.
      if ((await this.#restrict(stream)) !== 'unchanged') this.#notes.add('open', stream);
    }
  }

  /** Whether the metadata so far would lift the ACL that a later line has for the stream. */
  isReplaced(stream: string): boolean {
    const last = this.#lines?.get(stream);
    return last?.isAhead === true && last.isHandled === true;
  }

  /** Takes a batch as soon as it is full, so that a dry run names the same streams as a run. */
  begin(batch: readonly { readonly stream: string }[]): void {
    for (const { stream } of batch) if (this.#begun.size < BEGUN_MAX) this.#begun.add(stream);
  }

  /** Sets the ACLs of the streams. Resolves with the errors of those that this user may not set. */
  async set(streams: readonly string[]): Promise<ReadonlyMap<string, Error>> {
    const denied = new Map<string, Error>();
    await forEachConcurrently(new Set(this.#lines === null ? [] : streams), async (stream) => {
      const outcome = await this.#restrict(stream);
      if (outcome instanceof Error) denied.set(stream, outcome);
      if (outcome === 'open') this.#notes.add('open', stream);
    });
    return denied;
  }

  close(): void {
    this.#database?.close();
  }

  /** Returns whether the line has or replaces a list of readers. */
  #add({ stream, id, metadata }: MetadataLine, isAhead: boolean): boolean {
    const read = metadata.acl?.read;
    if (read === undefined && this.#lines?.get(stream) === undefined) return false;
    this.#lines ??= new ScratchMap((this.#database = scratchDatabase('')), 'lines');
    this.#lines.set(stream, { id, read, isAhead });
    return true;
  }

  async #restrict(stream: string): Promise<Outcome | PermissionDeniedError> {
    const last = this.#lines?.get(stream);
    if (last?.read === undefined || last.isHandled === true) return 'unchanged';
    this.#lines?.set(stream, { ...last, isHandled: true });
    const { keepTimes: backdated } = this.#options;
    // Even a refused change has an audit entry, whose time would stop the import.
    if (backdated && (await (this.#backdates ??= this.#client[BACKDATES]().catch(lastingErrorOf))) !== true)
      return 'open';
    // No metadata has this version, so only a repetition of an imported line succeeds.
    const probe = { id: last.id, expectedVersion: Number.MAX_SAFE_INTEGER, backdated };
    const answer = await this.#client
      .setStreamMetadata(stream, { acl: { read: last.read } }, probe)
      .catch(lastingErrorOf);
    if (typeof answer === 'number') return 'unchanged';
    if (answer instanceof PermissionDeniedError) return answer;
    if (!(answer instanceof WrongExpectedVersionError)) return 'open';
    const outcome = await this.#join(stream, last.read, answer.actualRevision !== null).catch(lastingErrorOf);
    return outcome instanceof Error ? 'open' : outcome;
  }

  /** Adds the list to the present metadata of the stream. */
  async #join(stream: string, read: readonly string[], hasMetadata: boolean): Promise<Outcome> {
    const { keepTimes: backdated, dryRun } = this.#options;
    const { metadata = {}, revision = null } = hasMetadata ? await this.#client.streamMetadata(stream) : {};
    if (isDeepStrictEqual(metadata.acl?.read, read)) return 'unchanged';
    if (backdated && metadata.maxAgeSeconds !== undefined) return 'open';
    const options = { expectedVersion: revision ?? 'no-stream', backdated } as const;
    if (!dryRun) await this.#client.setStreamMetadata(stream, { ...metadata, acl: { ...metadata.acl, read } }, options);
    return 'set';
  }
}

/** Returns null for any other line. The import itself reports an invalid one. */
function metadataAt(parser: LineParser, batch: LineBatch, at: number): MetadataLine | null {
  try {
    const line = parser.take(batch, at);
    return line !== null && 'metadata' in line && line.rebuild === undefined ? line : null;
  } catch (error) {
    if (error instanceof EventLineError) return null;
    throw error;
  }
}

/** Throws an error that does not concern the stream. */
function lastingErrorOf(error: unknown): GraveyarError {
  if (error instanceof GraveyarError && !isTemporary(error)) return error;
  throw error;
}
