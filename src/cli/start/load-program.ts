/**
 * Loads the program. Most of the time of a start would go into finding and compiling hundreds of
 * modules, so an installed package has the server and the everyday commands in bundles.
 *
 * Invariant: a bundle has its own copy of each module, so `main.ts` shares no state with the
 * program except through the program's exports.
 *
 * Node 20.19 also loads this file, so the file must import nothing that needs a newer Node.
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
  // Compiled code is kept beside its source, so nobody can change the one without the right to
  // change the other. Where the package is read-only, Node goes on without a cache.
  process.getBuiltinModule('node:module').enableCompileCache(`${import.meta.dirname}/${folder}/compiled`);
  return import(`${folder}/program.js`) as Promise<typeof Program>;
}
