/**
 * `npm run test:long [-- PART...]`: the tests that do not fit into CI. Without names, all parts
 * run. Each run draws a new seed and prints it; TEST_SEED repeats it.
 */
import { drawSeed } from '../../support/runs.ts';
import { shareCompileCache } from '../compile-cache.ts';
import { installNativeLibraries } from '../native-libraries.ts';
import { FOR_CASSANDRA, FOR_PODS, FOR_SYSTEM, requirePrerequisites } from './prerequisites.ts';
import type { Prerequisite } from './prerequisites.ts';
import { check, finish, test } from './steps.ts';
import type { Step } from './steps.ts';

type Run = () => Promise<Step>;

interface Part {
  readonly needs: readonly Prerequisite[];
  readonly steps: readonly Run[];
}

const seed = drawSeed();
const seeds = (count: number): string => `--seeds=${seed}..${seed + count - 1}`;

function script(name: string, ...args: string[]): Run {
  return () => check([name, ...args].join(' '), 'npm', ['run', '--silent', name, '--', ...args]);
}

function tests(filter: string): Run {
  return () => test(['*'], [filter]);
}

/** With TEST_CQL, the tests use that database and start none. */
const FOR_DATABASE = (process.env['TEST_CQL'] ?? '') === '' ? FOR_CASSANDRA : [];

const PARTS: Readonly<Record<string, Part>> = {
  faults: { needs: [], steps: [script('test:faults')] },
  simulations: {
    needs: [],
    steps: [
      script('simulate', '--nodes=core', '--jobs=2', seeds(2000)),
      script('simulate', '--nodes=whole', '--jobs=2', seeds(300)),
      script('simulate', '--nodes=liveness', '--jobs=2', seeds(600)),
      script('simulate', 'cql', '--what=log', seeds(1000)),
      script('simulate', 'cql', '--what=store', seeds(300)),
      tests('test/simulation/operator/plan-properties'),
    ],
  },
  chaos: { needs: [], steps: [script('chaos', '--minutes=5', `--seed=${seed}`, '--archive')] },
  'chaos-cql': {
    needs: FOR_CASSANDRA,
    steps: [
      script('chaos', 'cql', '--minutes=5', `--seed=${seed}`),
      script('chaos', 'cql', '--minutes=4', `--seed=${seed}`, '--lasting=all'),
    ],
  },
  soak: { needs: [], steps: [script('soak', '--minutes=60', `--seed=${seed}`)] },
  cql: { needs: [...FOR_DATABASE, 'history'], steps: [tests('test/cql/')] },
  kurrent: { needs: ['root', 'python', 'go', 'rust', 'java', 'maven'], steps: [tests('test/kurrent/')] },
  system: { needs: FOR_SYSTEM, steps: [() => test(['long'])] },
  pods: { needs: FOR_PODS, steps: [script('e2e:kubernetes')] },
};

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
installNativeLibraries();
shareCompileCache();
console.log(`TEST_SEED=${seed}`);
Object.assign(process.env, { TEST_SEED: String(seed), THOROUGH: '1', PLAN_RUNS: '2000' });
const done: Step[] = [];
for (const run of parts.flatMap(({ steps }) => steps)) done.push(await run());
finish(done);
