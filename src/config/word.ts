/**
 * Words from a fixed list as people write them: `INFO`, `warning`, `LOCAL_QUORUM`, `TRUE`, `yes`.
 * Independent of any setting.
 */

/** What else people type for a word. It counts only where that word is in the list. */
const SYNONYMS: Readonly<Record<string, readonly string[]>> = {
  true: ['yes', 'on', '1'],
  false: ['no', 'off', '0'],
  // YAML reads `on` and `off` as booleans.
  on: ['true', 'yes', '1'],
  off: ['false', 'no', '0'],
  silent: ['off', 'false', 'none'],
  fatal: ['critical'],
  warn: ['warning'],
  info: ['information'],
};

/** The one of `words`, which are in lower case, that the text means. Null: none. */
export function parseWord<const W extends string>(text: string, words: readonly W[]): W | null {
  const typed = text.trim().toLowerCase().replaceAll('_', '-');
  return words.find((word) => word === typed || SYNONYMS[word]?.includes(typed) === true) ?? null;
}
