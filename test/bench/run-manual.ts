/**
 * `npm run bench -- manual [PART…]`: measures the tables of `docs/performance.md` on this checkout.
 * All parts together take about an hour and a half, and need root. Nothing else should run.
 */
import { execFileSync } from 'node:child_process';

/** The arguments of `npm run`, by the heading of the table that they measure. */
const PARTS: Readonly<Record<string, readonly string[]>> = {
  appends: ['bench peers --of appends --warm-up 8 --rounds 3'],
  loads: [
    'bench peers --of loads --warm-up 0.5 --seconds 1.2',
    'bench peers --of first --warm-up 0.5 --seconds 0.8',
    'bench peers --of disk --seconds 3',
  ],
  latency: ['bench volume'],
  failover: ['bench failover --rounds 20', 'bench recovery'],
  restarts: ['build', 'bench start', 'bench restarts'],
  backups: ['bench backup --events 1000000 --rounds 3 --export-all'],
};

const asked = process.argv.slice(2);
const unknown = asked.find((part) => !Object.hasOwn(PARTS, part));
if (unknown !== undefined) {
  console.error(`there is no part "${unknown}"; the parts are ${Object.keys(PARTS).join(', ')}`);
  process.exit(2);
}
for (const part of asked.length > 0 ? asked : Object.keys(PARTS)) {
  for (const command of PARTS[part] ?? []) {
    console.log(`\n## ${part}: ${command}\n`);
    const [script = '', ...args] = command.split(' ');
    execFileSync('npm', ['run', '--silent', script, '--', ...args], { stdio: 'inherit' });
  }
}
