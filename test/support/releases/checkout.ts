/**
 * The releases, taken from git history. Each is unpacked once into `.cache/releases`, where it runs
 * on this checkout's packages, without a network. Node strips no types below `node_modules`, so the
 * cache cannot be there.
 */
import { execFileSync, spawnSync } from 'node:child_process';
import { existsSync, mkdirSync, mkdtempSync, renameSync, rmSync, writeFileSync } from 'node:fs';
import { join } from 'node:path';
import { ROOT } from '../../tooling/source-tree.ts';

/** The commits that were released, oldest first. */
export const RELEASES = ['5c81a1b', '0e67bb42'] as const;
export type ReleaseName = (typeof RELEASES)[number];

/** The files of a release. */
export interface Release {
  /** Has its `package.json`, `src`, `proto`, `operator` and `charts`. */
  readonly root: string;
  /** Its program: the option `main` of `startServerProcess` and `runGraveyar`. */
  readonly main: string;
  /** The module of its SDK, for `import()`. */
  readonly sdk: string;
}

const CACHE = join(ROOT, '.cache', 'releases');
const PATHS = ['package.json', 'src', 'proto', 'operator', 'charts'];

/** Unpacks a release unless it is in the cache. Safe for several processes at once. */
export function checkOutRelease(name: ReleaseName): Release {
  const root = join(CACHE, name);
  if (!existsSync(root)) unpack(name, root);
  return { root, main: join(root, 'src', 'main.ts'), sdk: join(root, 'src', 'client', 'index.ts') };
}

function unpack(name: ReleaseName, root: string): void {
  if (spawnSync('git', ['cat-file', '-e', `${name}^{commit}`], { cwd: ROOT }).status !== 0) {
    throw new Error(
      `the release ${name} is not in the git history of ${ROOT}: in a shallow clone, run "git fetch --unshallow"`,
    );
  }
  mkdirSync(CACHE, { recursive: true });
  const staging = mkdtempSync(`${root}-`);
  try {
    const archive = execFileSync('git', ['archive', name, ...PATHS], { cwd: ROOT, maxBuffer: 256 * 2 ** 20 });
    execFileSync('tar', ['-x', '-C', staging], { input: archive });
    if (name === '5c81a1b') replaceReflection(staging);
    renameSync(staging, root);
  } catch (error) {
    // Another process may have unpacked it meanwhile.
    if (!existsSync(root)) throw error;
  } finally {
    rmSync(staging, { recursive: true, force: true });
  }
}

/** The first release imports a package that this checkout lacks, so it runs without reflection. */
function replaceReflection(root: string): void {
  const folder = join(root, 'node_modules', '@grpc', 'reflection');
  mkdirSync(folder, { recursive: true });
  writeFileSync(join(folder, 'index.js'), 'exports.ReflectionService = class { addToServer() {} };\n');
}
