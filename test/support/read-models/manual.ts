/**
 * Loads the files that a page of the manual shows, on the SDK of this checkout.
 */
import { readFileSync, writeFileSync } from 'node:fs';
import { join } from 'node:path';
import type pg from 'pg';
import { expect, onTestFinished } from 'vitest';
import type { GraveyarClient } from '../../../src/client/index.ts';
import { codeBlocks } from '../../acceptance/docs/markdown.ts';
import { ROOT } from '../../tooling/source-tree.ts';
import { temporaryDirectory } from '../temporary-directory.ts';

/** The running example application. */
export interface Service extends AsyncDisposable {
  handle(command: object): Promise<void>;
  emailOf(id: string): Promise<string | undefined>;
}

/** Its file `service.ts`. */
export interface Example {
  startService(client: GraveyarClient, pool: pg.Pool, welcome: (email: string) => unknown): Promise<Service>;
}

/**
 * Imports `file` from a path in `docs/applications`: a page that shows the file, or the file
 * itself. `changes` replace text first, as a new release would.
 */
export async function importFromManual(
  source: string,
  file: string,
  changes: Readonly<Record<string, string>>,
): Promise<unknown> {
  let content = readFileSync(join(ROOT, 'docs/applications', source), 'utf8');
  const sdk = JSON.stringify(join(ROOT, 'src/client/index.ts'));
  for (const [before, after] of Object.entries({ ...changes, "'graveyar-client'": sdk })) {
    expect(content).toContain(before);
    content = content.replaceAll(before, after);
  }
  const { path, remove } = await temporaryDirectory();
  onTestFinished(remove);
  writeFileSync(join(path, 'package.json'), '{"type":"module"}');
  if (source.endsWith(file)) writeFileSync(join(path, file), content);
  for (const { text } of codeBlocks(content)) {
    const name = /^\/\/ (\S+\.ts)\n/u.exec(text)?.[1];
    if (name !== undefined) writeFileSync(join(path, name), text);
  }
  return import(join(path, file));
}
