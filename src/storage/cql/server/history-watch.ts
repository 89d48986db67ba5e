/**
 * Notices that the keyspace no longer has the history that this node has in memory: it was emptied,
 * restored, rolled back or made anew.
 *
 * Invariants: the node never serves again after that. It ends only when the keyspace has a complete
 * store, because a restart before that would create an empty one in the way of a restore.
 */
import { notServing, StoreError } from '../../../domain/errors.ts';
import { isSameStore } from '../../../domain/store-identity.ts';
import type { StoreRecord } from '../control-table.ts';
import { copyNoteIn } from '../copy-claim.ts';

const ADVICE = 'start this server again to serve the store that the keyspace has now';

export class HistoryWatch {
  readonly #lost = new AbortController();
  readonly #replaced = new AbortController();
  /** Aborted with NOT_SERVING when the node must stop serving. */
  readonly lost: AbortSignal = this.#lost.signal;
  /** Aborted with IDENTITY_CONFLICT when the node should end. */
  readonly replaced: AbortSignal = this.#replaced.signal;

  /** Throws the reason of {@link lost} unless `found` continues what was known before its read. */
  checkRecord(known: StoreRecord, found: StoreRecord | null): StoreRecord {
    if (found === null || copyNoteIn(found) !== null) {
      return this.#lose(
        'the keyspace was emptied while this server ran: stop the server before you restore the keyspace',
      );
    }
    if (!isSameStore(known, found)) {
      this.#replace(`it has the lineage ${found.lineage}, and this server has served ${known.lineage}`);
    }
    if (found.epoch < known.epoch) this.#replace(`it went back from epoch ${known.epoch} to ${found.epoch}`);
    if (this.lost.aborted) this.#replace('it was empty for a while');
    return found;
  }

  /**
   * Checks that the end of the log has not moved back. The record cannot show this, because a
   * restored snapshot of the database has the same record.
   */
  checkEnd(known: number, found: number): void {
    if (found < known) this.#replace(`its log went back from ${known} events to ${found}`);
  }

  #replace(finding: string): never {
    const message = `the keyspace was restored or recreated while this server ran: ${finding}; ${ADVICE}`;
    this.#lost.abort(notServing(message));
    this.#replaced.abort(new StoreError('IDENTITY_CONFLICT', message, { path: 'the keyspace', advice: ADVICE }));
    throw this.lost.reason;
  }

  #lose(message: string): never {
    this.#lost.abort(notServing(message));
    throw this.lost.reason;
  }
}
