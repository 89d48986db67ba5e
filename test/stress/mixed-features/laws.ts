/**
 * The five laws, and the exceptions that the manual makes from them. A check may let something pass
 * only by naming one of these rules, and a test finds each rule's words in the manual.
 */

export type Law =
  | 'forgotten is gone'
  | 'forbidden is unseen'
  | 'continued equals fresh'
  | 'twice equals once'
  | 'everything ends';

/** A broken law. */
export interface Violation {
  readonly law: Law;
  /** Where it is broken, such as `snapshot`. Shrinking keeps the law and the place. */
  readonly place: string;
  readonly detail: string;
  /** The number of the step at which it has shown. */
  readonly step: number;
}

export function kindOf({ law, place }: Violation): string {
  return `${law}: ${place}`;
}

/** For each rule, its page below `docs`, and its words there. */
export const RULES = {
  'an erasure names each copy': ['applications/deleting.md', 'Erase both revisions'],
  'an undo says which projections to reset': ['operating/restore.md', 'It names the streams, limits, projections'],
  'a tombstone is not undone': ['operating/restore.md', 'A tombstoned name can never be used again'],
  'a restore does not undo expiry': ['operating/restore.md', 'exceeded their maximum age in the meantime stay hidden'],
  'a projection keeps what removed events gave it': [
    'applications/server-projections.md',
    'the partition stays as it is',
  ],
  'a restored projection may need a reset': [
    'applications/server-projections.md',
    'a projection may be blocked until you reset it',
  ],
  'a read model is rebuilt after a restore': ['applications/read-models.md', 'reject with a `StoreChangedError`'],
  'a restored webhook waits': ['applications/consumer-groups/webhooks.md', 'A restored or forked store does not push'],
  'hidden events are skipped for good': ['operating/security.md', 'It skips the other events, until you seek back'],
  'a deleted stream forgets its ids': ['operating/copying.md', 'So are the events of a stream that was deleted'],
  'an export does not resume in another history': ['operating/copying.md', 'or if a restore has lost exported events'],
} as const;

export type Rule = keyof typeof RULES;
