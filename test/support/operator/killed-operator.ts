/**
 * Stops the operator after each single action (a status written, an object applied, a member added,
 * …) and restarts it without any state, until the test's condition holds. It runs in this process,
 * and keeps nothing between runs.
 */
import { LeaseLost } from '../../../operator/kubernetes/lease-election.ts';
import { runOperator } from '../../../operator/run-operator.ts';
import { loadOperatorSettings } from '../../../operator/settings.ts';
import { systemClock } from '../../../src/lib/clock.ts';
import type { Logger } from '../../../src/runtime/telemetry/logger.ts';

export interface KilledOperatorOptions {
  readonly kubeconfig: string;
  readonly namespace: string;
  readonly logger: Logger;
}

/** Runs the operator for many short lives. */
export class KilledOperator {
  /** Its actions, in order. It was stopped after each. */
  readonly actions: string[] = [];
  /** Other errors that stopped it. */
  readonly troubles: string[] = [];
  readonly #options: KilledOperatorOptions;
  #lives = 0;

  constructor(options: KilledOperatorOptions) {
    this.#options = options;
  }

  /** Number of starts. */
  get lives(): number {
    return this.#lives;
  }

  /**
   * Restarts the operator until `pending` returns null. Rejects after `millis`, with the last
   * result of `pending`.
   */
  async liveUntil(pending: () => Promise<string | null>, millis: number): Promise<void> {
    const deadline = performance.now() + millis;
    const done = new AbortController();
    const lives = this.#live(done.signal);
    try {
      for (;;) {
        const missing = await pending().catch(String);
        if (missing === null) return;
        if (performance.now() > deadline) {
          const last = `${this.actions.slice(-12).join(', ')}; ${this.troubles.slice(-3).join('; ')}`;
          throw new Error(`after ${this.#lives} lives: ${missing}. Last actions: ${last}`);
        }
        await new Promise((resolve) => setTimeout(resolve, 200));
      }
    } finally {
      done.abort();
      await lives;
    }
  }

  async #live(done: AbortSignal): Promise<void> {
    while (!done.aborted) {
      const { kubeconfig, namespace, logger } = this.#options;
      this.#lives++;
      const settings = loadOperatorSettings(
        {
          kubeconfig,
          namespaces: namespace,
          metricsPort: '0',
          resync: '1s',
          leaseNamespace: namespace,
          // Use a new lease each time, so no start waits for an old one to expire. The duration is
          // long because the machine is shared.
          leaseName: `life-${this.#lives}`,
          leaseDuration: '60s',
        },
        {},
      );
      const afterAction = (kind: string): void => {
        this.actions.push(kind);
        throw new LeaseLost(`ended after ${kind}`);
      };
      const environment = { logger, clock: systemClock, version: 'test', stopping: done, afterAction };
      await runOperator(settings, environment).catch((error: unknown) => {
        if (!(error instanceof LeaseLost)) this.troubles.push(String(error));
      });
    }
  }
}
