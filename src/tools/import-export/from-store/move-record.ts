/**
 * The record that the importer keeps of a move, in system streams of the target. It lets a later
 * run go on, and lets the server translate the checkpoints that applications saved in the source.
 *
 * Invariant: a checkpoint is stored after the links and notes that it covers.
 */
import { firstOf } from '../../../client/commands/stream-events.ts';
import { WrongExpectedVersionError } from '../../../client/index.ts';
import type { GraveyarClient, TransactionPart } from '../../../client/index.ts';
import type { RecordedEvent, SourcePosition } from '../../../domain/event.ts';
import { limits } from '../../../domain/limits.ts';
import * as record from '../../../domain/move/record.ts';
import type { MoveProgress, ViewLink } from '../../../domain/move/record.ts';
import { SourcePlaces } from '../../../domain/move/source-places.ts';
import { MOVE_STREAM } from '../../../domain/removal/stream-metadata.ts';
import { CommandFailure } from '../../../runtime/exit/failure.ts';
import { MiB } from '../../../lib/sizes.ts';
import { MOVE_CHECKPOINT } from './move-checkpoint.ts';
import type { MoveCheckpoint } from './move-checkpoint.ts';

export type { ViewLink };

/** What the importer has learned since it saved last. */
interface Saved extends Omit<MoveProgress, 'revisionMax'> {
  readonly checkpoint: MoveCheckpoint;
  readonly notes: readonly string[];
  /** In the order of the source's `$all`. */
  readonly links: readonly ViewLink[];
}

const LINKS_PER_EVENT = 1000;
const NOTE_CHARACTERS_PER_EVENT = 64 * 1024;

export class MoveRecord {
  readonly #client: GraveyarClient;
  readonly #places: SourcePlaces;
  /** The last revisions that this importer knows. They reveal the appends of another importer. */
  readonly #revisions = new Map<string, number | undefined>();
  #state: 'none' | 'begun' | 'complete' = 'none';
  #progress: (MoveProgress & Pick<Saved, 'checkpoint'>) | null = null;

  private constructor(client: GraveyarClient) {
    this.#client = client;
    this.#places = new SourcePlaces({
      lastOf: (streamId, revision) => lastOf(client, streamId, revision),
      backwards: (from, limit) =>
        client.readAll({ direction: 'backwards', from, ...(limit === undefined ? {} : { limit }) }),
    });
  }

  /** Reads the record, and writes nothing. */
  static async open(client: GraveyarClient): Promise<MoveRecord> {
    const opened = new MoveRecord(client);
    const change = await lastOf(client, MOVE_STREAM);
    const progress = await lastOf(client, record.PROGRESS_STREAM);
    if (change !== null) opened.#state = change.type === record.MOVE_COMPLETED ? 'complete' : 'begun';
    const saved = record.decodeProgress(progress);
    opened.#progress = saved && { ...saved, checkpoint: parseCheckpoint(saved.checkpoint) };
    opened.#revisions.set(MOVE_STREAM, change?.revision).set(record.PROGRESS_STREAM, progress?.revision);
    return opened;
  }

  get state(): 'none' | 'begun' | 'complete' {
    return this.#state;
  }

  /** The value that was saved last, or null if none was. */
  get checkpoint(): MoveCheckpoint | null {
    return this.#progress?.checkpoint ?? null;
  }

  /** Closes the store to all but administrators and this user. Does nothing during a move. */
  async begin(): Promise<void> {
    if (this.#state === 'begun') return;
    await this.#appendNext(MOVE_STREAM, record.MOVE_BEGUN, {});
    this.#state = 'begun';
  }

  /**
   * Stores the links and notes, and then the checkpoint. After a kill, links and notes may come
   * again. Rejects if no move is in progress, or if another importer has saved meanwhile.
   */
  async save({ checkpoint, end, notes, links }: Saved): Promise<void> {
    const share = ({ data }: Entry): number => Math.max(data.length, MiB / limits.appendsPerSequence);
    for (const entries of chunks(entriesOf(notes, links), MiB, share)) {
      const parts = entries.map(({ streamId, data }): TransactionPart => {
        return { streamId, events: [{ type: record.MOVE_SAVED, data, contentType: 'application/json' }] };
      });
      // A sequence ends before a part that is refused. The next call then gets the error.
      while (parts.length > 0) parts.splice(0, (await this.#client.transaction(parts, { sequence: true })).length);
    }
    let revisionMax = this.#progress?.revisionMax ?? null;
    for (const { revision } of links) revisionMax = Math.max(revisionMax ?? 0, revision);
    const progress = { checkpoint, end, revisionMax };
    await this.#appendNext(record.PROGRESS_STREAM, record.MOVE_SAVED, progress);
    this.#progress = progress;
  }

  /** Yields all notes, oldest first. */
  async *notes(): AsyncGenerator<string> {
    if ((await lastOf(this.#client, record.NOTES_STREAM)) === null) return;
    for await (const event of this.#client.readStream(record.NOTES_STREAM)) {
      const { notes } = record.membersIn(event);
      if (Array.isArray(notes)) yield* notes.map(String);
    }
  }

  /** Opens the store. Does nothing unless a move is in progress. */
  async complete(): Promise<void> {
    if (this.#state !== 'begun') return;
    await this.#appendNext(MOVE_STREAM, record.MOVE_COMPLETED, {});
    this.#state = 'complete';
  }

  /** See {@link SourcePlaces.after}. */
  positionAfter(position: SourcePosition): Promise<number | null> {
    return this.#places.after(position);
  }

  /** See {@link SourcePlaces.afterLink}. */
  positionAfterLink(view: string, revision: number): Promise<number | null> {
    return this.#places.afterLink(view, revision);
  }

  async #appendNext(streamId: string, type: string, data: object): Promise<void> {
    const expectedVersion = this.#revisions.get(streamId) ?? 'no-stream';
    const part: TransactionPart = { streamId, expectedVersion, events: [{ type, data }] };
    const [result] = await this.#client.transaction([part], { sequence: true }).catch((error: unknown) => {
      if (!(error instanceof WrongExpectedVersionError)) throw error;
      throw new CommandFailure('another import is writing to this store: let only one of them run');
    });
    this.#revisions.set(streamId, result?.lastRevision);
  }
}

function parseCheckpoint(stored: object): MoveCheckpoint {
  const { data, error } = MOVE_CHECKPOINT.safeParse(stored);
  if (error === undefined) return data;
  const member = error.issues[0]?.path.join('.') ?? '';
  throw new CommandFailure(
    `the checkpoint in ${record.PROGRESS_STREAM} has an invalid "${member}"; import with the release that began the move`,
  );
}

/** An event of links or notes. */
interface Entry {
  readonly streamId: string;
  readonly data: Uint8Array;
}

function* entriesOf(allNotes: readonly string[], links: readonly ViewLink[]): Generator<Entry> {
  for (const notes of chunks(allNotes, NOTE_CHARACTERS_PER_EVENT, ({ length }) => length + 1)) {
    yield { streamId: record.NOTES_STREAM, data: Buffer.from(JSON.stringify({ notes })) };
  }
  for (const [name, ofView] of Map.groupBy(links, ({ view }) => view)) {
    const streamId = record.linksStreamOf(name);
    if (streamId === null) continue;
    for (const chunk of chunks(ofView, LINKS_PER_EVENT, () => 1)) {
      yield { streamId, data: Buffer.from(JSON.stringify(record.encodeLinks(chunk))) };
    }
  }
}

/** Divides the items into chunks of at most `sizeMax`. A larger item gets a chunk of its own. */
function* chunks<T>(items: Iterable<T>, sizeMax: number, sizeOf: (item: T) => number): Generator<T[]> {
  const chunk: T[] = [];
  let size = 0;
  for (const item of items) {
    if (chunk.length > 0 && size + sizeOf(item) > sizeMax) {
      yield chunk.splice(0);
      size = 0;
    }
    chunk.push(item);
    size += sizeOf(item);
  }
  if (chunk.length > 0) yield chunk;
}

async function lastOf(client: GraveyarClient, streamId: string, from?: number): Promise<RecordedEvent | null> {
  return (await firstOf(client, streamId, { direction: 'backwards', from })) ?? null;
}
