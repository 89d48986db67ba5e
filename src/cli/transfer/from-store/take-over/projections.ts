/**
 * Creates the source's projections, stopped and without states.
 */
import { SourceProjections } from '../source-projections.ts';
import type { ImportedProjection } from '../source-projections.ts';
import type { TakeOverContext } from './context.ts';

export type { ImportedProjection };

/** Returns what has become of each projection. */
export async function takeOverProjections(context: TakeOverContext): Promise<ImportedProjection[]> {
  const found = new SourceProjections();
  for (const stream of context.streams('$projections-')) {
    const event = await context.source.last(stream);
    if (event !== null) found.add(event);
  }
  return context.dryRun ? [] : found.createIn(context.client);
}
