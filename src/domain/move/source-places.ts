/**
 * Finds the positions and revisions of a move's source in this store, by binary search. The server
 * and the importer share it, and each brings its own reads.
 *
 * Invariant: the source positions of imported events rise with their positions here. A search needs
 * no particular event, so it also finds the place of one that was not imported, or was removed.
 */
import type { RecordedEvent, SourcePosition } from '../event.ts';
import { compileFilter } from '../query/compiled-filter.ts';
import { derivedFilter } from '../query/derived-stream.ts';
import { MOVE_STREAM } from '../removal/stream-metadata.ts';
import { decodeLinks, decodeProgress, decodeState, linksStreamOf, PROGRESS_STREAM } from './record.ts';
import type { MoveProgress } from './record.ts';

/** The reads that a search needs. */
export interface MoveReads {
  /** Returns the last event of a stream up to a revision, or null if there is none. */
  lastOf(streamId: string, revision?: number): Promise<RecordedEvent | null>;
  /** Yields the events of applications from a position backwards. */
  backwards(position: number, limit?: number): AsyncIterable<RecordedEvent>;
}

/** Returns a negative number if `one` is before `other`, and 0 if they are equal. */
export function comparePositions(one: SourcePosition, other: SourcePosition): number {
  return one.commit - other.commit || one.prepare - other.prepare;
}

/** Both positions of an imported event. */
interface Imported {
  readonly position: number;
  readonly source: SourcePosition;
}

export class SourcePlaces {
  readonly #reads: MoveReads;
  /**
   * No event after `before` and up to `end` is imported. A take-over leaves such a gap with an
   * event for each partition, which searches would otherwise read again and again.
   */
  #gap: { readonly before: Imported; readonly end: number } | null = null;

  constructor(reads: MoveReads) {
    this.#reads = reads;
  }

  /** Returns what the importer has saved last, or null if it has saved nothing. */
  async progress(): Promise<MoveProgress | null> {
    return decodeProgress(await this.#reads.lastOf(PROGRESS_STREAM));
  }

  /** Returns the last event of an application up to our position, imported or not. */
  async lastEvent(position = Number.MAX_SAFE_INTEGER): Promise<RecordedEvent | null> {
    if (position >= 0) for await (const event of this.#reads.backwards(position, 1)) return event;
    return null;
  }

  /**
   * Returns the position in this store that divides the imported events at the source's position:
   * exactly the later events lie at or above the result. Returns null if the position is more than
   * `slack` beyond what the importer has seen.
   */
  async after(position: SourcePosition, slack = 0): Promise<number | null> {
    const end = decodeState(await this.#reads.lastOf(MOVE_STREAM))?.importedEnd ?? Number.MAX_SAFE_INTEGER;
    const last = await this.lastImported(end - 1);
    const seen = Math.max(last?.source.commit ?? 0, (await this.progress())?.end.commit ?? 0);
    if (position.commit > seen + slack) return null;
    // The result is right behind an earlier event. So it skips nothing that an ACL hides from us.
    let result = 0;
    for (let low = 0, high = last?.position ?? -1; low <= high;) {
      const middle = Math.floor((low + high) / 2);
      const found = await this.lastImported(middle);
      if (found !== null && comparePositions(found.source, position) > 0) {
        high = found.position - 1;
      } else {
        low = middle + 1;
        result = found === null ? result : found.position + 1;
      }
    }
    return result;
  }

  /** Like {@link after}, for a revision of a `$ce-` or `$et-` stream of the source. */
  async afterLink(view: string, revision: number): Promise<number | null> {
    const target = await this.target(view, revision);
    return target === null ? null : this.after(target);
  }

  /** Returns the source position that a link of the source points to, or null if it is unknown. */
  async target(view: string, revision: number): Promise<SourcePosition | null> {
    const streamId = linksStreamOf(view);
    if (streamId === null) return null;
    const last = await this.#reads.lastOf(streamId);
    if (last === null) return this.#targetWithoutLinks(view, revision);
    // After a kill, chunks repeat earlier links. The search still ends at a chunk with the link,
    // because a chunk never begins beyond the link that follows the chunk before it.
    for (let low = 0, high = last.revision; low <= high;) {
      const middle = Math.floor((low + high) / 2);
      const targets = decodeLinks(await this.#reads.lastOf(streamId, middle));
      const target = targets.get(revision);
      if (target !== undefined) return target;
      const [first = 0] = targets.keys();
      if (first > revision) high = middle - 1;
      else low = middle + 1;
    }
    return null;
  }

  /**
   * A source that is a graveyar_db stores no links, and their revisions are positions. That counts
   * only if an event of the view has exactly this position.
   */
  async #targetWithoutLinks(view: string, revision: number): Promise<SourcePosition | null> {
    const selection = derivedFilter(view);
    if (selection === null || (await this.progress())?.revisionMax !== null) return null;
    const target = { commit: revision, prepare: revision };
    const event = await this.lastEvent(((await this.after(target)) ?? 0) - 1);
    if (event?.sourcePosition?.commit !== revision) return null;
    const filter = compileFilter(selection);
    return (filter.scope === 'query' ? filter.test(event) : filter.test(event.streamId)) ? target : null;
  }

  /** Returns both positions of the last imported event up to our position. */
  async lastImported(upTo = Number.MAX_SAFE_INTEGER): Promise<Imported | null> {
    const gap = this.#gap;
    const known = (at: number): Imported | null =>
      gap && gap.before.position <= at && at <= gap.end ? gap.before : null;
    const last = known(upTo) === null ? await this.lastEvent(upTo) : null;
    if (last === null) return known(upTo);
    if (last.sourcePosition !== undefined) return { position: last.position, source: last.sourcePosition };
    if (known(last.position) !== null) return known(last.position);
    // The long read is needed only behind events that were written here during the move.
    for await (const { position, sourcePosition: source } of this.#reads.backwards(last.position)) {
      const before = source === undefined ? known(position) : { position, source };
      if (before === null) continue;
      const isWider = gap === null || last.position - before.position > gap.end - gap.before.position;
      if (isWider) this.#gap = { before, end: last.position };
      return before;
    }
    return null;
  }
}
