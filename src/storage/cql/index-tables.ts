/**
 * Keeps the indexes of `../indexes` in the table of the state. The leader builds them, and
 * all servers read them. Layout: src/storage/cql/FORMAT.md.
 *
 * Invariants: the stamps of a term are above those of all earlier terms, so a deleted run stays
 * deleted, whatever a deposed leader still writes. Before the first manifest, the keyspace gets a
 * version that releases without indexes refuse, because their erasures would leave the entries.
 */
import { notServing } from '../../domain/errors.ts';
import { writeU32, writeU64 } from '../../lib/big-endian.ts';
import type { IndexReader, IndexStore } from '../indexes/index-store.ts';
import { deposed } from './removal/removal-key-value.ts';
import type { RemovalDatabase } from './removal/removing-term.ts';
import type { RowLocation, StateTable } from './state-table.ts';
import type { Ask } from './until-answered.ts';

/** No key of the event state begins with this byte. */
const INDEXES = 0xf8;
const PART_BLOCKS = 256;
/** A term ends when it has written this many manifests. */
const TERM_STAMPS = 2 ** 28;
const MANIFEST = placeOf(0, 0);

/** Returns the reader of the stored indexes. Its calls reject like `ask`. */
export function cqlIndexReader(table: StateTable, ask: Ask): IndexReader {
  return {
    readManifest: async () => (await ask(() => table.get([MANIFEST])))[0] ?? null,
    get: (run, blocks) => ask(() => table.get(blocks.map((block) => placeOf(run, block)))),
  };
}

/** Returns the index store through which the leader of one term writes. */
export function cqlIndexStore({ term, tables }: RemovalDatabase): IndexStore {
  const reader = cqlIndexReader(tables.state, term.ask);
  let manifests = 0;
  const stamped = (write: (stamp: number) => Promise<void>): Promise<void> => {
    const stamp = term.log.epoch * TERM_STAMPS + manifests;
    return term.ask(() => write(stamp));
  };
  return {
    ...reader,

    async writeManifest(value) {
      if (manifests === 0 && (await reader.readManifest()) === null) {
        await term.ask(() => tables.control.excludeOlder('indexes'));
      }
      if (manifests + 1 === TERM_STAMPS)
        term.end(
          notServing('this leader has reached the limit of index updates for one term, so a new term must begin'),
        );
      term.over.throwIfAborted();
      manifests += 1;
      await stamped((stamp) => tables.state.write([{ ...MANIFEST, value }], stamp));
      if (await term.ask(() => term.log.holds())) return;
      term.end(null);
      throw deposed();
    },

    put(run, blocks) {
      const rows = Array.from(blocks, ([block, value]) => ({ ...placeOf(run, block), value }));
      return stamped((stamp) => tables.state.write(rows, stamp));
    },

    async delete(run, blocks) {
      for (const first of new Set(blocks.map((block) => block - (block % PART_BLOCKS)))) {
        const { part, row } = placeOf(run, first);
        await stamped((stamp) => tables.state.drop({ part, gte: row, lt: null }, stamp));
      }
    },
  };
}

function placeOf(run: number, block: number): RowLocation {
  const part = Buffer.alloc(13, INDEXES);
  writeU64(part, 1, run);
  writeU32(part, 9, Math.floor(block / PART_BLOCKS));
  return { part, row: Uint8Array.of(block % PART_BLOCKS) };
}
