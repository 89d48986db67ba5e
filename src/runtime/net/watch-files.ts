/**
 * Reports changes of files. Watches their directories, because files are often replaced, not
 * written. Best effort: some file systems report nothing, so callers must also poll.
 */
import { watch } from 'node:fs';
import { basename, dirname } from 'node:path';
import type { CancelTimer, Clock } from '../../lib/clock.ts';

/** Files that belong together are copied one after the other. */
export const QUIET_MILLIS = 500;
/** The link that Kubernetes replaces to update all files of a mounted Secret. */
const SECRET_LINK = '..data';

/**
 * Calls `changed` {@link QUIET_MILLIS} after the last change of any of the files. Returns a
 * function that stops this. Never throws, and does not keep the process alive.
 */
export function watchFiles(paths: readonly string[], clock: Clock, changed: () => void): () => void {
  const stopped = new AbortController();
  const names = new Set([SECRET_LINK, ...paths.map((path) => basename(path))]);
  let cancel: CancelTimer | null = null;
  const onEvent = (_: string, name: string | null): void => {
    if (name !== null && !names.has(name)) return;
    cancel?.();
    cancel = clock.setTimer(QUIET_MILLIS, changed);
  };
  for (const directory of new Set(paths.map((path) => dirname(path)))) {
    try {
      watch(directory, { persistent: false, signal: stopped.signal }, onEvent).on('error', () => undefined);
    } catch {
      // The directory cannot be listed, or the system has run out of watches.
    }
  }
  return () => {
    stopped.abort();
    cancel?.();
  };
}
