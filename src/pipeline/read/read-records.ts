/**
 * Reads the records of a running store, for backups and for the archive. Checks no rights.
 */
import { beyondEnd } from '../../domain/beyond-end.ts';
import { notServing, StoreError } from '../../domain/errors.ts';
import { ancestorsOf } from '../../domain/store-identity.ts';
import type { Backups } from '../../storage/ports/backups.ts';
import { recordSource } from '../../storage/ports/record-source.ts';
import type { LiveRecordSource } from '../../storage/ports/record-source.ts';
import type { StoreReads } from '../../storage/ports/store-reads.ts';
import { StoredRecord } from '../../storage/record/record.ts';
import { readForks } from '../check-store-identity.ts';
import { awaitConsistency } from './consistency.ts';
import type { ConsistencyParts } from './consistency.ts';
import { Operations } from './operation.ts';

/**
 * Few reads of records run at once, because each reads the disk as fast as its client takes the
 * records.
 */
export const RECORD_READS_MAX = 4;

/** Returns the records of `store` below `end`, which must be applied. */
export function liveSource(store: Pick<StoreReads, 'records' | 'appliedEnd'>, end: number): LiveRecordSource {
  let consistentFrom = 0;
  const source = recordSource((from) => store.records(from), end);
  return {
    end,
    get consistentFrom() {
      return consistentFrom;
    },
    async *records(from) {
      for await (const items of source.records(from)) {
        // The end is read after the items, so that it covers the events that explain their removal.
        if (items.some((item) => !(item instanceof StoredRecord))) consistentFrom = store.appliedEnd;
        yield items;
      }
    },
  };
}

/** Returns `Backups.records` for the store. For `timeOf`, see `storeTime`. */
export function createRecordReads(
  parts: ConsistencyParts,
  timeOf?: (signal: AbortSignal) => Promise<number>,
): Backups['records'] {
  const operations = new Operations('backups', RECORD_READS_MAX);
  return async function* ({ from, end: asked, store: expected }, outer) {
    const operation = operations.begin(outer);
    const { signal } = operation;
    try {
      // By catching up, the member also learns of erasures. A member that lags would otherwise hand
      // out erased content.
      await awaitConsistency(parts, { kind: 'linearizable' }, signal);
      const currentAt = asked === null ? await timeOf?.(signal) : undefined;
      const { identity: store, appliedEnd } = parts.store;
      if (store === null) throw notServing('this member belongs to no cluster yet');
      // Unlike a subscriber, a backup must not continue in a descendant of its store.
      if (expected !== undefined && (expected.clusterId !== store.clusterId || expected.lineage !== store.lineage)) {
        const message = `the backup is of lineage ${expected.lineage}, but this is cluster ${store.clusterId}, lineage ${store.lineage}`;
        throw new StoreError('STORE_CHANGED', message, { expected, actual: store });
      }
      const end = asked ?? appliedEnd;
      const last = Math.max(end, from ?? 0);
      if (last > appliedEnd) throw beyondEnd(null, last, appliedEnd);
      yield {
        store,
        ancestors: ancestorsOf(await readForks(parts.store)),
        end,
        currentAt,
        items: [],
        consistentFrom: 0,
      };
      const source = liveSource(parts.store, end);
      for await (const items of source.records(from ?? end)) {
        signal.throwIfAborted();
        yield { store, end, items, consistentFrom: source.consistentFrom };
      }
    } finally {
      operation.end();
    }
  };
}
