/**
 * What users install from: a tarball and a git repository, both of the working tree and with one
 * build between them.
 */
import { execFile } from 'node:child_process';
import { cpSync, readFileSync, rmSync, symlinkSync, writeFileSync } from 'node:fs';
import { delimiter, dirname, join } from 'node:path';
import { promisify } from 'node:util';
import { downloadNode } from '../../src/cli/download-node.ts';
import { cleanEnvironment } from '../support/processes/server-process.ts';
import { cacheDirectory } from '../tooling/kubernetes/go-programs.ts';
import { listFiles, ROOT } from '../tooling/source-tree.ts';

/** The versions of Node that the packages support. */
export const VERSIONS = ['20.19.0', '22.22.0', process.versions.node] as const;

export type Environment = Readonly<Record<string, string>>;

interface Manifest {
  readonly scripts: object;
  readonly devDependencies: { readonly yaml: string };
}

/** Runs a command to its end and returns its output. Rejects if it fails. */
export async function run(cwd: string, env: Environment, command: string, ...args: string[]): Promise<string> {
  return (await promisify(execFile)(command, args, { cwd, env, timeout: 280_000 })).stdout;
}

/** A user's shell with this Node: it has nothing of the npm script that runs the tests. */
export function userShell(version: string, scratch: string): Environment {
  const node = version === process.versions.node ? process.execPath : downloadNode(version, cacheDirectory());
  const path = (process.env['PATH'] ?? '').split(delimiter).filter((folder) => !folder.includes('node_modules'));
  const inherited = Object.entries(cleanEnvironment()).filter(([name]) => !name.startsWith('npm_'));
  const own = { PATH: [dirname(node), ...path].join(delimiter), XDG_CACHE_HOME: join(scratch, 'cache') };
  return { ...Object.fromEntries(inherited), ...own, npm_config_prefer_offline: 'true', npm_config_audit: 'false' };
}

/** Copies what a build needs into `scratch`, and returns the copy's path. */
export function copyCheckout(scratch: string): string {
  const checkout = join(scratch, 'checkout');
  const isNeeded = /^(src\/|operator\/|charts\/|[^/]+$)/;
  for (const path of listFiles().filter((one) => isNeeded.test(one))) cpSync(join(ROOT, path), join(checkout, path));
  symlinkSync(join(ROOT, 'node_modules'), join(checkout, 'node_modules'));
  return checkout;
}

/** Makes both in `scratch`, and returns them as arguments of `npm install`. */
export async function makeSources(scratch: string, env: Environment): Promise<{ tarball: string; git: string }> {
  const checkout = copyCheckout(scratch);
  const tarball = join(checkout, (await run(checkout, env, 'npm', 'pack')).trim().split('\n').at(-1) ?? '');
  rmSync(join(checkout, 'node_modules'));

  // The repository keeps the real `prepare`. Its build copies the one above, and like the real one
  // it fails without the development dependencies.
  const manifest = JSON.parse(readFileSync(join(checkout, 'package.json'), 'utf8')) as Manifest;
  const scripts = {
    ...manifest.scripts,
    build: `node -e "require.resolve('yaml')" && cp -R '${join(checkout, 'dist')}' dist`,
  };
  const devDependencies = { yaml: manifest.devDependencies.yaml };
  writeFileSync(join(checkout, 'package.json'), JSON.stringify({ ...manifest, scripts, devDependencies }));
  const author = ['-c', 'user.name=test', '-c', 'user.email=test@example.com', '-c', 'commit.gpgsign=false'];
  for (const args of [['init'], ['add', '--all'], [...author, 'commit', '--quiet', '--message', 'test']]) {
    await run(checkout, env, 'git', ...args);
  }
  return { tarball, git: `git+file://${checkout}` };
}
