/**
 * Fetches a project's tests from its repository, because its package does not contain them.
 */
import { onTestFinished } from 'vitest';
import { temporaryDirectory } from '../../support/temporary-directory.ts';
import { run } from '../sdk-programs.ts';

/** Checks out a commit of a GitHub repository into a directory that lasts until the test ends. */
export async function checkOut(repository: string, commit: string): Promise<string> {
  const { path, remove } = await temporaryDirectory();
  onTestFinished(remove);
  await run(path, ['git', 'init', '--quiet']);
  await run(path, ['git', 'fetch', '--quiet', '--depth', '1', `https://github.com/${repository}`, commit]);
  await run(path, ['git', 'checkout', '--quiet', commit]);
  return path;
}
