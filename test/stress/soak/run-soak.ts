/**
 * `npm run soak -- --minutes 60 --seed 1`. Exits with 1 if the store has grown, has given a wrong
 * answer or has logged an error. A lower `--round-millis` raises the load.
 */
import { randomInt } from 'node:crypto';
import { rmSync } from 'node:fs';
import { parseArgs } from 'node:util';
import { temporaryDirectory } from '../../support/temporary-directory.ts';
import { soak } from './soak.ts';

const { values } = parseArgs({
  options: {
    minutes: { type: 'string', default: '60' },
    seed: { type: 'string', default: String(randomInt(1, 2 ** 28)) },
    'round-millis': { type: 'string', default: '5000' },
  },
});

function wholeNumber(name: keyof typeof values): number {
  if (/^\d{1,9}$/.test(values[name])) return Number(values[name]);
  console.error(`--${name} is "${values[name]}", but must be a whole number of at most 9 digits`);
  process.exit(2);
}

const { path } = await temporaryDirectory();
process.once('exit', () => rmSync(path, { recursive: true, maxRetries: 5 }));
// The members are killed when this process exits, but not when a signal ends it.
for (const signal of ['SIGINT', 'SIGTERM']) process.once(signal, () => process.exit(1));
const problems = await soak(path, {
  minutes: wholeNumber('minutes'),
  seed: wholeNumber('seed'),
  roundMillis: wholeNumber('round-millis'),
});
console.log(problems.length === 0 ? 'soak: passed' : `soak: failed\n${problems.join('\n')}`);
process.exitCode = problems.length === 0 ? 0 : 1;
