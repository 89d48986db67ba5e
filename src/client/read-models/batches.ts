/**
 * Applies events in transactions, and decides what a bad event does.
 *
 * A failed transaction is rolled back, and the events before the suspect are applied again without
 * it. That needs no savepoints, and also finds an event that fails only later: at the commit, or at
 * the next statement after its handler has caught an error. If a handler fails at a run of several
 * events, it gets them again one by one.
 *
 * Invariant: nothing that a handler wrote for a skipped event is kept. An event is skipped only if
 * it is unreadable, or has failed twice with no outage in between, the second time alone.
 */
import { isNotice } from '../../domain/removal/removal-notice.ts';
import type { StoreIdentity } from '../../domain/store-identity.ts';
import { errorMessage } from '../../lib/error-message.ts';
import { GraveyarError } from '../errors.ts';
import { asHandlerOf } from '../own-handler.ts';
import type { RecordedEvent } from '../read/recorded-event.ts';
import { skipsOf, storeText } from './checkpoint.ts';
import { LOST, Outage } from './claim.ts';
import type { ReadModelClaim, ReadModelParts } from './claim.ts';
import type { ReadModelDefinition, Run } from './definition.ts';

/** A batch takes no further event after this time, so that stops and upgrades need not wait. */
const BATCH_MILLIS_MAX = 1_000;
/** After an outage, batches grow by this factor with each commit, so that few time out again. */
const REGROWTH = 1.05;

interface Failure {
  readonly event: RecordedEvent;
  readonly error: unknown;
}

/** How far one transaction has come. */
interface Attempt {
  /** The number of events that the transaction has begun. */
  count: number;
  isCommitting: boolean;
  /** Whether a handler is applying several events at once. */
  isInRun: boolean;
  readonly skipped: Failure[];
}

export class Batches {
  readonly #parts: ReadModelParts;
  readonly #definition: ReadModelDefinition;
  readonly #claim: ReadModelClaim;
  /**
   * Events at which the handler has failed, by {@link keyOf}. They are kept until they are
   * committed, or, if each failure makes the read model begin anew, for as long as it runs.
   */
  readonly #suspects = new Map<string, { readonly error: unknown; readonly isBad: boolean }>();
  /** The last position of a run that has failed, or -1. It is kept as long as a suspect is. */
  #singlyThrough = -1;
  #cannotRollBack = false;
  /** An outage halves the batches, because it may be a timeout that their size has caused. */
  #sizeMax = Infinity;

  constructor(parts: ReadModelParts, definition: ReadModelDefinition, claim: ReadModelClaim) {
    this.#parts = parts;
    this.#definition = definition;
    this.#claim = claim;
  }

  /** Notes that this instance has become active, at this position of the read model. */
  beginAt(position: number | null): void {
    this.#cannotRollBack = position === null && (this.#suspects.size > 0 || this.#singlyThrough >= 0);
    if (this.#cannotRollBack) return;
    this.#suspects.clear();
    this.#singlyThrough = -1;
  }

  /**
   * Rejects with PROJECTION_FAILED, and as `ReadModelClaim.commit` does. `store` is for the
   * checkpoint.
   */
  async apply(events: readonly RecordedEvent[], store: StoreIdentity | null, signal: AbortSignal): Promise<void> {
    const { batchSize, skip, database } = this.#definition;
    let size = batchSize;
    for (let first = 0; first < events.length;) {
      const batch = events.slice(first, first + Math.min(size, Math.floor(this.#sizeMax)));
      const attempt: Attempt = { count: 0, isCommitting: false, isInRun: false, skipped: [] };
      try {
        await asHandlerOf(this.#definition, () => this.#commit(batch, store, attempt, signal));
        first += attempt.count;
        size = Math.min(batchSize, size * 2);
        this.#sizeMax *= REGROWTH;
      } catch (error) {
        const event = batch[attempt.count - 1];
        if (error instanceof Outage) throw this.#noteOutage(error, attempt, event);
        if (event === undefined) throw error;
        this.#parts.counts.failures += 1;
        const hasFailedBefore = this.#suspects.has(keyOf(event));
        const maySkip =
          !isNotice(event) && attempt.skipped.at(-1)?.event !== event && database.isSetupError?.(error) !== true;
        if (attempt.isInRun) {
          this.#singlyThrough = event.position;
          const what = `${this.#definition.title} failed at a batch that ends at position ${event.position}`;
          this.#parts.warn(`${what}, and tries its events one by one: ${errorMessage(error)}`);
        } else if (attempt.isCommitting && attempt.count > 1) {
          size = Math.ceil(attempt.count / 2);
        } else if (skip !== undefined && (maySkip || !hasFailedBefore)) {
          this.#suspects.set(keyOf(event), { error, isBad: hasFailedBefore });
        } else {
          await this.#keepGood(batch.slice(0, attempt.count - 1), store, signal);
          throw new GraveyarError('PROJECTION_FAILED', this.#describe('failed at', { event, error }), false, {
            cause: error,
          });
        }
      }
    }
  }

  /** Returns the outage, with the event that was being handled, if it was the only one. */
  #noteOutage(outage: Outage, { count, isCommitting }: Attempt, event: RecordedEvent | undefined): Outage {
    this.#suspects.clear();
    if (event === undefined) return outage;
    this.#sizeMax = Math.ceil(count / 2);
    if (count > 1 || isCommitting) return outage;
    return new Outage(`${outage.message}; it was handling ${placeOf(event)}`, { cause: outage.cause });
  }

  /**
   * Commits the events before the one that stops the read model. Rejects if one of them is the real
   * cause, or if the database is unreachable.
   */
  async #keepGood(events: readonly RecordedEvent[], store: StoreIdentity | null, signal: AbortSignal): Promise<void> {
    try {
      await (events.length > 0 ? this.apply(events, store, signal) : this.#claim.commit(() => ({}), signal));
    } catch (error) {
      if (error !== LOST && !signal.aborted) throw error;
    }
  }

  async #commit(
    batch: readonly RecordedEvent[],
    store: StoreIdentity | null,
    attempt: Attempt,
    signal: AbortSignal,
  ): Promise<void> {
    const { clock, warn, counts } = this.#parts;
    await this.#claim.commit(async (tx, saved) => {
      // An application's adapter may run this again after a conflict.
      Object.assign(attempt, { count: 0, isCommitting: false, isInRun: false, skipped: [] });
      const end = clock.monotonicMillis() + BATCH_MILLIS_MAX;
      const before = skipsOf(saved);
      let { inARow } = before;
      for (let event = batch[0]; event !== undefined; event = batch[attempt.count]) {
        const isAlone = this.#suspects.get(keyOf(event))?.isBad === false;
        if (isAlone && attempt.count > 0) break;
        const run = this.#definition.prepareRun(batch, attempt.count, this.#joinsRun);
        attempt.count += run?.count ?? 1;
        attempt.isInRun = run !== null;
        await (run === null ? this.#applyOne(event, tx, attempt.skipped, inARow) : this.#applyRun(run, tx));
        if (!isNotice(event)) inARow = attempt.skipped.at(-1)?.event === event ? inARow + 1 : 0;
        this.#definition.database.checkTransaction?.(tx);
        attempt.isInRun = false;
        if (isAlone || clock.monotonicMillis() >= end) break;
      }
      attempt.isCommitting = true;
      const skips = { total: before.total + attempt.skipped.length, inARow };
      return { position: batch[attempt.count - 1]?.position ?? null, store: storeText(store, this.#definition, skips) };
    }, signal);
    for (const failure of attempt.skipped) warn(this.#describe('skipped', failure));
    counts.handled += attempt.count - attempt.skipped.length;
    if (this.#cannotRollBack) return;
    if ((batch[attempt.count - 1]?.position ?? -1) >= this.#singlyThrough) this.#singlyThrough = -1;
    if (this.#suspects.size === 0) return;
    for (const event of batch.slice(0, attempt.count)) this.#suspects.delete(keyOf(event));
  }

  readonly #joinsRun = (event: RecordedEvent): boolean =>
    event.position > this.#singlyThrough && (this.#suspects.size === 0 || !this.#suspects.has(keyOf(event)));

  #applyRun({ count, apply }: Run, tx: unknown): Promise<unknown> {
    const attributes = {
      'messaging.consumer.group.name': this.#definition.name,
      'messaging.batch.message_count': count,
    };
    return this.#parts.traces.around('process batch', attributes, async () => await apply(tx));
  }

  #applyOne(event: RecordedEvent, tx: unknown, skipped: Failure[], skipsInARow: number): unknown {
    const { name, prepare, skip, skipsInARowMax } = this.#definition;
    const skipFor = (error: unknown): unknown => {
      if (skip === undefined) throw error;
      skipped.push({ event, error });
      if (skipsInARow >= skipsInARowMax) {
        const limit = `too many events in a row have failed (skipsInARowMax is ${skipsInARowMax})`;
        throw new Error(`${errorMessage(error)}; ${limit}`, { cause: error });
      }
      return skip(
        { event, error: error instanceof Error ? error : new Error(errorMessage(error), { cause: error }) },
        tx,
      );
    };
    const run = (): unknown => {
      const suspect = this.#suspects.get(keyOf(event));
      if (suspect?.isBad === true) return skipFor(suspect.error);
      let apply;
      try {
        apply = prepare(event);
      } catch (error) {
        return skipFor(error);
      }
      return apply(tx);
    };
    return this.#parts.traces.handle(event, run, name);
  }

  #describe(verb: string, { event, error }: Failure): string {
    return `${this.#definition.title} ${verb} ${placeOf(event)}: ${errorMessage(error)}`;
  }
}

function placeOf(event: RecordedEvent): string {
  const what = isNotice(event) ? 'the removal of events' : `event ${event.revision}`;
  return `${what} of ${JSON.stringify(event.streamId)} (position ${event.position})`;
}

/** After a restore, a position may belong to another event. */
function keyOf({ position, id }: RecordedEvent): string {
  return `${position} ${id}`;
}
