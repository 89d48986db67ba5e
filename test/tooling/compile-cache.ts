/**
 * The tests start the program hundreds of times. With Node's compile cache, a start takes less than
 * half of the processor time.
 */
import { fileURLToPath } from 'node:url';

/** Lets all processes that this one starts from now on use one cache. */
export function shareCompileCache(): void {
  process.env['NODE_COMPILE_CACHE'] ??= fileURLToPath(new URL('../../node_modules/.cache/node', import.meta.url));
}

/** The argument with which Node preloads `direct-imports.ts`. */
export const DIRECT_IMPORTS = `--import=${new URL('direct-imports.ts', import.meta.url).href}`;
