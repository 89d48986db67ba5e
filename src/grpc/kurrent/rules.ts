/**
 * What callers need to call each method of the compatible API: the rule of the method of our own
 * API that does the same. `bindMethods` does not compile for a method without a rule.
 */
import { METHOD_RULES } from '../access/method-rules.ts';

const { eventStore, groups, projections, access, cluster, health } = METHOD_RULES;

/** The rules of all services. */
export const RULES = {
  streams: {
    read: eventStore.readStream,
    append: eventStore.appendEvent,
    batchAppend: eventStore.appendUnordered,
    delete: eventStore.deleteStream,
    tombstone: eventStore.deleteStream,
  },
  sessions: { appendSession: eventStore.appendTransaction, appendRecords: eventStore.appendTransaction },
  groups: {
    create: groups.createGroup,
    update: groups.updateGroup,
    delete: groups.deleteGroup,
    read: groups.consume,
    getInfo: groups.getGroup,
    list: groups.listGroups,
    replayParked: groups.replayParked,
    restartSubsystem: groups.updateGroup,
  },
  projections: {
    create: projections.createProjection,
    update: projections.updateProjection,
    delete: projections.deleteProjection,
    enable: projections.startProjection,
    disable: projections.stopProjection,
    reset: projections.resetProjection,
    statistics: projections.listProjections,
    state: projections.getProjectionState,
    result: projections.getProjectionState,
    restartSubsystem: projections.startProjection,
  },
  users: {
    create: access.setUser,
    update: access.setUser,
    delete: access.removeUser,
    disable: access.disableUser,
    enable: access.enableUser,
    resetPassword: access.setUser,
    changePassword: access.changePassword,
    details: access.listUsers,
  },
  operations: {
    startScavenge: cluster.transferLeadership,
    resignNode: cluster.transferLeadership,
    setNodePriority: cluster.transferLeadership,
    restartPersistentSubscriptions: groups.updateGroup,
  },
  // Clients call these while they connect, without credentials.
  serverFeatures: { getSupportedMethods: health.check },
  gossip: { read: health.check },
};
