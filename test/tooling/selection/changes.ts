/**
 * The commits of a change, from git. It needs no remote, and ignores the working tree.
 */
import { spawnSync } from 'node:child_process';
import { ROOT } from '../source-tree.ts';

/** Without a base, a change has this many commits. A large one has about forty. */
export const DEFAULT_COMMITS = 50;

export interface Change {
  /** The hash of the commit that is tested. */
  readonly head: string;
  /** The paths that each commit touches, the newest commit first. A rename touches both names. */
  readonly commits: readonly (readonly string[])[];
}

/** The commits of HEAD that `base` lacks, or the default for ''. Throws if `base` is no commit. */
export function readChange(base: string, root = ROOT): Change {
  const git = (...args: string[]): string => {
    const options = { cwd: root, encoding: 'utf8', maxBuffer: 256 * 2 ** 20, timeout: 60_000 } as const;
    const { status, stdout, stderr, error } = spawnSync('git', args, options);
    if (status === 0) return stdout;
    const which = base === '' ? 'the last commits' : `the commits since TEST_BASE="${base}"`;
    throw new Error(`cannot list ${which}: ${error?.message ?? stderr.trim()}`);
  };
  const range = base === '' ? [`--max-count=${DEFAULT_COMMITS}`, 'HEAD'] : ['--end-of-options', `${base}..HEAD`];
  // By default, git orders commits by the clocks of their authors. No path begins with a slash.
  const log = git('log', '--topo-order', '--no-renames', '--name-only', '-z', '--format=%x00/', ...range, '--');
  const commits = log.split('\0/').slice(1);
  return {
    head: git('rev-parse', 'HEAD').trim(),
    commits: commits.map((commit) => commit.split(/\0\n?/).filter((path) => path !== '')),
  };
}
