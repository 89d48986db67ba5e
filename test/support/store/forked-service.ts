/**
 * A server on a store in memory that has the first events of another one, as after a restore.
 */
import { onTestFinished } from 'vitest';
import { kurrentMethods } from '../../../src/grpc/kurrent/methods.ts';
import { ConsumerGroups } from '../../../src/jobs/consumer-groups/consumer-groups.ts';
import { createPipeline } from '../../../src/pipeline/create-pipeline.ts';
import { MemoryKeyValue } from '../../../src/storage/key-value/memory-key-value.ts';
import { joinGroup } from '../../../src/storage/record/group.ts';
import type { ItemGroup } from '../../../src/storage/record/group.ts';
import { EventState } from '../../../src/storage/state/event-state.ts';
import { silentLogger } from '../../../src/runtime/telemetry/logger.ts';
import { appendFork } from '../../../src/tools/own-events.ts';
import type { GrpcService } from '../grpc/grpc-service.ts';
import { serviceOfTest } from '../grpc/service-of-test.ts';
import { MemoryStore } from './memory-store.ts';

/** A server with both APIs, and its store. */
export interface ForkedService extends GrpcService {
  readonly store: MemoryStore;
  readonly state: EventState;
  /** The warnings that it has logged. */
  readonly warnings: readonly string[];
}

/** Serves the events of `parent` below `position`, or an empty store. Stops with the test. */
export async function forkedService(parent?: ForkedService, position = 0, port = 0): Promise<ForkedService> {
  const state = await EventState.open(new MemoryKeyValue());
  if (parent !== undefined) {
    const add = (group: ItemGroup): Promise<void> => state.applyRecords(group).then(() => undefined);
    const records = (await Array.fromAsync(parent.state.records(0, 'forwards'))).flat();
    await add(joinGroup(records.filter(({ firstPosition }) => firstPosition < position)));
    await appendFork({ state, add }, parent.store.identity, position);
  }
  const store = MemoryStore.over(state);
  const pipeline = createPipeline(store);
  onTestFinished(() => pipeline.stop());
  const groups = new ConsumerGroups({ pipeline, store });
  const warnings: string[] = [];
  const logger = { ...silentLogger, warn: (text: string) => void warnings.push(text) };
  return { ...(await serviceOfTest({ pipeline, groups, port, logger, more: kurrentMethods })), store, state, warnings };
}
