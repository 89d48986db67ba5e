/**
 * Stands in for the target in a dry run. It finds what only the target would notice otherwise:
 * repeated ids, repeated revisions, and gaps in a stream.
 */
import { hash } from 'node:crypto';
import type { StatementSync } from 'node:sqlite';
import type { SourceEvent } from '../source/source-store.ts';
import type { EventSink } from './event-copy.ts';
import { reportRepeatedId, reportRepeatedRevision } from './fit-event.ts';
import { scratchDatabase } from '../../../lib/scratch.ts';
import type { MoveContext } from './move.ts';
import type { MoveCheckpoint } from './move-checkpoint.ts';

/** A hash must not be the row id, because `run` throws if that is no safe integer. */
const TABLES = `
  CREATE TABLE ids (hash INTEGER PRIMARY KEY) WITHOUT ROWID;
  CREATE TABLE heads (hash INTEGER PRIMARY KEY, revision INTEGER) WITHOUT ROWID`;

export class DryCopy implements EventSink {
  readonly #move: MoveContext;
  readonly #database = scratchDatabase(TABLES);
  readonly #addId: StatementSync = this.#database.prepare('INSERT OR IGNORE INTO ids VALUES (?)');
  readonly #head: StatementSync = this.#database.prepare('SELECT revision FROM heads WHERE hash = ?');
  readonly #setHead: StatementSync = this.#database.prepare('REPLACE INTO heads VALUES (?, ?)');

  constructor(move: MoveContext) {
    this.#move = move;
  }

  async add(event: SourceEvent, sourceName: string): Promise<void> {
    const { source, ledger } = this.#move;
    const { id, revision } = event;
    const stream = keyOf(sourceName);
    const last = Number(this.#head.get(stream)?.['revision'] ?? revision - 1);
    if (revision <= last) {
      reportRepeatedRevision(event, ledger.findings);
      return;
    }
    this.#setHead.run(stream, revision);
    if (this.#addId.run(keyOf(id + sourceName)).changes === 0) reportRepeatedId(event, ledger.findings);
    if (revision === last + 1 || (await source.endOf(sourceName)).state !== 'found') return;
    if (((await source.first(sourceName))?.revision ?? revision) >= revision) return;
    const message = `stream "${sourceName}" has a gap before revision ${revision}, so its earlier events cannot be kept`;
    ledger.findings.needsAttention('gap', message);
  }

  flush(): Promise<void> {
    return Promise.resolve();
  }

  verify(): Promise<Partial<MoveCheckpoint>> {
    return Promise.resolve({});
  }

  [Symbol.dispose](): void {
    this.#database.close();
  }
}

function keyOf(text: string): bigint {
  return hash('sha256', text, 'buffer').readBigInt64BE();
}
