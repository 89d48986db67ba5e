/**
 * The exit codes of `graveyar`. They are part of the interface: scripts depend on them, so a number
 * never changes its meaning.
 */

/** The exit codes by name. `graveyar --help` shows the meanings below. */
export const EXIT = {
  /** success */
  ok: 0,
  /** failure, or `check` found problems */
  failed: 1,
  /** invalid arguments or configuration */
  usage: 2,
  /** the data directory is in use by another process */
  locked: 3,
  /** the data is damaged */
  corrupt: 4,
  /** the data was written by a newer version */
  tooNew: 5,
  /** disk error: full, read-only, or no permission */
  disk: 6,
  /** cannot listen on the address */
  address: 7,
  /** the server is unreachable or did not respond in time */
  unavailable: 8,
  /** conflict: the store is not in the expected state */
  conflict: 9,
  /** no such stream, member or consumer group */
  notFound: 10,
  /** the data directory is a copy, was rolled back, or belongs to another owner */
  identity: 11,
  /** not signed in, or not allowed */
  denied: 12,
  /** `verify`: the store has broken a promise */
  violated: 13,
  /** `verify`: not everything could be checked */
  undecided: 14,
  /** internal error; the log has details */
  internal: 70,
  /** ended by SIGHUP: 128 + signal number, as in shells */
  hungUp: 129,
  /** ended by SIGINT */
  interrupted: 130,
  /** ended by SIGTERM */
  terminated: 143,
} as const;

export type ExitCode = (typeof EXIT)[keyof typeof EXIT];

/** The exit codes as text, for `graveyar --help`. */
export const EXIT_CODE_HELP = `Exit codes:
  0  success                                       6  disk error: full, read-only, or no permission
  1  failure, or check found problems              7  cannot listen on the address
  2  invalid arguments or configuration            8  the server is unreachable or did not respond in time
  3  the data directory is in use                  9  conflict: the store is not in the expected state
  4  the data is damaged                          10  no such stream, member or consumer group
  5  the data was written by a newer version      11  the data directory is a copy, or was rolled back
 12  not signed in, or not allowed                13  verify found a violation
 14  verify is undecided                          70  internal error
129  hung up (SIGHUP)                            130  interrupted (SIGINT)
143  terminated (SIGTERM)`;

/**
 * Returns the exit code of a command that `signal` interrupted. `signal` is the reason of
 * `Terminal.interrupted`.
 */
export function interruptionCode(signal: unknown): ExitCode {
  if (signal === 'SIGHUP') return EXIT.hungUp;
  return signal === 'SIGTERM' ? EXIT.terminated : EXIT.interrupted;
}
