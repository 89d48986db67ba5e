/**
 * Searches files for bytes that must not be there.
 */
import { readdir, readFile } from 'node:fs/promises';
import { join } from 'node:path';
import { withBundles } from './expand-bundles.ts';

/** The files below `directory` that contain one of the texts, with the text. */
export async function filesWith(directory: string, texts: readonly (string | Buffer)[]): Promise<readonly string[]> {
  const found: string[] = [];
  for (const entry of await readdir(directory, { recursive: true, withFileTypes: true })) {
    if (!entry.isFile()) continue;
    const path = join(entry.parentPath, entry.name);
    // Files may disappear while the engine works.
    const bytes = withBundles(path, await readFile(path).catch(() => Buffer.alloc(0)));
    for (const text of texts) if (bytes.includes(text)) found.push(`${path}: ${text.toString()}`);
  }
  return found;
}
