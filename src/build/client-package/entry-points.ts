/**
 * What applications can import: the subpaths of the client package, which `graveyar_db` offers too.
 */

/** The name of the client package. */
export const CLIENT_PACKAGE = 'graveyar-client';

/** The source of each subpath. `index` is the package itself. */
export const ENTRY_POINTS: Readonly<Record<string, string>> = {
  index: 'src/client/index.ts',
  testing: 'src/testing/index.ts',
  emmett: 'src/client/emmett/index.ts',
};

/**
 * Packages that the application brings if it uses the subpath that imports them. All other packages
 * are bundled. npm enforces the range of an optional peer even on an application that never imports
 * that subpath, so each range is open, and the manual names the versions that work.
 */
export const OPTIONAL_PEERS: Readonly<Record<string, string>> = { '@event-driven-io/emmett': '*' };
