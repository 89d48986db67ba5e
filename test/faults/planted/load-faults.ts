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
    find: 'for (const { streamId } of erased) this.#drop(streamId);',
    replace: '',
    caughtBy: ON_ONE_NODE,
  },
  {
    name: 'cached-during-erasure',
    mistake: 'a load caches records whose erasure is pending',
    find: ' && erased.of(streamId) === null;',
    replace: ';',
    caughtBy: ON_ONE_NODE,
  },
  {
    name: 'stale-head-in-memory',
    mistake: 'a node over a CQL database keeps the heads that loads have read, but does not update them',
    find: 'this.#heads.take(new Map(appends.map((append) => [append.streamId, headAfter(append)])));',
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
