/**
 * The methods of the Operations service that have a meaning here.
 */
import type { ClusterAdmin } from '../../ports/cluster-admin.ts';
import { SetNodePriorityReq } from '../../wire/gen/bigint/kurrent/v1/operations.ts';
import { decodeRequest } from '../../wire/request-reader.ts';
import { unary } from '../calls/unary-call.ts';
import type { CallFactory } from '../calls/unary-call.ts';
import type { OperationsService } from '../../wire/gen/bigint/kurrent/v1/operations.ts';

const withoutFields = { read: () => null, encode: () => new Uint8Array(0) };

/** Creates the calls of each method. `cluster` null: this server belongs to none. */
export function operationMethods(cluster: ClusterAdmin | null): Record<keyof typeof OperationsService, CallFactory> {
  return {
    resignNode: unary({
      ...withoutFields,
      run: async (_, signal) => {
        // A follower has nothing to give up, and a single voter would be elected again.
        if (cluster?.leader().self !== true || !cluster.status().members.some(({ role }) => role === 'voter')) return;
        await cluster.transferLeadership(null, signal);
      },
    }),
    setNodePriority: unary({
      ...withoutFields,
      read: (message) => decodeRequest(SetNodePriorityReq, message).priority,
      target: String,
      run: (priority) => {
        cluster?.setPriority(priority);
        return Promise.resolve(null);
      },
    }),
    // Consumer groups start and stop automatically.
    restartPersistentSubscriptions: unary({ ...withoutFields, run: () => Promise.resolve(null) }),
  };
}
