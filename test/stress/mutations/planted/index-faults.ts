/**
 * Faults in how indexes are built, searched and cleared.
 */
import type { PlantedFault } from '../fault.ts';

const caughtBy = { scenario: 'indexed reads equal a scan' } as const;

export const INDEX_FAULTS: readonly PlantedFault[] = [
  {
    name: 'index-ends-with-its-leaf',
    mistake: 'a search backwards misses the hits in earlier leaves',
    find: 'if (!forwards && child > 0 && leaf.hashes[0] === hash)',
    replace: 'if (false)',
    caughtBy,
  },
  {
    name: 'load-trusts-a-lagging-index',
    mistake: 'a load answers from an index that does not have all events',
    find: 'if (forwards ? found.next < view.end : found.next >= 0) return null;',
    replace: '',
    caughtBy,
  },
  {
    name: 'lagging-index-hides-a-match',
    mistake: 'a condition on a field holds if its index cannot answer yet',
    find: '?? (await loadFor(indexed));',
    replace: '?? [];',
    caughtBy,
  },
  {
    name: 'field-counts-before-it-is-watched',
    mistake: 'a condition trusts the newest events in memory although its field was not looked for in them',
    find: 'since = Math.max(since, watch.since);',
    replace: '',
    caughtBy: { file: 'unit/pipeline/append/conditions/recent-events.test.ts', test: 'give exact answers' },
  },
  {
    name: 'index-of-some-types-serves-all',
    mistake: 'an index of some types answers a search of all types',
    find: 'index.source === source && hasTypes &&',
    replace: 'index.source === source &&',
    caughtBy,
  },
  {
    name: 'erased-values-stay-in-runs',
    mistake: 'an erasure leaves the entries of its content in the stored runs',
    find: 'if (gone !== null) leaf.remove((position) => gone.has(position));',
    replace: '',
    caughtBy,
  },
  {
    name: 'erased-field-takes-all-entries',
    mistake: 'an erasure of one field takes the entries of the other fields too',
    find: 'kept.add(record, ordinal, position);',
    replace: '',
    caughtBy,
  },
  {
    name: 'fields-become-the-whole-event',
    mistake: 'the erasure that follows those of the snapshots forgets its fields',
    find: 'erase(streamId, erasure.ranges, eraser, erasure.fields)',
    replace: 'erase(streamId, erasure.ranges, eraser)',
    caughtBy: { file: 'contract/erase-fields.slow.test.ts', test: 'its snapshots lose the name' },
  },
];
