/**
 * Judges the lines of a stream that have no stored event, and those about the stream itself.
 *
 * Invariant: an absent event passes only if the stream has lost an event at its place, by an
 * erasure or under a maximum age or count. What was only deleted or truncated is missing.
 */
import type { StreamMetadata } from '../../../client/index.ts';
import { metadataMessage } from '../../../client/stream-metadata.ts';
import { isWider } from '../../../domain/removal/acl-lists.ts';
import { ACL_LISTS } from '../../../domain/removal/metadata-document.ts';
import { isNotice } from '../../../domain/removal/removal-notice.ts';
import type { NoticeData } from '../../../domain/removal/removal-notice.ts';
import { parseExactJson } from '../../../lib/text/exact-json.ts';
import type { MetadataLine } from '../metadata-line.ts';
import { IDS_PER_PROBE, probeEach } from '../probes.ts';
import { readEdge } from '../read-streams.ts';
import { NOTICES } from '../rebuild/shared-history.ts';
import type { Comparison } from './comparison.ts';

type Unmatched = Record<'id' | 'content', string> & Record<'line' | 'time' | 'version' | 'firstMatch', number>;

const UNMATCHED = `SELECT line, id, content, time, version,
    (SELECT ifnull(min(line), 1e99) FROM lines WHERE stream = $stream AND position NOTNULL) AS firstMatch
  FROM lines WHERE stream = $stream AND position ISNULL ORDER BY key`;
const ERASED = "SELECT 1 FROM removals WHERE stream = ? AND kind = 'erased' AND ? BETWEEN first AND last";

/** Rejects if the user may not read the stream, or its metadata. */
export async function judgeRest(comparison: Comparison, stream: string): Promise<void> {
  const { client, limits, keepRevisions } = comparison.options;
  const { state, event } = await readEdge(client, stream, { ...limits, direction: 'forwards' });
  await (comparison.removals ??= loadRemovals(comparison));
  const begin = event?.revision ?? (await nextRevisionOf(comparison, stream, state));
  const metadata = state === 'tombstoned' ? null : await metadataOf(comparison, stream, begin);
  const mayHaveExpired = state === 'found' ? await expiryOf(comparison, stream, metadata ?? {}) : () => false;
  const expired: Unmatched[] = [];
  let index = 0;
  for (const row of comparison.rows<Unmatched>(UNMATCHED, { stream })) {
    const { line, id, content } = row;
    const place = { stream, line };
    if (id === 'metadata' || id === 'acl') {
      if (!fits(metadata, parseExactJson(content) as MetadataLine))
        comparison.fail('changed', place, 'its metadata differs');
    } else if (id === 'empty') {
      if (event === null && row.version !== begin) comparison.fail('changed', place, `its next revision is ${begin}`);
    } else {
      const revision = keepRevisions ? row.version : index++;
      if (revision >= begin || line > row.firstMatch) comparison.fail('missing', place, 'the store lacks the event');
      else if (comparison.sql(ERASED).get(stream, revision) !== undefined) comparison.passed.erased += 1;
      else if (mayHaveExpired(revision, row.time)) expired.push(row);
      else comparison.fail('missing', place, 'the stream was deleted or truncated here');
    }
    if (expired.length === IDS_PER_PROBE) await judgeExpired(comparison, stream, expired.splice(0), metadata);
  }
  await judgeExpired(comparison, stream, expired, metadata);
}

/** Returns a test of whether the limits explain that an event of this revision and time is gone. */
async function expiryOf(comparison: Comparison, stream: string, metadata: StreamMetadata) {
  const { client, limits, clock, keepTimes } = comparison.options;
  const { maxCount, maxAgeSeconds, truncateBefore = 0 } = metadata;
  const last = maxCount === undefined ? null : (await readEdge(client, stream, limits)).event;
  const keptFrom = last === null ? 0 : last.revision + 1 - (maxCount ?? 0);
  return (revision: number, time: number): boolean => {
    const isOld = keepTimes && time < clock.nowMicros() - (maxAgeSeconds ?? Infinity) * 1e6;
    // The limit may have been lower, so only a truncation that the metadata shows rules that out.
    return revision < keptFrom || isOld || ((maxCount ?? maxAgeSeconds) !== undefined && revision >= truncateBefore);
  };
}

/** A stream remembers the ids of its expired events, and tells a user who may append. */
async function judgeExpired(
  comparison: Comparison,
  stream: string,
  rows: readonly Unmatched[],
  metadata: StreamMetadata | null,
): Promise<void> {
  const asked = metadata?.forgetRemovedIds === true ? [] : rows.map(({ id }) => ({ stream, event: { id } }));
  const answers = await probeEach(comparison.options.client, asked);
  for (const [at, { line }] of rows.entries()) {
    const { exists = true, refusal } = answers[at] ?? {};
    if (exists || refusal !== undefined) comparison.passed.expired += 1;
    else
      comparison.fail(
        'missing',
        { stream, line },
        'events of the stream have expired, but this event is not among them',
      );
  }
}

/** Reads the metadata only if it matters, because that may need another right. */
async function metadataOf(comparison: Comparison, stream: string, begin: number): Promise<StreamMetadata> {
  const { client, limits } = comparison.options;
  const line = comparison.sql("SELECT 1 FROM lines WHERE stream = ? AND id IN ('metadata', 'acl')").get(stream);
  return begin === 0 && line === undefined ? {} : (await client.streamMetadata(stream, limits)).metadata;
}

async function loadRemovals(comparison: Comparison): Promise<void> {
  const { client, limits } = comparison.options;
  const insert = comparison.sql('INSERT OR IGNORE INTO removals VALUES (?, ?, ?, ?)');
  for await (const event of client.readAll({ ...NOTICES, ...limits })) {
    if (!isNotice(event)) continue;
    const { streamId, kind, ranges } = JSON.parse(event.text()) as NoticeData;
    for (const range of ranges) insert.run(streamId, kind, ...range);
  }
}

/** Returns the next revision of a stream that has no visible event. */
async function nextRevisionOf(comparison: Comparison, stream: string, state: string): Promise<number> {
  const { client, limits } = comparison.options;
  if (state !== 'found')
    return Number(comparison.sql('SELECT max(last) + 1 AS next FROM removals WHERE stream = ?').get(stream)?.['next']);
  const [listed] = (await client.listStreamsPage({ ...limits, prefix: stream, pageSize: 1 })).streams;
  return listed?.streamId === stream ? listed.lastRevision + 1 : 0;
}

/** A line that has only an ACL is met by a narrower one too. */
function fits(stored: StreamMetadata | null, { metadata, tombstone, onlyAcl }: MetadataLine): boolean {
  if (onlyAcl !== true) return textOf(tombstone ? null : metadata) === textOf(stored);
  return stored === null || !ACL_LISTS.some((list) => isWider(stored.acl?.[list], metadata.acl?.[list]));
}

/** Null stands for a tombstone. No file has a truncation, so that is left out. */
function textOf(metadata: StreamMetadata | null): string {
  const usual = { forgetRemovedIds: false, acl: {} };
  return JSON.stringify(metadata && metadataMessage({ ...usual, ...metadata, truncateBefore: 0 }));
}
