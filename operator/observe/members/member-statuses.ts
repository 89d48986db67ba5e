/**
 * Queries the status of all members of a cluster. If a Secret is unreadable, the members of that
 * cluster are not queried; everything else of the cluster is observed as usual.
 */
import type { GraveyarCluster } from '../../api/graveyar-cluster.ts';
import type { CallLimits } from '../../kubernetes/kubernetes-api.ts';
import type { Answer } from '../../plan/observed.ts';
import { queryMembers, targetOf, usesTls } from './query-members.ts';
import type { PodAddress } from './query-members.ts';
import type { ClusterObjects } from '../cluster-objects.ts';
import type { MemberPool, MemberTarget } from './member-pool.ts';
import { serverPods } from '../observe-cql.ts';
import { SecretUnreadable } from '../read-secret.ts';
import { secretNames } from '../../resources/security.ts';
import type { MemberTls, MemberTlsSource } from './member-tls.ts';
import { memberOf, memberPods, ownStatefulSets } from './member-objects.ts';

/** How to reach members. */
export interface MemberAccess {
  readonly pool: MemberPool;
  readonly tls: MemberTlsSource;
  readonly addressOf: PodAddress;
  /** The deadline of a status query. */
  readonly statusMillis: number;
}

/**
 * The results of the queries. Both maps have an entry for each StatefulSet and pod, by member name.
 */
export interface MemberStatuses {
  /** A member that cannot be queried now has null. */
  readonly targets: ReadonlyMap<string, MemberTarget | null>;
  readonly answers: ReadonlyMap<string, Answer>;
  /** Why a Secret keeps the operator from querying the members, or null if no Secret does. */
  readonly secretError: string | null;
}

/** Rejects only with the signal's reason. */
export async function fetchMemberStatuses(
  { pool, tls, addressOf, statusMillis }: MemberAccess,
  clusterKey: string,
  cluster: GraveyarCluster,
  { statefulSets, pods }: ClusterObjects,
  { signal }: CallLimits,
): Promise<MemberStatuses> {
  const targets = new Map<string, MemberTarget | null>(
    ownStatefulSets(cluster, statefulSets).map((set) => [memberOf(set), null]),
  );
  const own =
    cluster.spec.storage.cql === undefined
      ? memberPods(pods).map((pod) => [memberOf(pod), pod] as const)
      : serverPods(pods);
  for (const [name] of own) targets.set(name, null);
  // Members that were started before TLS was turned on do not need the Secrets.
  const read = !own.some(([, pod]) => usesTls(pod)) ? null : await readTls(tls, cluster, { signal });
  if (read instanceof SecretUnreadable) {
    pool.retain(clusterKey, new Set());
    const answer = { kind: 'unreachable', reason: read.message } as const;
    const answers = new Map(targets.keys().map((member) => [member, answer] as const));
    return { targets, answers, secretError: read.message };
  }
  for (const [name, pod] of own) targets.set(name, targetOf(cluster, pod, read, addressOf));
  pool.retain(clusterKey, new Set([...targets.values()].flatMap((target) => target?.podUid ?? [])));
  const refusals: string[] = [];
  const limits = { signal, deadlineMillis: statusMillis };
  const answers = await queryMembers(pool, clusterKey, targets, limits, (reason) => refusals.push(reason));
  const [refusal] = refusals;
  if (refusal === undefined) return { targets, answers, secretError: null };
  tls.invalidate(cluster);
  const { name, namespace } = cluster.metadata;
  const secretError = `members refuse the token in Secret ${namespace}/${secretNames(name).operator}: ${refusal}. If it was just replaced, they accept it within two minutes`;
  return { targets, answers, secretError };
}

async function readTls(
  source: MemberTlsSource,
  cluster: GraveyarCluster,
  limits: CallLimits,
): Promise<MemberTls | SecretUnreadable | null> {
  try {
    return await source.of(cluster, limits);
  } catch (error) {
    if (error instanceof SecretUnreadable) return error;
    throw error;
  }
}
