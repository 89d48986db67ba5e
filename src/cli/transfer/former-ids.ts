/**
 * Finds the events that the first release has imported. It derived ids from the number and the text
 * of a line, without the name of the file, so today's ids would append these events again.
 *
 * The store has no lookup by id, but it recognises a repeated append before it checks the expected
 * version. So an append that expects an impossible version finds ids and never stores anything.
 *
 * A line that the first release imported from another file, with the same number and text, counts
 * as imported.
 */
import type { AppendSession } from '../../client/index.ts';
import { derivedId } from './line-ids.ts';

/** Whether the stream has the ids, in this order. Rejects with EVENT_ID_CONFLICT if only some. */
export type HasIds = (stream: string, ids: readonly string[]) => Promise<boolean>;

/** That release sent the first lines first. If none of them is in the store, no later one is. */
const MISSES_MAX = 1000;

/** Looks for ids through a session. */
export function idsThrough(session: Pick<AppendSession, 'append'>): HasIds {
  return async (stream, ids) => {
    const events = ids.map((id) => ({ id, type: 'probe' }));
    try {
      return (await session.append(stream, events, { expectedVersion: Number.MAX_SAFE_INTEGER })).duplicate;
    } catch (error) {
      if ((error as { code?: unknown }).code === 'WRONG_EXPECTED_VERSION') return false;
      throw error;
    }
  };
}

/** The id that the first release gave to the line with this number, from 1. */
export function formerId(number: number, line: string): string {
  return derivedId(`${number}\n${line}`);
}

/** The search of one import. It ends early in a store without such events. */
export class FormerIds {
  readonly #hasIds: HasIds;
  #misses = 0;
  #isFound = false;

  constructor(hasIds: HasIds) {
    this.#hasIds = hasIds;
  }

  get isSearching(): boolean {
    return this.#isFound || this.#misses < MISSES_MAX;
  }

  /** Like {@link HasIds}. */
  async exist(stream: string, ids: readonly string[]): Promise<boolean> {
    const exist = await this.#hasIds(stream, ids);
    if (exist) this.#isFound = true;
    else this.#misses += 1;
    return exist;
  }
}
