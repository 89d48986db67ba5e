/**
 * `npm run abuse [-- --only NAME]…`: runs the long form of every case, or of those named, one after
 * the other, and prints a table. Exits with 1 when a case did not hold, and with 2 when a name is
 * unknown. `--short` runs the short forms, as CI does.
 */
import { parseArgs } from 'node:util';
import { loadCases, runCase } from './run-case.ts';

const { values } = parseArgs({ options: { only: { type: 'string', multiple: true }, short: { type: 'boolean' } } });
const cases = await loadCases();
const unknown = (values.only ?? []).filter((name) => !cases.some((abuse) => abuse.name === name));
if (unknown.length > 0) {
  console.error(`unknown case: ${unknown.join(', ')}; the cases are:
${cases.map(({ name }) => name).join('\n')}`);
  process.exit(2);
}

const chosen = cases.filter(({ name }) => values.only?.includes(name) ?? true);
const cell = (text: string): string => text.replaceAll(/\s+/g, ' ').replaceAll('|', '/').slice(0, 1_000);
console.log('| case | limit | measured | verdict |\n| --- | --- | --- | --- |');
let held = 0;
for (const abuse of chosen) {
  const verdict = await runCase(abuse, values.short !== true);
  if (verdict.held) held += 1;
  console.log(
    `| ${abuse.name} | ${cell(abuse.limit)} | ${cell(verdict.measured)} | ${verdict.held ? 'held' : 'BROKEN'} |`,
  );
}
console.log(`\n${chosen.length} cases, ${held} held`);
// A case that ran out of time may have left work behind that would keep this process alive.
process.exit(held === chosen.length ? 0 : 1);
