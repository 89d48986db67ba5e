/**
 * Faults in how loads share their work and cache their streams.
 */
import type { PlantedFault } from '../fault.ts';

const ON_ONE_NODE = { scenario: 'loads equal the model' } as const;
const ON_A_FOLLOWER = { scenario: 'loads on a follower equal the model' } as const;

export const LOAD_FAULTS: readonly PlantedFault[] = [
  {
    name: 'answer-to-the-wrong-load',
    mistake: 'the values of a shared multi-get are handed out in the wrong order',
    find: 'for (const lookup of lookups) lookup.resolve(values.slice(',
    replace: 'for (const lookup of lookups.toReversed()) lookup.resolve(values.slice(',
    caughtBy: ON_ONE_NODE,
  },
  {
    name: 'erased-content-stays-cached',
    mistake: 'an erasure leaves the stream in the cache, which serves it once the erasure is carried out',
    find: ' || this.#records.epoch(slot) < oldestValidEpoch',
    replace: '',
    caughtBy: ON_ONE_NODE,
  },
  {
    name: 'erased-content-stays-in-a-page',
    mistake: 'a read by a tag takes a cached page from before an erasure',
    find: 'if (epoch < this.#erasures.through && records.some(isStale)) return null;',
    replace: '',
    caughtBy: ON_ONE_NODE,
  },
  {
    name: 'erased-content-stays-in-a-bundle',
    mistake: 'an erasure takes a bundle out of the index, and leaves its bytes in the file',
    find: 'if (segment !== undefined) await this.#writeAt(segment, [new Uint8Array(storedBytes)], offset - segment.start);',
    replace: '',
    caughtBy: { file: 'acceptance/cluster/bundles.test.ts', test: 'lose erased events and fields' },
  },
  {
    name: 'bundle-from-before-an-erasure',
    mistake: 'a read bundles records although their pages have changed since it began',
    find: ' || stamp !== this.stamp',
    replace: '',
    caughtBy: { file: 'unit/storage/state/bundles/bundles.test.ts', test: 'a read that began before the change' },
  },
  {
    name: 'bundle-shows-erased-content',
    mistake: 'a load sends a bundle as it is, although an erasure of its stream waits',
    find: ' && erased.of(streamId) === null',
    replace: '',
    caughtBy: { file: 'unit/storage/state/bundles/bundles.test.ts', test: 'is hidden while its erasure waits' },
  },
  {
    name: 'cached-list-misses-an-append',
    mistake: 'a cached list of the pages with a tag is used after an append with that tag',
    find: ' || this.#lists.epoch(slot) < termEnd',
    replace: '',
    caughtBy: ON_ONE_NODE,
  },
  {
    name: 'condition-skips-a-match',
    mistake: 'a condition is spared the search also below the last match that a load has found',
    find: ' && from >= gap.from ? ',
    replace: ' ? ',
    caughtBy: ON_ONE_NODE,
  },
  {
    name: 'gap-beyond-the-load',
    mistake: 'a backwards load from a position vouches for the newer events too',
    find: '[0, Math.min(appliedEnd, from + 1), found[0]]',
    replace: '[0, appliedEnd, found[0]]',
    caughtBy: ON_ONE_NODE,
  },
  {
    name: 'stale-head-in-memory',
    mistake: 'a node over a CQL database keeps the heads that loads have read, but does not update them',
    find: 'this.#heads.take(new Map(ofStreams.map((item) => [item.streamId, headAfter(item)])));',
    replace: '',
    caughtBy: ON_A_FOLLOWER,
  },
  {
    name: 'load-skips-read-index',
    mistake: 'a linearizable load waits like a local one',
    find: 'return this.#waits[consistency.kind].wait(signal);',
    replace: 'return this.#waits.local.wait(signal);',
    caughtBy: ON_A_FOLLOWER,
  },
];
