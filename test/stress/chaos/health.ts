/**
 * Asks the members of a Raft cluster about their health, and watches that none ends or is
 * quarantined without a fault that excuses it.
 */
import { GraveyarClient } from '../../../src/client/index.ts';
import type { ClusterMember, ClusterState } from '../../../src/client/index.ts';
import { isUnknown } from '../../support/client/sdk-clients.ts';
import { eventually } from '../../support/eventually.ts';
import { pause } from '../../support/within.ts';
import type { Member } from './member.ts';
import type { StoreUnderTest } from './store-under-test.ts';

const HEALTH_MILLIS = 120_000;
const ANSWER_MILLIS = 1_000;
/** Waiting must leave the processor to members that start. */
const REST_MILLIS = 200;

/** What the member says of itself. Null: it does not answer. */
export async function statusOf({ clientAddress }: Member): Promise<ClusterState | null> {
  await pause(REST_MILLIS);
  using client = new GraveyarClient(clientAddress, { discover: false, deadlineMillis: ANSWER_MILLIS });
  return await client.cluster.status().catch(noAnswer);
}

/** Resolves when every member serves, votes and is healthy, and the cluster has no other member. */
export async function untilAllHealthy(store: StoreUnderTest): Promise<void> {
  await store.waitUntilAllServe(HEALTH_MILLIS);
  await untilLeaderSees('all members to be healthy', store.members, (all) => {
    return all.length === store.members.length && all.every(({ healthy, role }) => healthy && role !== 'learner');
  });
}

/** Resolves when the leader knows of the quarantine, and that the `healthy` members are so. */
export function untilKnownAsQuarantined(member: Member, healthy: readonly Member[]): Promise<void> {
  return untilLeaderSees(`the leader to know that ${member.name} is quarantined`, healthy, (all) => {
    const named = ({ memberName }: Member): ClusterMember | undefined => all.find(({ name }) => name === memberName);
    return named(member)?.quarantine != null && healthy.every((one) => named(one)?.healthy === true);
  });
}

/** Rejects as soon as a member has done what no fault excuses. Resolves when the signal aborts. */
export async function watchMembers(members: readonly Member[], signal: AbortSignal): Promise<void> {
  while (!signal.aborted) {
    const found = members.flatMap((member) => member.violations());
    if (found.length > 0) throw new Error(found.join('\n'));
    await pause(REST_MILLIS, signal);
  }
}

async function untilLeaderSees(
  what: string,
  asked: readonly Member[],
  holds: (members: readonly ClusterMember[]) => boolean,
): Promise<void> {
  const addresses = asked.map(({ clientAddress }) => clientAddress);
  using client = new GraveyarClient(addresses, { deadlineMillis: ANSWER_MILLIS });
  const isSeen = async (): Promise<boolean> => {
    await pause(REST_MILLIS);
    const members = await client.cluster.members().catch(noAnswer);
    return members !== null && holds(members);
  };
  await eventually(what, isSeen, HEALTH_MILLIS);
}

function noAnswer(error: unknown): null {
  if (isUnknown(error)) return null;
  throw error;
}
