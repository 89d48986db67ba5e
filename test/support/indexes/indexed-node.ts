/**
 * A node with a builder of tiny runs and a reclaimer, which work only when they are told to.
 */
import { INDEXES_EVENT_TYPE, INDEXES_STREAM } from '../../../src/domain/query/index-definition.ts';
import type { IndexChoices, IndexDefinition } from '../../../src/domain/query/index-definition.ts';
import { systemClock } from '../../../src/lib/clock.ts';
import { createPipeline } from '../../../src/pipeline/create-pipeline.ts';
import { IndexBuilder } from '../../../src/storage/indexes/index-builder.ts';
import type { IndexBuilderParts, RunShape } from '../../../src/storage/indexes/index-builder.ts';
import type { KeyValue } from '../../../src/storage/key-value/key-value.ts';
import { Reclaimer } from '../../../src/storage/reclaim/reclaimer.ts';
import { EventState } from '../../../src/storage/state/event-state.ts';
import { localIndexStore } from '../../../src/storage/indexes/local-index-store.ts';
import { silentLogger } from '../../../src/runtime/telemetry/logger.ts';
import { ANY, proposed, transaction } from '../events.ts';
import { MemoryStore } from '../store/memory-store.ts';

export const TINY_RUNS: RunShape = { width: 4, memtableEntries: 12, memtableEvents: 40 };
export const CUSTOMERS: IndexDefinition = { name: 'customers', source: 'data', paths: ['customer.id'], types: null };

const { signal } = new AbortController();

/** Returns the append with which an administrator chooses indexes. */
export function choosing(id: number, choices: IndexChoices) {
  const event = proposed(id, { type: INDEXES_EVENT_TYPE, data: Buffer.from(JSON.stringify(choices)) });
  return transaction([{ streamId: INDEXES_STREAM, events: [event], expectedVersion: ANY }]);
}

/** Opening the same engine again is like a restart after a crash. */
export async function openIndexedNode(keyValue: KeyValue, parts: Partial<IndexBuilderParts> = {}) {
  const state = await EventState.open(keyValue);
  const store = MemoryStore.over(state);
  const builder = new IndexBuilder({
    indexes: state.reads.indexes,
    store: localIndexStore(keyValue),
    view: () => state.reclaimable.view(),
    erasedBelow: () => Promise.resolve(state.reclaimable.erasures.through),
    pauseReason: () => null,
    isOnByDefault: true,
    shape: TINY_RUNS,
    checkMillis: 5,
    clock: systemClock,
    logger: silentLogger,
    ...parts,
  });
  const reclaimer = new Reclaimer({
    state: state.reclaimable,
    indexes: builder,
    clock: systemClock,
    report: () => undefined,
    bytesPerSecond: Infinity,
    forgetLog: () => Promise.resolve(),
    trimLog: () => Promise.resolve(),
  });
  const build = async (steps = Infinity): Promise<void> => {
    if (steps > 0 && ((await builder.extend(signal)) || (await builder.rewrite(signal)))) await build(steps - 1);
  };
  return { state, store, pipeline: createPipeline(store), builder, reclaimer, build };
}
