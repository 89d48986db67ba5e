// Runs the contract of consumer groups on every store.
import { openCqlStore } from '../../src/storage/cql/server/open-cql-store.ts';
import { EventState } from '../../src/storage/state/event-state.ts';
import { MemoryStore } from '../support/store/memory-store.ts';
import { openState } from '../../src/storage/rocks/open-state.ts';
import { memoryTables } from '../support/cql/memory-tables.ts';
import { clusterOfThree, singleServer } from '../support/consumer-groups/groups-subjects.ts';
import { temporaryDirectory } from '../support/temporary-directory.ts';
import { consumerGroupsContract } from './consumer-groups.contract.ts';

consumerGroupsContract('memory', async () => singleServer(await MemoryStore.open()));

consumerGroupsContract('RocksDB', async () => {
  const { path, remove } = await temporaryDirectory();
  const subject = await singleServer(MemoryStore.over(await EventState.open(await openState(path))));
  return {
    ...subject,
    close: async () => {
      await subject.close();
      await remove();
    },
  };
});

consumerGroupsContract('a cluster of three members', clusterOfThree);

consumerGroupsContract('a CQL database in memory', async () => {
  const removal = { checkMillis: 20 };
  const node = { id: 1, name: 'node-1', endpoint: '' };
  return singleServer((await openCqlStore(memoryTables(), { node, followMillis: 1, removal })).store);
});
