/**
 * Finds the recorded answers of a real EventStoreDB in the folder that KURRENTDB_DATA names, or
 * else in `../shared/kurrentdb`. Each set of answers has a program `run.mjs` that replays it. If
 * the variable is set or `../shared` exists, the data is required. Otherwise its tests are skipped.
 */
import { execFile } from 'node:child_process';
import { existsSync } from 'node:fs';
import { dirname, join } from 'node:path';
import { ROOT } from '../../tooling/source-tree.ts';

const GIVEN = process.env['KURRENTDB_DATA'];
const FOLDER = GIVEN ?? join(ROOT, '../shared/kurrentdb');

export const HAS_RECORDED_ANSWERS = GIVEN !== undefined || existsSync(dirname(FOLDER));

/** Replays a set of answers. The output names each difference, and ends with their count. */
export function replay(set: 'recorded' | 'access', ...args: string[]): Promise<{ isSame: boolean; output: string }> {
  return new Promise((resolve) => {
    execFile(process.execPath, [join(FOLDER, set, 'run.mjs'), ...args], { cwd: ROOT }, (error, stdout, stderr) =>
      resolve({ isSame: error === null, output: stderr + stdout }),
    );
  });
}
