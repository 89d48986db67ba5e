/** Reads the files in `fixtures`. */
import { readFileSync } from 'node:fs';
import { join } from 'node:path';

export function readData(name: string): Buffer {
  return readFileSync(join(import.meta.dirname, 'fixtures', name));
}

/** Returns the values of a file that has JSON on each line. */
export function readLines<Line>(name: string): Line[] {
  const lines = readData(`${name}.jsonl`).toString().trim().split('\n');
  return lines.map((line) => JSON.parse(line) as Line);
}
