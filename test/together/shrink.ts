/**
 * Finds a shorter story that breaks the same law in the same place. Each attempt starts new
 * servers, so it first leaves out whole operations, and only then single steps.
 */
import { kindOf } from './laws.ts';
import type { Outcome, PlayedStep } from './story.ts';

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
  const groupings: ((step: PlayedStep) => string | number)[] = [({ operation }) => operation, ({ number }) => number];
  for (const groupOf of groupings) {
    const groups = (): (string | number)[] => [...new Set(best.played.map(groupOf))];
    for (let size = Math.ceil(groups().length / 4); size > 0; size = size === 1 ? 0 : Math.ceil(size / 2)) {
      const all = groups();
      for (let at = 0; at < all.length && hasTime(); at += size) {
        const leftOut = all.slice(at, at + size);
        const rest = best.played.filter((step) => !leftOut.includes(groupOf(step)));
        if (rest.length === best.played.length) continue;
        const attempt = cut(await replay(rest.map(({ number }) => number)), kind);
        if (attempt !== null && attempt.played.length < best.played.length) best = attempt;
      }
    }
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
