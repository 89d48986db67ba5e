/**
 * `status` of a GraveyarCluster. Its TypeScript type and its OpenAPI schema both come from here.
 *
 * Ids of members are strings, because many JSON parsers round large numbers.
 */
import * as z from 'zod';
import { bootstrapSource } from './bootstrap.ts';
import { SECURITY_MODES, tlsStatus } from './security.ts';
import { standbyStatus } from './standby.ts';

/** The conditions of a cluster. The last three depend on the spec. */
export const CONDITION_TYPES = [
  'Available',
  'Progressing',
  'Degraded',
  'Ready',
  'Reconciling',
  'Stalled',
  'Warning',
  'Archiving',
  'Replicating',
  'LeaderInZone',
] as const;

const memberId = z.string().regex(/^[0-9]{1,16}$/);

const member = z.object({
  name: z.string().max(63).describe('Name of the member, and of its StatefulSet.'),
  id: memberId.describe('Random id of its data directory. A member with an empty volume has a new id.'),
  role: z
    .enum(['leader', 'voter', 'learner', 'waiting', 'unknown'])
    .describe('leader, voter, learner (no vote), waiting (to be added) or unknown.'),
  healthy: z
    .boolean()
    .describe(
      'True if the member responds to the leader and has caught up, its pod is ready, and its volume is neither lost nor being deleted. The pod of a learner only needs to be running.',
    ),
  matchIndex: z
    .int()
    .nonnegative()
    .meta({ format: 'int64' })
    .describe('Last log entry known to be on its disk. Only set while there is a leader.')
    .exactOptional(),
});

const namedMember = z.object({
  name: z.string().max(63).describe('Name of the member.'),
  id: memberId.describe('Id of the member.'),
});

const backup = z.object({
  lineage: z.string().max(128).describe('The lineage of this cluster, which names its archive in the target.'),
  restorableFrom: z.string().max(40).describe('Earliest time that can be restored.'),
  restorableTo: z.string().max(40).describe('Latest time that can be restored, updated about once a minute.'),
});

const secretList = z.array(z.string().max(253));

const optionalSecrets = z.object({
  awaited: secretList.describe('Unusable Secrets that pods read only when they start.'),
  withheld: secretList.describe(
    'The awaited Secrets that are left out of the pods, because no container could start with them.',
  ),
  repairs: z
    .int()
    .nonnegative()
    .describe('How often members were restarted because an awaited Secret had become usable.'),
});

const condition = z.object({
  type: z
    .string()
    .min(1)
    .max(316)
    .describe(`One of ${CONDITION_TYPES.join(', ')}.`),
  status: z.enum(['True', 'False', 'Unknown']).describe('Whether the condition holds.'),
  reason: z
    .string()
    .min(1)
    .max(1024)
    .regex(/^[A-Za-z]([A-Za-z0-9_,:]*[A-Za-z0-9_])?$/)
    .describe('Reason for the status, in CamelCase.'),
  message: z.string().max(32_768).describe('Explanation of the status.'),
  lastTransitionTime: z.string().meta({ format: 'date-time' }).describe('Time of the last change of the status.'),
  observedGeneration: z
    .int()
    .nonnegative()
    .meta({ format: 'int64' })
    .describe('Generation of the GraveyarCluster that the condition describes.')
    .exactOptional(),
});

/** `status`. */
export const clusterStatus = z
  .object({
    observedGeneration: z
      .int()
      .nonnegative()
      .meta({ format: 'int64' })
      .describe('Generation that the operator observed last; 0 until it has seen the object.')
      .exactOptional(),
    clusterId: z
      .string()
      .max(63)
      .regex(/^[A-Za-z0-9-]+$/)
      .describe('Id of the cluster. Written before the cluster is bootstrapped, then immutable.')
      .exactOptional(),
    bootstrapMember: namedMember
      .describe('The only member that may bootstrap the cluster. Not set if the cluster is older than this object.')
      .exactOptional(),
    // Without this field, the API server would prune a stored value before the operator reads it.
    founder: namedMember
      .describe('No longer set. The operator moves a stored value to bootstrapMember.')
      .exactOptional(),
    formed: z
      .boolean()
      .describe(
        'Whether a member has ever reported data of a cluster. If so, the operator never bootstraps another cluster, even if all volumes are empty. Immutable once true.',
      )
      .exactOptional(),
    forkMember: z
      .string()
      .max(63)
      .describe('The member that is created from spec.bootstrap. Only set until the cluster exists.')
      .exactOptional(),
    forkVolume: z
      .string()
      .max(253)
      .describe('The most up-to-date of spec.bootstrap.fromVolumes. Only set until the cluster exists.')
      .exactOptional(),
    bootstrap: bootstrapSource
      .describe('What the cluster was created from. It stays when spec.bootstrap is removed.')
      .exactOptional(),
    restoreFailed: z
      .boolean()
      .describe('Set while the restore fails. All of spec.bootstrap.fromBackup can then be corrected.')
      .exactOptional(),
    standby: standbyStatus.exactOptional(),
    peerDomains: z
      .array(z.string().max(253))
      .describe('The values of spec.peerDomain that members may still use. The certificates cover all of them.')
      .exactOptional(),
    leader: z.string().max(63).describe('Name of the leader.').exactOptional(),
    replicas: z
      .int()
      .nonnegative()
      .meta({ format: 'int32' })
      .describe('Number of voting members. A standby counts its only member.')
      .exactOptional(),
    readyReplicas: z
      .int()
      .nonnegative()
      .meta({ format: 'int32' })
      .describe('Number of these members whose pods are ready.')
      .exactOptional(),
    selector: z.string().max(253).describe('Label selector of the pods.').exactOptional(),
    volumeSize: z
      .string()
      .max(32)
      .describe('Largest spec.storage.size that a volume has reached. spec.storage.size cannot be set below it.')
      .exactOptional(),
    grownSize: z
      .string()
      .max(32)
      .describe(
        'The size that the operator asks for under spec.storage.sizeMax. Not set until it exceeds spec.storage.size.',
      )
      .exactOptional(),
    lowVolumes: z
      .array(z.string().max(63))
      .describe('The members whose volumes were almost full when they last answered. Not set if there is none.')
      .exactOptional(),
    security: z
      .enum(SECURITY_MODES)
      .describe('The spec.security.mode with which all members run. Not set for Disabled.')
      .exactOptional(),
    tls: tlsStatus
      .describe('The certificates of the members. They follow spec.tls. Not set without TLS.')
      .exactOptional(),
    backup: backup
      .describe(
        'The period that the archive can restore to. The condition Archiving names gaps in that period. Not set until a point in time is restorable.',
      )
      .exactOptional(),
    optionalSecrets: optionalSecrets
      .describe('The Secrets of backup, env, envFrom and volumes. Not set until one of them is unusable.')
      .exactOptional(),
    accessHash: z
      .string()
      .max(64)
      .describe(
        'Hash of the tokens and grants of GraveyarUsers that the operator has applied to the store. Not set without tokens.',
      )
      .exactOptional(),
    lastValidSpec: z
      .string()
      .describe('The last valid spec as JSON, without replicas and access. The operator uses it while spec is invalid.')
      .exactOptional(),
    awaitsUpgrade: z.boolean().describe('No longer set. A stored value has no effect.').exactOptional(),
    members: z
      .array(member)
      .max(16)
      .meta({ 'x-kubernetes-list-type': 'map', 'x-kubernetes-list-map-keys': ['id'] })
      .describe('Members, by id. With storage.cql, up to 16 of the servers; they are listed as voters.')
      .exactOptional(),
    conditions: z
      .array(condition)
      .max(16)
      .meta({ 'x-kubernetes-list-type': 'map', 'x-kubernetes-list-map-keys': ['type'] })
      .describe(
        'Conditions Available, Progressing and Degraded, and their summary for Helm, Flux and Argo CD: Ready, Reconciling and Stalled. Warning names what needs attention although the cluster may be Ready. With spec.backup, there is also the condition Archiving, and with spec.scheduling.leaderZone the condition LeaderInZone. A standby and its primary have the condition Replicating.',
      )
      .exactOptional(),
  })
  .describe('Observed state of the cluster.');

/** `status`. All fields are missing until the operator has seen the object. */
export type ClusterStatus = z.output<typeof clusterStatus>;

/** One of `status.members`. */
export type MemberStatus = z.output<typeof member>;

/** One of `status.conditions`. */
export type ClusterCondition = z.output<typeof condition>;

/**
 * Whether a member has ever reported data of a cluster. If so, no other cluster may be
 * bootstrapped. Earlier versions recorded only the members.
 */
export function isFormed({ formed, members }: ClusterStatus): boolean {
  return formed === true || hadMembers(members);
}

/** Whether a leader has ever reported the members of the cluster. */
export function hadMembers(members: ClusterStatus['members']): boolean {
  return (members ?? []).some(({ role }) => role !== 'waiting');
}
