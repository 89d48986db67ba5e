// Runs the contract of searches on both engines.
import { join } from 'node:path';
import { openReplicatedStore } from '../../../src/cluster/open-replicated-store.ts';
import { createPipeline } from '../../../src/pipeline/create-pipeline.ts';
import { leaderAndFollower } from '../../support/cql/cql-subjects.ts';
import { memoryTables } from '../../support/cql/memory-tables.ts';
import { temporaryDirectory } from '../../support/temporary-directory.ts';
import { searchContract } from './search.contract.ts';

searchContract('a CQL database in memory', () => leaderAndFollower(memoryTables()));
searchContract('local disk', async () => {
  const directory = await temporaryDirectory();
  const { store } = await openReplicatedStore(join(directory.path, 'data'));
  const client = createPipeline(store);
  const close = async (): Promise<void> => {
    await client.stop();
    await store.close();
    await directory.remove();
  };
  return { client, close };
});
