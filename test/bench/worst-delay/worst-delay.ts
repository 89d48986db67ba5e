/**
 * Measures how long a single caller can delay the appends of others. Makes every kind of call, as
 * expensive as the limits allow, against a real server, while another client appends every 20 ms on
 * its own connection. Prints a table.
 *
 * Usage: `npm run bench -- worst-delay [--events 300000] [--only TEXT] [--before DIRECTORY]`.
 * `--before` also measures the server of another checkout, attack by attack.
 */
import { parseArgs } from 'node:util';
import { ROOT } from '../../tooling/source-tree.ts';
import type { Attack } from './attack.ts';
import { EVENT_ATTACKS } from './event-attacks.ts';
import { MANAGEMENT_ATTACKS } from './management-attacks.ts';
import { startMeasured } from './measured-server.ts';
import { OTHER_ATTACKS } from './other-attacks.ts';

const ATTACKS = [...EVENT_ATTACKS, ...OTHER_ATTACKS, ...MANAGEMENT_ATTACKS];
const QUIET_MILLIS = 2_000;

const { values } = parseArgs({
  options: {
    events: { type: 'string', default: '300000' },
    only: { type: 'string', default: '' },
    before: { type: 'string' },
  },
});
const releases: (() => unknown)[] = [];
const context = { long: true, patience: 1, defer: (release: () => unknown) => void releases.push(release) };

const quiet: Attack = {
  call: 'none',
  what: 'nothing',
  run: async () => {
    await new Promise((resolve) => setTimeout(resolve, QUIET_MILLIS));
    return 'quiet';
  },
};

const print = (cells: readonly string[]): void => {
  console.log(`| ${cells.join(' | ')} |`);
};

try {
  const checkouts = [...(values.before === undefined ? [] : [values.before]), ROOT];
  const names = checkouts.length === 1 ? [''] : [' before', ' now'];
  const servers = [];
  for (const root of checkouts) servers.push(await startMeasured(context, root, Number(values.events)));
  print(['call', 'what the caller does', ...names.flatMap((name) => [`worst append${name}`, `five turns${name}`])]);
  print(['---', '---', ...names.flatMap(() => ['---:', '---:'])]);
  for (const { call, what, run } of [
    quiet,
    ...ATTACKS.filter((one) => `${one.call} ${one.what}`.includes(values.only)),
  ]) {
    const results = [];
    for (const server of servers) results.push(await server.measure(run));
    const figures = results.flatMap(({ worstAppend, fiveTurns }) => [worstAppend, fiveTurns]);
    print([call, `${what}: ${results.at(-1)?.outcome ?? ''}`, ...figures.map((millis) => `${millis.toFixed(0)} ms`)]);
  }
} finally {
  for (const release of releases.reverse()) await release();
}
process.exit(0);
