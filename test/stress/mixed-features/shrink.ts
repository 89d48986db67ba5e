/**
 * Finds a shorter story that breaks the same law in the same place. Each attempt starts new
 * servers, so it first leaves out the slowest operations, then whole streams and operations, and
 * only then single steps.
 */
import { kindOf } from './laws.ts';
import type { Outcome, PlayedStep } from './story.ts';

const SLOWEST = 3;

type Failure = Pick<Outcome, 'played' | 'violations'>;

/** Cuts a story off at its first violation of this kind, and drops the other violations. */
function cut({ played, violations }: Failure, kind: string): Failure | null {
  const first = violations.find((violation) => kindOf(violation) === kind);
  return first === undefined
    ? null
    : { played: played.filter(({ number }) => number <= first.step), violations: [first] };
}

/**
 * Returns the shortest failure that it finds while `hasTime` holds. `replay` plays the steps with
 * these numbers.
 */
export async function shrink(
  failure: Failure,
  kind: string,
  replay: (steps: readonly number[]) => Promise<Failure>,
  hasTime: () => boolean,
): Promise<Failure> {
  let best = cut(failure, kind) ?? failure;
  async function leaveOut(leftOut: readonly PlayedStep[]): Promise<void> {
    const rest = best.played.map(({ number }) => number).filter((one) => !leftOut.some(({ number }) => number === one));
    if (rest.length === best.played.length || !hasTime()) return;
    const attempt = cut(await replay(rest), kind);
    if (attempt !== null && attempt.played.length < best.played.length) best = attempt;
  }

  const millisOf = (steps: readonly PlayedStep[]): number => steps.reduce((sum, { millis }) => sum + millis, 0);
  const groups = (groupOf: (step: PlayedStep) => string): PlayedStep[][] =>
    [...Map.groupBy(best.played, groupOf).values()].sort((one, other) => millisOf(other) - millisOf(one));
  for (const steps of groups(({ operation }) => operation).slice(0, SLOWEST)) await leaveOut(steps);
  for (const steps of groups(({ streams }) => (streams.length === 1 ? streams.join() : ''))) await leaveOut(steps);
  for (const steps of groups(({ operation }) => operation)) await leaveOut(steps);
  for (let size = best.played.length; size > 1;) {
    size = Math.ceil(size / 2);
    const all = best.played;
    for (let at = 0; at < all.length; at += size) await leaveOut(all.slice(at, at + size));
  }
  return best;
}

/** Describes a failure, with the flags that play it again. */
export function describeFailure(flags: string, { played, violations }: Failure): string {
  return [
    ...played.map(({ number, text }) => `${String(number).padStart(5)} ${text}`),
    ...violations.map((violation) => `${kindOf(violation)}: ${violation.detail}`),
    `npm run test:together -- ${flags} --steps ${played.map(({ number }) => number).join()}`,
  ].join('\n');
}
