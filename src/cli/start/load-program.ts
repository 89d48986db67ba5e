/**
 * Loads the program. Most of the time of a start would go into finding and compiling hundreds of
 * modules, so an installed package has the server and the everyday commands in bundles.
 *
 * Invariant: a bundle has its own copy of each module, so `main.ts` shares no state with the
 * program except through the program's exports.
 */
import type * as Program from '../program.ts';

/** The commands of each bundle, by its folder below `dist`. */
export const BUNDLES: Readonly<Record<string, readonly string[]>> = {
  'bundles/client': ['append', 'read', 'tail', 'streams', 'stream', 'groups', 'consume'],
  'bundles/server': ['serve'],
};

/** Returns a program that can run the command with this name. */
export function loadProgram(command = ''): Promise<typeof Program> {
  const bundle = Object.keys(BUNDLES).find((name) => BUNDLES[name]?.includes(command));
  if (import.meta.filename.endsWith('.ts') || bundle === undefined) return import('../program.ts');
  const folder = `../../../${bundle}`;
  keepCompiledCode(`${import.meta.dirname}/${folder}`);
  return import(`${folder}/program.js`) as Promise<typeof Program>;
}

/**
 * Compiled code is kept beside its source, and only for the package's owner. So nobody else can
 * change it, and a run as root leaves nothing that the owner's npm could not remove.
 */
function keepCompiledCode(bundle: string): void {
  const { mkdirSync, statSync } = process.getBuiltinModule('node:fs');
  if (statSync(bundle).uid !== (process.getuid?.() ?? 0)) return;
  try {
    mkdirSync(`${bundle}/compiled`, { recursive: true, mode: 0o700 });
  } catch {
    // A read-only package works without a cache.
    return;
  }
  process.getBuiltinModule('node:module').enableCompileCache(`${bundle}/compiled`);
}
