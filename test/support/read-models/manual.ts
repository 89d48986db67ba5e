/**
 * Loads the files that a page of the manual shows, on the SDK of this checkout.
 */
import { readFileSync, writeFileSync } from 'node:fs';
import { join } from 'node:path';
import { expect, onTestFinished } from 'vitest';
import { codeBlocks } from '../../docs/markdown.ts';
import { ROOT } from '../../tooling/source-tree.ts';
import { temporaryDirectory } from '../temporary-directory.ts';

/** Imports one file of the page. `changes` replace text first, as a new release would. */
export async function importFromManual(
  page: string,
  file: string,
  changes: Readonly<Record<string, string>>,
): Promise<unknown> {
  let markdown = readFileSync(join(ROOT, 'docs/applications', page), 'utf8');
  const sdk = JSON.stringify(join(ROOT, 'src/client/index.ts'));
  for (const [before, after] of Object.entries({ ...changes, "'graveyar-client'": sdk })) {
    expect(markdown).toContain(before);
    markdown = markdown.replaceAll(before, after);
  }
  const { path, remove } = await temporaryDirectory();
  onTestFinished(remove);
  writeFileSync(join(path, 'package.json'), '{"type":"module"}');
  for (const { text } of codeBlocks(markdown)) {
    const name = /^\/\/ (\S+\.ts)\n/u.exec(text)?.[1];
    if (name !== undefined) writeFileSync(join(path, name), text);
  }
  return import(join(path, file));
}
