/**
 * Roles: what users may do. A role has grants, and each grant allows actions on streams. Pure.
 */

/**
 * Actions on streams. A condition that names a field needs `match-hidden-fields`. Stored roles may
 * have `match-hidden`, which allows what every writer of conditions may do.
 */
const STREAM_ACTIONS = [
  'read',
  'append',
  'delete',
  'erase',
  'metadata',
  'backup',
  'match-hidden',
  'match-hidden-fields',
] as const;
/**
 * Actions on consumer groups, and so on the streams whose events they deliver. `group-admin`
 * includes `group-consume`, but not `group-push`, which lets the server send events to a URL.
 */
const GROUP_ACTIONS = ['group-consume', 'group-admin', 'group-push'] as const;
/**
 * Actions on the server projections whose names match the pattern of the grant. `projection-admin`
 * includes `projection-read`.
 */
const PROJECTION_ACTIONS = ['projection-read', 'projection-admin'] as const;
/** Actions on the cluster and on users. `full-backup` reads all records, also of system streams. */
const CLUSTER_ACTIONS = ['cluster-read', 'cluster-admin', 'users', 'full-backup'] as const;
/** The actions that roles can grant. */
export const ACTIONS = [...STREAM_ACTIONS, ...GROUP_ACTIONS, ...PROJECTION_ACTIONS, ...CLUSTER_ACTIONS] as const;

export type StreamAction = (typeof STREAM_ACTIONS)[number];
export type GroupAction = (typeof GROUP_ACTIONS)[number];
export type ProjectionAction = (typeof PROJECTION_ACTIONS)[number];
export type ClusterAction = (typeof CLUSTER_ACTIONS)[number];
export type AccessAction = (typeof ACTIONS)[number];

/** An action that a method can demand before its request is read. */
export type MethodAction = Exclude<AccessAction, StreamAction>;

/** Whether the action applies to the whole cluster, so that no pattern limits it. */
export function isClusterAction(action: string): boolean {
  return CLUSTER_ACTIONS.some((one) => one === action);
}

/** Returns what the action is about, for the message of a refusal. */
export function targetOf(action: MethodAction): string {
  if (PROJECTION_ACTIONS.some((one) => one === action)) return 'a server projection';
  return GROUP_ACTIONS.some((one) => one === action) ? "a consumer group's streams" : 'the cluster';
}

/** Returns whether one of the actions is this action, or includes it. */
export function includes(actions: readonly string[], action: string): boolean {
  if (action === 'projection-read' && actions.includes('projection-admin')) return true;
  return actions.includes(action) || (action === 'group-consume' && actions.includes('group-admin'));
}

/** Allows actions on the streams that a pattern matches. */
export interface StoredGrant {
  readonly actions: readonly AccessAction[];
  /**
   * A stream id, or the beginning of ids followed by `*`. Never matches system streams. It does
   * not limit actions on the cluster, so only roles of earlier releases have other patterns there.
   */
  readonly streams: string;
}

export interface StoredRole {
  readonly name: string;
  readonly grants: readonly StoredGrant[];
}

/** Its holders may do everything, and only they may read system streams. */
export const ADMINISTRATOR = 'admin';

/** The pattern of all streams. */
export const ALL_STREAMS = '*';

/** Roles that always exist and cannot be changed. */
export const BUILT_IN_ROLES: readonly StoredRole[] = [
  { name: ADMINISTRATOR, grants: [{ actions: ACTIONS, streams: ALL_STREAMS }] },
  { name: 'operator', grants: [{ actions: ['cluster-read', 'cluster-admin'], streams: ALL_STREAMS }] },
  { name: 'reader', grants: [{ actions: ['read'], streams: ALL_STREAMS }] },
  { name: 'writer', grants: [{ actions: ['read', 'append'], streams: ALL_STREAMS }] },
  { name: 'monitor', grants: [{ actions: ['cluster-read'], streams: ALL_STREAMS }] },
];

/** Whether the pattern of a grant matches the stream id. */
export function matches(pattern: string, streamId: string): boolean {
  return pattern.endsWith('*') ? streamId.startsWith(pattern.slice(0, -1)) : pattern === streamId;
}

/** Whether the pattern of a grant matches every stream id that begins with the prefix. */
export function matchesAll(pattern: string, prefix: string): boolean {
  return pattern.endsWith('*') && prefix.startsWith(pattern.slice(0, -1));
}

/** Whether the pattern of a grant matches every stream id that the other pattern matches. */
export function coversPattern(pattern: string, other: string): boolean {
  return other.endsWith('*') ? matchesAll(pattern, other.slice(0, -1)) : matches(pattern, other);
}
