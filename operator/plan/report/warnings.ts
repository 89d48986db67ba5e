/**
 * The condition Warning, for either engine.
 *
 * Invariant: no other condition depends on it, so a warning fails no deployment.
 */
import type { ConditionEntries, Problem } from '../action.ts';
import type { Observed, ObservedResource } from '../observed.ts';
import { summaryOf } from './readiness.ts';

export const SERVER_MEMORY_MIN = 256 * 2 ** 20;

/** Returns null unless the memory limit is too low. */
export function lowMemory({ lowMemoryLimit }: ObservedResource): Problem | null {
  if (lowMemoryLimit === undefined) return null;
  const message = `the memory limit is ${lowMemoryLimit}, but a server needs 256Mi; raise spec.resources.limits.memory`;
  return { reason: 'MemoryLimitTooLow', message };
}

/** Returns the condition, with these warnings and those about clocks and the spec. */
export function warningConditions(
  { resource, answers }: Pick<Observed, 'resource'> & Partial<Pick<Observed, 'answers'>>,
  warnings: readonly Problem[] = [],
): ConditionEntries {
  const clocks = [...(answers ?? [])].flatMap(([name, answer]) => {
    const problem = answer.kind === 'member' ? answer.clockProblem : undefined;
    return problem === undefined ? [] : { reason: 'ClockWrong', message: `the clock of ${name} ${problem}` };
  });
  const summary = summaryOf([...warnings, ...clocks, lowMemory(resource)].filter((one) => one !== null));
  return [
    [
      'Warning',
      summary === null
        ? { status: 'False', reason: 'NoWarnings', message: 'there is no warning' }
        : { status: 'True', ...summary },
    ],
  ];
}
