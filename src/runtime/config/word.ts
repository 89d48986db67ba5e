/**
 * Words from a fixed list as people write them: `INFO`, `warning`, `LOCAL_QUORUM`, `TRUE`, `yes`.
 * Independent of any setting.
 */

/** People also type these synonyms. A synonym counts only where its word is allowed. */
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

/** Returns the word that the text means, or null. `words` must be in lower case. */
export function parseWord<const W extends string>(text: string, words: readonly W[]): W | null {
  const typed = text.trim().toLowerCase().replaceAll('_', '-');
  return words.find((word) => word === typed || SYNONYMS[word]?.includes(typed) === true) ?? null;
}
