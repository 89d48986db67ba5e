/**
 * Fills the server with events whose tags and types are frequent in different combinations. Each
 * event has the tag `all`, one of 1,000 tags and one of 20 types. `all`, `t4` and `type-3` are
 * therefore frequent, but some of them never occur together.
 */
import { GraveyarClient } from '../../../src/client/index.ts';
import { repeat, upTo } from '../measure.ts';

const BATCH = 500;
const WRITERS = 4;

/** Appends the events. Resolves with the duration in milliseconds. */
export async function fill(address: string, events: number): Promise<number> {
  using client = new GraveyarClient(address, { deadlineMillis: 60_000 });
  const { seconds } = await repeat(WRITERS, upTo(events / BATCH), (append) => {
    const at = append * BATCH;
    const batch = Array.from({ length: BATCH }, (_, n) => ({
      type: `type-${(at + n) % 20}`,
      data: { text: 'x'.repeat(60) },
      tags: ['all', `t${(at + n) % 1000}`],
    }));
    return client.append(`fill-${append % 200}`, batch);
  });
  return seconds * 1000;
}
