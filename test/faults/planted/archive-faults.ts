/**
 * Faults in continuous archiving, and in how reclaiming and erasures wait for it.
 */
import type { PlantedFault } from '../fault.ts';

export const ARCHIVE_FAULTS: readonly PlantedFault[] = [
  {
    name: 'reclaimed-before-archived',
    mistake: 'a pass of reclaiming goes on beyond the end of the archive',
    find: 'pass.step(this.#limit(archived))',
    replace: 'pass.step()',
    caughtBy: { scenario: 'reclaiming waits for the archive' },
  },
  {
    name: 'archive-created-in-mount-point',
    mistake: 'the leader begins a second archive while the directory of the first is away',
    find: 'parts.open(archived === 0, signal)',
    replace: 'parts.open(true, signal)',
    caughtBy: { scenario: 'reclaiming waits for the archive' },
  },
  {
    name: 'full-disk-waits-for-archive',
    mistake: 'a full disk stays full while the target is away',
    find: 'return this.#parts.isDiskFull?.() === true ? Infinity : archived;',
    replace: 'return archived;',
    caughtBy: { scenario: 'lost moments are told' },
  },
  {
    name: 'reclaimed-records-look-whole',
    mistake: 'moments that were lost after the archive had caught up are not reported',
    find: '(before.restorable !== null && to > before.archived) ||',
    replace: '',
    caughtBy: { scenario: 'lost moments are told' },
  },
  {
    name: 'switched-off-for-all',
    mistake: 'a member with a target stops waiting because a leader has none',
    find: 'if (ownTarget !== null) return checkpoint?.target',
    replace: 'if (ownTarget !== null && checkpoint?.isOn !== false) return checkpoint?.target',
    caughtBy: { scenario: 'a leader without a target loses nothing' },
  },
  {
    name: 'erasure-done-when-archived',
    mistake: 'an erasure counts as done in the archive as soon as its event is there',
    find: 'const next = erasedBelow < archived ? erasedBelow :',
    replace: 'const next = erasedBelow < 0 ? erasedBelow :',
    caughtBy: { scenario: 'an erasure reaches the archive' },
  },
  {
    name: 'longer-archive-accepted',
    mistake: 'a store that was set back takes the archive of its lost future for its own',
    find: 'await this.#assertNotAhead();',
    replace: '',
    caughtBy: { scenario: 'a rollback is noticed' },
  },
];
