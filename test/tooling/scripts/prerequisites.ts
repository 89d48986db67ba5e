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

const minorOfGo = (text: string): number => Number(/1\.(\d+)/.exec(text)?.[1]);

const PROBES = {
  debian: { what: 'Debian, with apt-get', command: ['apt-get', '--version'] },
  root: { what: 'root, with the right to create namespaces', command: ['unshare', '--net', '--mount', 'true'] },
  history: { what: 'the whole git history (git fetch --unshallow)', command: ['git', 'cat-file', '-e', RELEASES[0]] },
  java: {
    what: 'Java 25 or later',
    command: ['java', '--version'],
    accepts: (output) => Number(/^\S+ (\d+)/.exec(output)?.[1]) >= 25,
  },
  maven: { what: 'Maven (Debian: maven)', command: ['mvn', '--version'] },
  go: {
    what: `Go ${GO_VERSION} or later`,
    command: ['go', 'version'],
    accepts: (output) => minorOfGo(output) >= minorOfGo(GO_VERSION),
  },
  openssl: { what: 'OpenSSL (Debian: openssl)', command: ['openssl', 'version'] },
  micromamba: { what: 'micromamba, to install programs from conda-forge', command: ['micromamba', '--version'] },
  python: { what: 'Python 3 with venv (Debian: python3-venv)', command: ['python3', '-c', 'import ensurepip'] },
  cc: { what: 'a C compiler (Debian: gcc and libc6-dev)', command: ['cc', '--version'] },
  devices: { what: 'FUSE and loop devices', command: ['ls', '/dev/fuse', '/dev/loop-control'] },
  rust: { what: 'Rust, with cargo', command: ['cargo', '--version'] },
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
