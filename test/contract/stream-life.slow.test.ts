// Runs the contract of stream metadata, retention, deletion and erasure embedded and over gRPC.
import { createPipeline } from '../../src/pipeline/create-pipeline.ts';
import { EventState } from '../../src/storage/state/event-state.ts';
import type { KeyValue } from '../../src/storage/key-value/key-value.ts';
import { MemoryKeyValue } from '../../src/storage/key-value/memory-key-value.ts';
import { MemoryStore } from '../support/store/memory-store.ts';
import { Reclaimer } from '../../src/storage/reclaim/reclaimer.ts';
import { openState } from '../../src/storage/rocks/open-state.ts';
import { pipelineOver } from '../support/grpc/grpc-pipeline.ts';
import { startService } from '../support/grpc/grpc-service.ts';
import { ManualClock } from '../support/manual-clock.ts';
import { temporaryDirectory } from '../support/temporary-directory.ts';
import { forgottenIdsContract, removalWhileReadingContract, streamLifeContract } from './stream-life.contract.ts';
import type { LifeSubject } from './stream-life.contract.ts';

async function embedded(): Promise<LifeSubject & { readonly stop: () => Promise<void> }> {
  const clock = new ManualClock();
  const store = await MemoryStore.open(clock);
  const client = createPipeline(store, { clock });
  const close = async (): Promise<void> => {
    await client.stop();
    await store.close();
  };
  return { client, clock, close, stop: () => client.stop() };
}

/** A store that reclaims space when told to. */
async function reclaiming(keyValue: KeyValue, removeFiles: () => Promise<void>): Promise<LifeSubject> {
  const clock = new ManualClock();
  const state = await EventState.open(keyValue, undefined, undefined, { clock });
  const store = MemoryStore.over(state);
  const client = createPipeline(store, { clock });
  const reclaimer = new Reclaimer({
    state: state.reclaimable,
    clock,
    report: () => undefined,
    bytesPerSecond: Number.MAX_SAFE_INTEGER,
    forgetLog: () => Promise.resolve(),
    trimLog: () => Promise.resolve(),
  });
  const close = async (): Promise<void> => {
    await client.stop();
    await store.close();
    await removeFiles();
  };
  return { client, clock, close, reclaim: () => reclaimer.pass('full', new AbortController().signal) };
}

const reclaimingMemory = (): Promise<LifeSubject> => reclaiming(new MemoryKeyValue(), () => Promise.resolve());

async function reclaimingRocks(): Promise<LifeSubject> {
  const { path, remove } = await temporaryDirectory();
  return reclaiming(await openState(path), remove);
}

streamLifeContract('memory', embedded, 150);
streamLifeContract('memory with reclaiming', reclaimingMemory, 100);
streamLifeContract('RocksDB with reclaiming', reclaimingRocks, 5);
forgottenIdsContract('memory', embedded);
forgottenIdsContract('memory with reclaiming', reclaimingMemory);
forgottenIdsContract('RocksDB with reclaiming', reclaimingRocks);
removalWhileReadingContract('memory', embedded);

streamLifeContract(
  'gRPC',
  async () => {
    const { client, clock, close, stop } = await embedded();
    const service = await startService({ pipeline: client as ReturnType<typeof createPipeline> });
    return {
      client: pipelineOver(service.client(), stop),
      clock,
      erasesMetadata: true,
      close: async () => {
        await service.stop();
        await close();
      },
    };
  },
  20,
);
