/**
 * The checkout that is being built.
 */
import { readFileSync } from 'node:fs';
import { join } from 'node:path';

/** The root of the checkout, without a slash at its end. */
export const ROOT = join(import.meta.dirname, '../..');

/** Returns the text of a file, by its path in the checkout. */
export function readText(...path: string[]): string {
  return readFileSync(join(ROOT, ...path), 'utf8');
}

/** The parts of a `package.json` that the build reads. */
export interface Manifest {
  readonly name: string;
  readonly version: string;
  readonly license?: string;
  readonly engines?: Readonly<Record<string, string>>;
  readonly dependencies?: Readonly<Record<string, string>>;
}

/**
 * Returns the `package.json` of a folder of the checkout. Our version comes from that of the root.
 */
export function manifestIn(folder: string): Manifest {
  return JSON.parse(readText(folder, 'package.json')) as Manifest;
}
