// Runs the store contract on the in-memory store, and on the event state over RocksDB without a log
// (the replicated store adds the log).
import { join } from 'node:path';
import { EventState } from '../../../src/storage/state/event-state.ts';
import { MemoryStore } from '../../support/store/memory-store.ts';
import { openState } from '../../../src/storage/rocks/open-state.ts';
import { temporaryDirectory } from '../../support/temporary-directory.ts';
import { storeContract } from './store.contract.ts';

storeContract(
  'memory',
  async () => {
    const store = await MemoryStore.open();
    return { store, dispose: () => store.close() };
  },
  30,
  false,
);

storeContract(
  'event state over RocksDB',
  async () => {
    const directory = await temporaryDirectory();
    const path = join(directory.path, 'state');
    const open = async (): Promise<MemoryStore> => MemoryStore.over(await EventState.open(await openState(path)));
    let store = await open();
    return {
      store,
      reopen: async () => {
        await store.close();
        store = await open();
        return store;
      },
      dispose: async () => {
        await store.close();
        await directory.remove();
      },
    };
  },
  8,
);
