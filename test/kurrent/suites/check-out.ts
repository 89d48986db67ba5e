/**
 * Fetches the tests that a package does not contain from its repository.
 */
import { onTestFinished } from 'vitest';
import { temporaryDirectory } from '../../support/temporary-directory.ts';
import { run } from '../sdk-programs.ts';

/** A directory with this commit of a repository on GitHub, until the test ends. */
export async function checkOut(repository: string, commit: string): Promise<string> {
  const { path, remove } = await temporaryDirectory();
  onTestFinished(remove);
  await run(path, ['git', 'init', '--quiet']);
  await run(path, ['git', 'fetch', '--quiet', '--depth', '1', `https://github.com/${repository}`, commit]);
  await run(path, ['git', 'checkout', '--quiet', commit]);
  return path;
}
