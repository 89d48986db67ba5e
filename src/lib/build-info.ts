/**
 * Which build this is: the version of the package, and the commit that it was made from. A checkout
 * has the commit in `.git`, which is read without running git; the build stamps it into `dist`.
 */
import { readFileSync } from 'node:fs';
import { join, resolve } from 'node:path';

/** The file in `dist` that holds the commit. */
export const COMMIT_FILE = 'COMMIT';

/** What stands for a version or a commit that cannot be found. */
export const UNKNOWN = 'unknown';

const COMMIT_DIGITS = 12;

export interface BuildInfo {
  readonly version: string;
  /** The first digits of the hash. Changes that are not committed do not show. */
  readonly commit: string;
}

/** Returns the build whose `src` lies in `folder`: a checkout, or the `dist` of a package. */
export function readBuildInfo(folder: string): BuildInfo {
  const stamped = textOf(join(folder, COMMIT_FILE));
  const version = versionIn(folder) ?? versionIn(join(folder, '..')) ?? UNKNOWN;
  const hash = stamped ?? headOf(folder) ?? '';
  return { version, commit: /^[0-9a-f]{7,}$/.test(hash) ? hash.slice(0, COMMIT_DIGITS) : UNKNOWN };
}

/** This build, as it was when the process started. */
export const BUILD: BuildInfo = readBuildInfo(join(import.meta.dirname, '..', '..'));

/** This build in the notation of semantic versioning: `0.2.0+1a2b3c4d5e6f`. */
export const BUILD_VERSION = BUILD.commit === UNKNOWN ? BUILD.version : `${BUILD.version}+${BUILD.commit}`;

function versionIn(folder: string): string | null {
  const { name, version } = JSON.parse(textOf(join(folder, 'package.json')) ?? '{}') as Record<string, unknown>;
  return name === 'graveyar_db' && typeof version === 'string' ? version : null;
}

/** See gitrepository-layout(5). In a linked worktree, `.git` is a file that names the directory. */
function headOf(checkout: string): string | null {
  const own = resolve(checkout, textOf(join(checkout, '.git'))?.replace('gitdir: ', '') ?? '.git');
  const head = textOf(join(own, 'HEAD'));
  if (head?.startsWith('ref: ') !== true) return head;
  const branch = head.slice('ref: '.length);
  const common = resolve(own, textOf(join(own, 'commondir')) ?? '.');
  const packed = (textOf(join(common, 'packed-refs')) ?? '').split('\n').find((line) => line.endsWith(` ${branch}`));
  return textOf(join(common, branch)) ?? packed?.split(' ')[0] ?? null;
}

/** Returns null if the file cannot be read. Not knowing the build must never stop the program. */
function textOf(path: string): string | null {
  try {
    return readFileSync(path, 'utf8').trim();
  } catch {
    return null;
  }
}
