/**
 * Compares lines with the stored events that have their ids, before the store skips these lines. A
 * derived id is a hash of its line, so such a line needs no comparison.
 *
 * Invariant: it needs no right. Erased, removed and unreadable events are not compared.
 */
import { crc32 } from 'node:zlib';
import { PermissionDeniedError, StreamNotFoundError, StreamTombstonedError } from '../../client/index.ts';
import type { GraveyarClient } from '../../client/index.ts';
import { forEachConcurrently } from '../../lib/flow/for-each-concurrently.ts';
import type { ParsedEvent } from './input/line-parser.ts';
import type { ProbeResult } from './probes.ts';
import { readNewest } from './read-streams.ts';
import { differenceOf } from './same-content.ts';

type Line = Pick<ParsedEvent, 'stream' | 'event' | 'isDerived' | 'revision' | 'linkTarget'>;

const UNREADABLE = [PermissionDeniedError, StreamNotFoundError, StreamTombstonedError];
/** With these 16 MiB, a Bloom filter of ten million ids takes 7% of the new ids for known ones. */
const FILTER_BITS = 2 ** 27;

/** Returns a test of whether the store may have a line's id. Every line that is sent needs it. */
export async function idFilter(client: GraveyarClient): Promise<(line: Line) => boolean> {
  if ((await readNewest(client).catch(ifUnreadable)) !== undefined) return () => true;
  // An empty store gets only the ids of this import, which saves nearly all probes.
  const bits = new Uint8Array(FILTER_BITS / 8);
  return ({ stream, event }) => {
    const bit = crc32(event.id + stream) % FILTER_BITS;
    const before = bits[bit >> 3] ?? 0;
    bits[bit >> 3] = before | (1 << (bit & 7));
    return bits[bit >> 3] === before;
  };
}

/**
 * Takes lines with the answers of their probes. Resolves with the lines that could be compared,
 * each with the field that differs, or with null.
 */
export async function compareKnown<T extends Line>(
  client: GraveyarClient,
  lines: readonly T[],
  answers: readonly ProbeResult[],
): Promise<ReadonlyMap<T, string | null>> {
  const compared = new Map<T, string | null>();
  const known = lines.flatMap((line, at) => {
    const revision = answers[at]?.revision;
    return revision === undefined || line.isDerived ? [] : { line, revision };
  });
  const streams = Map.groupBy(known, ({ line }) => line.stream);
  await forEachConcurrently(streams, async ([stream, own]) => {
    const byId = Map.groupBy(own, ({ line }) => line.event.id);
    const revisions = own.map(({ revision }) => revision);
    const from = Math.min(...revisions);
    try {
      for await (const stored of client.readStream(stream, { from, limit: Math.max(...revisions) - from + 1 })) {
        for (const { line } of stored.erased ? [] : (byId.get(stored.id) ?? [])) {
          // An import changes only the links of an export.
          const isVerbatim = (line.revision ?? stored.erasedFields) === undefined && line.linkTarget === undefined;
          const hasOtherData = isVerbatim && Buffer.compare(line.event.data, stored.data) !== 0;
          compared.set(line, differenceOf(line.event, stored) ?? (hasOtherData ? 'data' : null));
        }
      }
    } catch (error) {
      ifUnreadable(error);
    }
  });
  return compared;
}

function ifUnreadable(error: unknown): null {
  if (UNREADABLE.some((kind) => error instanceof kind)) return null;
  throw error;
}
