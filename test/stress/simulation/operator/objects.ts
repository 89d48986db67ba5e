// The state of a simulated cluster: the objects of Kubernetes, and the data on volumes.
// `controllers.ts` and `store.ts` change it.
import type { ClusterStatus } from '../../../../operator/api/cluster-status.ts';
import type { ObservedResource, PodState, Retention } from '../../../../operator/plan/observed.ts';
import type { PodFlag } from '../../../../operator/resources/names.ts';
import { SeededRandom } from '../../../support/seeded-random.ts';
import type { Store } from './store.ts';

/** The member of a standby, at either site. */
export const STANDBY = 'foo-0';

export interface WorldResource {
  readonly name: string;
  generation: number;
  resourceVersion: number;
  paused: boolean;
  hibernate?: boolean;
  standby?: ObservedResource['standby'];
  standbyHost?: string | undefined;
  replicas: number;
  templateHash: string;
  storageBytes: number;
  bytesMax?: number;
  whenDeleted: Retention;
  readonly whenQuarantined: 'Replace';
  leaderZone?: string | undefined;
  status: ClusterStatus;
}

export interface WorldStatefulSet {
  readonly member: string;
  readonly uid: string;
  templateHash: string;
  storageBytes: number;
  /** Its retention policy deletes the volume with it. */
  deletesVolume: boolean;
  memberId: number | null;
  replicas: number;
  /** A manual edit of its template; null: none. */
  edit: string | null;
  /** How often `kubectl rollout restart` was called. */
  restarts: number;
  /** Its pods fork the volume of the standby before they start. */
  forks?: true;
}

/** The revision of its next pod: the template with its restarts and manual edit. */
export function revisionOf({ templateHash, edit, restarts }: WorldStatefulSet): string {
  return `${templateHash}/${restarts}${edit === null ? '' : `/${edit}`}`;
}

/** Members with even and odd numbers run in two zones. */
export function zoneOf(member: string): string {
  return `zone-${Number(member.at(-1)) % 2}`;
}

/** What a running member knows of the cluster, possibly outdated. */
export interface Process {
  term: number;
  leaderId: number | null;
  configurationIndex: number;
}

export interface WorldPod {
  readonly member: string;
  readonly uid: string;
  /** Ticks until it is gone; null: it is not being deleted. */
  leavingIn: number | null;
  state: PodState;
  readonly templateHash: string;
  readonly revision: string;
  readonly forks: boolean;
  /** A user has removed its labels. */
  unlabelled: boolean;
  leaderLabel: boolean;
  flags: readonly PodFlag[];
  /** Its process cannot end, so the pod stays when it is deleted. */
  hangs: boolean;
  memberId: number | null;
  /** Null: no process runs. */
  process: Process | null;
  /** Ticks during which its node is unreachable. */
  frozenFor: number;
}

/** The data on a volume. `id` 0: no process has started on it. */
export interface Volume {
  id: number;
  clusterId: string | null;
  /** Last index of the cluster's log that the volume holds. */
  match: number;
  removed: boolean;
  /** Its data differs from the cluster's: the member neither serves nor leads. */
  quarantined: boolean;
}

export interface WorldClaim {
  readonly member: string;
  readonly uid: string;
  deleting: boolean;
  lost: boolean;
  readonly kept: boolean;
  requestedBytes: number;
  capacityBytes: number;
  /** The last request of the operator, and the sizes in the spec at that time. */
  ownRequest?: { bytes: number; isOfSpec: boolean; spec: readonly number[] };
  /** For how many more ticks the driver does not expand this volume. */
  busyFor?: number;
  resizeNeedsRestart: boolean;
  ownedByStatefulSet: boolean;
  ownedByCluster: boolean;
  unlabelled: boolean;
  /** The capacity at which the volume was full; null: it never was. */
  fullAt: number | null;
  volume: Volume;
}

/** Returns what a member reports of the disk with this claim. */
export function diskOf({ dataBytes }: World, { capacityBytes }: WorldClaim) {
  const [freeBytes, reserveBytes] = [Math.max(0, capacityBytes - dataBytes), 100];
  return {
    level: freeBytes < reserveBytes ? 'full' : 'ample',
    freeBytes,
    reserveBytes,
    totalBytes: capacityBytes,
  } as const;
}

/** Whether the volume is full, so that no process can start on it. */
export function isFull({ fullAt, capacityBytes }: WorldClaim): boolean {
  return fullAt !== null && fullAt >= capacityBytes;
}

/** The objects of the API server. The operator may see old states of them. */
export interface ApiObjects {
  resource: WorldResource;
  statefulSets: Map<string, WorldStatefulSet>;
  pods: Map<string, WorldPod>;
  claims: Map<string, WorldClaim>;
}

export class World {
  readonly random: SeededRandom;
  readonly api: ApiObjects;
  /** By cluster id. */
  readonly stores = new Map<string, Store>();
  /** Members without a connection to others, by name. */
  readonly cutOff = new Set<string>();
  /** Members that do not answer the operator, by name. */
  readonly mute = new Set<string>();
  /** Members whose log does not advance, by name. */
  readonly lagging = new Set<string>();
  /** The largest volume that can be provisioned. */
  readonly largestBytes = 100_000;
  /** The size of the data on each volume. */
  dataBytes = 0;
  /** Templates, and manual edits of templates, whose pods fail. */
  readonly brokenTemplates = new Set<string>();
  /** Templates whose pods run, but reach no other member. */
  readonly isolatedTemplates = new Set<string>();
  /** The laws that were broken. */
  readonly violations: string[] = [];
  /** What happened, to explain a failure. */
  readonly history: string[] = [];
  bootstraps = 0;
  seconds = 0;
  /** Returns the time that the operator believes, in milliseconds since the epoch. */
  operatorMillis = (): number => this.seconds * 1000;
  #serial = 0;

  constructor(seed: number, replicas: number) {
    this.random = new SeededRandom(seed);
    this.api = {
      resource: {
        name: 'foo',
        generation: 1,
        resourceVersion: 1,
        paused: false,
        replicas,
        templateHash: 't1',
        storageBytes: 1000,
        whenDeleted: 'Retain',
        whenQuarantined: 'Replace',
        status: {},
      },
      statefulSets: new Map(),
      pods: new Map(),
      claims: new Map(),
    };
  }

  /** A number that was never returned before, from 1 on. */
  serial(): number {
    this.#serial += 1;
    return this.#serial;
  }

  uid(): string {
    return `uid-${this.serial()}`;
  }

  violate(what: string): void {
    this.violations.push(what);
    this.history.push(`VIOLATION ${what}`);
  }

  /** The volume of a member; null when it has none or has lost it. */
  volumeOf(member: string): Volume | null {
    const claim = this.api.claims.get(member);
    return claim === undefined || claim.lost ? null : claim.volume;
  }

  /** The pod of the running member with this id; null: none runs. */
  runningMember(id: number): WorldPod | null {
    for (const pod of this.api.pods.values()) {
      if (pod.process !== null && this.volumeOf(pod.member)?.id === id) return pod;
    }
    return null;
  }

  /** Whether the member runs and reaches the others. */
  isUp(id: number): boolean {
    const pod = this.runningMember(id);
    return pod !== null && !this.isCutOff(pod.member);
  }

  isCutOff(member: string): boolean {
    return this.cutOff.has(member) || this.isolatedTemplates.has(this.api.pods.get(member)?.templateHash ?? '');
  }

  /** The store of the custom resource, or of the kept volumes. */
  store(): Store | null {
    const id = this.api.resource.status.clusterId;
    return (id === undefined ? [...this.stores.values()][0] : this.stores.get(id)) ?? null;
  }

  /** Whether the claim has no volume, because it asks for more than can be provisioned. */
  isPending({ capacityBytes }: WorldClaim): boolean {
    return capacityBytes === 0;
  }

  newClaim(member: string, kept = false): WorldClaim {
    const { storageBytes } = this.api.statefulSets.get(member) ?? this.api.resource;
    const claim: WorldClaim = {
      member,
      uid: this.uid(),
      deleting: false,
      lost: false,
      kept,
      requestedBytes: storageBytes,
      capacityBytes: storageBytes > this.largestBytes ? 0 : storageBytes,
      resizeNeedsRestart: false,
      ownedByStatefulSet: false,
      ownedByCluster: false,
      unlabelled: false,
      fullAt: null,
      volume: { id: 0, clusterId: null, match: 0, removed: false, quarantined: false },
    };
    this.api.claims.set(member, claim);
    return claim;
  }
}
