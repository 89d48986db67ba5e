/**
 * Finds out how much of an extract's history a store has. The stream of lineages is only for
 * administrators, but every reader is told whether a position of another lineage is valid.
 */
import { StoreChangedError } from '../../../client/index.ts';
import type { GraveyarClient } from '../../../client/index.ts';
import { NOTICE_TYPE } from '../../../domain/removal/removal-notice.ts';
import type { StoreIdentity } from '../../../domain/store-identity.ts';
import type { RebuildFacts } from '../metadata-line.ts';

/** A store, and the position below which it has the events that the extract has seen. */
export interface SharedHistory {
  readonly store: StoreIdentity;
  readonly end: number;
}

/** Only filters on stream ids apply to notices, so the index finds them, and little else. */
export const NOTICES = {
  filter: { kind: 'query', query: { items: [{ types: [NOTICE_TYPE], tags: [] }] } },
  includeRemovals: true,
  // Otherwise a read without notices has no message, and so does not name its store.
  reportPosition: true,
} as const;

/** Rejects with a StoreChangedError if the store does not descend from that of the extract. */
export async function sharedHistory(client: GraveyarClient, facts: RebuildFacts): Promise<SharedHistory> {
  const origin = { clusterId: facts.clusterId, lineage: facts.lineage };
  const readFrom = async (from: number): Promise<SharedHistory> => {
    const read = client.readAll({ ...NOTICES, from, store: origin, limit: 1 });
    await read.toArray();
    return { store: read.store ?? origin, end: from };
  };
  const unlessForked = (error: unknown): null => {
    if (error instanceof StoreChangedError) return null;
    throw error;
  };
  const whole = await readFrom(facts.end).catch(unlessForked);
  if (whole !== null) return whole;
  let shared = await readFrom(1);
  for (let invalid = facts.end; invalid > shared.end + 1;) {
    const middle = Math.floor((shared.end + invalid) / 2);
    const found = await readFrom(middle).catch(unlessForked);
    if (found === null) invalid = middle;
    else shared = found;
  }
  return shared;
}
