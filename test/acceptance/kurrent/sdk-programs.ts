/**
 * Installs the SDKs of other languages at the versions in `programs`, and builds our programs with
 * them. Everything that is built lies in the cache.
 */
import { execFile } from 'node:child_process';
import { createHash } from 'node:crypto';
import { cpSync, existsSync, readFileSync, writeFileSync } from 'node:fs';
import { join } from 'node:path';
import { promisify } from 'node:util';
import { cacheDirectory } from '../../tooling/kubernetes/go-programs.ts';

export const PROGRAMS = join(import.meta.dirname, 'programs');
export const BUILD_MILLIS = 30 * 60_000;
const NPM_INSTALL = 'npm install --no-audit --no-fund';
const CACHE = join(cacheDirectory(), 'kurrent');

/** The command line of a program. */
export type CommandOf = (program: 'getting-started' | 'scenarios') => string[];

export interface SdkPrograms {
  /** As in `test/acceptance/kurrent/README.md`. */
  readonly name: string;
  /** The file in `programs` that pins its version. */
  readonly manifest: string;
  readonly build: () => Promise<CommandOf>;
}

/** Runs a command to its end, and returns its output. */
export async function run(cwd: string, [command = '', ...args]: readonly string[]): Promise<string> {
  return (await promisify(execFile)(command, args, { cwd, timeout: BUILD_MILLIS })).stdout;
}

/** A copy of the manifest's folder, in which `install` has run once for each `runtime`. */
async function installed(manifest: string, install: string, runtime = ''): Promise<string> {
  const hash = createHash('sha256')
    .update(readFileSync(join(PROGRAMS, manifest)))
    .update(runtime)
    .digest('hex');
  const directory = join(CACHE, hash.slice(0, 12));
  cpSync(join(PROGRAMS, manifest, '..'), directory, { recursive: true });
  if (!existsSync(join(directory, 'installed'))) await run(directory, install.split(' '));
  writeFileSync(join(directory, 'installed'), '');
  return directory;
}

/** The directory with the Python SDK, its dependencies and our programs. */
export async function installPython(): Promise<string> {
  const install = 'python3 -m pip install --no-compile --target . -r requirements.txt';
  // The wheels of gRPC work with only one minor version of Python.
  return installed('python/requirements.txt', install, await run(PROGRAMS, ['python3', '--version']));
}

function nodeSdk(name: string, node: (directory: string) => string): SdkPrograms {
  const manifest = 'node/package.json';
  const build = async (): Promise<CommandOf> => {
    const directory = await installed(manifest, NPM_INSTALL);
    return (program) => [node(directory), join(directory, `${program}.mjs`)];
  };
  return { name, manifest, build };
}

export const SDKS: readonly SdkPrograms[] = [
  nodeSdk('Node 20', (directory) => join(directory, 'node_modules/node/bin/node')),
  nodeSdk('Node 26', () => process.execPath),
  {
    name: 'Python',
    manifest: 'python/requirements.txt',
    async build() {
      const directory = await installPython();
      return (program) => ['python3', join(directory, `${program}.py`)];
    },
  },
  {
    name: 'Go',
    manifest: 'go/go.mod',
    async build() {
      await run(join(PROGRAMS, 'go'), ['go', 'build', '-buildvcs=false', '-o', `${CACHE}/go/`, './...']);
      return (program) => [join(CACHE, 'go', program)];
    },
  },
  {
    name: 'Rust',
    manifest: 'rust/Cargo.toml',
    async build() {
      await run(join(PROGRAMS, 'rust'), ['cargo', 'build', '-j1', '--target-dir', join(CACHE, 'rust')]);
      return (program) => [join(CACHE, 'rust/debug', program)];
    },
  },
  {
    name: 'Java',
    manifest: 'java/pom.xml',
    async build() {
      const goals = 'enforcer:enforce dependency:copy-dependencies';
      const directory = await installed(this.manifest, `mvn -q -B ${goals} -DoutputDirectory=lib`);
      const path = ['-cp', `${directory}:${directory}/lib/*`];
      const javac = ['javac', '-J-XX:TieredStopAtLevel=1', '--release', '25'];
      await run(directory, [...javac, ...path, 'GettingStarted.java', 'Scenarios.java']);
      return (program) => [
        'java',
        '-ea',
        '-XX:TieredStopAtLevel=1',
        ...path,
        program === 'scenarios' ? 'Scenarios' : 'GettingStarted',
      ];
    },
  },
];
