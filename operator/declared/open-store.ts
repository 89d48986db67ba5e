/**
 * Connects to a cluster as its administrator and as its users, through a member that is ready.
 */
import type { Credentials } from '../../src/client/client-options.ts';
import { GraveyarClient } from '../../src/client/graveyar-client.ts';
import type { GraveyarCluster } from '../api/graveyar-cluster.ts';
import type { CallLimits, KubernetesApi } from '../kubernetes/kubernetes-api.ts';
import type { Pod } from '../observe/kinds.ts';
import type { MemberTls } from '../observe/members/member-tls.ts';
import { targetOf } from '../observe/members/query-members.ts';
import type { PodAddress } from '../observe/members/query-members.ts';
import { readSecret, textIn } from '../observe/read-secret.ts';
import { LABEL, LEADER_ROLE } from '../resources/names.ts';
import { isSecured, secretNames } from '../resources/security.ts';

/** How to reach members. */
export interface StoreAccess {
  readonly api: KubernetesApi;
  readonly addressOf: PodAddress;
  /** The deadline of a call with its retries. */
  readonly changeMillis: number;
}

/** Returns the pods that serve clients, the leader's first. */
export function readyPods(pods: readonly Pod[]): readonly Pod[] {
  const rank = ({ metadata }: Pod): number => Number(metadata?.labels?.[LABEL.role] !== LEADER_ROLE);
  return pods
    .filter(({ metadata }) => metadata?.deletionTimestamp === undefined)
    .filter(({ status }) => status?.conditions?.some((one) => one.type === 'Ready' && one.status === 'True'))
    .sort((a, b) => rank(a) - rank(b));
}

/** The clients of one member. The caller must close each of them. */
export interface OpenStore {
  readonly admin: GraveyarClient;
  /** Returns a new client. A store without users needs no token. */
  readonly connect: (token: string | null) => GraveyarClient;
}

/** Rejects if no member or no password is available. */
export async function openStore(
  { api, addressOf, changeMillis }: StoreAccess,
  cluster: GraveyarCluster,
  pods: readonly Pod[],
  tls: MemberTls | null,
  limits: CallLimits,
): Promise<OpenStore> {
  const [target] = readyPods(pods).flatMap((pod) => targetOf(cluster, pod, tls, addressOf) ?? []);
  if (target === undefined) throw new Error('no member is ready');
  const open = (credentials: Credentials | null): GraveyarClient =>
    new GraveyarClient(target.address, {
      ...(tls !== null && { tls: { ...tls.tls, serverName: target.serverName } }),
      ...(credentials !== null && { credentials }),
      deadlineMillis: changeMillis,
      // The name in the certificate is that of this member. It forwards calls to the leader.
      discover: false,
      useProxy: false,
    });
  const connect: OpenStore['connect'] = (token) => open(token === null ? null : { token });
  if (tls === null || !isSecured(cluster)) return { admin: open(null), connect };
  const { name, namespace } = cluster.metadata;
  const secret = await readSecret(api, { namespace, name: secretNames(name).admin }, limits);
  return { admin: open({ username: 'admin', password: textIn(secret, 'password') }), connect };
}
