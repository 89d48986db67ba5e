/**
 * The error for invalid settings. It has its own file, so that client commands can recognise it
 * without loading the server's settings.
 */

/** The settings are invalid. `problems` has one line for each error. */
export class SettingsError extends Error {
  override readonly name = 'SettingsError';
  readonly problems: readonly string[];

  constructor(problems: readonly string[]) {
    super(`the configuration has ${problems.length === 1 ? 'an error' : `${problems.length} errors`}`);
    this.problems = problems;
  }
}
