/**
 * Splits text for the site's search. By default, `STORE_CHANGED` would find each section that says
 * "store" and "changed". VitePress sends these functions to the browser as text, so they cannot use
 * anything else of this file.
 */

/** Returns the words of a section, and its flags and names with underscores as a whole too. */
export function termsOfSection(text: string): string[] {
  const flags = text.match(/(?<![\w-])--\w[\w-]*/g) ?? [];
  // The manual lists a setting only as a flag, but readers also look for its variable.
  const variables = flags.map((flag) => `graveyar_${flag.slice(2).replaceAll('-', '_')}`);
  // Each end of a name counts, so that `CQL_PASSWORD` finds `GRAVEYAR_CQL_PASSWORD`.
  const names = Array.from(text.matchAll(/(?<![a-z\d])(?=([a-z\d]+_\w*))/gi), ([, name = '']) => name);
  return [...text.split(/[\s\p{P}]+/u), ...flags, ...variables, ...names];
}

/** Returns the words of a query. A flag, or a name with underscores, is one word. */
export function termsOfQuery(query: string): string[] {
  const words = query.match(/(?<![\w-])--\w[\w-]*|[a-z\d]+_\w*|[^\s\p{P}]+/giu) ?? [];
  // A single letter matches each word that begins with it, which spoils the order of the results.
  const longer = words.filter((word) => word.length > 1);
  return longer.length > 0 ? longer : words;
}
