/**
 * `npm run simulate -- cql --seeds 1..20000`: simulates whole nodes over a model of a CQL database,
 * or with `--what log` only their log. Prints each violation with its seed, and exits with 1 then.
 */
import { parseArgs } from 'node:util';
import { simulateLog } from './log-simulation.ts';
import { simulateStore } from './store-simulation.ts';

const USAGE = 'usage: npm run simulate -- cql [--seeds <first>[..<last>]] [--what store|log] [--cpu-seconds <limit>]';
const VIOLATIONS_MAX = 10;

const { values } = parseArgs({
  options: {
    seeds: { type: 'string', default: '1..1000' },
    what: { type: 'string', default: 'store' },
    'cpu-seconds': { type: 'string', default: 'Infinity' },
  },
});
const [first = NaN, last = first] = values.seeds.split('..').map(Number);
const simulate = { store: simulateStore, log: simulateLog }[values.what];
let limit = Number(values['cpu-seconds']);
if (simulate === undefined || !(Number.isSafeInteger(first) && first <= last && limit > 0)) {
  console.error(USAGE);
  process.exit(2);
}

// An interrupted run still prints its totals.
for (const signal of ['SIGINT', 'SIGTERM'] as const) process.once(signal, () => (limit = 0));
const cpuSeconds = (): number => (process.cpuUsage().user + process.cpuUsage().system) / 1e6;
const totals = { seeds: 0, violations: 0, committed: 0, unknown: 0, epochs: 0, erased: 0, removed: 0 };
// Most errors are injected, and their stacks are expensive. A single seed shows them.
if (first < last) Error.stackTraceLimit = 0;
for (let seed = first; seed <= last && cpuSeconds() < limit && totals.violations < VIOLATIONS_MAX; seed += 1) {
  totals.seeds += 1;
  try {
    const run = { erased: 0, removed: 0, ...(await simulate(seed)) };
    for (const count of ['committed', 'unknown', 'epochs', 'erased', 'removed'] as const) totals[count] += run[count];
  } catch (error) {
    totals.violations += 1;
    console.log(`npm run simulate -- cql --what ${values.what} --seeds ${seed}\n`, error);
  }
}
console.log(JSON.stringify({ ...totals, cpuSeconds: Math.round(cpuSeconds()) }));
process.exitCode = totals.violations === 0 ? 0 : 1;
