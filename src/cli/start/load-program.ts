/**
 * Loads the program. Most of the time of a short command would go into finding and compiling
 * hundreds of modules, so an installed package has the everyday commands in a bundle.
 *
 * Node 20.19 also loads this file, so the file must import nothing that needs a newer Node.
 */
import type * as Program from '../program.ts';

/** The commands in the bundle. They only call a server, and need no file beside their source. */
export const BUNDLED_COMMANDS: readonly string[] = ['append', 'read', 'tail', 'streams', 'stream', 'groups', 'consume'];

/** The bundle's folder. It is as deep as `src/lib`, where `build-info.ts` expects to be. */
export const BUNDLE_FOLDER = 'src/bundle';

/** Returns a program that can run the command with this name. */
export function loadProgram(command = ''): Promise<typeof Program> {
  if (import.meta.filename.endsWith('.ts') || !BUNDLED_COMMANDS.includes(command)) return import('../program.ts');
  const folder = `../../../${BUNDLE_FOLDER}`;
  // Compiled code is kept beside its source, so nobody can change the one without the right to
  // change the other. Where the package is read-only, Node goes on without a cache.
  process.getBuiltinModule('node:module').enableCompileCache(`${import.meta.dirname}/${folder}/compiled`);
  return import(`${folder}/program.js`) as Promise<typeof Program>;
}
