/**
 * The root and the files of the checkout. Most tests import this file, so it must stay cheap.
 */
import { execFileSync } from 'node:child_process';
import { existsSync, readdirSync, readFileSync } from 'node:fs';
import { dirname, join, matchesGlob } from 'node:path';
import { fileURLToPath } from 'node:url';

/** The root of the checkout. */
export const ROOT = dirname(dirname(dirname(fileURLToPath(import.meta.url))));

/** False in an unpacked archive of the sources. */
export const IS_CLONE = existsSync(join(ROOT, '.git'));

/** All files that are committed or new, except ignored ones. Sorted. */
export function listFiles(): string[] {
  if (!IS_CLONE) return listWithoutGit();
  const listed = execFileSync('git', ['ls-files', '--cached', '--others', '--exclude-standard', '-z'], { cwd: ROOT });
  return listed
    .toString()
    .split('\0')
    .filter((path) => path !== '' && existsSync(`${ROOT}/${path}`))
    .sort();
}

/** Understands the rules that our `.gitignore` has: a name, with or without a slash at each end. */
function listWithoutGit(): string[] {
  const rules = readFileSync(join(ROOT, '.gitignore'), 'utf8').match(/^[^#\s].*/gm) ?? [];
  const list = (folder: string): string[] =>
    readdirSync(join(ROOT, folder), { withFileTypes: true }).flatMap((entry) => {
      const name = entry.isDirectory() ? `${entry.name}/` : entry.name;
      const path = folder + name;
      if (rules.some((rule) => (rule.includes('*') ? matchesGlob(name, rule) : rule === name || rule === `/${path}`))) {
        return [];
      }
      return entry.isDirectory() ? list(path) : [path];
    });
  return list('').sort();
}
