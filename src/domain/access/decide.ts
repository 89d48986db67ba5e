/**
 * Decides whether a user may do something. This is the only place that does. Pure. `backup` does
 * not read `$users` and `$tokens`: the credentials of a nightly job must not reveal hashes.
 */
import type { GroupSource } from '../consumer-group.ts';
import type { MoveState } from '../move/record.ts';
import { streamPrefixOf } from '../query/filter.ts';
import type { Filter } from '../query/filter.ts';
import type { Search } from '../query/search.ts';
import type { StreamAcl } from '../removal/metadata-document.ts';
import { isMoveStream, isSystemStream, subjectOf } from '../removal/stream-metadata.ts';
import { defaultNames, EVERYBODY, USER_STREAMS, viewOf, viewReaders } from './default-acl.ts';
import type { DefaultAcl } from './default-acl.ts';
import { ADMINISTRATOR, ALL_STREAMS, includes, matches, matchesAll } from './role.ts';
import type { AccessAction, StoredGrant, GroupAction, ProjectionAction, StreamAction } from './role.ts';

/** What a user may do at the moment. */
export interface Rights {
  readonly user: string;
  readonly roles: ReadonlySet<string>;
  /** The grants of all roles. */
  readonly grants: readonly StoredGrant[];
  /** The default ACL of the store, if it has one. It only adds to the grants. */
  readonly defaults?: DefaultAcl;
  /** The move into the store, if there is one. */
  readonly move?: MoveState;
}

/** An action on a stream, and the list of the stream's ACL that decides about it. */
export interface StreamNeed {
  readonly action: StreamAction;
  /** Null: ACLs say nothing about it. */
  readonly list: keyof StreamAcl | null;
}

/** What the operations on streams need. */
export const NEEDS = {
  read: { action: 'read', list: 'read' },
  append: { action: 'append', list: 'write' },
  delete: { action: 'delete', list: 'delete' },
  erase: { action: 'erase', list: null },
  matchHiddenFields: { action: 'match-hidden-fields', list: null },
  readMetadata: { action: 'read', list: 'metadataRead' },
  changeMetadata: { action: 'metadata', list: 'metadataWrite' },
} as const satisfies Readonly<Record<string, StreamNeed>>;

/** In ACLs, stands for the role `operator`, as in other event stores. */
const OPERATORS = '$ops';

/** What the importer does to the record of a move. */
const RECORD_ACTIONS: ReadonlySet<StreamAction> = new Set(['read', 'append']);

/** Whether the user is an administrator. Administrators may do everything. */
export function isAdministrator({ roles }: Rights): boolean {
  return roles.has(ADMINISTRATOR);
}

/**
 * Whether the user may do this to a stream with this ACL. If the ACL has a list for it, the list
 * decides instead of the user's grants and the default ACL, except for `backup`.
 */
export function mayTouch(
  rights: Rights,
  { action, list }: StreamNeed,
  streamId: string,
  acl: StreamAcl | null,
): boolean {
  if (isAdministrator(rights)) return true;
  if (action === 'read' && mayBackUp(rights, streamId)) return true;
  if (isSystemStream(streamId)) return isMoveStream(streamId) && RECORD_ACTIONS.has(action) && mayImport(rights);
  if (awaitsMove(rights)) return false;
  const names = acl === null || list === null ? null : namesIn(acl, list);
  if (names !== null) return isListed(rights, names);
  const { defaults } = rights;
  if (defaults !== undefined && list !== null && isListed(rights, defaultNames(defaults, streamId, list))) return true;
  return rights.grants.some(({ actions, streams }) => actions.includes(action) && matches(streams, streamId));
}

/**
 * Whether the user may move another store into this one. Anyone who may read and append to all
 * streams may begin a move. From then on, it belongs to that user and to administrators.
 */
export function mayImport(rights: Rights): boolean {
  const { user, grants, move } = rights;
  if (isAdministrator(rights)) return true;
  if (move !== undefined && move.importer !== user) return false;
  return [...RECORD_ACTIONS].every((action) =>
    grants.some(({ actions, streams }) => actions.includes(action) && streams === ALL_STREAMS),
  );
}

/** Whether a move keeps the user out, because the source's ACLs may not be in place yet. */
export function awaitsMove(rights: Rights): boolean {
  return rights.move?.importedEnd === null && !mayImport(rights);
}

/**
 * Returns the user's rights to streams, consumer groups and projections in a store with this move,
 * or null if there are none. A user who awaits the move keeps only `backup`, which ignores ACLs.
 */
export function rightsWithMove(granted: Rights, move: MoveState | null): Rights | null {
  if (move === null) return granted;
  const rights = { ...granted, move };
  if (!awaitsMove(rights)) return rights;
  const backups = granted.grants.filter(({ actions }) => actions.includes('backup'));
  const grants = backups.map(({ streams }): StoredGrant => ({ actions: ['backup'], streams }));
  return grants.length === 0 ? null : { user: granted.user, roles: granted.roles, grants, move };
}

/** Whether the user may do this to all streams with the prefix. No ACL limits these actions. */
export function mayTouchAll(rights: Rights, action: 'erase' | 'backup', prefix: string): boolean {
  if (isAdministrator(rights)) return true;
  if (awaitsMove(rights)) return false;
  return rights.grants.some(({ actions, streams }) => actions.includes(action) && matchesAll(streams, prefix));
}

/** Whether the user may do this to some streams at least. */
export function mayTouchSome({ grants }: Rights, action: StreamAction): boolean {
  return grants.some(({ actions }) => actions.includes(action));
}

/**
 * Whether the user may read across streams with this filter. Such a read shows only the events of
 * the streams that the user may read.
 */
export function mayReadAcross(rights: Rights, filter: Filter | Search | null): boolean {
  return mayTouchSome(rights, 'read') || mayTouchSome(rights, 'backup') || mayReadView(rights, filter);
}

/** Whether the user may read all streams that have no ACL, apart from those that begin with `$`. */
export function mayReadAll(rights: Rights): boolean {
  if (readsByDefault(rights)) return true;
  return rights.grants.some(({ actions, streams }) => actions.includes('read') && streams === ALL_STREAMS);
}

/** Whether the user may do this to the cluster, or to some streams, groups or projections. */
export function mayManage(rights: Rights, action: AccessAction): boolean {
  if (action === 'group-consume' && rights.defaults !== undefined) return true;
  return isAdministrator(rights) || rights.grants.some(({ actions }) => includes(actions, action));
}

/**
 * Whether the user may do this to all events that a consumer group delivers. ACLs may
 * still hide some of them.
 */
export function mayTouchSource(rights: Rights, action: GroupAction | 'read', source: GroupSource): boolean {
  if (isAdministrator(rights)) return true;
  if (action === 'read' && source.kind === 'all' && !source.includeSystem && readsByDefault(rights)) return true;
  return isGranted(rights, action, source);
}

/** Whether one of the user's grants has the action for all streams of the source. */
export function isGranted({ grants }: Rights, action: GroupAction | 'read', source: GroupSource): boolean {
  const isSystem = source.kind === 'stream' ? isSystemStream(source.streamId) : source.includeSystem;
  if (isSystem) return false;
  return grants.some(({ actions, streams }) => {
    if (!includes(actions, action)) return false;
    if (source.kind === 'stream') return matches(streams, source.streamId);
    return matchesAll(streams, streamPrefixOf(source.filter));
  });
}

/**
 * Whether the default ACL lets the user consume from a consumer group: as in KurrentDB, the right
 * to read its whole source is enough, and so is a view's own ACL. `acl` is the ACL of the source,
 * if that is one stream.
 */
export function mayConsumeByDefault(rights: Rights, source: GroupSource, acl: StreamAcl | null): boolean {
  const hasSettings = rights.defaults?.has(USER_STREAMS) === true;
  if (source.kind === 'stream') return hasSettings && mayTouch(rights, NEEDS.read, source.streamId, acl);
  if (hasSettings && isGranted(rights, 'read', source)) return true;
  const { defaults } = rights;
  if (defaults === undefined) return false;
  // Among the groups that KurrentDB's clients create, only those of `$all` have system events.
  const filter = source.includeSystem ? null : source.filter;
  if (isListed(rights, defaults.get(viewOf(filter))?.read ?? [])) return true;
  // A view that is open by default hides the events of forbidden streams, but a group cannot.
  const readsStreams = isListed(rights, defaultNames(defaults, streamPrefixOf(source.filter), 'read'));
  return readsStreams && mayReadView(rights, filter);
}

/**
 * Whether the user may look at the events of a consumer group without consuming them. That needs
 * the right to read its source, and so a closed view closes its consumer groups too.
 */
export function mayReadSource(rights: Rights, source: GroupSource, acl: StreamAcl | null): boolean {
  if (source.kind === 'stream') return mayTouch(rights, NEEDS.read, source.streamId, acl);
  return isGranted(rights, 'read', source) || mayConsumeByDefault(rights, source, acl);
}

/** Whether the user may do this to the server projection with this name. */
export function mayUseProjection(rights: Rights, action: ProjectionAction, name: string): boolean {
  if (isAdministrator(rights)) return true;
  return rights.grants.some(({ actions, streams }) => includes(actions, action) && matches(streams, name));
}

/** The names by which an ACL can refer to the user. */
export function aclNamesOf(rights: Rights): readonly string[] {
  return [EVERYBODY, OPERATORS, rights.user, ...rights.roles].filter((name) => isNamed(rights, name));
}

/** The user whose {@link aclNamesOf} these are. */
export function userNamedBy(aclNames: readonly string[]): string {
  return aclNames.find((name) => name !== EVERYBODY && name !== OPERATORS) ?? '';
}

/** A backup must be complete: no ACL hides a stream from it, and it has the stream's metadata. */
function mayBackUp({ grants }: Rights, streamId: string): boolean {
  const subject = subjectOf(streamId) ?? streamId;
  if (isSystemStream(subject)) return false;
  return grants.some(({ actions, streams }) => actions.includes('backup') && matches(streams, subject));
}

/** Who is named for it; null: the user's grants decide. */
export function namesIn(acl: StreamAcl, list: keyof StreamAcl): readonly string[] | null {
  // Otherwise the metadata would reveal a stream that its ACL hides.
  return list === 'metadataRead' ? (acl.metadataRead ?? acl.read) : acl[list];
}

function readsByDefault(rights: Rights): boolean {
  return isListed(rights, rights.defaults?.get(USER_STREAMS)?.read ?? []);
}

function mayReadView(rights: Rights, filter: Filter | Search | null): boolean {
  return rights.defaults !== undefined && isListed(rights, viewReaders(rights.defaults, viewOf(filter)));
}

function isListed(rights: Rights, names: readonly string[]): boolean {
  return names.some((name) => isNamed(rights, name));
}

function isNamed({ user, roles }: Rights, name: string): boolean {
  return name === EVERYBODY || name === user || roles.has(name === OPERATORS ? 'operator' : name);
}
