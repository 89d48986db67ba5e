/**
 * Answers short reads in one piece. A load has no generator, timer or signal of its own: these
 * would cost more than its events. Contracts: `EventPipeline`.
 *
 * Invariant: a load that resolves to null has waited for its consistency, unless it is a read of
 * all streams without a query or with removal notices.
 */
import { compileFilter } from '../../domain/query/compiled-filter.ts';
import { lookupsOf } from '../../domain/query/lookup.ts';
import type { Query } from '../../domain/query/query.ts';
import { SYSTEM_PREFIX } from '../../domain/removal/stream-metadata.ts';
import { isSameStore } from '../../domain/store-identity.ts';
import { withAnySignal } from '../../lib/flow/deadline.ts';
import type { ReadDirection } from '../../storage/ports/store-reads.ts';
import type { StoredAppend } from '../../storage/record/stored-append.ts';
import { checkOrigin, seenByRead } from '../check-store-identity.ts';
import type { AllRead, Loaded, LoadedStream, StreamRead } from '../event-pipeline.ts';
import type { QueryGaps } from '../query-gaps.ts';
import { BatchFilter } from '../search/batch-filter.ts';
import { awaitConsistency } from './consistency.ts';
import type { ConsistencyParts } from './consistency.ts';
import type { Operations } from './operation.ts';
import { startOfStreamRead, streamNotFound } from './read-plan.ts';
import { scanChunk, wholeScan } from './scan.ts';
import { SharedWait } from './shared-wait.ts';

export class Loads {
  readonly #parts: ConsistencyParts;
  readonly #operations: Operations;
  readonly #gaps: QueryGaps;
  readonly #waits: Readonly<Record<'linearizable' | 'local', SharedWait>>;

  /** Loads count as `operations`, and end when those are stopped. */
  constructor(parts: ConsistencyParts, operations: Operations, gaps: QueryGaps) {
    this.#gaps = gaps;
    this.#parts = parts;
    this.#operations = operations;
    this.#waits = {
      linearizable: new SharedWait((signal) => awaitConsistency(parts, { kind: 'linearizable' }, signal), 'turn'),
      local: new SharedWait((signal) => awaitConsistency(parts, { kind: 'local' }, signal), 'callback'),
    };
    operations.stopping.addEventListener('abort', () => {
      for (const wait of Object.values(this.#waits)) wait.endAll(operations.stopping.reason as Error);
    });
  }

  async stream(read: StreamRead, signal: AbortSignal): Promise<LoadedStream | null> {
    const { store } = this.#parts;
    this.#operations.enter(signal);
    try {
      await this.#consistent(read, signal);
      // Reserved streams take the streaming read, which alone implements their special rules.
      const { streamId, direction, fromRevision, limit } = read;
      const load = { streamId, direction, fromRevision, limit, encoded: read.mayBeLong ? 'long' : 'short' } as const;
      const part = streamId.startsWith(SYSTEM_PREFIX) ? null : await store.loadStream(load);
      signal.throwIfAborted();
      if (part === null) return null;
      const { lastRevision, appends } = part;
      if (lastRevision < 0) throw streamNotFound(streamId);
      if (part.events !== undefined) return { batch: part.events, lastRevision };
      const from = startOfStreamRead(read);
      // The streaming read finds out whether this member lags or the caller is ahead.
      if (direction === 'forwards' && from > lastRevision + 1) return null;
      return { batch: scanChunk({ ...wholeScan, direction, by: 'revision', from, limit }, appends), lastRevision };
    } finally {
      this.#operations.leave();
    }
  }

  async all(read: AllRead, signal: AbortSignal): Promise<Loaded | null> {
    const { filter } = read;
    const lookups = filter?.kind === 'search' ? lookupsOf(filter) : [];
    if ((filter?.kind !== 'query' && lookups.length === 0) || read.includeRemovals === true) return null;
    const { store } = this.#parts;
    this.#operations.enter(signal);
    try {
      await this.#consistent(read, signal);
      const { direction, visibility } = read;
      if (read.from?.kind === 'time') return null;
      const from = read.from?.position ?? (direction === 'forwards' ? 0 : Number.MAX_SAFE_INTEGER);
      if (direction === 'forwards' && from > store.appliedEnd) return null;
      const found = await (filter?.kind === 'query'
        ? this.#loadQuery(filter.query, from, direction)
        : store.loadIndexed(lookups, from, direction));
      const hidden = found === null ? null : await visibility?.hidden(() => found.map(({ streamId }) => streamId));
      signal.throwIfAborted();
      if (found === null) return null;
      const shown = found.filter(({ streamId }) => hidden?.has(streamId) !== true);
      return await select(read, from, shown);
    } finally {
      this.#operations.leave();
    }
  }

  async #loadQuery(query: Query, from: number, direction: ReadDirection): Promise<readonly StoredAppend[] | null> {
    const { store } = this.#parts;
    const { appliedEnd, removals } = store;
    const found = await store.loadQuery(query, from, direction);
    if (found === null) return null;
    const [first, end, newest] =
      direction === 'forwards' ? [from, appliedEnd, found.at(-1)] : [0, Math.min(appliedEnd, from + 1), found[0]];
    this.#gaps.add(query, { from: newest === undefined ? first : newest.firstPosition + newest.count, end, removals });
    return found;
  }

  /** Returns null if there is nothing to wait for. */
  #consistent(read: StreamRead | AllRead, signal: AbortSignal): Promise<void> | null {
    const parts = this.#parts;
    const { store: expected, consistency } = read;
    const { identity, caughtUp, appliedEnd } = parts.store;
    const isOwn = expected === undefined || (identity !== null && isSameStore(expected, identity));
    if (isOwn && consistency.kind !== 'at-least') return this.#waits[consistency.kind].wait(signal);
    if (isOwn && consistency.kind === 'at-least' && caughtUp && appliedEnd > consistency.position) return null;
    return withAnySignal([signal, this.#operations.stopping], async (own) => {
      if (!isOwn) await checkOrigin(parts, expected, seenByRead(read), own);
      await awaitConsistency(parts, consistency, own);
    });
  }
}

/** Applies the read's filter and limit to the appends that an index has found. */
async function select(read: AllRead, from: number, shown: readonly StoredAppend[]): Promise<Loaded | null> {
  const { direction, limit, includeSystem = false, filter } = read;
  const plan = { ...wholeScan, direction, from, includeSystem };
  if (filter?.kind !== 'search')
    return { batch: scanChunk({ ...plan, limit, filter: filter && compileFilter(filter) }, shown) };
  const search = new BatchFilter(filter, () => Promise.resolve());
  const candidates = scanChunk(plan, shown);
  const batch = candidates && (await search.matching(candidates, limit ?? Infinity));
  // Only a streamed read can report the values that a comparison has skipped.
  return search.watch.hasSkipped ? null : { batch };
}
