/**
 * What each test command runs. The tables are plain data, so that `tidy/tests.test.ts` can check
 * that they select every test file.
 */
import { globSync } from 'node:fs';
import { LIKE_SCYLLA } from '../../support/cql/like-scylla.ts';
import { PROJECTS } from '../../vitest.config.ts';
import { ROOT } from '../source-tree.ts';
import { filesUsing } from '../uses.ts';
import { FOR_CASSANDRA, FOR_PODS, FOR_POWER, FOR_SYSTEM } from './prerequisites.ts';
import type { Prerequisite } from './prerequisites.ts';
import type { Task } from './steps.ts';

interface Part {
  readonly needs: readonly Prerequisite[];
  readonly tasks: readonly Task[];
}

/** What `npm test` runs, all at once. It needs only Node, and downloads nothing. */
export const QUICK_TASKS: readonly Task[] = [
  { name: 'format', command: 'oxfmt', args: ['--check'] },
  { name: 'lint and types', command: 'npm', args: ['run', '--silent', 'lint'] },
  { name: 'proto files', command: 'buf', args: ['lint', 'proto'] },
  { name: 'generated code', command: 'node', args: ['src/build/generate-code.ts', '--check'] },
  // Each worker would parse all sources again.
  { projects: ['tidy'], args: ['--maxWorkers=1'] },
  // Tests often wait for timers, so two cores carry the checks and two more workers meanwhile.
  { projects: ['quick', 'isolated'], args: ['--maxWorkers=4'] },
];

const PREPARE = 'test/tooling/kubernetes/prepare.ts';

/** With two workers, the cores idle for a fifth of the time while tests wait for their servers. */
export const SYSTEM_WORKERS = 3;

/** Nothing is built beside a test, because a build would take its processor time. */
const SYSTEM_STAGES = [
  {
    name: 'slow and system tests',
    before: { name: 'packages and downloads', command: 'node', args: [PREPARE] },
    projects: ['slow', 'workers', 'system', 'slow-alone', 'workers-alone', 'system-alone'],
  },
  {
    name: 'tests on real pods',
    before: { name: 'programs and image for pods', command: 'node', args: [PREPARE, '--build'] },
    projects: ['e2e'],
  },
];

/** The projects of `npm run test:system`. */
export const SYSTEM_PROJECTS = SYSTEM_STAGES.flatMap(({ projects }) => projects);

/** The tasks that run these files of `npm run test:system`, one task after the other. */
export function systemTasks(paths: readonly string[]): Task[] {
  return SYSTEM_STAGES.flatMap(({ name, before, projects }) => {
    const ofStage = PROJECTS.filter((project) => projects.includes(project.name)).flatMap(({ include }) => include);
    const files = paths.filter((path) => ofStage.includes(path));
    const args = [`--maxWorkers=${SYSTEM_WORKERS}`, ...files];
    return files.length === 0 ? [] : [before, { name, projects, args }];
  });
}

const DRAWS_CASES = /\bfc\.(assert|check|sample)\(|^import .*\b(TEST_SEED|seedsFor)\b/m;
/** Other parts of the long tier run far more of these. */
const HAS_OWN_PART =
  /^test\/(acceptance\/cql|stress\/(mutations|chaos|power|soak|mixed-features|simulation\/(seeds|cql-log)))\b|\.long\.test\.ts$/;
const RANDOM_ROUNDS = Number(process.env['RANDOM_ROUNDS'] ?? 12);
/** A test takes consecutive seeds for its runs, and none takes this many. */
const SEEDS_PER_ROUND = 100_003;

/** With TEST_CQL, the tests use that database and start none. */
const CQL_PART: Part =
  (process.env['TEST_CQL'] ?? '') === ''
    ? {
        needs: [...FOR_CASSANDRA, 'history'],
        tasks: [
          tests('test/acceptance/cql/'),
          { ...tests('test/acceptance/cql/'), name: 'test/acceptance/cql, read like ScyllaDB', env: LIKE_SCYLLA },
        ],
      }
    : { needs: ['history'], tasks: [tests('test/acceptance/cql/')] };

/** The parts of `npm run test:long` by name. Their random runs begin at `seed`. */
export function longParts(seed: number): Readonly<Record<string, Part>> {
  const seeds = (count: number): string => `--seeds=${seed}..${seed + count - 1}`;
  return {
    faults: { needs: [], tasks: [script('test:faults')] },
    random: { needs: FOR_SYSTEM, tasks: randomRounds(seed) },
    simulations: {
      needs: [],
      tasks: [
        script('simulate', '--nodes=core', '--jobs=2', seeds(2000)),
        script('simulate', '--nodes=whole', '--jobs=2', seeds(300)),
        script('simulate', '--nodes=liveness', '--jobs=2', seeds(600)),
        script('simulate', 'cql', '--what=log', seeds(1000)),
        script('simulate', 'cql', '--what=store', seeds(300)),
        { ...tests('test/stress/simulation/operator/plan-properties'), env: { PLAN_RUNS: '2000' } },
      ],
    },
    chaos: {
      needs: [],
      tasks: [
        script('chaos', '--minutes=5', `--seed=${seed}`, '--archive', '--verify'),
        script('chaos', '--minutes=5', `--seed=${seed}`, '--mostly=damage,power', '--archive'),
        script('chaos', '--minutes=5', `--seed=${seed}`, '--mostly=damage,power', '--nodes=5', '--verify'),
      ],
    },
    'chaos-cql': {
      needs: FOR_CASSANDRA,
      tasks: [
        script('chaos', 'cql', '--minutes=5', `--seed=${seed}`),
        script('chaos', 'cql', '--minutes=4', `--seed=${seed}`, '--lasting=all'),
        script('chaos', 'cql', '--minutes=2', `--seed=${seed}`, '--only=stale', '--like-scylla'),
      ],
    },
    power: {
      needs: FOR_POWER,
      tasks: ['ext4', 'xfs'].map((name) =>
        script('test:power', `--file-system=${name}`, '--power-losses=200', `--seed=${seed}`),
      ),
    },
    together: {
      needs: [],
      tasks: [
        script('test:together', '--minutes=60', `--seed=${seed}`, '--all-pairs'),
        script('test:together', '--minutes=20', `--seed=${seed + 10_000}`, '--members=3', '--all-pairs'),
      ],
    },
    stress: {
      needs: ['root', ...FOR_CASSANDRA],
      tasks: ['small-disk', 'jumping-clock', 'cql'].map((condition) =>
        script('test:together', '--minutes=20', `--seed=${seed}`, `--condition=${condition}`),
      ),
    },
    soak: { needs: [], tasks: [script('soak', '--minutes=60', `--seed=${seed}`)] },
    cql: CQL_PART,
    kurrent: { needs: ['root', 'python', 'go', 'rust', 'java', 'maven'], tasks: [tests('test/acceptance/kurrent/')] },
    system: { needs: FOR_SYSTEM, tasks: [{ projects: ['long'] }] },
    pods: { needs: FOR_PODS, tasks: [script('e2e:kubernetes')] },
  };
}

/** Runs every random test of the other tiers once in each round, with the round's own seed. */
function randomRounds(first: number): Task[] {
  const paths = globSync('test/**/*.test.ts', { cwd: ROOT, exclude: ['**/node_modules'] });
  const random = filesUsing(paths, DRAWS_CASES).filter((path) => !HAS_OWN_PART.test(path));
  return Array.from({ length: RANDOM_ROUNDS }, (_, round) => {
    const TEST_SEED = String((first + round * SEEDS_PER_ROUND) % 1e9);
    const name = `random tests with TEST_SEED=${TEST_SEED}`;
    return { name, projects: ['*'], args: ['--maxWorkers=3', ...random], env: { TEST_SEED } };
  });
}

function script(name: string, ...args: string[]): Task {
  return { name: [name, ...args].join(' '), command: 'npm', args: ['run', '--silent', name, '--', ...args] };
}

function tests(filter: string): Task {
  return { projects: ['*'], args: [filter] };
}
