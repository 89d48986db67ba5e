/**
 * The record of a campaign: a file with one JSON line for each seed that begins, ends or fails.
 * Each line is written at once, so the results and the current seed survive whatever happens to the
 * campaign.
 */
import { closeSync, fsyncSync, openSync, writeSync } from 'node:fs';

import type { SeedReport } from './seed-worker.ts';

/** A violated invariant, or a seed that did not end properly. */
export interface SeedFailure {
  readonly seed: number;
  readonly events: number;
  readonly hash: string;
  readonly message: string;
  /** The end of the trace: lines of text, or the last events as numbers. */
  readonly trace: readonly string[];
}

export class CampaignRecord {
  readonly path: string;
  readonly #file: number;

  /** Appends to the file if it exists. */
  constructor(path: string) {
    this.path = path;
    this.#file = openSync(path, 'a');
  }

  /** Records the options of the campaign. */
  opened(what: object): void {
    this.#write({ campaign: what, at: new Date().toISOString() });
  }

  begins(seed: number, processId: number): void {
    this.#write({ seed, begins: true, process: processId });
  }

  ended({ seed, events, hash, heapBytes, violation }: SeedReport): void {
    this.#write({ seed, events, hash, heapBytes, ...(violation === null ? {} : { violation: true }) });
  }

  /** The line is durable when this returns. */
  failed(failure: SeedFailure): void {
    this.#write({ failure });
    fsyncSync(this.#file);
  }

  /** Records the totals and closes the file. */
  closed(summary: string): void {
    this.#write({ summary, at: new Date().toISOString() });
    fsyncSync(this.#file);
    closeSync(this.#file);
  }

  #write(line: object): void {
    writeSync(this.#file, `${JSON.stringify(line)}\n`);
  }
}
