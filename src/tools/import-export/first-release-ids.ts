/**
 * Recognises the lines of a file that release 0.1.0 has imported. That release derived other ids
 * than `line-ids.ts` does, so the store itself would not skip those lines.
 */
import type { GraveyarClient } from '../../client/index.ts';
import { derivedId } from './line-ids.ts';
import { probe, probeEach } from './probes.ts';

interface Line {
  readonly stream: string;
  /** The number of the line, from 1. */
  readonly number: number;
  /** The text of the line, or null if the line has an id of its own. */
  readonly text: string | null;
}

/** Release 0.1.0 began with the first streams of a file, so only this many streams are probed. */
const PROBED_STREAMS = 20;

export class FirstReleaseIds {
  readonly #client: GraveyarClient;
  /** Whether the store has such ids for this file. Null until the first lines have been probed. */
  #exist: boolean | null = null;

  constructor(client: GraveyarClient) {
    this.#client = client;
  }

  /** False once the store is known to have no such ids. Later lines then need no `text`. */
  get mayExist(): boolean {
    return this.#exist !== false;
  }

  /** Returns the lines that 0.1.0 has not imported, and calls `onImported` for each other line. */
  async withoutImported<T extends Line>(lines: readonly T[], onImported: () => void): Promise<readonly T[]> {
    if (!this.mayExist) return lines;
    const sought = lines.flatMap(({ stream, number, text }) =>
      text === null ? [] : [{ stream, number, event: { id: derivedId(`${number}\n${text}`) } }],
    );
    if (this.#exist === null && sought.length > 0) {
      const streams = [...Map.groupBy(sought, ({ stream }) => stream)].slice(0, PROBED_STREAMS);
      const probes = streams.map(([stream, own]) => {
        const ids = own.map(({ event }) => event.id);
        return probe(this.#client, stream, ids);
      });
      this.#exist = (await Promise.all(probes)).some(({ exists }) => exists);
    }
    if (this.#exist !== true) return lines;
    const answers = await probeEach(this.#client, sought);
    const imported = new Set<number>();
    for (const [at, { number }] of sought.entries()) {
      if (answers[at]?.exists !== true) continue;
      imported.add(number);
      onImported();
    }
    return lines.filter(({ number }) => !imported.has(number));
  }
}
