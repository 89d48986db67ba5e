/**
 * `npm run test:selected`: the slow and system tests that CI runs for the commits since TEST_BASE,
 * with all random cases. `../selection/README.md` explains the choice.
 */
import { Command } from 'commander';
import { errorMessage } from '../../../src/lib/error-message.ts';
import { shellQuoted } from '../../../src/lib/text/shell-quoted.ts';
import { TEST_SEED } from '../../support/runs.ts';
import { readChange } from '../selection/changes.ts';
import type { Change } from '../selection/changes.ts';
import { BUDGET_SECONDS } from '../selection/rules.ts';
import { REASONS, selectFiles } from '../selection/select-files.ts';
import { secondsOf, SYSTEM_FILES } from '../selection/system-files.ts';
import { FOR_SYSTEM, requirePrerequisites } from './prerequisites.ts';
import { announceInstalls, runSystemFiles } from './run-system.ts';
import { finish } from './steps.ts';

const command = new Command('npm run test:selected --')
  .option('--list', 'print the files with their reasons, and run nothing')
  .option('--rest', 'take the files that the selection leaves out')
  .option('--record', 'write the times of the files into the table')
  .parse();
const { list, rest, record } = command.opts<{ list?: true; rest?: true; record?: true }>();
const base = process.env['TEST_BASE'] ?? '';

function changeOrExit(): Change {
  try {
    return readChange(base);
  } catch (error) {
    return command.error(errorMessage(error));
  }
}

const change = changeOrExit();
const selected = selectFiles(change);
const leftOut = SYSTEM_FILES.filter(({ path }) => !selected.some((file) => file.path === path));
const files = rest ? leftOut.map((file) => ({ ...file, reason: 'left out' })) : selected;

const minutes = (seconds: number): string => `${(seconds / 60).toFixed(1)} minutes`;
const counts = REASONS.map((reason) => `${reason} ${selected.filter((file) => file.reason === reason).length}`);
const again = `${base === '' ? '' : `TEST_BASE=${shellQuoted(base)} `}npm run test:selected`;
const summary = [
  `${change.commits.length} commits up to ${change.head.slice(0, 8)} select ${selected.length} slow and system files: ${counts.join(', ')}.`,
  `By the table, they take ${minutes(secondsOf(selected))} of a budget of ${minutes(BUDGET_SECONDS)}.`,
  rest
    ? `This run leaves out those ${selected.length} files. To run them: ${again}`
    : `This run leaves out ${leftOut.length} files. To run them: ${again} -- --rest`,
].join('\n');

if (list) {
  for (const { reason, seconds, path } of files) {
    console.log(`${reason.padEnd(8)} ${seconds.toFixed(0).padStart(4)} s  ${path}`);
  }
  console.log(`\n${summary}`);
} else {
  requirePrerequisites(FOR_SYSTEM);
  announceInstalls();
  process.env['THOROUGH'] = '1';
  console.log(`${summary}\nTEST_SEED=${TEST_SEED} THOROUGH=1`);
  finish(await runSystemFiles(files, { record }), summary);
}
