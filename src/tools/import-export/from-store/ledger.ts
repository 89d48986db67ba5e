/**
 * What an import has learned about the source besides its events: the streams that need work at the
 * end, and the findings for the report. A source can have millions of them, so they lie in a
 * scratch database.
 *
 * Invariant: an entry has names and ids, but never the content of an event. Entries are stored in
 * the target, where no erasure reaches them.
 */
import type { StatementSync } from 'node:sqlite';
import { scratchDatabase } from '../../../lib/scratch.ts';
import { Findings } from './findings.ts';

/**
 * - `metadata`: streams that have metadata or a tombstone.
 * - `suspect`: streams that must be compared event by event.
 * - `system`: the source's own streams that a take-over reads.
 * - `user`: the id and the two positions of each event of a user's stream.
 * - `left-out`: other streams that begin with `$`.
 * - `finding`: lines of the report, as JSON.
 */
export type LedgerList = 'metadata' | 'suspect' | 'system' | 'user' | 'left-out' | 'finding';

const PAGE_MAX = 256;

export class Ledger {
  readonly #database = scratchDatabase('CREATE TABLE notes (note BLOB PRIMARY KEY) WITHOUT ROWID');
  readonly #insert: StatementSync = this.#database.prepare('INSERT OR IGNORE INTO notes VALUES (?)');
  readonly #next: StatementSync = this.#database.prepare('SELECT note FROM notes WHERE note >= ? ORDER BY 1 LIMIT ?');
  readonly #unsaved: string[] = [];

  /** Takes the notes of earlier runs. */
  async load(notes: AsyncIterable<string>): Promise<void> {
    for await (const note of notes) this.#insert.run(Buffer.from(note));
  }

  /** Adds an entry, unless the list has it. */
  add(list: LedgerList, entry: string): void {
    const note = `${list} ${entry}`;
    if (this.#insert.run(Buffer.from(note)).changes > 0) this.#unsaved.push(note);
  }

  has(list: LedgerList, entry: string): boolean {
    return this.entries(list, entry).next().value === entry;
  }

  /** Takes the findings that later runs report too. */
  readonly findings = new Findings((finding) => this.add('finding', JSON.stringify(finding)));

  /** Returns the entries since the last call, as notes for {@link load}. */
  takeUnsaved(): readonly string[] {
    return this.#unsaved.splice(0);
  }

  /** Yields the entries that begin with the prefix, sorted. */
  *entries(list: LedgerList, prefix = ''): Generator<string, void, undefined> {
    const start = `${list} ${prefix}`;
    // Pages grow, because many callers want only the first entry.
    for (let from = start, count = 1; ; count = Math.min(2 * count, PAGE_MAX)) {
      const rows = this.#next.all(Buffer.from(from), count);
      for (const row of rows) {
        const note = Buffer.from(row['note'] as Uint8Array).toString();
        if (!note.startsWith(start)) return;
        yield note.slice(list.length + 1);
        from = `${note}\0`;
      }
      if (rows.length < count) return;
    }
  }

  [Symbol.dispose](): void {
    this.#database.close();
  }
}
