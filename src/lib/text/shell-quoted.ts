/**
 * Quotes the words of commands that are printed for people to run. Pure.
 */

/** Quotes the text for a POSIX shell, if that is needed. */
export function shellQuoted(text: string): string {
  return /^[\w./:@=+-]+$/.test(text) ? text : `'${text.replaceAll("'", `'\\''`)}'`;
}
