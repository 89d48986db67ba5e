/**
 * What each test command runs. The tables are plain data, so that `tidy/tests.test.ts` can check
 * that they select every test file.
 */
import { FOR_CASSANDRA, FOR_PODS, FOR_SYSTEM } from './prerequisites.ts';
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

/** What `npm run test:system` runs, in this order. */
export const SYSTEM_TASKS: readonly Task[] = [
  { name: 'programs of Kubernetes', command: 'node', args: ['test/tooling/kubernetes/prepare.ts'] },
  // With two workers, the cores idle for a fifth of the time while tests wait for their servers.
  { projects: ['slow', 'workers', 'system'], args: ['--maxWorkers=3'] },
  { projects: ['e2e'] },
];

/** With TEST_CQL, the tests use that database and start none. */
const FOR_DATABASE = (process.env['TEST_CQL'] ?? '') === '' ? FOR_CASSANDRA : [];

/** The parts of `npm run test:long` by name. Their random runs begin at `seed`. */
export function longParts(seed: number): Readonly<Record<string, Part>> {
  const seeds = (count: number): string => `--seeds=${seed}..${seed + count - 1}`;
  return {
    faults: { needs: [], tasks: [script('test:faults')] },
    simulations: {
      needs: [],
      tasks: [
        script('simulate', '--nodes=core', '--jobs=2', seeds(2000)),
        script('simulate', '--nodes=whole', '--jobs=2', seeds(300)),
        script('simulate', '--nodes=liveness', '--jobs=2', seeds(600)),
        script('simulate', 'cql', '--what=log', seeds(1000)),
        script('simulate', 'cql', '--what=store', seeds(300)),
        tests('test/simulation/operator/plan-properties'),
      ],
    },
    chaos: { needs: [], tasks: [script('chaos', '--minutes=5', `--seed=${seed}`, '--archive')] },
    'chaos-cql': {
      needs: FOR_CASSANDRA,
      tasks: [
        script('chaos', 'cql', '--minutes=5', `--seed=${seed}`),
        script('chaos', 'cql', '--minutes=4', `--seed=${seed}`, '--lasting=all'),
      ],
    },
    soak: { needs: [], tasks: [script('soak', '--minutes=60', `--seed=${seed}`)] },
    cql: { needs: [...FOR_DATABASE, 'history'], tasks: [tests('test/cql/')] },
    kurrent: { needs: ['root', 'python', 'go', 'rust', 'java', 'maven'], tasks: [tests('test/kurrent/')] },
    system: { needs: FOR_SYSTEM, tasks: [{ projects: ['long'] }] },
    pods: { needs: FOR_PODS, tasks: [script('e2e:kubernetes')] },
  };
}

function script(name: string, ...args: string[]): Task {
  return { name: [name, ...args].join(' '), command: 'npm', args: ['run', '--silent', name, '--', ...args] };
}

function tests(filter: string): Task {
  return { projects: ['*'], args: [filter] };
}
