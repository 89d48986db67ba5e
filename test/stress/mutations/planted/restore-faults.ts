/**
 * Faults in restores and extracts.
 */
import type { PlantedFault } from '../fault.ts';

const caughtBy = { scenario: 'a restore answers as the original did' } as const;

export const RESTORE_FAULTS: readonly PlantedFault[] = [
  {
    name: 'restore-cuts-a-transaction',
    mistake: 'a restore ends after any record, even inside a transaction',
    find: 'endOf(item) <= position && endsTransaction(item);',
    replace: 'endOf(item) <= position;',
    caughtBy,
  },
  {
    name: 'restored-erasure-covers-future',
    mistake: 'a later erasure is repeated for revisions that the restored stream does not have yet',
    find: '[[from, Math.min(to, last)]]',
    replace: '[[from, to]]',
    caughtBy,
  },
  {
    name: 'restore-revives-token',
    mistake: 'a token that was revoked after the moment works again',
    find: 'now.token(id) === null ||',
    replace: '',
    caughtBy,
  },
  {
    name: 'restore-revives-password',
    mistake: 'a password that was changed after the moment works again',
    find: 'user.password === null ? null : later.password;',
    replace: 'user.password;',
    caughtBy,
  },
  {
    name: 'restore-revives-grant',
    mistake: 'a grant stays whole although only a narrower one is left later',
    find: 'still.some((pattern) => covers(pattern, streams));',
    replace: 'still.length > 0;',
    caughtBy,
  },
  {
    name: 'extract-shows-removed-events',
    mistake: 'an extract has events that were already removed at its moment',
    find: 'all.filter(({ revision }) => revision >= from.revision);',
    replace: 'all;',
    caughtBy,
  },
];
