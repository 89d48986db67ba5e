/**
 * What the tests need beyond Node and cannot install. A run names all that is missing before its
 * first test. As a program, this file checks what `npm run test:system` needs.
 */
import { spawnSync } from 'node:child_process';
import { RELEASES } from '../../support/releases/checkout.ts';
import { GO_VERSION } from '../kubernetes/versions.ts';

interface Probe {
  readonly what: string;
  /** It must succeed, and print something that `accepts` accepts. */
  readonly command: readonly [string, ...string[]];
  readonly accepts?: (output: string) => boolean;
}

/**
 * Accepts a program from the version `oldest` on, which replaces `%s` in its name. `pattern`
 * captures the version that the command prints.
 */
function atLeast(name: string, oldest: string, command: Probe['command'], pattern = /(\d+(?:\.\d+)*)/): Probe {
  const accepts = (output: string): boolean =>
    (pattern.exec(output)?.[1] ?? '0').localeCompare(oldest, 'en', { numeric: true }) >= 0;
  return { what: name.replace('%s', `${oldest} or later`), command, accepts };
}

const PROBES = {
  debian: { what: 'Debian, with apt-get', command: ['apt-get', '--version'] },
  root: { what: 'root, with the right to create namespaces', command: ['unshare', '--net', '--mount', 'true'] },
  history: { what: 'the whole git history (git fetch --unshallow)', command: ['git', 'cat-file', '-e', RELEASES[0]] },
  java: atLeast('Java %s', '25', ['java', '--version']),
  maven: atLeast('Maven %s', '3.10', ['mvn', '--version'], /Apache Maven ([\d.]+)/),
  go: atLeast('Go %s', GO_VERSION, ['go', 'version']),
  openssl: { what: 'OpenSSL (Debian: openssl)', command: ['openssl', 'version'] },
  micromamba: { what: 'micromamba, to install programs from conda-forge', command: ['micromamba', '--version'] },
  python: atLeast('Python %s, with venv', '3.15', ['python3', '-c', 'import ensurepip, sys; print(sys.version)']),
  cc: atLeast('GCC %s as the C compiler cc', '16', ['cc', '-dM', '-E', '-xc', '/dev/null'], /__GNUC__ (\d+)/),
  devices: { what: 'FUSE and loop devices', command: ['ls', '/dev/fuse', '/dev/loop-control'] },
  rust: atLeast('Rust %s, with cargo', '1.100', ['cargo', '--version']),
} satisfies Record<string, Probe>;

export type Prerequisite = keyof typeof PROBES;

export const FOR_CASSANDRA: readonly Prerequisite[] = ['java', 'maven', 'micromamba'];
export const FOR_PODS: readonly Prerequisite[] = ['debian', 'root', 'history', 'go', 'openssl', 'micromamba'];
export const FOR_POWER: readonly Prerequisite[] = ['debian', 'root', 'cc', 'devices'];
export const FOR_SYSTEM: readonly Prerequisite[] = [...FOR_PODS, ...FOR_CASSANDRA, 'python', ...FOR_POWER];

function isMissing({ command: [program, ...args], accepts }: Probe): boolean {
  const { status, stdout } = spawnSync(program, args, { cwd: import.meta.dirname, encoding: 'utf8', timeout: 60_000 });
  return status !== 0 || accepts?.(stdout) === false;
}

/** Ends the process as a failed run if anything is missing. */
export function requirePrerequisites(needed: readonly Prerequisite[]): void {
  const missing = [...new Set(needed)].map((name) => PROBES[name]).filter(isMissing);
  if (missing.length === 0) return;
  console.log('These tests cannot run, because they need:');
  for (const { what } of missing) console.log(` - ${what}`);
  console.log(`"npm test" needs only Node.\n\n0 passed, ${missing.length} failed`);
  process.exit(1);
}

if (import.meta.main) requirePrerequisites(FOR_SYSTEM);
