/**
 * Truncates the stream `$audit` behind its expired entries, because bookkeeping is forgotten only
 * below a revision (`src/domain/removal/kept-ids.ts`).
 *
 * Invariant: only the times of events count, so a wrong clock removes no entry.
 */
import { randomUUID } from 'node:crypto';
import { isStoreError } from '../../domain/errors.ts';
import {
  METADATA_EVENT_TYPE,
  metadataStreamOf,
  readMetadataRules,
  withTruncation,
} from '../../domain/removal/stream-metadata.ts';
import { systemEvent } from '../../domain/system-events.ts';
import type { EventPipeline } from '../../pipeline/event-pipeline.ts';
import { newestTime } from '../../pipeline/store-time.ts';
import type { TimeEventParts } from '../../pipeline/system/time-events.ts';
import type { Store } from '../../storage/ports/store.ts';
import { AUDIT_STREAM } from '../../security/audit/audit-trail.ts';
import { keepRepeating } from '../../runtime/telemetry/keep-trying.ts';

/** The pause between two truncations is as long as the retention, within these limits. */
const PAUSE_MILLIS_MIN = 10_000;
const PAUSE_MILLIS_MAX = 3_600_000;
/**
 * These errors are transient: a start, a handover or a new retention causes them. The next
 * truncation does the missed work.
 */
const PASSING = new Set(['NOT_SERVING', 'NOT_LEADER', 'WRONG_EXPECTED_VERSION']);

/** Truncates the stream from time to time while this member leads. Returns a function to stop. */
export function keepTruncatingAudit(
  parts: TimeEventParts & { readonly store: Store },
  retentionMillis: number,
): () => void {
  const { store, pipeline, clock, logger, leads } = parts;
  const stopped = new AbortController();
  const { signal } = stopped;
  // A retention of 0 turns the stream off, but it may still have older entries.
  const pauseMillis = Math.min(Math.max(retentionMillis || Infinity, PAUSE_MILLIS_MIN), PAUSE_MILLIS_MAX);
  void keepRepeating({ task: 'truncate the stream $audit', clock, logger, signal, pauseMillis }, async () => {
    try {
      if (leads()) await truncateAudit(store, pipeline, signal);
    } catch (error) {
      if (!isStoreError(error) || !PASSING.has(error.code)) throw error;
    }
  });
  return () => stopped.abort();
}

/** Appends nothing unless entries have expired since the last call. Rejects like an append. */
export async function truncateAudit(
  store: Store,
  pipeline: Pick<EventPipeline, 'append'>,
  signal: AbortSignal,
): Promise<void> {
  const document = await store.metadata(AUDIT_STREAM);
  if (document === null) return;
  const maxAge = (readMetadataRules(document.data).maxAgeSeconds ?? Infinity) * 1_000_000;
  const expiredEnd = await store.positionAtTime((await newestTime(store)) - maxAge);
  let low = document.removedBelow;
  let high = ((await store.stream(AUDIT_STREAM))?.lastRevision ?? -1) + 1;
  while (low < high) {
    const middle = Math.floor((low + high) / 2);
    if (((await store.positionOf(AUDIT_STREAM, middle)) ?? Infinity) < expiredEnd) low = middle + 1;
    else high = middle;
  }
  if (low === document.removedBelow) return;
  const events = [systemEvent(randomUUID(), METADATA_EVENT_TYPE, withTruncation(document.data, String(low)))];
  const expectedVersion = { kind: 'revision', revision: document.revision } as const;
  const part = { streamId: metadataStreamOf(AUDIT_STREAM), events, expectedVersion, change: 'set' } as const;
  await pipeline.append({ streams: [part], condition: null }, signal);
}
