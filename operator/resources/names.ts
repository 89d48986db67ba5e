/**
 * Names, labels and ports of all objects of a cluster. Users and charts rely on them, so changing
 * one is a breaking change.
 *
 * Invariant: names of two clusters in a namespace never collide, and no name exceeds the limit of
 * its kind. `CLUSTER_NAME_MAX` guarantees the latter.
 */

/** Ports of a member's container, by name. */
export const PORTS = { grpc: 4000, metrics: 4001, peers: 4002 } as const;

export const LABEL = {
  /** Name of the GraveyarCluster. */
  cluster: 'graveyar.dev/cluster',
  /** Name of the member, in Kubernetes and in the cluster. */
  member: 'graveyar.dev/member',
  /**
   * Id of the member, on its StatefulSet and pod. Never part of the pod template, where it would
   * cause a restart.
   */
  memberId: 'graveyar.dev/member-id',
  /** `leader` on the pod of the leader only. Members set it themselves. */
  role: 'graveyar.dev/role',
  /** The role of a Service: `rw`, `r` or `peers`. */
  service: 'graveyar.dev/service',
  /** On an unhealthy pod that the disruption budget does not protect. */
  evictable: 'graveyar.dev/evictable',
  /** On a pod whose member shall raise its priority for leadership. */
  preferredLeader: 'graveyar.dev/preferred-leader',
} as const;

/** The labels that the operator sets to "true" on running pods, and removes again. */
export const POD_FLAGS = ['evictable', 'preferredLeader'] as const;
export type PodFlag = (typeof POD_FLAGS)[number];

/** The zone of a node. Kubernetes 1.35 and later copy this label to the node's pods. */
export const ZONE_LABEL = 'topology.kubernetes.io/zone';

/** Value of {@link LABEL.role}. */
export const LEADER_ROLE = 'leader';

/** The hash of the applied template, on a StatefulSet and in its pod template. */
export const TEMPLATE_HASH_ANNOTATION = 'graveyar.dev/template-hash';

/** The hash of an applied shared object. It reveals fields that are no longer wanted. */
export const OBJECT_HASH_ANNOTATION = 'graveyar.dev/object-hash';

/** The field manager of the operator in `metadata.managedFields`. */
export const FIELD_MANAGER = 'graveyar-db-operator';

/** Members are numbered from 1. The lowest free number is used first. */
export const MEMBER_NUMBER_MAX = 9;

/** Name of the member's container. */
export const CONTAINER = 'graveyar';

/** Names of the init containers that create a cluster from copied volumes or from an archive. */
export const INIT_CONTAINER = { fork: 'fork', restore: 'restore' } as const;

/** Name of the claim template and of the volume in the pod. */
export const DATA_VOLUME = 'data';

/** Returns the name of a member and of its StatefulSet, such as `foo-2`. */
export function memberName(cluster: string, number: number): string {
  return `${cluster}-${number}`;
}

/** The number of a standby. No voter has it, so the names at both sites never collide. */
export const STANDBY_NUMBER = 0;

/** Returns the name of a standby's only member, such as `foo-0`. */
export function standbyName(cluster: string): string {
  return memberName(cluster, STANDBY_NUMBER);
}

/** Names of all members that a cluster can have. */
export function memberNames(cluster: string): string[] {
  return Array.from({ length: MEMBER_NUMBER_MAX }, (_, index) => memberName(cluster, index + 1));
}

/** Returns the number in a member's name, or null if the name does not fit this cluster. */
export function memberNumber(cluster: string, member: string): number | null {
  const digits = member.startsWith(`${cluster}-`) ? member.slice(cluster.length + 1) : '';
  return /^[1-9]$/.test(digits) && Number(digits) <= MEMBER_NUMBER_MAX ? Number(digits) : null;
}

/** Returns the name of a member's pod, such as `foo-2-0`. */
export function podName(member: string): string {
  return `${member}-0`;
}

/** Returns the name of a member's volume claim, such as `data-foo-2-0`. */
export function claimName(member: string): string {
  return `${DATA_VOLUME}-${podName(member)}`;
}

/** The Service of the leader. */
export function readWriteServiceName(cluster: string): string {
  return `${cluster}-rw`;
}

/** The Service of all ready members. */
export function readServiceName(cluster: string): string {
  return `${cluster}-r`;
}

/** The headless Service that gives each member a DNS name. */
export function peersServiceName(cluster: string): string {
  return `${cluster}-peers`;
}

/**
 * Name of ServiceAccount, Role and RoleBinding. It differs from the cluster's name, so that a
 * cluster called `default` does not take over the namespace's default account.
 */
export function accountName(cluster: string): string {
  return `${cluster}-members`;
}

/** The DNS name of the headless Service, under which each pod has its own. */
export function peersDomain(cluster: string, namespace: string): string {
  return `${peersServiceName(cluster)}.${namespace}.svc`;
}

/** The DNS name of a member within the Kubernetes cluster. */
export function memberHost(cluster: string, namespace: string, member: string): string {
  return `${podName(member)}.${peersDomain(cluster, namespace)}`;
}

interface Site {
  readonly metadata: { readonly name: string; readonly namespace: string };
  readonly spec: { readonly peerDomain?: string };
}

/** The DNS name of a member for other members, which may be at another site. */
export function peerHost({ metadata: { name, namespace }, spec }: Site, member: string): string {
  return `${podName(member)}.${spec.peerDomain ?? peersDomain(name, namespace)}`;
}

/** `host:port` for other members. */
export function peerAddress(cluster: Site, member: string): string {
  return `${peerHost(cluster, member)}:${PORTS.peers}`;
}

/** `host:port` for clients and the operator. */
export function clientAddress(cluster: string, namespace: string, member: string): string {
  return `${memberHost(cluster, namespace, member)}:${PORTS.grpc}`;
}

const APPLICATION = 'graveyar-db';

/** The selector of all pods of a cluster. */
export function clusterSelector(cluster: string): Record<string, string> {
  return { 'app.kubernetes.io/name': APPLICATION, [LABEL.cluster]: cluster };
}

/** Returns the selector of a cluster's pods as a string, for `status.selector` and lists. */
export function clusterSelectorText(cluster: string): string {
  return selectorText(clusterSelector(cluster));
}

/** The selector of one member's pod. */
export function memberSelector(cluster: string, member: string): Record<string, string> {
  return { ...clusterSelector(cluster), [LABEL.member]: member };
}

/** Labels of every object of a cluster. */
export function clusterLabels(cluster: string): Record<string, string> {
  return { ...clusterSelector(cluster), ...recommendedLabels(cluster) };
}

/**
 * Returns the labels that Kubernetes recommends. They do not make an object a part of the cluster.
 */
export function recommendedLabels(cluster: string): Record<string, string> {
  return {
    'app.kubernetes.io/name': APPLICATION,
    'app.kubernetes.io/instance': cluster,
    'app.kubernetes.io/managed-by': FIELD_MANAGER,
  };
}

/** A label selector as a query parameter: `a=b,c=d`. */
function selectorText(labels: Readonly<Record<string, string>>): string {
  return Object.entries(labels)
    .map(([key, value]) => `${key}=${value}`)
    .join(',');
}
