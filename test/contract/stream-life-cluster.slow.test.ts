// Runs the contract of stream metadata, retention, deletion and erasure over gRPC, on a cluster of
// three members. Every read goes to every member, and all must answer alike at the same position.
import { expect } from 'vitest';
import { isStoreError } from '../../src/domain/errors.ts';
import { defined } from '../../src/lib/assert.ts';
import { createPipeline } from '../../src/pipeline/create-pipeline.ts';
import type { EventBatch, EventPipeline, ReadConsistency } from '../../src/pipeline/event-pipeline.ts';
import type { Store } from '../../src/storage/ports/store.ts';
import { MemoryCluster } from '../support/cluster/memory-cluster.ts';
import { pipelineOver } from '../support/grpc/grpc-pipeline.ts';
import { startService } from '../support/grpc/grpc-service.ts';
import { streamLifeContract } from './stream-life.contract.ts';
import type { LifeClient, LifeSubject } from './stream-life.contract.ts';

const NAMES = ['a', 'b', 'c'] as const;

async function open(): Promise<LifeSubject> {
  const cluster = await MemoryCluster.start(NAMES);
  const pipelines = new Map(NAMES.map((name) => [name as string, createPipeline(cluster.member(name).node.store)]));
  const services = await Promise.all(
    [...pipelines].map(async ([name, pipeline]) => ({ name, service: await startService({ pipeline }) })),
  );
  const replicas = services.map(({ name, service }) => {
    return { name, client: pipelineOver(service.client(), () => Promise.resolve()) };
  });
  const leading = async (): Promise<Leading> => {
    const { name, node } = await cluster.leader();
    return {
      client: defined(
        replicas.find((one) => one.name === name),
        'the leader',
      ).client,
      store: node.store,
    };
  };
  const clients = replicas.map(({ client }) => client);
  return {
    client: readingFromAll(clients, leading),
    clock: null,
    erasesMetadata: true,
    close: async () => {
      for (const { service } of services) await service.stop();
      for (const pipeline of pipelines.values()) await pipeline.stop();
      await cluster.stop();
    },
  };
}

interface Leading {
  readonly client: EventPipeline;
  readonly store: Store;
}

/** A client that appends at the leader, and reads from all replicas at the newest position. */
function readingFromAll(replicas: readonly EventPipeline[], leading: () => Promise<Leading>): LifeClient {
  let position = -1;
  const fresh = (): ReadConsistency => {
    return position < 0 ? { kind: 'linearizable' } : { kind: 'at-least', position };
  };
  async function* alike(read: (replica: EventPipeline) => AsyncIterable<EventBatch>): AsyncGenerator<EventBatch> {
    const answers = await Promise.all(replicas.map((replica) => collect(read(replica))));
    const [first] = answers;
    for (const { bytes, code } of answers) expect({ bytes, code }).toEqual({ bytes: first?.bytes, code: first?.code });
    if (first?.error !== undefined) throw first.error;
    yield* first?.batches ?? [];
  }
  return {
    append: async (append, signal) => {
      const { client, store } = await leading();
      const results = await client.append(append, signal);
      // Not every answer of the SDK has a position.
      await store.awaitLinearizable(signal);
      position = store.appliedEnd - 1;
      return results;
    },
    readStream: (read, signal) => alike((replica) => replica.readStream({ ...read, consistency: fresh() }, signal)),
    readAll: (read, signal) => alike((replica) => replica.readAll({ ...read, consistency: fresh() }, signal)),
    listStreams: async (query, signal) => {
      const pages = await Promise.all(
        replicas.map((replica) => replica.listStreams({ ...query, consistency: fresh() }, signal)),
      );
      for (const page of pages) expect(page).toEqual(pages[0]);
      return pages[0] ?? { streams: [], next: null };
    },
    metadata: async (streamId, _, signal) => (await leading()).client.metadata(streamId, fresh(), signal),
  };
}

interface Collected {
  readonly batches: readonly EventBatch[];
  /** The events of all batches, encoded. */
  readonly bytes: Buffer;
  readonly error?: Error;
  readonly code?: string;
}

async function collect(batches: AsyncIterable<EventBatch>): Promise<Collected> {
  const found: EventBatch[] = [];
  const read = (): Collected => ({ batches: found, bytes: Buffer.concat(found.map(({ wire }) => wire)) });
  try {
    for await (const batch of batches) found.push(batch);
    return read();
  } catch (error) {
    if (!isStoreError(error)) throw error;
    return { ...read(), error, code: error.code };
  }
}

streamLifeContract('a cluster of three members', open, 6);
