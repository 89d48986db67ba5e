/**
 * The releases, taken from git history. Each is unpacked once into `.cache/releases`, where it runs
 * without a network: on this checkout's packages, except those of `RESULT_PACKAGES`. Node strips no
 * types below `node_modules`, so the cache cannot be there.
 */
import { execFileSync, spawnSync } from 'node:child_process';
import {
  existsSync,
  globSync,
  mkdirSync,
  mkdtempSync,
  readFileSync,
  renameSync,
  rmSync,
  symlinkSync,
  writeFileSync,
} from 'node:fs';
import { join, relative } from 'node:path';
import { ROOT } from '../../tooling/source-tree.ts';

/** The commits that were released, oldest first. The last seven are versions 0.2.0 to 0.8.0. */
export const RELEASES = [
  '5c81a1b',
  '0e67bb42',
  '8288002e',
  '057f8db3',
  'd5dd0d9f',
  '5e7bbda1',
  '24eac4b2',
  'f37e2640',
  '5ead360f',
] as const;
export type ReleaseName = (typeof RELEASES)[number];

/** The release whose programs keep working, and beside whose members this version runs. */
export const LAST_RELEASE = '5ead360f' satisfies ReleaseName;

/** The files of a release. */
export interface Release {
  /** Has its `package.json`, `src`, `proto`, `operator` and `charts`. */
  readonly root: string;
  /** Its program: the option `main` of `startServerProcess` and `runGraveyar`. */
  readonly main: string;
  /** The module of its SDK, for `import()`: that of its client package, if it has one. */
  readonly sdk: string;
}

const CACHE = join(ROOT, '.cache', 'releases');
const PATHS = ['package.json', 'src', 'proto', 'operator', 'charts'];
/**
 * The packages that decide a store's files and results. The versions that releases before 0.8.0
 * had are installed as `released-NAME`, so that those releases write their real files.
 */
const RESULT_PACKAGES = ['re2js', 'rocksdb-native'];
/** Where a release has the bundler of its client package. */
const BUNDLERS: Partial<Record<ReleaseName, string>> = {
  '8288002e': 'test/tooling/client-package/bundle.ts',
  '057f8db3': 'src/build/client-package/bundle.ts',
  d5dd0d9f: 'src/build/client-package/bundle.ts',
  '5e7bbda1': 'src/build/client-package/bundle.ts',
  '24eac4b2': 'src/build/client-package/bundle.ts',
  f37e2640: 'src/build/client-package/bundle.ts',
  '5ead360f': 'src/build/client-package/bundle.ts',
};

/** Unpacks a release unless it is in the cache. Safe for several processes at once. */
export function checkOutRelease(name: ReleaseName): Release {
  const root = join(CACHE, name);
  if (!existsSync(root)) unpack(name, root);
  const sdk = join(root, name in BUNDLERS ? 'client/index.mjs' : 'src/client/index.ts');
  return { root, main: join(root, 'src', 'main.ts'), sdk };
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
    const bundler = BUNDLERS[name];
    const paths = bundler === undefined ? PATHS : [...PATHS, 'docs', 'test/tooling', 'tsconfig.json'];
    const archive = execFileSync('git', ['archive', name, ...paths], { cwd: ROOT, maxBuffer: 256 * 2 ** 20 });
    execFileSync('tar', ['-x', '-C', staging], { input: archive });
    if (RELEASES.indexOf(name) < RELEASES.indexOf('5ead360f')) {
      linkResultPackages(staging);
      mendDryCopy(staging);
    }
    if (name === '5c81a1b') replaceReflection(staging);
    if (bundler !== undefined) bundleClient(staging, bundler);
    renameSync(staging, root);
  } catch (error) {
    // Another process may have unpacked it meanwhile.
    if (!existsSync(root)) throw error;
  } finally {
    rmSync(staging, { recursive: true, force: true });
  }
}

function linkResultPackages(root: string): void {
  const folder = join(root, 'node_modules');
  mkdirSync(folder);
  for (const name of RESULT_PACKAGES) {
    symlinkSync(relative(folder, join(ROOT, 'node_modules', `released-${name}`)), join(folder, name));
  }
}

/** On Node 26, the temporary tables of an import from a store need the mend of 0.8.0. */
function mendDryCopy(root: string): void {
  for (const file of globSync('src/**/dry-copy.ts', { cwd: root })) {
    const text = readFileSync(join(root, file), 'utf8');
    writeFileSync(join(root, file), text.replaceAll(/\(hash INTEGER PRIMARY KEY.*?\)/g, '$& WITHOUT ROWID'));
  }
}

/** The first release imports a package that this checkout lacks, so it runs without reflection. */
function replaceReflection(root: string): void {
  const folder = join(root, 'node_modules', '@grpc', 'reflection');
  mkdirSync(folder, { recursive: true });
  writeFileSync(join(folder, 'index.js'), 'exports.ReflectionService = class { addToServer() {} };\n');
}

/** Writes the code of the release's client package into its folder `client`. */
function bundleClient(root: string, bundler: string): void {
  const program = `
    fs.mkdirSync('client/chunks', { recursive: true });
    fs.writeFileSync('client/package.json', '{ "type": "commonjs" }');
    const { files } = await (await import('./${bundler}')).bundle();
    for (const [name, text] of files) fs.writeFileSync('client/' + name, text);`;
  execFileSync(process.execPath, ['--input-type=module', '--eval', program], { cwd: root });
}
