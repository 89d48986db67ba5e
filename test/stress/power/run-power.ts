/**
 * `npm run test:power`: runs trials that cut the power, and ends with their counts. Exits with 1
 * after a violation, and with 2 if the test itself has failed or the control was not caught.
 */
import { join } from 'node:path';
import { parseArgs } from 'node:util';
import { canCutPower, FILE_SYSTEMS } from '../../support/power/file-systems.ts';
import type { FileSystem } from '../../support/power/file-systems.ts';
import { drawSeed } from '../../support/runs.ts';
import { DIRECT_IMPORTS, shareCompileCache } from '../../tooling/compile-cache.ts';
import { noCounts } from './counts.ts';
import { LOST_EVENTS, runTrial, TRIALS } from './trials.ts';
import type { TrialName } from './trials.ts';
import { isViolation } from './violation.ts';

const DEFAULT_TRIALS = 'control:1,single:15,flushing:6,cluster:8,paused:2,busy-single:3,busy-cluster:3';
const USAGE = `usage: npm run test:power -- [--seed NUMBER] [--file-system ${Object.keys(FILE_SYSTEMS).join('|')}]
  [--trials NAME:ROUNDS,…]  the default is ${DEFAULT_TRIALS}
  [--power-losses COUNT]    repeats the trials with the next seeds until they have had this many
  [--keep DIRECTORY]        saves the files and logs of each trial that fails`;

function refuse(text: string): never {
  console.error(text);
  process.exit(2);
}

function wholeNumber(text: string, least: number): number {
  return /^\d{1,15}$/.test(text) && Number(text) >= least ? Number(text) : refuse(USAGE);
}

const { values } = parseArgs({
  options: {
    seed: { type: 'string', default: String(drawSeed()) },
    'file-system': { type: 'string', default: 'ext4' },
    trials: { type: 'string', default: DEFAULT_TRIALS },
    'power-losses': { type: 'string', default: '0' },
    keep: { type: 'string' },
  },
});
const firstSeed = wholeNumber(values.seed, 0);
const powerLossesMin = wholeNumber(values['power-losses'], 0);
const fileSystem = Object.hasOwn(FILE_SYSTEMS, values['file-system'])
  ? (values['file-system'] as FileSystem)
  : refuse(USAGE);
const trials = values.trials.split(',').map((text) => {
  const [name = '', rounds = ''] = text.split(':');
  return Object.hasOwn(TRIALS, name) ? { name: name as TrialName, rounds: wholeNumber(rounds, 1) } : refuse(USAGE);
});
if (powerLossesMin > 0 && trials.every(({ name }) => name === 'control')) refuse('the control counts no power losses');
if (!canCutPower()) refuse('cutting the power needs Linux, root, a C compiler, FUSE and loop devices');

// Most of a round is the start of its servers.
shareCompileCache();
process.env['NODE_OPTIONS'] = `${process.env['NODE_OPTIONS'] ?? ''} ${DIRECT_IMPORTS}`;

const counts = noCounts();
const failed = { violations: 0, failures: 0 };
const seconds = (since: number): number => Math.round((performance.now() - since) / 1000);

async function report(name: TrialName, rounds: number, seed: number): Promise<void> {
  const began = performance.now();
  const say = (text: string): void => console.log(`${name}, seed ${seed}, ${seconds(began)} s: ${text}`);
  const isControl = name === 'control';
  const evidence =
    values.keep === undefined || isControl ? undefined : join(values.keep, `${name}-${fileSystem}-${seed}`);
  const onRound = (round: number): void =>
    say(`round ${round} of ${rounds}, ${counts.powerLosses} power losses so far`);
  try {
    await runTrial({ name, rounds, seed, fileSystem, evidence, onRound, counts: isControl ? noCounts() : counts });
    if (isControl) throw new Error('a log that does not sync was not caught');
    say('passed');
  } catch (error) {
    const { message, stack } = error as Error;
    if (isControl && LOST_EVENTS.test(message)) {
      say(`caught, as it must be: ${message}`);
    } else if (!isControl && isViolation(error)) {
      failed.violations++;
      say(`VIOLATION: ${message}`);
    } else {
      failed.failures++;
      say(`FAILED: ${stack ?? message}`);
    }
  }
}

console.log(`power losses on ${fileSystem}, with --seed ${firstSeed}`);
let seed = firstSeed;
do {
  for (const { name, rounds } of trials) await report(name, rounds, seed);
  seed++;
} while (counts.powerLosses < powerLossesMin && failed.violations + failed.failures === 0);
console.log(JSON.stringify({ seed: firstSeed, fileSystem, ...failed, ...counts, seconds: seconds(0) }));
if (failed.violations > 0) process.exitCode = 1;
else if (failed.failures > 0) process.exitCode = 2;
