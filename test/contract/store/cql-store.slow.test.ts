// Runs the store contract on the store over a CQL database, with the database in memory.
import { openCqlStore } from '../../../src/storage/cql/server/open-cql-store.ts';
import type { CqlStore } from '../../../src/storage/cql/server/cql-store.ts';
import { memoryTables } from '../../support/cql/memory-tables.ts';
import { storeContract } from './store.contract.ts';

storeContract(
  'CQL database in memory',
  async () => {
    const tables = memoryTables();
    let nodes = 0;
    const open = async (): Promise<CqlStore> => {
      nodes += 1;
      const node = { id: nodes, name: `node-${nodes}`, endpoint: '' };
      return (await openCqlStore(tables, { node, leaseMillis: 60_000, followMillis: 1, recentBytes: 5_000 })).store;
    };
    let store = await open();
    return {
      store,
      reopen: async () => {
        await store.close();
        store = await open();
        return store;
      },
      dispose: () => store.close(),
    };
  },
  8,
);
