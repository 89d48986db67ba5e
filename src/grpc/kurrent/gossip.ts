/**
 * Tells clients which members there are, and which one leads. They connect to the addresses given
 * here.
 */
import type { ClusterAdmin } from '../../storage/ports/cluster-admin.ts';
import { parseHostPort } from '../../runtime/net/host-port.ts';
import type { Clock } from '../../lib/clock.ts';
import { ClusterInfo, MemberInfo_VNodeState } from '../../wire/gen/bigint/kurrent/v1/gossip.ts';
import type { MemberInfo } from '../../wire/gen/bigint/kurrent/v1/gossip.ts';
import { ticks } from './values/ticks.ts';
import { writeUuid } from '../../wire/kurrent/uuid.ts';

/** Used when the client has left the port out, as HTTP allows. */
const HTTPS_PORT = 443;
/** Pads a member's id to a UUID. Older SDKs for Node crash without its version and variant. */
const ID_PADDING = '00000000000040008000000000000000';

/**
 * The ClusterInfo message. `called`: the address that the client has used. A server without other
 * members returns it, because that address is known to reach it.
 */
export function clusterInfo(admin: ClusterAdmin | null, called: string, clock: Clock): Uint8Array {
  const status = admin?.status();
  const others = status?.members ?? [];
  const members =
    status === undefined || others.length < 2
      ? [member(status?.memberId ?? 1, called, true, clock)]
      : others.map(({ id, role, clientAddress, active, stuck = null }) => ({
          ...member(id, clientAddress, id === status.leaderId, clock),
          ...(role === 'learner' && { state: MemberInfo_VNodeState.ReadOnlyReplica }),
          isAlive: active !== false && stuck === null,
        }));
  return ClusterInfo.encode({ members }).finish();
}

/**
 * Clients reject most of the other states. Only the leader knows whether a member is alive; a
 * client that cannot reach one tries the next.
 */
function member(id: number, address: string, leads: boolean, clock: Clock): MemberInfo {
  const { host, port } = parseHostPort(address, HTTPS_PORT) ?? { host: address, port: HTTPS_PORT };
  const hex = id.toString(16).padStart(ID_PADDING.length, ID_PADDING);
  return {
    instanceId: writeUuid(hex),
    timeStamp: BigInt(ticks(clock.nowMicros())),
    state: leads ? MemberInfo_VNodeState.Leader : MemberInfo_VNodeState.Follower,
    isAlive: true,
    httpEndPoint: { address: host, port },
  };
}
