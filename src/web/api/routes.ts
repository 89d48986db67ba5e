/**
 * The table of routes. A route names a method of the gRPC table, whose request is made of the
 * path's parameters, the query and the body. Rules and validation are the method's.
 */
import { AUDIT_STREAM } from '../../security/audit/audit-trail.ts';
import { AccessService as Access } from '../../wire/gen/graveyar/v1/access.ts';
import { ClusterService as Cluster } from '../../wire/gen/graveyar/v1/cluster.ts';
import { ConsumerGroupsService as Groups } from '../../wire/gen/graveyar/v1/consumer_groups.ts';
import { EventStoreService as Store } from '../../wire/gen/graveyar/v1/event_store.ts';
import { IndexesService as Indexes } from '../../wire/gen/graveyar/v1/indexes.ts';
import { ProjectionsService as Projections } from '../../wire/gen/graveyar/v1/projections.ts';
import { MEMBER_SERVICE as Member } from './member-methods.ts';

export const API_PREFIX = '/api/v1';

export interface ApiRoute {
  readonly verb: string;
  /** The path below {@link API_PREFIX}. `{name}` is a parameter. */
  readonly path: string;
  /** The path of the method in the table. */
  readonly method: string;
  readonly summary: string;
  /**
   * The response: the method's own message, a page of events, Server-Sent Events, a revision that
   * is searched for, events that are looked up, or the JSON of `member-methods.ts`.
   */
  readonly answer: 'message' | 'page' | 'live' | 'revision' | 'lookup' | 'member';
  /** Parameters that stand for nested fields, with the paths of these. */
  readonly short: Readonly<Record<string, string>>;
  /** Parameters that the route sets itself. */
  readonly fixed: Readonly<Record<string, string>>;
}

function route(
  line: string,
  { path: method }: { path: string },
  summary: string,
  more: Partial<ApiRoute> = {},
): ApiRoute {
  const [verb = '', path = ''] = line.split(' ');
  return { verb, path, method, summary, answer: 'message', short: {}, fixed: {}, ...more };
}

function within(parent: string, ...names: readonly string[]): ApiRoute['short'] {
  return Object.fromEntries(names.map((name) => [name, `${parent}.${name}`]));
}

function filterAt(path: string): ApiRoute['short'] {
  const kinds = within(path, 'streamPrefix', 'typePrefix', 'streamRegex', 'typeRegex');
  const condition = `${path}.search.conditions`;
  return {
    ...kinds,
    type: `${path}.query.items.types`,
    tag: `${path}.query.items.tags`,
    ...within(condition, 'since', 'before', 'eventId', 'correlationId', 'text'),
    stream: `${condition}.streamId`,
    // These parameters are whole conditions as text, which `joinConditions` parses.
    where: `${condition}.where.values`,
    whereMetadata: `${condition}.whereMetadata.values`,
    dataKey: `${condition}.data.keys`,
    dataValue: `${condition}.data.value`,
    metadataKey: `${condition}.metadata.keys`,
    metadataValue: `${condition}.metadata.value`,
  };
}

const liveStream = within('stream', 'streamId', 'afterRevision', 'end');
const liveAll = {
  ...within('all', 'afterPosition', 'end', 'includeSystem', 'includeRemovals'),
  ...filterAt('all.filter'),
};
const summaryPage: Partial<ApiRoute> = {
  answer: 'page',
  short: filterAt('filter'),
  fixed: { direction: 'backwards', includeRemovals: 'false', reportPosition: 'false' },
};

export const ROUTES: readonly ApiRoute[] = [
  route('GET /streams', Store.listStreams, 'List streams'),
  route('DELETE /streams/{streamId}', Store.deleteStream, 'Delete a stream'),
  route('GET /streams/{streamId}/events', Store.readStream, 'Read a stream', { answer: 'page' }),
  route('POST /streams/{streamId}/events', Store.appendEvent, 'Append events'),
  route('GET /streams/{streamId}/live', Store.subscribe, 'Follow a stream', { answer: 'live', short: liveStream }),
  route('GET /streams/{streamId}/revision', Store.readStream, 'Find the revision at a time', { answer: 'revision' }),
  route('GET /streams/{streamId}/metadata', Store.getStreamMetadata, 'Get stream metadata'),
  route('PUT /streams/{streamId}/metadata', Store.setStreamMetadata, 'Replace stream metadata'),
  route('POST /streams/{streamId}/erase-events', Store.eraseEvents, 'Erase events'),
  route('POST /streams/{streamId}/erase', Store.eraseStream, 'Erase a stream'),
  route('POST /erasures', Store.eraseMatching, 'Erase by tag, value or stream prefix'),
  route('GET /erasures/{position}', Cluster.getErasure, 'Get the progress of an erasure'),
  route('GET /events', Store.readAll, 'Read all events', { answer: 'page', short: filterAt('filter') }),
  route('GET /events/count', Store.countEvents, 'Count events', summaryPage),
  route('GET /event-types', Store.listEventTypes, 'List the newest event of each type', summaryPage),
  route('GET /events/live', Store.subscribe, 'Follow all events', { answer: 'live', short: liveAll }),
  route('GET /events/lookup', Store.readStream, 'Look up events', { answer: 'lookup' }),
  route('POST /transactions', Store.appendTransaction, 'Append to several streams'),

  route('GET /groups', Groups.listGroups, 'List consumer groups'),
  route('POST /groups', Groups.createGroup, 'Create a consumer group'),
  route('GET /groups/{name}', Groups.getGroup, 'Get a consumer group'),
  route('PATCH /groups/{name}', Groups.updateGroup, 'Change a consumer group'),
  route('DELETE /groups/{name}', Groups.deleteGroup, 'Delete a consumer group'),
  route('POST /groups/{name}/types', Groups.addGroupTypes, 'Add types to the filter of a consumer group'),
  route('POST /groups/{name}/seek', Groups.seekGroup, 'Set the progress of a consumer group'),
  route('POST /groups/{name}/stop', Groups.stopGroup, 'Stop a consumer group'),
  route('POST /groups/{name}/start', Groups.startGroup, 'Start a consumer group'),
  route('GET /streams/{streamId}/events/{revision}/fates', Groups.listFates, 'List the fates of an event'),
  route('GET /groups/{group}/parked', Groups.listParked, 'List parked events'),
  route('POST /groups/{group}/parked/replay', Groups.replayParked, 'Replay parked events'),
  route('POST /groups/{group}/parked/discard', Groups.discardParked, 'Discard parked events'),
  route('GET /groups/{group}/parked/search', Groups.searchParked, 'Search or count parked events', {
    short: within('filter', 'stream', 'type', 'reason'),
  }),
  route('POST /groups/{group}/parked/unpark', Groups.unpark, 'Replay or discard parked events by a filter'),
  route('POST /webhooks', Groups.createWebhook, 'Create a consumer group with a webhook'),
  route('PATCH /groups/{name}/webhook', Groups.setWebhook, 'Add or change a webhook'),
  route('DELETE /groups/{name}/webhook', Groups.removeWebhook, 'Remove a webhook'),

  route('GET /projections', Projections.listProjections, 'List server projections'),
  route('POST /projections', Projections.createProjection, 'Create a server projection'),
  route('GET /projections/{name}', Projections.getProjection, 'Get a server projection'),
  route('PATCH /projections/{name}', Projections.updateProjection, 'Change a server projection'),
  route('PUT /projections/{name}', Projections.replaceProjection, 'Save an edit, unless it was overtaken'),
  route('DELETE /projections/{name}', Projections.deleteProjection, 'Delete a server projection'),
  route('GET /projections/{name}/state', Projections.getProjectionState, 'Get the state of a partition'),
  route('GET /projections/{name}/partitions', Projections.listPartitions, 'List the partitions'),
  route('POST /projections/{name}/ensure', Projections.ensureProjection, 'Deploy a version of a server projection'),
  route('POST /projections/{name}/try', Projections.tryProjection, 'Try a script, and store nothing'),
  route('POST /projections/{name}/start', Projections.startProjection, 'Start a server projection'),
  route('POST /projections/{name}/stop', Projections.stopProjection, 'Stop a server projection'),
  route('POST /projections/{name}/reset', Projections.resetProjection, 'Reset a server projection'),
  route('POST /projections/{name}/skip', Projections.skipProjectionEvent, 'Skip the event of a fault'),

  route('GET /indexes', Indexes.listIndexes, 'List the indexes of this member'),
  route('POST /indexes', Indexes.createIndex, 'Create an index of a field'),
  route('PATCH /indexes/{name}', Indexes.switchIndex, 'Switch a built-in index on or off'),
  route('DELETE /indexes/{name}', Indexes.dropIndex, 'Drop an index of a field'),

  route('GET /me', Member.me, 'Get the caller', { answer: 'member' }),
  route('POST /sign-in', Access.signIn, 'Exchange the credentials for a sign-in token'),
  route('POST /sign-out', Access.signOut, 'Revoke the sign-in token'),
  route('POST /password', Access.changePassword, 'Change a password'),
  route('GET /users', Access.listUsers, 'List users'),
  route('PUT /users/{name}', Access.setUser, 'Create or change a user'),
  route('PATCH /users/{name}', Access.changeUser, 'Create, change or remove a user at an expected version'),
  route('POST /users/{name}/disable', Access.disableUser, 'Disable a user'),
  route('POST /users/{name}/enable', Access.enableUser, 'Enable a user'),
  route('DELETE /users/{name}', Access.removeUser, 'Remove a user'),
  route('GET /roles', Access.listRoles, 'List roles'),
  route('PUT /roles/{name}', Access.setRole, 'Create or replace a role'),
  route('PATCH /roles/{name}', Access.changeRole, 'Create, replace or remove a role at an expected version'),
  route('DELETE /roles/{name}', Access.removeRole, 'Remove a role'),
  route('PUT /default-acl', Access.setDefaultAcl, 'Replace a part of the default ACL'),
  route('DELETE /default-acl', Access.removeDefaultAcl, 'Remove the default ACL'),
  route('GET /tokens', Access.listTokens, 'List tokens'),
  route('POST /tokens', Access.createToken, 'Create a token'),
  route('DELETE /tokens/{id}', Access.revokeToken, 'Revoke a token'),
  route('GET /audit', Store.readStream, 'Read the audit trail', { answer: 'page', fixed: { streamId: AUDIT_STREAM } }),

  route('GET /cluster', Cluster.status, 'Get the cluster as this member sees it'),
  route('GET /cluster/clients', Cluster.listClients, 'List the clients of all members'),
  route('GET /cluster/members', Cluster.listMembers, 'List the members as the leader sees them'),
  route('GET /server', Member.server, 'Describe this member', { answer: 'member' }),
  route('GET /alerts', Member.alerts, 'Get the alerts about this member', { answer: 'member' }),
  route('GET /history', Member.history, 'Get the last hour of this member', { answer: 'member' }),
];

/** Returns whether the route counts events or lists their types, which is always a search. */
export function isSummary({ method }: ApiRoute): boolean {
  return method === Store.countEvents.path || method === Store.listEventTypes.path;
}

/** Returns whether requests of the route have a body. */
export function hasBody({ verb }: ApiRoute): boolean {
  return verb !== 'GET' && verb !== 'DELETE';
}

/** Returns the names of the parameters in the route's path. */
export function pathNames({ path }: ApiRoute): string[] {
  return [...path.matchAll(/\{(\w+)\}/g)].map(([, name = '']) => name);
}
