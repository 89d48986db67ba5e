/**
 * Validates a request that takes over a persistent subscription. As in KurrentDB's API, its filter
 * may have look-aheads, and its stream need not have reached the start.
 */
import { waitsUntilDue } from '../../../domain/consumer-group.ts';
import type { GroupSource } from '../../../domain/consumer-group.ts';
import { hasMoreLookAheads } from '../../../domain/query/look-aheads.ts';
import { invalidArgument, validateCount, validateText } from '../../../domain/validate/validate-text.ts';
import type { GroupCreation } from '../../../jobs/consumer-groups/consumer-groups.ts';
import { PARKED_MAX } from '../../../jobs/consumer-groups/dispatch/parking-lot.ts';
import { IMPORTED_REASON_BYTES } from '../../../jobs/consumer-groups/imported-parkings.ts';
import type { ImportedGroup } from '../../../wire/gen/graveyar/v1/consumer_groups.ts';

const ANNOTATION_BYTES = 4096;

/** Adds what the persistent subscription brings along. Throws INVALID_ARGUMENT. */
export function asImported(group: GroupCreation, imported: ImportedGroup): GroupCreation {
  const { annotation, parked } = imported;
  const { source, start } = group;
  if (start.kind !== 'after' && start.kind !== 'beginning') {
    throw invalidArgument('start', 'is not valid for an imported consumer group', 'after, or no start');
  }
  if (waitsUntilDue(group.settings)) throw invalidArgument('imported', 'cannot be set with a delay or due times');
  validateText(annotation, 0, ANNOTATION_BYTES, () => 'imported.annotation');
  validateCount(parked.length, 0, PARKED_MAX, 'events', () => 'imported.parked');
  const first = start.kind === 'after' ? start.value + 1 : 0;
  const places = new Set<number>();
  for (const [i, { place, reason }] of parked.entries()) {
    validateText(reason, 0, IMPORTED_REASON_BYTES, () => `imported.parked[${i}].reason`);
    if (place === undefined) continue;
    if (place >= first || places.has(place)) {
      throw invalidArgument(
        `imported.parked[${i}].place`,
        `is ${place}`,
        `a position or revision below ${first}, each at most once`,
      );
    }
    places.add(place);
  }
  const revision = { kind: 'revision', revision: first } as const;
  return {
    ...group,
    source: withLookAheads(source),
    start: source.kind === 'stream' ? revision : start,
    annotation,
    imported,
  };
}

function withLookAheads(source: GroupSource): GroupSource {
  if (source.kind === 'stream' || source.filter === null || !('pattern' in source.filter)) return source;
  const { filter } = source;
  return hasMoreLookAheads(filter.pattern) ? { ...source, filter: { ...filter, moreLookAheads: true } } : source;
}
