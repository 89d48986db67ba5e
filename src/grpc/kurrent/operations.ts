/**
 * The methods of the Operations service that have a meaning here.
 */
import { randomUUID } from 'node:crypto';
import { isStoreError } from '../../domain/errors.ts';
import type { GroupsOf } from '../access/groups-for-calls.ts';
import type { ClusterAdmin } from '../../storage/ports/cluster-admin.ts';
import { OperationsService, SetNodePriorityReq, StartedScavenge } from '../../wire/gen/bigint/kurrent/v1/operations.ts';
import { decodeRequest } from '../../wire/request-reader.ts';
import { unary } from '../calls/unary-call.ts';
import type { CallFactory } from '../calls/unary-call.ts';
import type { Forwarder } from '../calls/forwarder.ts';
import { restartMethod } from './consumer-groups/group-methods.ts';

const withoutFields = { read: () => null, encode: () => new Uint8Array(0) };

/** Creates the calls of each method. `cluster` null: this server belongs to none. */
export function operationMethods(
  cluster: ClusterAdmin | null,
  forwarder: Forwarder | null,
  groupsOf: GroupsOf | null,
): Record<keyof typeof OperationsService, CallFactory> {
  return {
    startScavenge: scavengeMethod(cluster, forwarder),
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
    restartPersistentSubscriptions: restartMethod(
      groupsOf,
      OperationsService.restartPersistentSubscriptions.path,
      forwarder,
    ),
  };
}

/** Each member reclaims its own disk. Over a CQL database, the leader does it for all. */
function scavengeMethod(cluster: ClusterAdmin | null, forwarder: Forwarder | null): CallFactory {
  const { path } = OperationsService.startScavenge;
  const local = (): Promise<Uint8Array> =>
    new Promise((resolve) => {
      cluster?.reclaim();
      resolve(StartedScavenge.encode({ id: randomUUID() }).finish());
    });
  return unary({
    read: (message) => message,
    run: (message, signal, facts) =>
      local().catch((error: unknown) => {
        if (forwarder === null || !isStoreError(error) || !error.is('NOT_LEADER')) throw error;
        return forwarder.forward({ path, message, facts, repeatable: true, local }, signal);
      }),
    encode: (message) => message,
  });
}
