/**
 * Faults in the maintenance of an archive, in archiving, and in how reclaiming and erasures wait
 * for it.
 */
import type { PlantedFault } from '../fault.ts';

export const ARCHIVE_FAULTS: readonly PlantedFault[] = [
  {
    name: 'reclaimed-before-archived',
    mistake: 'a pass of reclaiming goes on beyond the end of the archive',
    find: 'this.#isDiskFull ? Infinity : archived',
    replace: 'this.#isDiskFull || archived > 0 ? Infinity : 0',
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
    find: 'return this.#isDiskFull ? Infinity : archived;',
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
  {
    name: 'archive-file-removed-first',
    mistake: 'a file of the archive is removed before its replacement is written',
    find: 'if (after.every((item, i) => item === before[i])) return;',
    replace: 'if (after.every((item, i) => item === before[i])) return; await archive.remove(file);',
    caughtBy: { scenario: 'an interrupted rewrite loses nothing' },
  },
  {
    name: 'pruned-moment-offered',
    mistake: 'a pruned file gives up only its own moments, not all up to the deletion',
    find: 'const consistentFrom = gapAt(file, position)?.to ?? position',
    replace: 'const consistentFrom = gapAt(file, position)?.to ?? file.to',
    caughtBy: { scenario: 'pruned moments are refused' },
  },
  {
    name: 'trial-erases-in-original',
    mistake: 'any lineage may erase in one that was retired in favour of another',
    find: '|| !(await relative.io.lines(mark)).has(folderOf(manifest.lineage))',
    replace: '',
    caughtBy: { scenario: 'a trial copy spares other archives' },
  },
];
