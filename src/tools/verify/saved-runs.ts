/**
 * Keeps the current run in the state file, and goes from one run to the next.
 *
 * Invariant: the file stops listing a run's events before its streams are deleted. So a kill in
 * between is never taken for a loss.
 */
import type { GraveyarClient } from '../../client/index.ts';
import type { VerifyOptions } from './run.ts';
import { newState, streamOf } from './state.ts';
import type { RunState, StateFile, Violation } from './state.ts';
import { deleteStreams, Verifier } from './verifier.ts';
import type { Report } from './verifier.ts';

/** The client that deletes streams, and where its failures go. */
export interface Cleaner {
  readonly client: GraveyarClient;
  readonly warn: (message: string) => void;
}

export class SavedRuns implements Disposable {
  verifier: Verifier;
  readonly #file: StateFile;
  readonly #cleaner: Cleaner;
  readonly #options: VerifyOptions;
  #hasEnded = false;

  /** Resumes a saved run, or begins one against the store with these addresses. */
  constructor(file: StateFile, saved: RunState | string, cleaner: Cleaner, options: VerifyOptions) {
    this.#file = file;
    this.#cleaner = cleaner;
    this.#options = options;
    const state = typeof saved === 'string' ? newState(saved) : saved;
    const now = options.clock.nowMicros();
    state.counts.unwatchedMillis += Math.max(0, now - (state.savedAtMicros ?? now)) / 1000;
    this.verifier = this.#begin(state);
  }

  /** Begins an experiment, which no earlier violation can fail. Damaged streams are left behind. */
  startExperiment(): void {
    const { isBroken, state } = this.verifier.run;
    if (isBroken) this.#replace(newState(state.addresses));
    else this.verifier.reset();
  }

  /** Replaces the streams by new ones if nothing of them is lost. The counts and pauses stay. */
  async rotate(): Promise<void> {
    const { undecided } = await this.verifier.judge({ ends: true });
    const { isBroken, state } = this.verifier.run;
    if (isBroken) return;
    const { run: passedRun, addresses, counts, violations } = state;
    this.#replace(undecided.length > 0 ? state : { ...newState(addresses), counts, violations, passedRun });
  }

  /** Closes the run after its last report. An undecided run stays open, with a new duration. */
  async end({ verdict }: Report): Promise<void> {
    const { state } = this.verifier.run;
    this.verifier.close();
    this.#hasEnded = true;
    if (verdict === 'undecided' && state.counts.acknowledged > 0) {
      this.#save({ ...state, counts: { ...state.counts, watchedMillis: 0, longestRefusalMillis: 0 } });
      return;
    }
    if (verdict === 'passed') {
      this.#save({ ...newState(state.addresses), passedRun: state.run });
      await this.#delete(state.run);
    }
    this.#file.save(null);
  }

  /** Saves a run that is still open. */
  [Symbol.dispose](): void {
    this.verifier.close();
    if (!this.#hasEnded) this.#save(this.verifier.run.state);
  }

  #replace(state: RunState): void {
    this.verifier.close();
    this.verifier = this.#begin(state);
  }

  #begin(state: RunState): Verifier {
    this.#save(state);
    const onViolation = (violation: Violation): void => {
      this.#save(state);
      this.#options.onViolation?.(violation);
    };
    const verifier = new Verifier(state, { ...this.#options, onViolation }, () => this.#save(state));
    if (state.passedRun !== undefined)
      verifier.run.spawn(this.#delete(state.passedRun).then(() => delete state.passedRun));
    return verifier;
  }

  #save(state: RunState): void {
    this.#file.save({ ...state, savedAtMicros: this.#options.clock.nowMicros() });
  }

  async #delete(run: string): Promise<void> {
    const failure = await deleteStreams(this.#cleaner.client, run);
    if (failure !== null)
      this.#cleaner.warn(`the streams ${streamOf(run, '')}* could not be deleted: ${failure.message}`);
  }
}
