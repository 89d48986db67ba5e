/**
 * Finds the place of a planted fault by its code, which must occur exactly once in `src`. The fault
 * therefore still applies after a file, class or function was renamed or moved. White space and
 * line breaks do not count.
 */
import { readdirSync, readFileSync } from 'node:fs';
import { fileURLToPath } from 'node:url';

const ROOT = fileURLToPath(new URL('../../../', import.meta.url));

export interface Source {
  /** Path from the root of the repository. */
  readonly path: string;
  readonly text: string;
}

/** All hand-written files of `src`, in which faults can be planted. */
export function readSources(): Source[] {
  return readdirSync(`${ROOT}src`, { recursive: true, encoding: 'utf8' })
    .map((name) => `src/${name.replaceAll('\\', '/')}`)
    .filter((path) => path.endsWith('.ts') && !path.includes('/gen/'))
    .sort()
    .map((path) => ({ path, text: readFileSync(ROOT + path, 'utf8') }));
}

/**
 * The file that contains the code. Throws if there is none or more than one occurrence; the error
 * names the most similar line.
 */
export function findPlace(code: string, sources: readonly Source[]): Source {
  const pattern = toPattern(code);
  const places = sources.flatMap((source) => [...source.text.matchAll(pattern)].map(() => source));
  const [place] = places;
  if (place !== undefined && places.length === 1) return place;
  const found =
    place === undefined
      ? `is missing; the most similar line is ${mostSimilarLine(code, sources)}`
      : `occurs ${places.length} times (${places.map(({ path }) => path).join(', ')}); add an adjacent line to make it unique`;
  throw new Error(
    `the code of this fault ${found}. Update its entry in test/stress/mutations. It searches for:\n${code.trim()}`,
  );
}

/** The text with the code replaced. */
export function replaceCode(text: string, code: string, replacement: string): string {
  return text.replace(toPattern(code), () => replacement);
}

const WORD = /^[\w$#]/;

function tokensOf(code: string): string[] {
  return code.match(/[\w$#]+|[^\s\w$#]/g) ?? [];
}

function toPattern(code: string): RegExp {
  const tokens = tokensOf(code);
  const parts = tokens.map((token, i) => {
    const isBetweenWords = WORD.test(token) && WORD.test(tokens[i - 1] ?? '');
    return (i === 0 ? '' : isBetweenWords ? '\\s+' : '\\s*') + token.replaceAll(/[.*+?^${}()|[\]\\/]/g, '\\$&');
  });
  const [before, after] = [tokens[0], tokens.at(-1)].map((token) => WORD.test(token ?? ''));
  return new RegExp(
    `${before === true ? '(?<![\\w$#])' : ''}${parts.join('')}${after === true ? '(?![\\w$#])' : ''}`,
    'g',
  );
}

/**
 * Returns `path:line: text` of the line that shares the largest share of its words with the code.
 */
function mostSimilarLine(code: string, sources: readonly Source[]): string {
  const wanted = new Set(tokensOf(code).filter((token) => WORD.test(token)));
  let best = { score: 0, line: 'none' };
  for (const { path, text } of sources) {
    for (const [i, line] of text.split('\n').entries()) {
      const words = new Set(tokensOf(line).filter((token) => WORD.test(token)));
      const shared = [...words].filter((word) => wanted.has(word)).length;
      const score = shared / (words.size + wanted.size - shared);
      if (score > best.score) best = { score, line: `${path}:${i + 1}: ${line.trim()}` };
    }
  }
  return best.line;
}
