/**
 * Keeps the indexes in the key-value store of a member's event state.
 *
 * Invariant: the manifest has the first key. A release without indexes deletes these keys in their
 * order, so a state may have runs without a manifest, but no manifest without its runs.
 */
import type { KeyValue, KeyValueReader } from '../key-value/key-value.ts';
import { compactRange } from '../reclaim/compact-ranges.ts';
import { FORMER_INDEXES, INDEX_BLOCKS, indexBlockKey } from '../state/keys.ts';
import type { IndexStore } from './index-store.ts';

const MANIFEST = indexBlockKey(0, 0);
const KEYS_AT_ONCE = 256;
/** The number of a block has three bytes in its key. */
const RUN_BLOCKS = 2 ** 24;
const UNPACED = { spend: (): Promise<void> => Promise.resolve() };

/** `reader` fetches the blocks, so that concurrent lookups can share a multi-get. */
export function localIndexStore(keyValue: KeyValue, reader: KeyValueReader = keyValue): IndexStore {
  const deleteAll = (keys: readonly Uint8Array[]): Promise<void> =>
    keyValue.write((batch) => keys.forEach((key) => batch.delete(key)));
  return {
    readManifest: async () => (await keyValue.getMany([MANIFEST]))[0] ?? null,
    writeManifest: (manifest) => keyValue.write((batch) => batch.put(MANIFEST, manifest)),
    get: (run, blocks) => reader.getMany(blocks.map((block) => indexBlockKey(run, block))),
    put: (run, blocks) =>
      keyValue.write((batch) => blocks.forEach((bytes, block) => batch.put(indexBlockKey(run, block), bytes))),
    delete: (run, blocks) => deleteAll(blocks.map((block) => indexBlockKey(run, block))),

    async compact(from, to, signal) {
      const compactRun = (run: number): Promise<void> => {
        const keyOf = (block: number): Uint8Array =>
          block < RUN_BLOCKS ? indexBlockKey(run, block) : indexBlockKey(run + 1, 0);
        return compactRange(keyValue, keyOf, 0, RUN_BLOCKS, UNPACED, signal);
      };
      await keyValue.flush();
      await compactRange(keyValue, (run) => indexBlockKey(run, 0), from, to, UNPACED, signal, compactRun);
    },

    async clear() {
      if ((await keyValue.getMany([FORMER_INDEXES]))[0] === null) return;
      for (let gte: Uint8Array | undefined = INDEX_BLOCKS.gte; gte !== undefined;) {
        const left = await keyValue.scan({ ...INDEX_BLOCKS, gte }, { limit: KEYS_AT_ONCE, keysOnly: true });
        if (left.length > 0) await deleteAll(left.map(({ key }) => key));
        gte = left.at(-1)?.key;
      }
      await keyValue.flush();
      await keyValue.compact(INDEX_BLOCKS);
      await deleteAll([FORMER_INDEXES]);
    },
  };
}
