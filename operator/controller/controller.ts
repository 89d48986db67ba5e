/**
 * Schedules reconciliation: after changes, when a plan asks for it, and after failures. Knows when
 * to reconcile, not how.
 */
import type { Clock } from '../../src/lib/clock.ts';
import { InvariantViolation } from '../../src/lib/assert.ts';
import { withAnySignal } from '../../src/lib/flow/deadline.ts';
import type { Logger } from '../../src/runtime/telemetry/logger.ts';
import { LeaseLost } from '../kubernetes/lease-election.ts';
import type { ObjectRef } from '../kubernetes/object.ts';
import { WorkQueue } from '../kubernetes/work-queue.ts';
import type { Reconciler } from './reconciler.ts';

/** Reconciles a cluster, or its users. */
type AnyReconciler = Pick<Reconciler, 'reconcile'>;

/** Called after each reconciliation. */
export interface ControllerObserver {
  reconciled(outcome: 'done' | 'failed' | 'gone', seconds: number): void;
}

export interface ControllerOptions {
  readonly clock: Clock;
  /** A source of random numbers from 0 to 1, exclusive. */
  readonly random: () => number;
  readonly logger: Logger;
  readonly observer: ControllerObserver;
  /** How many clusters are reconciled in parallel. */
  readonly workers: number;
  /**
   * The longest interval between two reconciliations of a cluster: members report changes only when
   * queried.
   */
  readonly longestWaitMillis: number;
}

/** The delay that merges a burst of changes, as a starting pod causes, into one reconciliation. */
const DEBOUNCE_MILLIS = 50;
const BACKOFF = { first: 500, longest: 15_000 };

/** Runs reconciliations in parallel, but never two of the same cluster. */
export class Controller {
  readonly #options: ControllerOptions;
  readonly #queue: WorkQueue;

  constructor(options: ControllerOptions) {
    this.#options = options;
    this.#queue = new WorkQueue({ clock: options.clock, random: options.random, backoff: BACKOFF });
  }

  /** The number of clusters that are due. */
  get queued(): number {
    return this.#queue.depth;
  }

  /** Schedules a cluster after a change. `key` is `namespace/name`. */
  changed(key: string): void {
    this.#queue.addAfter(key, DEBOUNCE_MILLIS);
  }

  /**
   * Runs until `stopping` is aborted and running reconciliations have ended; aborting `signal` ends
   * them. Rejects with LeaseLost and broken invariants, after which the process must exit.
   */
  async run(reconciler: AnyReconciler, stopping: AbortSignal, signal: AbortSignal): Promise<void> {
    const fatal = Promise.withResolvers<never>();
    const over = new AbortController();
    const work = async (key: string): Promise<void> => {
      try {
        await this.#reconcile(reconciler, key, stopping, signal);
      } catch (error) {
        // No reconciliation may start before the process exits.
        over.abort(error);
        fatal.reject(error);
      }
    };
    const ended = (end: AbortSignal): Promise<void> => this.#queue.run(this.#options.workers, work, end);
    await Promise.race([withAnySignal([stopping, signal, over.signal], ended), fatal.promise]);
  }

  async #reconcile(reconciler: AnyReconciler, key: string, stopping: AbortSignal, signal: AbortSignal): Promise<void> {
    const { clock, logger, observer, longestWaitMillis } = this.#options;
    const started = clock.monotonicMillis();
    const seconds = (): number => (clock.monotonicMillis() - started) / 1000;
    try {
      const outcome = await reconciler.reconcile(key, refOfKey(key), { signal, stopping });
      observer.reconciled(outcome.kind, seconds());
      if (outcome.kind === 'failed') {
        this.#queue.retry(key);
        return;
      }
      this.#queue.succeeded(key);
      if (outcome.kind === 'gone') return;
      this.#queue.addAfter(key, outcome.stepped ? 0 : Math.min(outcome.requeueAfterMillis, longestWaitMillis));
    } catch (error) {
      if (signal.aborted) return;
      if (error instanceof LeaseLost || error instanceof InvariantViolation) throw error;
      observer.reconciled('failed', seconds());
      const wait = this.#queue.retry(key);
      logger.warn('cannot reconcile the cluster', { cluster: key, againInMillis: Math.round(wait), error });
    }
  }
}

function refOfKey(key: string): ObjectRef {
  const at = key.indexOf('/');
  return { namespace: key.slice(0, at), name: key.slice(at + 1) };
}
