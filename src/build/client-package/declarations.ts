/**
 * The types of the client package: those of the compiler's declarations that its subpaths reach.
 */
import { readFileSync } from 'node:fs';
import { join, posix } from 'node:path';
import { ENTRY_POINTS, OPTIONAL_PEERS } from './entry-points.ts';

const RELATIVE = /(?<=(?:from |import\()['"])(\.[^'"]*)\.[jt]s(?=['"])/g;
const NAMED_IMPORT = /^import (?:type )?\{([^}]*)\} from ['"]([^.][^'"]*)['"];$/gm;

/** Returns the files by their paths in the package. `compiled` is the compiler's `outDir`. */
export function declarations(compiled: string): Map<string, string> {
  const files = new Map<string, string>();
  const reached = new Set<string>();
  for (const [subpath, source] of Object.entries(ENTRY_POINTS)) {
    const stem = source.replace(/\.ts$/, '');
    reached.add(stem);
    const target = posix.relative(posix.dirname(subpath), `types/${stem}.js`);
    for (const extension of ['d.ts', 'd.mts']) files.set(`${subpath}.${extension}`, `export * from './${target}';\n`);
  }
  for (const stem of reached) {
    const text = readFileSync(join(compiled, `${stem}.d.ts`), 'utf8');
    for (const [, to = ''] of text.matchAll(RELATIVE)) reached.add(posix.join(posix.dirname(stem), to));
    files.set(`types/${stem}.d.ts`, text.replace(RELATIVE, '$1.js').replace(NAMED_IMPORT, withoutBundled));
  }
  return files;
}

/**
 * Applications do not have the bundled libraries. Only internal signatures name their types, so
 * placeholders are enough.
 */
function withoutBundled(statement: string, names: string, from: string): string {
  if (from.startsWith('node:') || from in OPTIONAL_PEERS) return statement;
  const locals = names.split(',').flatMap((name) => /\w+$/.exec(name.trim()) ?? []);
  return locals.map((name) => `type ${name}<_A = any, _B = any> = any;\ndeclare const ${name}: any;`).join('\n');
}
