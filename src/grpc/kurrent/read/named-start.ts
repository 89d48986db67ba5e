/**
 * Converts the place that a client names in `$all`, `$ce-` or `$et-` to the start of our read.
 */
import type { Filter } from '../../../domain/query/filter.ts';
import type { Search } from '../../../domain/query/search.ts';
import { invalidArgument } from '../../../domain/validate/validate-text.ts';
import type { CallerPipeline } from '../../../pipeline/event-pipeline.ts';
import type { Bound, NamedPlace, Positions } from '../values/position.ts';

interface StartParts {
  /** The pipeline, restricted to the caller's rights. */
  readonly pipeline: CallerPipeline;
  readonly positions: Positions;
  readonly filter: Filter | Search | null;
  readonly signal: AbortSignal;
}

/** Returns the first position to read, or -1 if a backwards read has none. */
export async function namedStart(
  { pipeline, positions, filter, signal }: StartParts,
  named: NamedPlace,
  bound: Bound | 'backwards',
): Promise<number> {
  if (positions.isOfSource(named)) {
    // An empty read checks the caller's rights, because a refusal tells what the source had.
    const empty = { direction: 'forwards', from: null, limit: 0, filter, consistency: { kind: 'local' } } as const;
    await Array.fromAsync(pipeline.readAll(empty, signal));
  } else if (named.prepare !== named.commit && named.prepare !== 0) {
    // Applications that store only the commit position send 0 for the prepare position.
    const problem = 'is not a position of this store, whose commit and prepare positions are equal';
    throw invalidArgument('options.all.position', problem);
  }
  return bound === 'backwards' ? positions.last(named) : positions.first(named, bound);
}
