// Runs the contracts of the pipeline over gRPC: through SDK, wire format and server.
import { createPipeline } from '../../../src/pipeline/create-pipeline.ts';
import { MemoryStore } from '../../support/store/memory-store.ts';
import { pipelineOver } from '../../support/grpc/grpc-pipeline.ts';
import { startService } from '../../support/grpc/grpc-service.ts';
import { appendContract } from '../append.contract.ts';
import { readContract } from '../read.contract.ts';
import { subscriptionContract, subscriptionContractSettings } from '../subscription.contract.ts';

async function open(): Promise<{ client: ReturnType<typeof pipelineOver>; close: () => Promise<void> }> {
  const store = await MemoryStore.open();
  const pipeline = createPipeline(store, { subscribe: { settings: subscriptionContractSettings } });
  const service = await startService({ pipeline });
  return {
    client: pipelineOver(service.client(), () => pipeline.stop()),
    close: async () => {
      await service.stop();
      await pipeline.stop();
      await store.close();
    },
  };
}

appendContract('gRPC', open);
readContract('gRPC', open);
subscriptionContract('gRPC', open);
