/**
 * Finds inherited events: those that an application wrote to a stream before the store used its
 * name (`src/domain/system-events.ts`).
 *
 * Invariant: all inherited events precede the store's own, because no client can write them now.
 */
import { isSystemStream, SYSTEM_PREFIX } from '../../domain/removal/stream-metadata.ts';
import { StoredRecord } from '../record/record.ts';
import type { StoredAppend } from '../record/stored-append.ts';
import { listStreams } from './read/list-streams.ts';
import { readStreamBackwards, readStreamForwards } from './read/read-stream.ts';
import { itemWith } from './state-view.ts';
import type { FoundStream, StateView } from './state-view.ts';

const HEADS_AT_ONCE = 1024;

/** Returns whether the append is inherited. No retention applies to it. */
export function isInherited(append: StoredAppend): boolean {
  return !append.isSystem && isSystemStream(append.streamId);
}

/** Returns whether the event at this position, which must exist, is inherited. */
export async function isInheritedAt(view: StateView, position: number): Promise<boolean> {
  const item = await itemWith(view, position);
  return item instanceof StoredRecord && isInherited(item);
}

/** Yields the inherited records of a stream that has some, from revision `from` backwards. */
export async function* inheritedBackwards(
  view: StateView,
  stream: FoundStream,
  from: number,
): AsyncGenerator<readonly StoredAppend[]> {
  let end = 0;
  for await (const chunk of readStreamForwards(view, stream, 0)) {
    for (const record of chunk) if (record.firstRevision === end && isInherited(record)) end += record.count;
    if (end > from || chunk.some(({ isSystem }) => isSystem)) break;
  }
  yield* readStreamBackwards(view, stream, Math.min(from, end - 1));
}

/**
 * Learns which system streams have inherited events. Most stores have none, and listings may then
 * skip the system streams, of which each deleted stream leaves one.
 */
export class InheritedStreams {
  readonly #mayArrive: boolean;
  /** System streams that begin below this position are inherited. */
  #end = 0;
  /** System streams that begin at or after this position are the store's own. */
  #ownFrom = Infinity;
  /** The search has passed the ids up to this one. */
  #after: string | null = null;
  #isSearched = false;

  /** `mayArrive` says whether the state may still get inherited events, from another member. */
  constructor(mayArrive: boolean) {
    this.#mayArrive = mayArrive;
  }

  /** Whether it is certain that the store has no inherited events, and will get none. */
  get areAbsent(): boolean {
    return this.#isSearched && this.#end === 0;
  }

  /**
   * Returns whether the system stream that begins at this position of the view has inherited
   * events.
   */
  async has(view: StateView, firstPosition: number): Promise<boolean> {
    if (!this.#isSearched && firstPosition >= this.#end && firstPosition < this.#ownFrom) {
      if (await isInheritedAt(view, firstPosition)) this.#end = Math.max(this.#end, firstPosition + 1);
      else this.#ownFrom = Math.min(this.#ownFrom, firstPosition);
    }
    return firstPosition < this.#end;
  }

  /** Takes one bounded step towards knowing {@link areAbsent}. */
  async search(view: StateView): Promise<void> {
    if (this.#isSearched || this.#end > 0) return;
    const after = this.#after;
    const streams = await listStreams(view.keyValue, SYSTEM_PREFIX, after, HEADS_AT_ONCE);
    for (const { streamId, firstPosition } of streams) {
      if (isSystemStream(streamId) && firstPosition < view.end) await this.has(view, firstPosition);
    }
    // No inherited event follows one of the store's own. Until then, the step proves nothing.
    if ((this.#mayArrive && this.#ownFrom >= view.end) || this.#after !== after) return;
    this.#after = streams.at(-1)?.streamId ?? after;
    this.#isSearched = streams.length < HEADS_AT_ONCE;
  }
}
