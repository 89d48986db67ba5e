/**
 * The product's verifier as the client of an end-to-end run. After each phase, it reads every
 * member back. Pauses are only reported, because some phases stop the store on purpose.
 */
import { GraveyarClient } from '../../../src/client/index.ts';
import type { ClientOptions, GraveyarError } from '../../../src/client/index.ts';
import { violationText } from '../../../src/cli/verify/verify-text.ts';
import { defined } from '../../../src/lib/assert.ts';
import { systemClock } from '../../../src/lib/clock.ts';
import { newState } from '../../../src/tools/verify/state.ts';
import { Verifier } from '../../../src/tools/verify/verifier.ts';
import type { Appended } from '../../support/client/appending-client.ts';
import type { Verdict } from '../../support/client/ledger.ts';

const LIMITS = { rate: 200, pauseMillisMax: Infinity, readBackMillis: 120_000 };
const DEADLINE_MILLIS = 4_000;

/** It has the methods of the AppendingClient. */
export class VerifyingClient {
  /** The first error that no application would retry. */
  failure: Error | null = null;
  lastRetry = '';
  readonly #state;
  #options: ClientOptions = {};
  #verifier: Verifier | null = null;

  constructor(address: string) {
    this.#state = newState(address);
  }

  get acknowledged(): number {
    return Object.values(this.#state.links).reduce((sum, { count }) => sum + count, 0);
  }

  /** The verifier resumes with these options, as after a restart. */
  use(options: ClientOptions): void {
    this.#options = options;
    if (this.#verifier !== null) this.start();
  }

  start(): void {
    const options = { ...this.#options, deadlineMillis: DEADLINE_MILLIS };
    const connect = (member?: string): GraveyarClient =>
      new GraveyarClient(member ?? this.#state.addresses, { ...options, discover: member === undefined });
    const onRetry = (error: GraveyarError): void => {
      this.lastRetry = error.message;
      if (!error.retryable && error.code !== 'DEADLINE_EXCEEDED') this.failure ??= error;
    };
    this.#verifier?.close();
    this.#verifier = new Verifier(this.#state, { ...LIMITS, clock: systemClock, connect, onRetry });
  }

  async stop(): Promise<void> {
    await this.#verifier?.judge({ ends: true });
    this.#verifier?.close();
  }

  async quietly(work: () => Promise<void>): Promise<void> {
    await this.stop();
    await work().finally(() => this.start());
  }

  take(): Appended {
    const { acknowledged, longestPauseMillis } = this.#state.counts;
    this.#verifier?.reset();
    return { acknowledged, longestGapMillis: Math.round(longestPauseMillis) };
  }

  /** Every violation counts as a loss. An undecided run fails the phase too. */
  async judge(): Promise<Verdict> {
    const { violations, undecided } = await defined(this.#verifier, 'a verifier').judge();
    return {
      lost: violations.length,
      duplicated: 0,
      first: [...violations.map(violationText), ...undecided].join('; '),
    };
  }
}
