/**
 * Keeps servers of releases before 0.2.0 away from a rewritten log, which they would take for
 * damage. They run only on keyspaces of schema 2.
 *
 * Nothing is rewritten while such a server is listed. Before the first rewrite, the keyspace gets a
 * version with which they refuse to start. They kept no intent log, so all chunks are then searched
 * once for the leftovers of their failed commits.
 */
import { delay } from '../../../lib/clock.ts';
import type { Clock } from '../../../lib/clock.ts';
import { parseObject } from '../../../lib/text/raw-members.ts';
import type { Logger } from '../../../telemetry/logger.ts';
import type { Pace } from '../../../lib/flow/pace.ts';
import type { NodeRecord } from '../control-table.ts';
import { CHUNK_BYTES } from '../log/group-rows.ts';
import { emptyUnused } from './leftovers.ts';
import { NOTES } from './notes.ts';
import { deposed } from './removal-key-value.ts';
import type { RemovalDatabase } from './removing-term.ts';

/**
 * A server that has just passed its version check is listed within this many updates of `nodes`.
 */
export const START_LOOKS = 10;

export interface OlderServersParts extends RemovalDatabase {
  readonly clock: Clock;
  readonly logger: Logger;
  readonly pace: Pace;
  readonly nodes: () => readonly NodeRecord[];
  /** The time between two updates of `nodes`. */
  readonly lookMillis: number;
}

/** How far the search has got. `next` is null before the first step, and after the last. */
interface Sweep {
  readonly steps: number;
  readonly next: string | null;
}

export class OlderServers {
  readonly #parts: OlderServersParts;
  #isSwept = false;

  constructor(parts: OlderServersParts) {
    this.#parts = parts;
  }

  /**
   * Resolves when no older server runs or can start, and their leftover chunks are gone. Rejects
   * like `term.ask`.
   */
  async untilGone(): Promise<void> {
    const { term, tables, clock, logger, lookMillis } = this.#parts;
    if (tables.state.layout.schema !== 2) return;
    await this.#untilUnlisted();
    if (this.#isSwept) return;
    let sweep = await this.#readSweep();
    if (sweep.steps === 0) {
      await term.ask(() => tables.control.excludeOlder());
      logger.info('servers older than 0.2.0 can no longer start on this keyspace');
      await delay(clock, START_LOOKS * lookMillis, term.over);
      await this.#untilUnlisted();
    }
    while (sweep.steps === 0 || sweep.next !== null) sweep = await this.#step(sweep);
    this.#isSwept = true;
  }

  async #untilUnlisted(): Promise<void> {
    const { term, clock, logger, nodes, lookMillis } = this.#parts;
    const older = (): string[] => nodes().flatMap(({ name, shown }) => (shown === null ? name : []));
    if (older().length === 0) return;
    logger.warn('erasing and reclaiming wait until these servers are upgraded', { servers: older() });
    while (older().length > 0) await delay(clock, lookMillis, term.over);
  }

  async #readSweep(): Promise<Sweep> {
    const { term, tables } = this.#parts;
    const [value = null] = await term.ask(() => tables.state.get([NOTES.sweep]));
    const { steps, next } = (value === null ? null : parseObject(new TextDecoder().decode(value))) ?? {};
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
