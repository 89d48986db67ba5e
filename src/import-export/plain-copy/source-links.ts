/**
 * Gives the links of another store the revisions that their targets get in this store.
 *
 * Invariant: a revision that was chosen before the target had arrived is checked at the end.
 */
import type { RecordedEvent } from '../../domain/event.ts';
import { NO_REVISION, relinked, targetOf } from '../../domain/query/relink.ts';
import type { LinkTarget } from '../../domain/query/relink.ts';
import type { SourceStore } from '../source/source-store.ts';
import type { StreamLedger } from './stream-ledger.ts';

export class SourceLinks {
  readonly #source: Pick<SourceStore, 'first'>;
  readonly #ledger: StreamLedger;
  /** The first readable revisions of the streams that had a link before they had an event. */
  readonly #firsts = new Map<string, number>();
  readonly #guesses: { readonly target: LinkTarget; readonly revision: number }[] = [];

  constructor(source: Pick<SourceStore, 'first'>, ledger: StreamLedger) {
    this.#source = source;
    this.#ledger = ledger;
  }

  /** After the last event: the number of links whose target has arrived at another revision. */
  get doubtful(): number {
    return this.#guesses.filter(({ target, revision }) => this.#ledger.placeOf(target)?.revision !== revision).length;
  }

  /** Returns the event as this store must have it. The ledger must have taken it. */
  async translate(event: RecordedEvent): Promise<RecordedEvent> {
    const target = targetOf(event);
    if (target === null) return event;
    const place = this.#ledger.placeOf(target);
    const revision = place?.revision ?? (await this.#inUnseenStream(target));
    if (place?.isFinal !== true && revision !== NO_REVISION) this.#guesses.push({ target, revision });
    return relinked(event, target, revision);
  }

  async #inUnseenStream({ streamId, revision }: LinkTarget): Promise<number> {
    const first = this.#firsts.get(streamId) ?? (await this.#source.first(streamId))?.revision ?? Infinity;
    this.#firsts.set(streamId, first);
    return revision < first ? NO_REVISION : revision - first;
  }
}
