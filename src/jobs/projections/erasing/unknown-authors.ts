/**
 * Remembers the streams whose removed events may be a projection's output, or somebody else's. Only
 * a user can decide to erase those, so the status of each erasure names them until that is done.
 *
 * Invariant: the notes have a stream of their own, so they outlast a reset and a deletion.
 */
import type { StreamAppend } from '../../../domain/append.ts';
import type { RemovedOutput } from '../../../domain/removal/erasure-advice.ts';
import { decodeErasure, rangesWithout, withoutRanges } from '../../../domain/removal/erasure.ts';
import type { RevisionRange } from '../../../domain/removal/erasure.ts';
import { ConcurrencyLimit } from '../../../lib/flow/concurrency-limit.ts';
import type { StoreReads } from '../../../storage/ports/store-reads.ts';
import { jsonEvent } from '../../job-events.ts';
import { ANY, jsonOf } from '../records.ts';
import { erasuresIn, streamChunks } from '../store-events.ts';

const NOTES = '$graveyar-removed-output';
/** A status names at most this many streams. The others follow when those are erased. */
const NAMED_MAX = 100;
/** A repeat is recognized within this many erasures, because no index has them by their streams. */
export const LOOK_BACK = 100_000;

/** `erasuresEnd` is the next revision of `$erasures` at the time of the note. */
type Note = RemovedOutput & { readonly erasuresEnd: number };

/** Returns the part that stores a note. */
export function notePart(note: Note): StreamAppend {
  return { streamId: NOTES, events: [jsonEvent('$removed-output', note)], expectedVersion: ANY };
}

/** The notes whose events are not erased yet. Each call reads only what is new. */
export class OpenNotes {
  readonly #store: StoreReads;
  readonly #turns = new ConcurrencyLimit(1);
  #open: (Note & { left: readonly RevisionRange[] })[] = [];
  #notesEnd = 0;
  #erasuresEnd = Infinity;

  constructor(store: StoreReads) {
    this.#store = store;
  }

  list(signal: AbortSignal): Promise<RemovedOutput[]> {
    return this.#turns.run(async () => {
      do await this.#dropErased(signal);
      while (this.#open.length < NAMED_MAX && (await this.#readMore()));
      // A later note of a stream covers the earlier ones.
      const newest = new Map(this.#open.slice(0, NAMED_MAX).map((note) => [note.streamId, note]));
      return [...newest.values()].map(({ projection, streamId, lastRevision }) => ({
        projection,
        streamId,
        lastRevision,
      }));
    });
  }

  async #readMore(): Promise<boolean> {
    if (((await this.#store.stream(NOTES))?.lastRevision ?? -1) < this.#notesEnd) return false;
    for await (const chunk of streamChunks(this.#store, NOTES, this.#notesEnd)) {
      for (const event of chunk) {
        const note = jsonOf(event) as Note;
        this.#open.push({ ...note, left: [[0, note.lastRevision]] });
        this.#erasuresEnd = Math.min(this.#erasuresEnd, Math.max(0, note.erasuresEnd - LOOK_BACK));
        this.#notesEnd = event.revision + 1;
      }
      if (chunk.length > 0) return true;
    }
    return false;
  }

  async #dropErased(signal: AbortSignal): Promise<void> {
    if (this.#open.length === 0) return;
    const byStream = Map.groupBy(this.#open, ({ streamId }): string | null => streamId);
    for await (const [{ data, revision }, streamId] of erasuresIn(this.#store, this.#erasuresEnd, Infinity)) {
      signal.throwIfAborted();
      for (const note of byStream.get(streamId) ?? [])
        note.left = withoutRanges(note.left, rangesWithout(decodeErasure(data)));
      this.#erasuresEnd = revision + 1;
    }
    this.#open = this.#open.filter(({ left }) => left.length > 0);
  }
}
