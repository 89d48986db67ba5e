/**
 * Refuses appends that rely on a revision or a position which a restore has lost. The check is part
 * of the pipeline's loop, so that the appends of a session keep their order.
 */
import type { Store } from '../../storage/ports/store.ts';
import { foreignOrigins, readForks, refusalOfOrigin } from '../check-store-identity.ts';
import type { PendingAppend } from './pending-append.ts';

/**
 * Fails such appends of the group with STORE_CHANGED. The store must have caught up. Returns null
 * if no append names another store, because then there is nothing to wait for.
 */
export function refuseLostRevisions(group: readonly PendingAppend[], store: Store): Promise<unknown> | null {
  const { identity } = store;
  if (identity === null) return null;
  const foreign = group.filter(({ append }) => foreignOrigins(append, identity).length > 0);
  if (foreign.length === 0) return null;
  const forks = readForks(store);
  const check = async (pending: PendingAppend): Promise<void> => {
    for (const origin of foreignOrigins(pending.append, identity)) {
      const refusal = await refusalOfOrigin(store, identity, await forks, origin);
      if (refusal === null) continue;
      pending.fail(refusal);
      return;
    }
  };
  return Promise.all(foreign.map(check));
}
