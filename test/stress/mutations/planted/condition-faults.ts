/**
 * Faults in how conditions meet deletions, erasures and changes of metadata.
 */
import type { PlantedFault } from '../fault.ts';

const FILE = 'unit/pipeline/append/conditions/removals.test.ts';

export const CONDITION_FAULTS: readonly PlantedFault[] = [
  {
    name: 'match-outlives-its-removal',
    mistake: 'a match counts although an append in flight has removed it',
    find: '} else if (end < condition.postponed.position) {',
    replace: '} else if (false) {',
    caughtBy: { file: FILE, test: 'right at one moment' },
  },
  {
    name: 'recent-match-outlives-its-removal',
    mistake: 'a match in memory is trusted while the first removal of the store is in flight',
    find: 'this.#removals === 0 && !this.#inFlight.removesEvents;',
    replace: 'this.#removals === 0;',
    caughtBy: { file: FILE, test: 'deletion is in flight' },
  },
  {
    name: 'later-match-counts-earlier',
    mistake: 'a match counts at a decision that preceded it',
    find: ' && match.position < postponed.position;',
    replace: ';',
    caughtBy: { file: FILE, test: 'came and went' },
  },
  {
    name: 'match-outlives-its-leader',
    mistake: 'a match counts that a deposed leader has found',
    find: 'postponed.state === state && ',
    replace: '',
    caughtBy: { file: FILE, test: 'another leader' },
  },
  {
    name: 'search-before-longer-age',
    mistake: 'a search does not wait for a change that raises a maximum age',
    find: 'condition.searchEnd = Math.max(condition.searchEnd, this.#inFlight.prolongedEnd);',
    replace: '',
    caughtBy: { file: FILE, test: 'longer maximum age' },
  },
  {
    name: 'expected-version-ignored',
    mistake: 'an expected revision only asks that the stream exists',
    find: 'if (versionHolds(expected, lastRevision, exists)) return null;',
    replace:
      "if (versionHolds(expected, lastRevision, exists) || (exists && expected.kind === 'revision')) return null;",
    caughtBy: { file: 'acceptance/cli/verify/verify.test.ts', test: 'tells a long pause from a loss' },
  },
];
