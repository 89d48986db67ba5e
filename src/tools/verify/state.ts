/**
 * What a verifier remembers, and the file in which it survives a kill.
 *
 * Invariants: the size does not grow with the run. The file may lag behind the acknowledgements,
 * but is never ahead of them. Only one process can have it open.
 */
import { randomBytes } from 'node:crypto';
import { mkdirSync } from 'node:fs';
import { join } from 'node:path';
import { DatabaseSync } from 'node:sqlite';
import { EMPTY, EVENT_TYPE } from './chain.ts';
import type { Link } from './chain.ts';

/** The streams of a run, without their common prefix. */
export const TRACKS = ['plain-1', 'plain-2', 'race', 'claim-1', 'claim-2', 'new-clients'] as const;
export type Track = (typeof TRACKS)[number];

/** A promise that the store has broken. Only `pause` is not about the events. */
export interface Violation {
  readonly check: 'durability' | 'race' | 'condition' | 'linearizability' | 'subscription' | 'pause';
  readonly stream: string;
  readonly revision: number;
  /** For appends, it is the last leader that was seen. Null: the SDK has chosen the member. */
  readonly member: string | null;
  readonly problem: string;
}

/** What a run has seen so far. */
export const NO_COUNTS = {
  acknowledged: 0,
  races: 0,
  conditions: 0,
  linearizableReads: 0,
  delivered: 0,
  newClients: 0,
  leaderChanges: 0,
  longestPauseMillis: 0,
  longestNewClientPauseMillis: 0,
  /** The longest time for which the store has refused the verifier's user. */
  longestRefusalMillis: 0,
  watchedMillis: 0,
  /** The time in which the verifier was dead or frozen. */
  unwatchedMillis: 0,
};
export type Counts = typeof NO_COUNTS;

export interface RunState {
  readonly run: string;
  /** The addresses of the store, as they were given. */
  readonly addresses: string;
  /** The last acknowledged event of each stream. */
  readonly links: Record<Track, Link>;
  counts: Counts;
  violations: Violation[];
  /** An earlier run that has passed, and whose streams may still exist. */
  passedRun?: string | undefined;
  savedAtMicros?: number;
}

/** Returns a run with a new name, and without events. */
export function newState(addresses: string): RunState {
  const links = Object.fromEntries(TRACKS.map((track) => [track, EMPTY])) as RunState['links'];
  return { run: randomBytes(6).toString('hex'), addresses, links, counts: { ...NO_COUNTS }, violations: [] };
}

/** Returns the id of a run's stream. With an empty track, it is the prefix of all of them. */
export function streamOf(run: string, track: Track | ''): string {
  return `${EVENT_TYPE}-${run}-${track}`;
}

/** SQLite makes each save atomic and durable, and its lock ends with the process. */
export class StateFile implements Disposable {
  readonly #database: DatabaseSync;

  /** Throws an error with SQLite's `errcode` 5 if another process has the directory. */
  constructor(directory: string) {
    mkdirSync(directory, { recursive: true });
    this.#database = new DatabaseSync(join(directory, 'state.db'));
    this.#database.exec(
      'PRAGMA locking_mode = EXCLUSIVE; BEGIN EXCLUSIVE; CREATE TABLE IF NOT EXISTS state (json); COMMIT',
    );
  }

  load(): RunState | null {
    const row = this.#database.prepare('SELECT json FROM state').get();
    return JSON.parse(String(row?.['json'] ?? null)) as RunState | null;
  }

  /** Null says that no run is open. */
  save(state: RunState | null): void {
    this.#database.prepare('REPLACE INTO state (rowid, json) VALUES (1, ?)').run(JSON.stringify(state));
  }

  [Symbol.dispose](): void {
    this.#database.close();
  }
}
