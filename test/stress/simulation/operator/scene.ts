// Scenes for tests of the plan: an observed cluster in a few words. Everything that a scene does
// not mention is healthy.
import type { ClusterStatus } from '../../../../operator/api/cluster-status.ts';
import type {
  Answer,
  ConfiguredMember,
  MemberAnswer,
  Observed,
  ObservedClaim,
  ObservedPod,
  ObservedResource,
  ObservedStatefulSet,
  Quarantine,
} from '../../../../operator/plan/observed.ts';
import { BEHIND_MAX } from '../../../../src/cluster/membership/cluster-status.ts';

export const CLUSTER_ID = 'c0ffee';
export const TEMPLATE = 'current';
const TERM = 7;
const LAST_INDEX = 10_000;

/** An instance and its member. */
export interface SceneMember {
  /** Number of the instance: member `foo-<number>`. */
  readonly number: number;
  /** Its id; by default 100 times its number. */
  readonly id?: number;
  /** Role in the configuration; `none`: not in it. Default: voter. */
  readonly role?: 'voter' | 'learner' | 'none';
  /** How it answers. Default: as a member, or `waiting` when it is not in the configuration. */
  readonly answers?: Answer | 'silent' | 'waiting' | 'removed' | 'foreign' | 'alone';
  /** Why it must not serve. Default: it may. */
  readonly quarantine?: Quarantine;
  /** Why it is stuck. The leader knows that once the pod is no longer ready. */
  readonly stuck?: string;
  /** Number of entries that it lacks. */
  readonly behind?: number;
  /** Whether its disk is full. */
  readonly isFull?: boolean;
  /** What it says about its own disk. */
  readonly disk?: MemberAnswer['disk'];
  /** Null: there is none. */
  readonly pod?: Partial<ObservedPod> | null;
  readonly statefulSet?: Partial<ObservedStatefulSet> | null;
  readonly claim?: Partial<ObservedClaim> | null;
}

export interface Scene {
  readonly members: readonly SceneMember[];
  /** Number of the leader; null: none. Default: 1. */
  readonly leader?: number | null;
  /** Default: the number of voters. */
  readonly replicas?: number;
  readonly resource?: Partial<ObservedResource>;
  readonly status?: ClusterStatus;
  readonly joint?: boolean;
  readonly observed?: Partial<Observed>;
}

const nameOf = (number: number): string => `foo-${number}`;
const idOf = ({ id, number }: SceneMember): number => id ?? 100 * number;

/** The scene as the operator would observe it. */
export function observedScene(scene: Scene): Observed {
  const { members } = scene;
  const voters = members.filter(({ role }) => (role ?? 'voter') === 'voter');
  const instances = [...new Map(members.map((member) => [member.number, member])).values()];
  return {
    now: '2026-05-04T03:02:01Z',
    freshClusterId: 'fresh-id',
    resource: {
      name: 'foo',
      generation: 3,
      deleting: false,
      paused: false,
      replicas: scene.replicas ?? voters.length,
      storageBytes: scene.resource?.storageBytes ?? 1000,
      storageSize: String(scene.resource?.storageBytes ?? 1000),
      reachedBytes: null,
      whenDeleted: 'Retain',
      whenQuarantined: 'Replace',
      archives: false,
      copies: [],
      security: 'Disabled',
      status: scene.status ?? {
        clusterId: CLUSTER_ID,
        members: [{ name: 'foo-1', id: '100', role: 'leader', healthy: true }],
      },
      ...scene.resource,
    },
    templateHash: TEMPLATE,
    sharedObjectsCurrent: true,
    statefulSets: instances.flatMap((one) => statefulSet(one)),
    pods: instances.flatMap((one) => pod(one, scene)),
    claims: instances.flatMap((one) => claim(one)),
    unlabelled: [],
    strayClaims: [],
    extraClaims: [],
    answers: new Map(instances.map((one) => [nameOf(one.number), answer(one, scene)])),
    secretTasks: [],
    lacksSecrets: false,
    secretProblem: null,
    certificates: null,
    secretError: null,
    lastFailures: [],
    ...scene.observed,
  };
}

function statefulSet(member: SceneMember): ObservedStatefulSet[] {
  if (member.statefulSet === null) return [];
  const name = nameOf(member.number);
  const base = { member: name, uid: `sts-${name}`, deleting: false, templateHash: TEMPLATE, storageBytes: 1000 };
  return [
    { ...base, deletesVolume: false, memberId: idOf(member), ...unedited, podError: null, ...member.statefulSet },
  ];
}

const unedited = { replicas: 1, drifted: false } as const;

function pod(member: SceneMember, { leader = 1 }: Scene): ObservedPod[] {
  if (member.pod === null) return [];
  const name = nameOf(member.number);
  const ready = (member.role ?? 'voter') === 'voter';
  return [
    {
      member: name,
      uid: `pod-${name}`,
      deleting: false,
      state: ready ? 'ready' : 'running',
      error: null,
      templateHash: TEMPLATE,
      oldRevision: false,
      leaderLabel: leader === member.number,
      memberId: idOf(member),
      ...member.pod,
    },
  ];
}

function claim(member: SceneMember): ObservedClaim[] {
  if (member.claim === null) return [];
  const name = nameOf(member.number);
  const base = { member: name, uid: `claim-${name}`, deleting: false, phase: 'Bound', kept: false } as const;
  const size = { requestedBytes: 1000, capacityBytes: 1000, resizeNeedsRestart: false, resizeError: null };
  return [{ ...base, ...size, ownedByStatefulSet: false, ownedByCluster: false, ...member.claim }];
}

function answer(member: SceneMember, scene: Scene): Answer {
  const { answers, role = 'voter' } = member;
  if (typeof answers === 'object') return answers;
  const memberId = idOf(member);
  const how = answers ?? (role === 'none' ? 'waiting' : 'member');
  if (how === 'silent') return { kind: 'unreachable', reason: 'no connection' };
  if (how === 'waiting') return { kind: 'waiting', memberId };
  return memberAnswer(member, scene, how);
}

function memberAnswer(member: SceneMember, scene: Scene, how: string): MemberAnswer {
  const leader = how === 'member' ? (scene.leader === undefined ? 1 : scene.leader) : null;
  const leads = leader === member.number;
  const lastIndex = LAST_INDEX - (member.behind ?? 0);
  return {
    kind: 'member',
    clusterId: how === 'foreign' ? 'another' : CLUSTER_ID,
    memberId: idOf(member),
    role: how === 'removed' ? 'removed' : leads ? 'leader' : member.role === 'learner' ? 'learner' : 'follower',
    term: TERM,
    leaderId: leader === null ? null : 100 * leader,
    lastIndex,
    commitIndex: lastIndex,
    appliedIndex: lastIndex,
    changing: scene.joint ?? false,
    quarantine: member.quarantine ?? null,
    ...(member.stuck === undefined ? {} : { stuck: member.stuck }),
    ...(member.disk && { disk: member.disk }),
    members: configured(scene, leads),
  };
}

function isActive({ answers }: SceneMember): boolean {
  return answers !== 'silent' && answers !== 'waiting';
}

function isHealthy(one: SceneMember): boolean {
  if (one.stuck !== undefined && one.pod?.state === 'running') return false;
  return isActive(one) && one.quarantine === undefined && (one.behind ?? 0) <= BEHIND_MAX;
}

function configured({ members, leader = 1 }: Scene, leads: boolean): ConfiguredMember[] {
  return members
    .filter(({ role }) => role !== 'none')
    .map((one) => ({
      id: idOf(one),
      name: nameOf(one.number),
      role: one.role === 'learner' ? 'learner' : one.number === leader ? 'leader' : 'voter',
      outgoing: false,
      active: leads ? isActive(one) : null,
      disk: { level: one.isFull === true ? 'full' : 'ample', freeBytes: 9 * 2 ** 20, reserveBytes: 10 * 2 ** 20 },
      matchIndex: leads ? LAST_INDEX - (one.behind ?? 0) : null,
      healthy: leads ? isHealthy(one) : null,
    }));
}
