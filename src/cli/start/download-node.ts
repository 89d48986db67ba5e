/**
 * Gets a Node binary through npm, from the same packages that the checkout's `node` comes from.
 *
 * They are not dependencies of this package, because npm would link their `node` into the
 * application's `node_modules/.bin`, and so change the Node that its scripts run on.
 *
 * Invariant: a binary appears under its final name whole, so concurrent downloads are harmless.
 */
import { execFileSync, spawnSync } from 'node:child_process';
import { closeSync, existsSync, fsyncSync, mkdirSync, mkdtempSync, openSync, renameSync, rmSync } from 'node:fs';
import { join } from 'node:path';

const DOWNLOAD_MILLIS = 10 * 60_000;
const TRIAL_MILLIS = 60_000;

/**
 * Returns the path of a Node in `directory` whose version is in `range`. If it is not there yet,
 * calls `onDownload` with that path and downloads it. Throws if that fails, or if the Node does not
 * run on this system.
 */
export function downloadNode(range: string, directory: string, onDownload?: (path: string) => void): string {
  const platform = `${process.platform}-${process.arch}`;
  if (process.platform === 'win32') throw new Error(`there is none for ${platform}`);
  const name = platform === 'darwin-arm64' ? `node-bin-${platform}` : `node-${platform}`;
  const path = join(directory, `${name}-${range.replace('^', 'from-')}`, 'node');
  if (existsSync(path)) return tried(path);
  onDownload?.(path);
  mkdirSync(join(path, '..'), { recursive: true });
  const scratch = mkdtempSync(`${path}-`);
  try {
    const flags = ['--prefix', scratch, '--global=false', '--ignore-scripts', '--no-audit', '--loglevel=error'];
    // Standard input and output belong to the command.
    execFileSync('npm', ['install', `${name}@${range}`, ...flags], {
      stdio: ['ignore', 'ignore', 'pipe'],
      timeout: DOWNLOAD_MILLIS,
    });
    const binary = join(scratch, 'node_modules', name, 'bin', 'node');
    const descriptor = openSync(binary, 'r');
    fsyncSync(descriptor);
    closeSync(descriptor);
    renameSync(binary, path);
  } finally {
    rmSync(scratch, { recursive: true, force: true });
  }
  return tried(path);
}

/**
 * A failed `process.execve` aborts the process without advice, so the binary is tried first. A
 * binary that fails is kept, or each command would download it again.
 */
function tried(path: string): string {
  const { status, signal, error, stderr } = spawnSync(path, ['--version'], { encoding: 'utf8', timeout: TRIAL_MILLIS });
  if (status === 0) return path;
  const cause = error?.message ?? signal ?? stderr.trim();
  throw new Error(`${path} does not run here (${cause}); on Linux it needs glibc, which Alpine lacks`);
}
