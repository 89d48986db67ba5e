/**
 * `npm run test:together`: plays the stories of consecutive seeds, and ends with their counts.
 * Exits with 1 if a story breaks a law, or if a pair is missing although all are demanded.
 */
import { join } from 'node:path';
import { parseArgs } from 'node:util';
import type * as Sdk from '../../../src/client/index.ts';
import { checkOutRelease, RELEASES } from '../../support/releases/checkout.ts';
import { drawSeed } from '../../support/runs.ts';
import { DIRECT_IMPORTS, shareCompileCache } from '../../tooling/compile-cache.ts';
import { ROOT } from '../../tooling/source-tree.ts';
import type { Condition } from './conditions/condition.ts';
import { startCassandra } from './conditions/cql.ts';
import { jumpingClock } from './conditions/jumping-clock.ts';
import { smallDisk } from './conditions/small-disk.ts';
import { kindOf } from './laws.ts';
import type { Rule } from './laws.ts';
import { Pairs } from './pairs.ts';
import { describeFailure, shrink } from './shrink.ts';
import { playStory } from './story.ts';

const USAGE = `usage: npm run test:together -- [--seed NUMBER] [--members 1|3]
  [--minutes NUMBER]         begins new stories for so long; by default, it plays one
  [--condition NAME]         small-disk, jumping-clock or cql; each has three members
  [--steps NUMBER,…]         plays only these steps
  [--without OPERATION,…]    the default is none
  [--all-pairs]              fails if two operations have not met even in twice that time
  [--shrink-minutes NUMBER]  for each kind of failure; the default is 5
  [--release COMMIT]         tests this release: ${RELEASES.at(-1)}
  [--keep DIRECTORY]         saves the files and logs of each story that fails`;

function refuse(): never {
  console.error(USAGE);
  process.exit(2);
}

function wholeNumber(text: string): number {
  return /^\d{1,15}$/.test(text) ? Number(text) : refuse();
}

const { values } = parseArgs({
  options: {
    seed: { type: 'string', default: String(drawSeed()) },
    members: { type: 'string', default: '1' },
    minutes: { type: 'string', default: '0' },
    condition: { type: 'string' },
    steps: { type: 'string' },
    without: { type: 'string', default: '' },
    'all-pairs': { type: 'boolean', default: false },
    'shrink-minutes': { type: 'string', default: '5' },
    release: { type: 'string' },
    keep: { type: 'string' },
  },
});
const { root, sdk } =
  values.release === undefined
    ? { root: ROOT, sdk: join(ROOT, 'src/client/index.ts') }
    : checkOutRelease(RELEASES.find((name) => name === values.release) ?? refuse());
const CONDITIONS: Readonly<Record<string, () => Condition | Promise<Condition>>> = {
  'small-disk': () => smallDisk,
  'jumping-clock': () => jumpingClock,
  cql: startCassandra,
};
const condition = values.condition === undefined ? undefined : await (CONDITIONS[values.condition] ?? refuse)();
const common = {
  condition,
  product: { root, sdk: (await import(sdk)) as typeof Sdk },
  members: condition === undefined ? wholeNumber(values.members) : 3,
  without: values.without.split(','),
  steps: values.steps?.split(',').map(wholeNumber),
};
const firstSeed = wholeNumber(values.seed);
const [millis, shrinkMillis] = [wholeNumber(values.minutes) * 60_000, wholeNumber(values['shrink-minutes']) * 60_000];
const flags = [
  condition === undefined ? `--members ${common.members}` : `--condition ${values.condition}`,
  ...(values.release === undefined ? [] : [`--release ${values.release}`]),
  ...(values.without === '' ? [] : [`--without '${values.without}'`]),
].join(' ');

// An exit also ends the servers.
for (const signal of ['SIGINT', 'SIGTERM']) process.once(signal, () => process.exit(2));

// Much of a story is the start of its servers.
shareCompileCache();
if (root === ROOT) process.env['NODE_OPTIONS'] = `${process.env['NODE_OPTIONS'] ?? ''} ${DIRECT_IMPORTS}`;

const pairs = new Pairs();
const counts = { stories: 0, steps: 0, failed: 0 };
const rules: Partial<Record<Rule, number>> = {};
const shrunk = new Set<string>();
do {
  const seed = firstSeed + counts.stories++;
  const keep = values.keep === undefined ? undefined : join(values.keep, String(seed));
  const outcome = await playStory({ ...common, seed, keep });
  const kinds = [...new Set(outcome.violations.map(kindOf))];
  counts.steps += outcome.played.length;
  pairs.add(outcome);
  for (const rule of outcome.rules) rules[rule] = (rules[rule] ?? 0) + 1;
  const verdict = kinds.length === 0 ? 'passed' : `FAILED (${kinds.join('; ')})`;
  console.log(`seed ${seed}, ${outcome.played.length} steps, at ${Math.round(performance.now() / 1000)} s: ${verdict}`);
  if (kinds.length > 0) counts.failed++;
  for (const until of kinds) {
    const deadline = shrunk.has(until) ? 0 : performance.now() + shrinkMillis;
    shrunk.add(until);
    // A replay that cannot start its servers ends the run, so what failed is printed first.
    const first = outcome.violations.find((violation) => kindOf(violation) === until);
    console.log(`step ${first?.step}, ${until}: ${first?.detail}`);
    const replay = (steps: readonly number[]) => playStory({ ...common, seed, steps, until });
    const shortest = await shrink(outcome, until, replay, () => performance.now() < deadline);
    console.log(describeFailure(`--seed ${seed} ${flags}`, shortest));
  }
} while (performance.now() < (values['all-pairs'] && pairs.missing().length > 0 ? 2 * millis : millis));

await condition?.close?.();

const missing = pairs.missing();
const met = {
  pairs: pairs.counts.size,
  met: pairs.counts.size - missing.length,
  least: Math.min(...pairs.counts.values()),
};
console.log(JSON.stringify({ seed: firstSeed, ...counts, ...met, rules }));
if (values['all-pairs'] && missing.length > 0) console.log(`FAILED: these have never met: ${missing.join(', ')}`);
process.exitCode = counts.failed > 0 || (values['all-pairs'] && missing.length > 0) ? 1 : 0;
