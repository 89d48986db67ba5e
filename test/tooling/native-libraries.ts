/**
 * Ensures that the RocksDB binding loads before any test runs. It needs the system library
 * libatomic, which slim images lack. `npm test` does not install it.
 */
import { spawnSync } from 'node:child_process';
import { existsSync } from 'node:fs';

/**
 * Why the binding does not load; null: it does. Tries it in a separate process, because a failed
 * load cannot be undone.
 */
function loadFailure(): string | null {
  const result = spawnSync(process.execPath, ['-e', "import('rocksdb-native')"], { encoding: 'utf8', timeout: 60_000 });
  return result.status === 0 ? null : result.stderr;
}

function run(command: string, ...args: string[]): void {
  const result = spawnSync(command, args, {
    stdio: ['ignore', 'inherit', 'inherit'],
    timeout: 300_000,
    env: { ...process.env, DEBIAN_FRONTEND: 'noninteractive' },
  });
  if (result.status !== 0) throw new Error(`${command} ${args.join(' ')} failed`);
}

/** Installs libatomic if the binding lacks it, and this is root on Debian. */
export function installNativeLibraries(): void {
  if (process.getuid?.() !== 0 || !existsSync('/usr/bin/apt-get') || loadFailure()?.includes('libatomic') !== true)
    return;
  run('apt-get', 'update');
  run('apt-get', 'install', '--yes', '--no-install-recommends', 'libatomic1');
}

/**
 * Throws if the binding cannot be loaded, and says what to do. Vitest calls it once before all
 * files.
 */
export default function checkNativeLibraries(): void {
  const failure = loadFailure();
  if (failure === null) return;
  if (!failure.includes('libatomic')) throw new Error(`the RocksDB binding does not load:\n${failure}`);
  throw new Error('the RocksDB binding needs libatomic; install it (Debian: apt-get install libatomic1)');
}
