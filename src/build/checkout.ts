/**
 * The checkout that is being built.
 */
import { readFileSync } from 'node:fs';
import { join } from 'node:path';

/** The root of the checkout, without a slash at its end. */
export const ROOT = join(import.meta.dirname, '../..');

/** The text of a file, by its path in the checkout. */
export function readText(...path: string[]): string {
  return readFileSync(join(ROOT, ...path), 'utf8');
}
