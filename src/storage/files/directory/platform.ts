/**
 * Checks that this machine can open data directories, before any of them is touched.
 */
import { PlatformError } from '../../../domain/errors.ts';
import { loadRocksBinding } from '../../rocks/binding.ts';
import { loadFileLock } from './file-lock.ts';
import { errorMessage } from '../../../lib/error-message.ts';

const ADVICE =
  'use the container image, macOS, or Linux with glibc 2.34 and the libstdc++ of GCC 12 or later ' +
  '(Debian 12, Ubuntu 22.04), on x64 or arm64. Client commands and the SDK work here';

/** Loads the native addons. Rejects with a PlatformError. */
export async function requirePlatform(platform: NodeJS.Platform = process.platform): Promise<void> {
  const machine = `${platform}-${process.arch}`;
  if (platform === 'win32') throw new PlatformError(machine, `on Windows, Node cannot sync a directory; ${ADVICE}`);
  try {
    loadRocksBinding();
    await loadFileLock();
  } catch (error) {
    throw new PlatformError(machine, loadProblem(error), { cause: error });
  }
}

/**
 * Returns why an addon did not load, and what to do. The system's loader gives the innermost cause.
 */
export function loadProblem(error: unknown): string {
  if (error instanceof Error && error.cause !== undefined) return loadProblem(error.cause);
  const [reason = ''] = errorMessage(error).split('\n');
  if (reason.startsWith('Cannot find addon')) {
    return `the native addons have no build for it (there is none for musl, as in Alpine); ${ADVICE}`;
  }
  return `a native addon does not load (${reason}); ${ADVICE}`;
}
