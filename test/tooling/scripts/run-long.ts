/**
 * `npm run test:long [-- PART...]`: the long tier. Without names, all parts run. Each run draws a
 * new seed and prints it; TEST_SEED repeats it.
 */
import { drawSeed } from '../../support/runs.ts';
import { shareCompileCache } from '../compile-cache.ts';
import { longParts } from './commands.ts';
import { requirePrerequisites } from './prerequisites.ts';
import { finish, runTask } from './steps.ts';

const seed = drawSeed();
const PARTS = longParts(seed);
const names = process.argv.slice(2);
const unknown = names.find((name) => !Object.hasOwn(PARTS, name));
if (unknown !== undefined) {
  console.log(`there is no part "${unknown}"; the parts are ${Object.keys(PARTS).join(', ')}`);
  process.exit(2);
}
const parts = Object.entries(PARTS).flatMap(([name, part]) =>
  names.length === 0 || names.includes(name) ? [part] : [],
);
requirePrerequisites(parts.flatMap(({ needs }) => needs));
shareCompileCache();
console.log(`TEST_SEED=${seed}`);
Object.assign(process.env, { TEST_SEED: String(seed), THOROUGH: '1' });
const tasks = parts.flatMap((part) => part.tasks);
finish(await Array.fromAsync(tasks, runTask));
