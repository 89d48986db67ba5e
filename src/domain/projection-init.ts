/**
 * Notices that an edit changes the first state of a projection. Pure.
 *
 * Invariant: it compares text and runs no script, so it only advises. It follows the names that
 * `$init` uses to their declarations, but no further.
 */

export const INIT_CHANGED =
  '$init has changed, but the existing states keep their old structure; reset the projection, unless the script handles both the old and the new structure';

/**
 * A comment, a string, a word or a sign. Comments and strings need no end, so the time is linear.
 */
const TOKEN = /\/\/.*|\/\*[^]*?(?:\*\/|$)|(["'`])(?:\\[^]|(?!\1)[^\\\n])*\1?|[\w$]+|\S/gu;
const DECLARES = ['const', 'let', 'var', 'function'];

/**
 * Returns whether the scripts differ in `$init` or `$initShared`, apart from layout and comments.
 */
export function changesInit(before: string, after: string): boolean {
  return initOf(before) !== initOf(after);
}

function initOf(script: string): string {
  const tokens = (script.match(TOKEN) ?? []).filter((token) => !/^\/[/*]/u.test(token));
  const own = pieces(tokens, (token) => /^["']?\$init(?:Shared)?["']?$/u.test(token));
  // A word before a colon is a key, and no use of a declaration.
  const names = new Set(own.filter((_, at) => own[at + 1] !== ':'));
  const used = pieces(
    tokens,
    (token, previous) => DECLARES.includes(previous) && /^\w/u.test(token) && names.has(token),
  );
  return [...own, ...used].join('').replaceAll(/[,;]/gu, '').replaceAll("'", '"');
}

/** Returns the tokens after each start, up to the end of that member or declaration. */
function pieces(tokens: readonly string[], isStart: (token: string, previous: string) => boolean): string[] {
  const kept: string[] = [];
  let depth = -1;
  for (const [at, token] of tokens.entries()) {
    const previous = tokens[at - 1] ?? '';
    if (depth === 0 && (',;'.includes(token) || previous === '}' || /^from[A-Z]/u.test(token))) depth = -1;
    if (depth < 0) {
      if (isStart(token, previous)) depth = 0;
      continue;
    }
    depth += Number('([{'.includes(token)) - Number(')]}'.includes(token));
    if (depth >= 0) kept.push(token);
  }
  return kept;
}
