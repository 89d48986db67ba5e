/**
 * The state of one cluster as plain data: the complete input of the plan. `operator/observe` fills
 * it from lists of the API server and from the status of each member.
 *
 * Invariant: everything here can be observed again by a new process; the operator remembers
 * nothing. Kubernetes objects may be stale. A member's answer is current, but may describe an
 * outdated view of the cluster.
 *
 * A member's *name* (`<cluster>-<number>`) identifies its instance: StatefulSet, pod and volume.
 * Its *id* identifies the data on the volume: an empty volume in the same instance has another id.
 */
import type { BootstrapSource } from '../api/bootstrap.ts';
import type { ClusterStatus } from '../api/cluster-status.ts';
import type { SecurityMode } from '../api/security.ts';
import type { StandbySpec } from '../api/standby.ts';
import type { PodFlag } from '../resources/names.ts';
import type { ObservedInspection } from './fork/inspection.ts';
import type { SecretTask } from './secrets.ts';
import type { TlsStatus } from '../api/security.ts';
import type { Problem } from './action.ts';

/** What happens to volumes when the cluster is deleted. */
export type Retention = 'Retain' | 'Delete';

/** The desired state, and the last status that was written. */
export interface ObservedResource {
  /** `metadata.name`; members are `<name>-<number>`. */
  readonly name: string;
  readonly generation: number;
  /** Whether the GraveyarCluster has a `deletionTimestamp`. */
  readonly deleting: boolean;
  /** The annotation `graveyar.dev/paused` is "true". */
  readonly paused: boolean;
  /** The desired number of voters, from `spec.replicas`. */
  readonly replicas: number;
  /** `spec.storage.size` in bytes. */
  readonly storageBytes: number;
  /** `spec.storage.size` as written. */
  readonly storageSize: string;
  /** `status.volumeSize` in bytes, or null if no volume has been provisioned yet. */
  readonly reachedBytes: number | null;
  /** `spec.storage.sizeMax` and `status.grownSize` in bytes. 0 means that they are not set. */
  readonly bytesMax?: number;
  readonly grownBytes?: number;
  /** The memory limit of the spec as written, if a server needs more. */
  readonly lowMemoryLimit?: string | undefined;
  /** `spec.storage.whenDeleted`. */
  readonly whenDeleted: Retention;
  /** `spec.storage.whenQuarantined`. */
  readonly whenQuarantined: 'Replace' | 'Keep';
  /**
   * The source in `spec.bootstrap`. If it is not set, the cluster starts without the events of
   * another.
   */
  readonly bootstrap?: BootstrapSource;
  readonly hibernate?: boolean | undefined;
  /** `spec.standby`, and the host at which the primary reaches this standby. */
  readonly standby?: (StandbySpec & { readonly host: string }) | undefined;
  readonly standbyHost?: string | undefined;
  readonly peerDomain?: string | undefined;
  /** Whether `spec.backup` is set. */
  readonly archives: boolean;
  /**
   * Names of members whose volume claims are copied volumes. They are never used for members,
   * changed or deleted.
   */
  readonly copies: readonly string[];
  /** `spec.security.mode`. */
  readonly security: SecurityMode;
  /** Why the spec is invalid. If set, the other fields are those of the last valid one. */
  readonly specError?: string;
  /** `status` as it is in the API server; `{}` when there is none. */
  readonly status: ClusterStatus;
}

/** A StatefulSet that the cluster owns. */
export interface ObservedStatefulSet {
  /** Name of the member, which is also that of the StatefulSet. */
  readonly member: string;
  readonly uid: string;
  /** Whether the StatefulSet has a `deletionTimestamp`. */
  readonly deleting: boolean;
  /** The annotation `graveyar.dev/template-hash`, for the next pod. Null counts as outdated. */
  readonly templateHash: string | null;
  /** Size in its `volumeClaimTemplates`, in bytes. */
  readonly storageBytes: number;
  /**
   * Whether the retention policy deletes the volume with the StatefulSet. Only earlier operators
   * and manual edits set that policy.
   */
  readonly deletesVolume: boolean;
  /** The label `graveyar.dev/member-id`, or null if it is missing or not a number. */
  readonly memberId: number | null;
  /** `spec.replicas`, which is 1 unless somebody has scaled the StatefulSet. */
  readonly replicas: number;
  /** Somebody changed or removed a field of the operator in its spec. */
  readonly drifted: boolean;
  /**
   * Why the StatefulSet has created no pod, for messages only. Null means that the pod exists, or
   * may still be created.
   */
  readonly podError: string | null;
  /** Set while its template has the init containers of `spec.bootstrap`. */
  readonly forks?: true;
  /** Set if its claim template has another storage class than the spec. */
  readonly otherClass?: true;
}

/**
 * The state of a pod.
 * `unscheduled`: no node has been chosen.
 * `starting`: on a node, no container has run yet.
 * `running`: the container runs and is not ready.
 * `ready`: the pod is Ready.
 * `failing`: the container has ended and restarts, or cannot start (CrashLoopBackOff,
 * ImagePullBackOff, ErrImagePull, CreateContainerError, phase Failed).
 */
export type PodState = 'unscheduled' | 'starting' | 'running' | 'ready' | 'failing';

/** The pod of a member, `<member>-0`. */
export interface ObservedPod {
  readonly member: string;
  readonly uid: string;
  /** Whether the pod has a `deletionTimestamp`. */
  readonly deleting: boolean;
  readonly state: PodState;
  /** Why the container does not run, for messages. Null means that no error is known. */
  readonly error: string | null;
  /** Set if the pod is still `running` and not ready after the time that a start takes. */
  readonly overdue?: true;
  /**
   * Set if the pod is not ready, although the server's container was ready at the last report. Then
   * the node is unreachable, or another container is not ready.
   */
  readonly serverReady?: true;
  /** How long the condition Ready has had its status, if that is known. */
  readonly readinessMillis?: number;
  /** The kubelet's words on the containers or gates that keep a running pod from being ready. */
  readonly unreadyCause?: string;
  /** Set if its restore has ended with a disk error. */
  readonly diskFailed?: true;
  /** How the previous server container terminated. This is set only while a new one runs. */
  readonly lastTermination?: string;
  /** Set if its server has ended because the volume is a copy, or was rolled back. */
  readonly refusesVolume?: true;
  /** Set if the pod is stuck in Terminating. The text has the remedy. */
  readonly stuckTerminating?: string;
  /** The labels of `POD_FLAGS` that it has. */
  readonly flags?: readonly PodFlag[];
  /** Set if its restore has failed and has not succeeded since, so its server has never run. */
  readonly restoreFailed?: true;
  /** The pod's annotation `graveyar.dev/template-hash`. Null counts as outdated. */
  readonly templateHash: string | null;
  /**
   * Whether the pod's StatefulSet has a newer revision (`status.updateRevision`), for example after
   * `kubectl rollout restart`. False while the revision is unknown.
   */
  readonly oldRevision: boolean;
  /** Whether the pod has the label `graveyar.dev/role: leader`. */
  readonly leaderLabel: boolean;
  /** The label `graveyar.dev/member-id`, or null if it is missing or not a number. */
  readonly memberId: number | null;
}

/** The volume claim of a member, `data-<member>-0`. It can exist without a StatefulSet. */
export interface ObservedClaim {
  readonly member: string;
  readonly uid: string;
  /** Whether the claim has a `deletionTimestamp`. It remains until its pod is gone. */
  readonly deleting: boolean;
  /**
   * `status.phase`. `Lost`: its volume is gone. `Binding`: Pending, but its volume is already
   * chosen.
   */
  readonly phase: 'Pending' | 'Binding' | 'Bound' | 'Lost';
  /** `spec.resources.requests.storage`, in bytes. */
  readonly requestedBytes: number;
  /** `status.capacity.storage`, in bytes; 0 before it is bound. */
  readonly capacityBytes: number;
  /**
   * FileSystemResizePending for longer than an online resize takes: the file system grows only with
   * a new pod.
   */
  readonly resizeNeedsRestart: boolean;
  /** Why the volume does not grow, for messages only. */
  readonly resizeError: string | null;
  /**
   * `overdue`: the expansion takes too long. `failed`: the driver has given it up.
   * `awaits-pod`: the volume has grown, and its file system follows when a pod uses it.
   */
  readonly expansion?: 'overdue' | 'failed' | 'awaits-pod' | undefined;
  /** Whether the operator has made the current request, for a size that the spec allows. */
  readonly isOwnRequest?: boolean;
  /** If true, Kubernetes may delete the claim together with the StatefulSet. */
  readonly ownedByStatefulSet: boolean;
  /** If true, Kubernetes deletes the claim together with the GraveyarCluster. */
  readonly ownedByCluster: boolean;
  /**
   * Whether the claim is older than the GraveyarCluster. Such a claim was retained from an earlier
   * GraveyarCluster, and may hold the data of another cluster.
   */
  readonly kept: boolean;
  /**
   * Set if the claim is Pending, is not a copy, and a claim template with another storage class
   * made it.
   */
  readonly otherClass?: true;
  /**
   * Why the claim gets no volume, for the status only. It is not set if the claim has a volume, or
   * may still get one.
   */
  readonly pendingError?: { readonly message: string; readonly persistent: boolean };
}

/** A member of the configuration, as the answering member knows it. */
export interface ConfiguredMember {
  readonly id: number;
  readonly name: string;
  readonly peerAddress?: string;
  readonly role: 'leader' | 'voter' | 'learner';
  /** Whether the member leaves when the joint configuration ends. */
  readonly outgoing: boolean;
  /**
   * Whether the leader has heard from the member within an election timeout. Null means that the
   * answering member does not lead.
   */
  readonly active: boolean | null;
  /** The last log entry known to be on the member's disk, or null if that is unknown. */
  readonly matchIndex: number | null;
  /** The free space that the member reports, or null if that is unknown. */
  readonly disk: { readonly level: string; readonly freeBytes: number; readonly reserveBytes: number } | null;
  /** Why the member is stuck, as it has told the answering member. */
  readonly stuck?: string | null;
  /** Why the answering member's last new connection to the member failed, for messages only. */
  readonly connectionError?: string | undefined;
  readonly connectionErrorSubcode?: string | undefined;
  /**
   * Whether the member responds to the leader and has caught up. Null means that the answering
   * member does not lead.
   */
  readonly healthy: boolean | null;
}

/** Why a member must not serve its data. */
export interface Quarantine {
  /**
   * `set-back`, `diverged-log`, `diverged-state`, `damaged`, `unreadable`, or a kind that only
   * later servers know.
   */
  readonly kind: string;
  /** The kind and what was found, for messages only. */
  readonly text: string;
}

/** The continuous archive, as a member reports it. */
export interface ObservedArchive {
  readonly target: string;
  /** Why archiving fails, or null if it works. */
  readonly error: string | null;
  /** The age is 0 if all events are archived. */
  readonly oldestUnarchivedMillis: number;
  /** How far a new archive is while it catches up, for messages. */
  readonly catchingUp?: string;
  /** Null means that nothing can be restored yet. */
  readonly window: NonNullable<ClusterStatus['backup']> | null;
  /** The periods that cannot be restored, for messages only. */
  readonly lost: readonly string[];
}

/** What a member reports even before its first snapshot has told it its cluster. */
export interface CatchingUp {
  /** Its own disk. */
  readonly disk?: NonNullable<ConfiguredMember['disk']> & {
    readonly totalBytes?: number | undefined;
    readonly slowSyncMillis?: number | undefined;
  };
  /** Why the member is stuck. Members that make progress leave this out. */
  readonly stuck?: string;
  /** How far the snapshot is that the member receives, for messages. */
  readonly snapshot?: string;
}

/** `Cluster.Status` of a member that belongs, or belonged, to a cluster. */
export interface MemberAnswer extends CatchingUp {
  readonly kind: 'member';
  readonly clusterId: string;
  readonly memberId: number;
  readonly role: 'leader' | 'follower' | 'candidate' | 'learner' | 'removed';
  readonly term: number;
  /** Null means that the member knows no leader. */
  readonly leaderId: number | null;
  readonly lastIndex: number;
  readonly commitIndex: number;
  readonly appliedIndex: number;
  /** A configuration change is in progress. */
  readonly changing: boolean;
  /** Null means that the member may serve. */
  readonly quarantine: Quarantine | null;
  /** Why the member is not ready, for messages. */
  readonly notReady?: string;
  /** What is or lately was wrong with the member's clock, for messages only. */
  readonly clockProblem?: string | undefined;
  readonly members: readonly ConfiguredMember[];
  /** How far it is behind the leader. Only a learner reports that. */
  readonly lagSeconds?: number | undefined;
  /** This is not set if the member knows of no archive. */
  readonly archive?: ObservedArchive;
}

/** The answer of an instance to the last query. */
export type Answer =
  /** No valid answer in time. It says nothing about the content of the volume. */
  | { readonly kind: 'unreachable'; readonly reason: string }
  /** The member belongs to no cluster, and its volume holds only this id or a partial snapshot. */
  | ({ readonly kind: 'waiting'; readonly memberId: number } & CatchingUp)
  | MemberAnswer;

/** An action of the last plan that failed. Affects only messages and the order of steps. */
export interface ObservedFailure {
  readonly message: string;
  readonly subcode?: string | undefined;
  /** The kind of the action. */
  readonly action: string;
  /** Null means that the action was not about a single member. */
  readonly member: string | null;
}

/** An object of a member without its labels: neither its StatefulSet nor the Services find it. */
export interface ObservedUnlabelled {
  readonly object: 'pod' | 'claim';
  readonly member: string;
  readonly uid: string;
}

/** A claim that a StatefulSet made while somebody had scaled it to several replicas. */
export interface ObservedExtraClaim {
  readonly member: string;
  /** The full name of the claim, such as `data-foo-2-1`. */
  readonly claim: string;
  readonly uid: string;
}

/** A Secret that is missing or broken, and without which members serve. */
export interface UnusableSecret {
  readonly isOfBackup: boolean;
  /** Names the Secret, its field and the cause. */
  readonly message: string;
}

/** `spec.scheduling.leaderZone`, and where the members run. */
export interface ObservedZones {
  readonly preferred: string;
  /**
   * The zone of each member, by name. Null means that the member's node has no zone. The zone of a
   * missing member is unknown.
   */
  readonly ofMembers: ReadonlyMap<string, string | null>;
  /** Why a node cannot be read, or null if all were read. */
  readonly error: string | null;
}

/** Everything that is observed of a cluster. */
export interface Observed {
  /** Time of the observation, RFC 3339 with whole seconds (`2026-05-04T03:02:01Z`). */
  readonly now: string;
  /** A random UUID for a new cluster, another one in each observation. */
  readonly freshClusterId: string;
  readonly resource: ObservedResource;
  /** The template hash of the current spec, the same for all members. */
  readonly templateHash: string;
  /** Services, account, role and disruption budget match the spec. */
  readonly sharedObjectsCurrent: boolean;
  readonly statefulSets: readonly ObservedStatefulSet[];
  readonly pods: readonly ObservedPod[];
  readonly claims: readonly ObservedClaim[];
  readonly unlabelled: readonly ObservedUnlabelled[];
  /**
   * Names of other claims that may hold the data of this cluster, but that no member can use. Only
   * listed until the cluster is formed.
   */
  readonly strayClaims: readonly string[];
  /** This is not set if there are no inspections. */
  readonly inspections?: readonly ObservedInspection[];
  /** This is not set if the spec prefers no zone. */
  readonly zones?: ObservedZones | undefined;
  /** Why the API server would refuse the next step of growth, according to a dry run. */
  readonly growthRefusal?: string | null;
  readonly extraClaims: readonly ObservedExtraClaim[];
  /** The answer of each member, by name. A member without an entry counts as unreachable. */
  readonly answers: ReadonlyMap<string, Answer>;
  /** What must be written in the Secrets that the operator makes. */
  readonly secretTasks: readonly SecretTask[];
  /** No pod may start, because one of these Secrets is missing or must not be used. */
  readonly lacksSecrets: boolean;
  /** What the user must correct in a Secret, or null if nothing is wrong. */
  readonly secretProblem: Problem | null;
  /** This is not set if no Secret is unusable. */
  readonly unusableSecrets?: readonly UnusableSecret[];
  /**
   * Why a change of GraveyarUsers has not reached the store in time. It is null or absent if no
   * change is overdue.
   */
  readonly overdueRevocation?: string | null;
  /**
   * The next `status.tls`, and what is left to do for `spec.tls`. Null means that members use no
   * TLS.
   */
  readonly certificates: { readonly status: TlsStatus; readonly pending: string | null } | null;
  /** Whether the peer port has a new authority, and still trusts the previous one. */
  readonly hasNewAuthority?: boolean;
  /**
   * Why a Secret that is needed to query members cannot be read, or null if all are readable. After
   * such an error, unreachable members may well be healthy.
   */
  readonly secretError: string | null;
  /** The actions of the last plan that failed. */
  readonly lastFailures: readonly ObservedFailure[];
}
