/**
 * The store of a sole voter that has no disk space to start: it serves reads, and refuses appends.
 *
 * Invariant: the state contains every entry of the log and never changes, so every read is
 * linearizable.
 */
import type { DecisionFacts, DecisionNeed } from '../../domain/append.ts';
import type { StoreError } from '../../domain/errors.ts';
import type { StoreIdentity } from '../../domain/store-identity.ts';
import { ThresholdWaiters } from '../../lib/flow/threshold-waiters.ts';
import type { EventState } from '../../storage/state/event-state.ts';
import { StateReads } from '../../storage/state/state-reads.ts';
import type { CommitOutcome, DecisionGrant, Store } from '../../storage/ports/store.ts';

export interface ReadOnlyStoreParts {
  readonly state: EventState;
  readonly identity: StoreIdentity;
  /** The error for an append. */
  readonly refusal: () => StoreError<'DISK_FULL'>;
  /** Closes the state and everything below it. Called once. */
  readonly shutDown: () => Promise<void>;
}

/**
 * Appends are still decided. So one that is already stored is answered with its place, and a wrong
 * expected version is reported.
 */
export class ReadOnlyStore extends StateReads implements Store {
  readonly identity: StoreIdentity;
  readonly appliedEnd: number;
  readonly caughtUp = true;
  /** Nothing is written, so no write can fail. */
  readonly failed = new Promise<never>(() => undefined);
  readonly #parts: ReadOnlyStoreParts;
  readonly #ends: ThresholdWaiters;
  #closing: Promise<void> | null = null;

  constructor(parts: ReadOnlyStoreParts) {
    super(parts.state);
    this.#parts = parts;
    this.identity = parts.identity;
    this.appliedEnd = parts.state.appliedEnd;
    this.#ends = new ThresholdWaiters(this.appliedEnd);
  }

  grant(): Promise<DecisionGrant> {
    return Promise.resolve({ ...this.state.tail(), epoch: this.state.appliedTerm });
  }

  confirm(): Promise<CommitOutcome> {
    return Promise.resolve('committed');
  }

  loadForDecision(need: DecisionNeed): Promise<DecisionFacts> {
    return this.state.loadForDecision(need);
  }

  refusalAtLevel(): null {
    return null;
  }

  refuseErasure(): null {
    return null;
  }

  refuseAppend(): StoreError<'DISK_FULL'> {
    return this.#parts.refusal();
  }

  commit(): Promise<never> {
    return Promise.reject(this.#parts.refusal());
  }

  awaitLinearizable(): Promise<void> {
    return Promise.resolve();
  }

  waitForApplied(end: number, signal: AbortSignal): Promise<void> {
    return this.#ends.wait(end, signal);
  }

  onApplied(): () => void {
    return () => undefined;
  }

  async gauges(): Promise<ReadonlyMap<string, number>> {
    const { appliedIndex, appliedEnd } = this.state;
    return new Map([...(await this.state.gauges()), ['applied_index', appliedIndex], ['applied_events', appliedEnd]]);
  }

  close(): Promise<void> {
    this.#closing ??= this.#parts.shutDown();
    return this.#closing;
  }
}
