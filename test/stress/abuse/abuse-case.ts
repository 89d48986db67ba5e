/**
 * The interface of a case: one attack or fault, and what must hold meanwhile. A case is the default
 * export of the file in `cases/` that has its name. It needs no registration.
 */

/** What a case can use. */
export interface AbuseContext {
  /**
   * False in CI, where a case takes a few seconds; true for `npm run abuse`, where it takes as long
   * as it needs.
   */
  readonly long: boolean;
  /** Factor for time limits: 1, or 10 in CI, whose machine is busy with other work. */
  readonly patience: number;
  /**
   * Runs `release` when the case has ended in any way, even after its deadline. The last one
   * registered runs first.
   */
  defer(release: () => unknown): void;
}

/** The outcome of a case. A case that throws counts as not held. */
export interface Verdict {
  readonly held: boolean;
  /** The measured figures, on one line: `worst append 40 ms, peak 310 MiB`. */
  readonly measured: string;
}

export interface AbuseCase {
  /** Kebab-case, the name of its file. */
  readonly name: string;
  /** The attack, in one sentence. */
  readonly attack: string;
  /** What must hold, with its figures: `appends wait at most 1 s`. */
  readonly limit: string;
  /**
   * Deadline of the long form, in seconds. Default: two minutes. The short form has
   * {@link SHORT_SECONDS}.
   */
  readonly longSeconds?: number;
  readonly run: (context: AbuseContext) => Promise<Verdict>;
}

/** Deadline of a short form, in seconds, for a busy machine. It should take less than ten. */
export const SHORT_SECONDS = 100;
