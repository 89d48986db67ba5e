/**
 * What users install from: a tarball and a git repository, both of the working tree and with one
 * build between them.
 */
import { execFile } from 'node:child_process';
import { cpSync, readFileSync, rmSync, symlinkSync, writeFileSync } from 'node:fs';
import { join } from 'node:path';
import { promisify } from 'node:util';
import { listFiles, ROOT } from '../tooling/source-tree.ts';

export type Environment = Readonly<Record<string, string>>;

interface Manifest {
  readonly scripts: object;
  readonly devDependencies: { readonly yaml: string };
}

/** Runs a command to its end and returns its output. Rejects if it fails. */
export async function run(cwd: string, env: Environment, command: string, ...args: string[]): Promise<string> {
  return (await promisify(execFile)(command, args, { cwd, env, timeout: 280_000 })).stdout;
}

/** Makes both in `scratch`, and returns them as arguments of `npm install`. */
export async function makeSources(scratch: string, env: Environment): Promise<{ tarball: string; git: string }> {
  const checkout = join(scratch, 'checkout');
  const isNeeded = /^(src\/|operator\/|test\/tooling\/[^/]+$|(test\/)?[^/]+$)/;
  for (const path of listFiles().filter((one) => isNeeded.test(one))) cpSync(join(ROOT, path), join(checkout, path));
  symlinkSync(join(ROOT, 'node_modules'), join(checkout, 'node_modules'));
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
