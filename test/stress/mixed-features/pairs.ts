/**
 * Counts the stories in which two operations have met on one stream, in either order.
 */
import type { Outcome } from './story.ts';

const keyOf = (one: string, other: string): string => [one, other].sort().join(' + ');

export class Pairs {
  readonly counts = new Map<string, number>();

  add({ operations, played }: Pick<Outcome, 'operations' | 'played'>): void {
    const met = new Set(
      played.flatMap((later, at) =>
        played
          .slice(0, at)
          .filter(({ streams }) => streams.some((stream) => later.streams.includes(stream)))
          .map(({ operation }) => keyOf(operation, later.operation)),
      ),
    );
    const possible = operations.flatMap((one, at) => operations.slice(0, at).map((other) => keyOf(one, other)));
    for (const key of possible) this.counts.set(key, (this.counts.get(key) ?? 0) + (met.has(key) ? 1 : 0));
  }

  /** The pairs that have never met. */
  missing(): string[] {
    return [...this.counts].flatMap(([key, count]) => (count === 0 ? [key] : []));
  }
}
