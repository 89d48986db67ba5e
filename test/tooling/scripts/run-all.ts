/**
 * `npm run test:all`: `npm test` and `npm run test:system`, with all random cases. Each run draws a
 * new seed and prints it; TEST_SEED repeats it.
 */
import { Command, InvalidArgumentError } from 'commander';
import { drawSeed } from '../../support/runs.ts';
import { QUICK_SECONDS } from '../selection/rules.ts';
import { divide, SYSTEM_FILES } from '../selection/system-files.ts';
import { QUICK_TASKS } from './commands.ts';
import { FOR_SYSTEM, requirePrerequisites } from './prerequisites.ts';
import { announceInstalls, runSystemFiles } from './run-system.ts';
import { finish, runTask } from './steps.ts';

/** More parts would not end sooner, because the longest file cannot be divided. */
const PARTS_MAX = 99;

interface Part {
  readonly number: number;
  readonly count: number;
}

function parsePart(text: string): Part {
  const [number = 0, count = 0] = /^(\d+)\/(\d+)$/.exec(text)?.slice(1).map(Number) ?? [];
  if (number >= 1 && number <= count && count <= PARTS_MAX) return { number, count };
  throw new InvalidArgumentError(
    `It must be like 2/4, which is the second of four parts, with at most ${PARTS_MAX} parts.`,
  );
}

const {
  part = { number: 1, count: 1 },
  list,
  record,
} = new Command('npm run test:all --')
  .option('--part <number/count>', 'run one of several parts of about equal time; the first has npm test', parsePart)
  .option('--list', 'print the slow and system files, and run nothing')
  .option('--record', 'write the times of the files into the table')
  .parse()
  .opts<{ part?: Part; list?: true; record?: true }>();

const files = divide(SYSTEM_FILES, part.count, QUICK_SECONDS)[part.number - 1] ?? [];
if (list) {
  for (const { path } of files) console.log(path);
} else {
  requirePrerequisites(FOR_SYSTEM);
  announceInstalls();
  const seed = drawSeed();
  Object.assign(process.env, { TEST_SEED: String(seed), THOROUGH: '1' });
  const which = `Part ${part.number} of ${part.count}, with ${files.length} of ${SYSTEM_FILES.length} slow and system files: TEST_SEED=${seed} THOROUGH=1`;
  console.log(which);
  const quick = part.number === 1 ? await Promise.all(QUICK_TASKS.map(runTask)) : [];
  finish([...quick, ...(await runSystemFiles(files, { record }))], which);
}
