/**
 * What callers need to call each method. A method without a rule does not compile.
 */
import type { MethodAction } from '../../domain/access/role.ts';
import type { AccessService } from '../../wire/gen/graveyar/v1/access.ts';
import type { ClusterService } from '../../wire/gen/graveyar/v1/cluster.ts';
import type { ConsumerGroupsService } from '../../wire/gen/graveyar/v1/consumer_groups.ts';
import type { EventStoreService } from '../../wire/gen/graveyar/v1/event_store.ts';
import type { IndexesService } from '../../wire/gen/graveyar/v1/indexes.ts';
import type { ProjectionsService } from '../../wire/gen/graveyar/v1/projections.ts';
import type { HealthService } from '../../wire/gen/grpc/health/v1/health.ts';
import type { ServerReflectionService } from '../../wire/gen/grpc/reflection/v1/reflection.ts';

export interface MethodRule {
  /**
   * - `nothing`: no authentication is needed;
   * - `user`: every user may call it;
   * - `streams`: the guarded pipeline decides, for each stream;
   * - otherwise the action that the caller's roles must grant. For consumer groups,
   *   `GuardedGroups` then checks the one in the request.
   */
  readonly needs: 'nothing' | 'user' | 'streams' | MethodAction;
  /** Whether every call is in the audit log. Refused calls always are. */
  readonly audited: boolean;
}

const open: MethodRule = { needs: 'nothing', audited: false };
const anyUser: MethodRule = { needs: 'user', audited: false };
const ownAccount: MethodRule = { needs: 'user', audited: true };
const onStreams: MethodRule = { needs: 'streams', audited: false };
const changesStreams: MethodRule = { needs: 'streams', audited: true };
const readsCluster: MethodRule = { needs: 'cluster-read', audited: false };
const changesCluster: MethodRule = { needs: 'cluster-admin', audited: true };
const consumes: MethodRule = { needs: 'group-consume', audited: false };
const changesGroups: MethodRule = { needs: 'group-admin', audited: true };
const readsProjections: MethodRule = { needs: 'projection-read', audited: false };
const changesProjections: MethodRule = { needs: 'projection-admin', audited: true };
const managesUsers: MethodRule = { needs: 'users', audited: true };

type Rules<Service> = Readonly<Record<keyof Service, MethodRule>>;

const eventStore: Rules<typeof EventStoreService> = {
  appendEvent: onStreams,
  appendSession: onStreams,
  appendUnordered: onStreams,
  appendTransaction: onStreams,
  readStream: onStreams,
  readAll: onStreams,
  countEvents: onStreams,
  listEventTypes: onStreams,
  loadUnordered: onStreams,
  subscribe: onStreams,
  listStreams: onStreams,
  getStreamMetadata: onStreams,
  findForgetting: onStreams,
  setStreamMetadata: changesStreams,
  deleteStream: changesStreams,
  eraseEvents: changesStreams,
  eraseStream: changesStreams,
  eraseMatching: changesStreams,
};

const cluster: Rules<typeof ClusterService> = {
  status: readsCluster,
  watch: readsCluster,
  // Clients discover the other members with it.
  listMembers: anyUser,
  listClients: { needs: 'cluster-admin', audited: false },
  // Those who erase events wait for it.
  getErasure: anyUser,
  readRecords: { needs: 'full-backup', audited: true },
  bootstrap: changesCluster,
  addLearner: changesCluster,
  invite: changesCluster,
  rotateKey: changesCluster,
  promote: changesCluster,
  remove: changesCluster,
  replace: changesCluster,
  transferLeadership: changesCluster,
  discard: changesCluster,
  heal: changesCluster,
};

const access: Rules<typeof AccessService> = {
  setUser: managesUsers,
  // A change needs the current password. Changing another user's password also needs the action
  // `users`.
  changePassword: ownAccount,
  changeUser: managesUsers,
  changeRole: managesUsers,
  disableUser: managesUsers,
  enableUser: managesUsers,
  removeUser: managesUsers,
  listUsers: managesUsers,
  setRole: managesUsers,
  removeRole: managesUsers,
  listRoles: managesUsers,
  setDefaultAcl: managesUsers,
  removeDefaultAcl: managesUsers,
  createToken: managesUsers,
  revokeToken: managesUsers,
  listTokens: managesUsers,
  signIn: ownAccount,
  signOut: ownAccount,
};

const groups: Rules<typeof ConsumerGroupsService> = {
  createGroup: changesGroups,
  updateGroup: changesGroups,
  addGroupTypes: changesGroups,
  deleteGroup: changesGroups,
  seekGroup: changesGroups,
  stopGroup: changesGroups,
  startGroup: changesGroups,
  getGroup: consumes,
  listGroups: consumes,
  consume: consumes,
  listFates: consumes,
  listParked: consumes,
  searchParked: consumes,
  unpark: changesGroups,
  replayParked: changesGroups,
  discardParked: changesGroups,
  createWebhook: { needs: 'group-push', audited: true },
  setWebhook: { needs: 'group-push', audited: true },
  removeWebhook: changesGroups,
};

const projections: Rules<typeof ProjectionsService> = {
  createProjection: changesProjections,
  updateProjection: changesProjections,
  ensureProjection: changesProjections,
  replaceProjection: changesProjections,
  // A trial changes nothing, but the audit would otherwise not show that it has read events.
  tryProjection: changesProjections,
  startProjection: changesProjections,
  stopProjection: changesProjections,
  resetProjection: changesProjections,
  deleteProjection: changesProjections,
  skipProjectionEvent: changesProjections,
  getProjection: readsProjections,
  listProjections: readsProjections,
  getProjectionState: readsProjections,
  listPartitions: readsProjections,
};

const indexes: Rules<typeof IndexesService> = {
  listIndexes: readsCluster,
  createIndex: changesCluster,
  dropIndex: changesCluster,
  switchIndex: changesCluster,
};

/** Probes have no credentials. */
const health: Rules<typeof HealthService> = { check: open, list: open, watch: open };

/** It reveals nothing but the public definitions of the API. */
const reflection: Rules<typeof ServerReflectionService> = { serverReflectionInfo: open };

/** The rules of all services. */
export const METHOD_RULES = { eventStore, cluster, groups, projections, indexes, access, health, reflection };
