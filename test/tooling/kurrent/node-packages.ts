/**
 * Installs the published SDKs of other event stores for Node, at fixed versions. They are not
 * dependencies of the project, because only these tests use them, and one of them has a part with
 * terms of its own. A cache in `node_modules` keeps them.
 */
import { execFile } from 'node:child_process';
import { existsSync, mkdirSync, mkdtempSync, renameSync, rmSync, writeFileSync } from 'node:fs';
import { createRequire } from 'node:module';
import { join } from 'node:path';
import { promisify } from 'node:util';

/** The packages and their versions. */
export const NODE_PACKAGES = {
  '@kurrent/kurrentdb-client': '1.3.1',
  '@eventstore/db-client': '6.2.1',
} as const;

export type NodePackage = keyof typeof NODE_PACKAGES;

const CACHE = join(import.meta.dirname, '../../../node_modules/.cache/sdks');
const INSTALL_MILLIS = 5 * 60_000;

/** Loads a package, and installs it first if necessary. */
export async function loadNodePackage(name: NodePackage): Promise<unknown> {
  return createRequire(join(await projectWith(name), 'package.json'))(name);
}

/** Returns a directory whose `node_modules` has the package. Installs it first if necessary. */
export async function projectWith(name: NodePackage): Promise<string> {
  const directory = join(CACHE, `${name.replace(/\W+/gu, '-').slice(1)}-${NODE_PACKAGES[name]}`);
  if (!existsSync(directory)) await install(name, directory);
  return directory;
}

/** Another test may install the same package. The first that is complete wins. */
async function install(name: NodePackage, directory: string): Promise<void> {
  mkdirSync(CACHE, { recursive: true });
  const scratch = mkdtempSync(join(CACHE, 'installing-'));
  try {
    writeFileSync(
      join(scratch, 'package.json'),
      JSON.stringify({ private: true, dependencies: { [name]: NODE_PACKAGES[name] } }),
    );
    const args = ['install', '--ignore-scripts', '--no-audit', '--no-fund', '--no-package-lock'];
    await promisify(execFile)('npm', args, { cwd: scratch, timeout: INSTALL_MILLIS });
    renameSync(scratch, directory);
  } catch (error) {
    if (!existsSync(directory)) throw error;
  } finally {
    rmSync(scratch, { recursive: true, force: true });
  }
}
