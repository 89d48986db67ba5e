/**
 * Reads the stored events of the file's streams, and notes each in the line that has its id.
 *
 * A read of the whole store silently leaves out what the user may not see. So it serves only a user
 * who sees everything, and otherwise each stream is read by its name.
 */
import { PermissionDeniedError, StreamNotFoundError, StreamTombstonedError } from '../../../client/index.ts';
import type { RecordedEvent } from '../../../client/index.ts';
import { forEachConcurrently } from '../../../lib/flow/for-each-concurrently.ts';
import { lastPosition } from '../late-metadata.ts';
import { contentOf } from './comparison.ts';
import type { Comparison } from './comparison.ts';
import { judgeRest } from './judge-rest.ts';

/** A store is read as a whole if it has at most this many events for each event of the file. */
const SCAN_RATIO_MAX = 3;
const MATCH = `UPDATE lines SET position = ?, revision = ?, createdAt = ?, erased = ?, found = nullif(?, content)
  WHERE stream = ? AND id = ? AND position ISNULL`;
const HAS_REST = 'SELECT 1 FROM lines WHERE stream = ? AND position ISNULL';

/** Also judges the lines that get no event. */
export async function matchEvents(comparison: Comparison, seesAll: boolean, onMatch: () => void): Promise<void> {
  const { client, limits } = comparison.options;
  const take = (event: RecordedEvent): void => {
    const { streamId: stream, id, position, revision, createdAt, erased } = event;
    if (
      comparison.sql(MATCH).run(position, revision, createdAt, Number(erased), contentOf(event), stream, id).changes > 0
    )
      onMatch();
    else if (comparison.has(stream))
      comparison.fail('additional', { stream, revision }, `the file lacks the event ${id}`);
  };
  const scans = seesAll && ((await lastPosition(client, limits)) ?? 0) < SCAN_RATIO_MAX * comparison.events;
  for await (const batch of scans ? client.readAll(limits).batches() : []) batch.forEach(take);
  const streams = comparison.rows<{ stream: string }>('SELECT DISTINCT stream FROM lines WHERE position ISNULL');
  await forEachConcurrently(streams, async ({ stream }) => {
    try {
      try {
        for await (const event of scans ? [] : client.readStream(stream, limits)) take(event);
      } catch (error) {
        if (!(error instanceof StreamNotFoundError || error instanceof StreamTombstonedError)) throw error;
      }
      if (comparison.sql(HAS_REST).get(stream) !== undefined) await judgeRest(comparison, stream);
    } catch (error) {
      if (!(error instanceof PermissionDeniedError)) throw error;
      comparison.fail('unreadable', { stream }, error.message);
    }
  });
}
