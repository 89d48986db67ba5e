/**
 * Finds the tests that use something, by themselves or through the shared code in `test`. So no
 * list of such tests must be kept by hand. It matches text, because parsing all tests takes
 * seconds.
 */
import { existsSync, readFileSync } from 'node:fs';
import { dirname, join } from 'node:path';
import { ROOT } from './source-tree.ts';

const RELATIVE_IMPORT = /^(?:import|export) (?!type )[^;']*'(\.[^']*\.ts)';$/gm;

/** The text of a file, and the files that import it. */
interface Loaded {
  text: string;
  readonly importers: string[];
}

/** Reads `paths`, and all files of `test` that they load. */
function readLoaded(paths: readonly string[]): Map<string, Loaded> {
  const loaded = new Map<string, Loaded>(paths.map((path) => [path, { text: '', importers: [] }]));
  for (const [path, file] of loaded) {
    file.text = readFileSync(join(ROOT, path), 'utf8');
    for (const [, specifier = ''] of file.text.matchAll(RELATIVE_IMPORT)) {
      const imported = join(dirname(path), specifier);
      if (!imported.startsWith('test') || !existsSync(join(ROOT, imported))) continue;
      if (!loaded.has(imported)) loaded.set(imported, { text: '', importers: [] });
      loaded.get(imported)?.importers.push(path);
    }
  }
  return loaded;
}

/**
 * Returns a function that finds those of `paths` which are, or load, a file that `isUsed` accepts.
 * The files are read only once.
 */
export function usersAmong(paths: readonly string[]): (isUsed: (path: string, text: string) => boolean) => string[] {
  const loaded = readLoaded(paths);
  return (isUsed) => {
    const using = new Set([...loaded].filter(([path, { text }]) => isUsed(path, text)).map(([path]) => path));
    for (const path of using) for (const importer of loaded.get(path)?.importers ?? []) using.add(importer);
    return paths.filter((path) => using.has(path));
  };
}

/** The files among `paths` in which `pattern` matches, or in a file of `test` that they load. */
export function filesUsing(paths: readonly string[], pattern: RegExp): string[] {
  return usersAmong(paths)((_, text) => pattern.test(text));
}
