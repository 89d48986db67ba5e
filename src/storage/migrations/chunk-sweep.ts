/**
 * Prepares a keyspace of schema 2 for the first rewrite of its log. Releases before 0.2.0 kept no
 * intent log, so all chunks are searched once for the leftovers of their failed commits. The
 * keyspace also gets a version that those releases refuse, because they take a rewrite for damage.
 */
import type { Pace } from '../../lib/flow/pace.ts';
import { decodeObject } from '../../lib/text/raw-members.ts';
import { CHUNK_BYTES } from '../cql/log/group-rows.ts';
import { emptyUnused } from '../cql/removal/leftovers.ts';
import { NOTES } from '../cql/removal/notes.ts';
import { deposed } from '../cql/removal/removal-key-value.ts';
import type { RemovalDatabase } from '../cql/removal/removing-term.ts';

export interface ChunkSweepParts extends RemovalDatabase {
  readonly pace: Pace;
}

/** How far the search has got. `next` is null before the first step, and after the last. */
interface Sweep {
  readonly steps: number;
  readonly next: string | null;
}

export class ChunkSweep {
  readonly #parts: ChunkSweepParts;
  #isSwept = false;

  constructor(parts: ChunkSweepParts) {
    this.#parts = parts;
  }

  /** Resolves when the leftover chunks are gone. Rejects like `term.ask`. */
  async finish(): Promise<void> {
    const { term, tables } = this.#parts;
    if (tables.state.layout.schema !== 2 || this.#isSwept) return;
    let sweep = await this.#readSweep();
    if (sweep.steps === 0) await term.ask(() => tables.control.excludeOlder());
    while (sweep.steps === 0 || sweep.next !== null) sweep = await this.#step(sweep);
    this.#isSwept = true;
  }

  async #readSweep(): Promise<Sweep> {
    const { term, tables } = this.#parts;
    const [value = null] = await term.ask(() => tables.state.get([NOTES.sweep]));
    const { steps, next } = (value === null ? null : decodeObject(value)) ?? {};
    return typeof steps === 'number'
      ? { steps, next: typeof next === 'string' ? next : null }
      : { steps: 0, next: null };
  }

  async #step({ steps, next: from }: Sweep): Promise<Sweep> {
    const { term, tables, pace } = this.#parts;
    pace.begin();
    const { chunks, next } = await term.ask(() => tables.log.listChunks(from));
    // The chunks of a commit are there before its rows, whether this leader or a later one writes.
    const settled = chunks.filter(({ group }) => group !== term.committing);
    if (!(await term.ask(() => term.log.holds()))) throw deposed();
    await emptyUnused(this.#parts, settled);
    const sweep = { steps: steps + 1, next };
    const note = { ...NOTES.sweep, value: Buffer.from(JSON.stringify(sweep)) };
    await term.ask(() => tables.state.write([note], sweep.steps));
    await pace.spend(chunks.length * CHUNK_BYTES, term.over);
    return sweep;
  }
}
