/**
 * Assembles what a server offers for backups.
 */
import type { Clock } from '../lib/clock.ts';
import type { Contact } from '../pipeline/contact.ts';
import { createRecordReads } from '../pipeline/read/read-records.ts';
import type { Backups } from '../ports/backups.ts';
import type { ReplicatedNode } from '../ports/replicated-node.ts';
import { meterReads } from '../storage/metered-store.ts';
import type { MemoryAccounts } from './resources/memory-accounts.ts';

/** How long a backup waits until this member has caught up. */
const CATCH_UP_MILLIS = 10_000;

/** The parts of a server that backups need. */
export interface BackupParts {
  readonly node: ReplicatedNode;
  readonly contact: Contact;
  readonly accounts: MemoryAccounts;
  readonly clock: Clock;
}

/** Reads of records share the memory of all responses. */
export function openBackups({ node, contact, accounts, clock }: BackupParts): Backups {
  const store = meterReads(node.store, accounts.responses, clock);
  return {
    records: createRecordReads({ store, clock, contact, waitMillis: CATCH_UP_MILLIS }),
    archive: () => null,
    erasure: () => Promise.resolve(null),
  };
}
