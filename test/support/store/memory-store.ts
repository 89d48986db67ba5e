/**
 * A store in memory: the event state over the memory key-value store. Nothing is durable. Used by
 * tests, and as the reference for the real stores. A commit takes effect in a later turn of the
 * event loop, as it does with a disk.
 */
import { randomUUID } from 'node:crypto';

import type { DecisionFacts, DecisionNeed } from '../../../src/domain/append.ts';
import { StoreError } from '../../../src/domain/errors.ts';
import type { StoreIdentity } from '../../../src/domain/store-identity.ts';
import { assert } from '../../../src/lib/assert.ts';
import { systemClock, yieldToEventLoop } from '../../../src/lib/clock.ts';
import type { Clock } from '../../../src/lib/clock.ts';
import type { AppliedListener } from '../../../src/storage/ports/store-reads.ts';
import { EventState } from '../../../src/storage/state/event-state.ts';
import type { EncodedGroup } from '../../../src/storage/record/group.ts';
import { MemoryKeyValue } from '../../../src/storage/key-value/memory-key-value.ts';
import { StateReads } from '../../../src/storage/state/state-reads.ts';
import type { CommitOutcome, DecisionGrant, Store } from '../../../src/storage/ports/store.ts';

const ONLY_EPOCH = 1;

export class MemoryStore extends StateReads implements Store {
  readonly identity: StoreIdentity = { clusterId: 'memory', lineage: randomUUID() };
  readonly caughtUp = true;
  readonly #listeners = new Set<AppliedListener>();
  readonly #waiters = new Set<{ readonly end: number; readonly resolve: () => void }>();
  #commits: Promise<unknown> = Promise.resolve();
  #closed = false;
  /** Never settles, because this store cannot fail. */
  readonly failed = new Promise<never>(() => undefined);

  private constructor(state: EventState) {
    super(state);
  }

  /** An empty store. */
  static async open(clock: Clock = systemClock): Promise<MemoryStore> {
    return MemoryStore.over(await EventState.open(new MemoryKeyValue(), undefined, undefined, { clock }));
  }

  /**
   * A store over the given state, of which it takes ownership. It is as durable as the state's
   * engine.
   */
  static over(state: EventState): MemoryStore {
    return new MemoryStore(state);
  }

  get appliedEnd(): number {
    return this.state.appliedEnd;
  }

  /** This store is the only decider, so its epoch never ends. */
  grant(): Promise<DecisionGrant> {
    if (this.#closed) return Promise.reject(closed());
    return this.#commits.then(() => ({ ...this.state.tail(), epoch: ONLY_EPOCH }));
  }

  confirm(): Promise<CommitOutcome> {
    return this.#closed ? Promise.reject(closed()) : Promise.resolve('committed');
  }

  refusalAtLevel(): null {
    return null;
  }

  loadForDecision(need: DecisionNeed): Promise<DecisionFacts> {
    return this.state.loadForDecision(need);
  }

  /** Memory has no disk. */
  refuseAppend(): null {
    return null;
  }

  /** This store carries no erasures out, and does not limit its memory. */
  refuseErasure(): null {
    return null;
  }

  commit(group: EncodedGroup, epoch: number): Promise<CommitOutcome> {
    assert(epoch === ONLY_EPOCH, () => `epoch ${epoch} was never granted`);
    if (this.#closed) return Promise.reject(closed());
    const commit = this.#commits.then(yieldToEventLoop).then(() => this.#apply(group));
    this.#commits = commit;
    return commit;
  }

  awaitLinearizable(signal: AbortSignal): Promise<void> {
    if (signal.aborted) return Promise.reject(signal.reason as Error);
    return Promise.resolve();
  }

  waitForApplied(end: number, signal: AbortSignal): Promise<void> {
    return new Promise((resolve, reject) => {
      if (this.appliedEnd >= end) {
        resolve();
        return;
      }
      if (signal.aborted) {
        reject(signal.reason as Error);
        return;
      }
      const abort = (): void => {
        this.#waiters.delete(waiter);
        reject(signal.reason as Error);
      };
      const waiter = {
        end,
        resolve: () => {
          signal.removeEventListener('abort', abort);
          resolve();
        },
      };
      signal.addEventListener('abort', abort, { once: true });
      this.#waiters.add(waiter);
    });
  }

  onApplied(listener: AppliedListener): () => void {
    this.#listeners.add(listener);
    return () => this.#listeners.delete(listener);
  }

  gauges(): Promise<ReadonlyMap<string, number>> {
    return this.state.gauges();
  }

  async close(): Promise<void> {
    this.#closed = true;
    await this.#commits;
    await this.state.close();
  }

  async #apply(group: EncodedGroup): Promise<CommitOutcome> {
    assert(group.appends.length > 0, 'a group has at least one append');
    await this.state.apply([{ index: this.state.appliedIndex + 1, term: 1, group }]);
    for (const listener of this.#listeners) listener(group.appends);
    for (const waiter of this.#waiters) {
      if (waiter.end > this.appliedEnd) continue;
      this.#waiters.delete(waiter);
      waiter.resolve();
    }
    return 'committed';
  }
}

function closed(): StoreError {
  return new StoreError('NOT_SERVING', 'the store is closed', { reason: 'closed' });
}
