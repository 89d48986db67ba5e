/**
 * Keeps the events of a batch that match a search.
 *
 * Invariant: it gets only batches that its reader could have got without the search. So hidden,
 * removed and erased content can affect neither the result nor the time that it takes.
 */
import type { Search } from '../../domain/query/search.ts';
import { FieldCursor } from '../../lib/field-cursor.ts';
import { EVENT_ID_LENGTH, ID, POSITION, REVISION } from '../../lib/protobuf/event-fields.ts';
import type { EventBatch } from '../event-pipeline.ts';
import { BYTES_AT_ONCE, numberOf, testsOf } from './event-tests.ts';
import type { EventTest, Pause } from './event-tests.ts';
import { FieldWatch } from './field-watch.ts';

const NO_BYTES = new Uint8Array(0);

/** Filters one batch at a time. */
export class BatchFilter {
  readonly watch: FieldWatch;
  readonly #tests: readonly EventTest[];
  readonly #noticeTests: readonly EventTest[];
  readonly #pause: Pause;

  /** Throws INVALID_ARGUMENT for an invalid regular expression. */
  constructor(search: Search, pause: Pause) {
    this.watch = new FieldWatch(search);
    this.#tests = testsOf(search, pause, this.watch);
    this.#noticeTests = this.#tests.filter(({ isOfStream }) => isOfStream === true);
    this.#pause = pause;
  }

  /**
   * Returns the first `limit` matching events, or null if there are none. Empties the batch: the
   * loops that have passed it on still refer to it when the memory budget no longer counts it.
   */
  async matching(batch: { wire: Uint8Array }, limit = Infinity): Promise<EventBatch | null> {
    const { wire } = batch;
    batch.wire = NO_BYTES;
    const found: Uint8Array[] = [];
    const event = new FieldCursor(wire, 0, wire.length);
    const last = { start: 0, end: 0 };
    let work = 0;
    await this.#pause();
    while (found.length < limit && event.step()) {
      const { start, end } = event;
      // Only a removal notice has no id.
      const tests = wire[start] === ID && wire[start + 1] === EVENT_ID_LENGTH ? this.#tests : this.#noticeTests;
      let isMatch = true;
      for (const { matches, cost } of tests) {
        if (work >= BYTES_AT_ONCE) {
          work = 0;
          await this.#pause();
        }
        work += (end - start) * cost;
        const result = matches(wire, start, end);
        isMatch = typeof result === 'boolean' ? result : await result;
        if (!isMatch) break;
      }
      if (!isMatch) continue;
      found.push(wire.subarray(event.offset, end));
      last.start = start;
      last.end = end;
    }
    if (found.length === 0) return null;
    return {
      wire: found[0]?.length === wire.length ? wire : Buffer.concat(found),
      count: found.length,
      lastRevision: numberOf(REVISION, wire, last.start, last.end),
      lastPosition: numberOf(POSITION, wire, last.start, last.end),
    };
  }
}
