/**
 * The error of a machine that lacks what data directories need. It says nothing about any data.
 */

/** The message is one line: the machine, the cause, and what to do. */
export class PlatformError extends Error {
  override readonly name = 'PlatformError';

  constructor(machine: string, problem: string, options?: ErrorOptions) {
    super(`this machine (${machine}) cannot run the server or open a data directory: ${problem}`, options);
  }
}
