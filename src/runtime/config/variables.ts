/**
 * Sorts the environment variables with one prefix into settings, misspelt settings and others.
 * Pure; the server and the operator share it.
 */

/** Prefix of all environment variables of graveyar_db. */
export const ENVIRONMENT_PREFIX = 'GRAVEYAR_';

export type Environment = Readonly<Record<string, string | undefined>>;

export interface Variables {
  /** The values of known names. An empty variable is not set. */
  readonly values: ReadonlyMap<string, string>;
  /** One line for each name that looks like a misspelt one. */
  readonly problems: readonly string[];
  /** One line for each other unknown name. */
  readonly warnings: readonly string[];
}

/** Removes the empty variables that begin with `prefix`, because they count as not set. */
export function withoutEmpty(environment: Environment, prefix: string): Environment {
  return Object.fromEntries(
    Object.entries(environment).filter(([name, value]) => value !== '' || !name.startsWith(prefix)),
  );
}

/** Reads the variables that begin with `prefix`. The `known` names include the prefix. */
export function readVariables(environment: Environment, prefix: string, known: readonly string[]): Variables {
  const found = { values: new Map<string, string>(), problems: [] as string[], warnings: [] as string[] };
  const names = known.map((name) => name.slice(prefix.length));
  for (const [name, value = ''] of Object.entries(environment)) {
    if (!name.startsWith(prefix) || value === '' || isServiceLink(name, value)) continue;
    if (known.includes(name)) {
      found.values.set(name, value);
      continue;
    }
    const meant = nearestName(name.slice(prefix.length), names);
    if (meant === null) found.warnings.push(`${name}: no such setting; it is ignored`);
    else found.problems.push(`${name}: no such setting; did you mean ${prefix}${meant}?`);
  }
  return found;
}

/**
 * Whether Kubernetes made this variable. It adds variables to every pod for each Service in the
 * namespace: a Service called `graveyar` sets GRAVEYAR_PORT to "tcp://10.0.0.1:4000".
 */
function isServiceLink(name: string, value: string): boolean {
  return (
    /_SERVICE_(HOST|PORT|PORT_[A-Z0-9_]+)$/.test(name) ||
    /_PORT_\d+_(TCP|UDP|SCTP)(_(PROTO|PORT|ADDR))?$/.test(name) ||
    (name.endsWith('_PORT') && /^(tcp|udp|sctp):\/\//.test(value))
  );
}

/**
 * Returns the entry of `names` that `name` misspells or abbreviates (`DATA_DIR`), or null if there
 * is none. Case and separators do not count.
 */
export function nearestName(name: string, names: readonly string[]): string | null {
  const typed = wordsOf(name);
  const letters = typed.join('');
  // Two mistakes turn a short word into another one: HOME is no misspelt HOST.
  for (let mistakes = 0; mistakes <= (letters.length > 5 ? 2 : 1); mistakes++) {
    const near = names.find((candidate) => distance(letters, wordsOf(candidate).join('')) === mistakes);
    if (near !== undefined) return near;
  }
  const isAbbreviated = (words: readonly string[]): boolean =>
    words.length === typed.length &&
    typed.every((word, at) => word.length >= 3 && words[at]?.startsWith(word) === true);
  return names.find((candidate) => isAbbreviated(wordsOf(candidate))) ?? null;
}

function wordsOf(name: string): string[] {
  return name.split(/[_-]|(?<=[a-z])(?=[A-Z])/).map((word) => word.toLowerCase());
}

/** Returns the edit distance. Swapping two neighbours is one edit (optimal string alignment). */
function distance(a: string, b: string): number {
  let earlier: number[] = [];
  let row = Array.from({ length: b.length + 1 }, (_, column) => column);
  for (let i = 1; i <= a.length; i++) {
    const next = [i];
    for (let j = 1; j <= b.length; j++) {
      const substitution = (row[j - 1] ?? 0) + (a[i - 1] === b[j - 1] ? 0 : 1);
      const swap = a[i - 1] === b[j - 2] && a[i - 2] === b[j - 1] ? (earlier[j - 2] ?? Infinity) + 1 : Infinity;
      next.push(Math.min(substitution, swap, (row[j] ?? 0) + 1, (next[j - 1] ?? 0) + 1));
    }
    earlier = row;
    row = next;
  }
  return row[b.length] ?? 0;
}
