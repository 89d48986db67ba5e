/**
 * What to offer the user, by the server's own rules. The server still decides each call.
 */
import { createContext } from 'preact';
import { useContext } from 'preact/hooks';
import {
  mayManage,
  mayReadAcross,
  mayTouch,
  mayTouchAll,
  mayTouchSome,
  mayTouchSource,
  mayUseProjection,
  NEEDS,
} from '../../../domain/access/decide.ts';
import { EVERYBODY, USER_STREAMS } from '../../../domain/access/default-acl.ts';
import type { DefaultAcl } from '../../../domain/access/default-acl.ts';
import { ADMINISTRATOR } from '../../../domain/access/role.ts';
import type { ClusterAction, GroupAction, ProjectionAction } from '../../../domain/access/role.ts';
import type { FilterJson, Group, Me, MetadataJson } from './shapes.ts';

const NO_LISTS = { read: null, write: null, delete: null, metadataRead: null, metadataWrite: null };

/** The user, and what the user may do. */
export interface Session extends Me {
  readonly may: (action: ClusterAction | GroupAction | ProjectionAction) => boolean;
  /** Whether the user may append to some streams, or list and search some. */
  readonly maySome: (action: 'read' | 'append') => boolean;
  /** Whether the default ACL lets the user read streams or views, but not list or search them. */
  readonly readsOnlyByName: boolean;
  /** The shortest prefix on whose streams the user has all these actions, if there is one. */
  readonly widestPrefix: (...actions: ('erase' | 'backup')[]) => string | undefined;
  readonly mayOn: (need: keyof typeof NEEDS, streamId: string, acl?: MetadataJson['acl']) => boolean;
  readonly mayChangeProjection: (name: string) => boolean;
  readonly mayChange: (group: Group, action?: GroupAction) => boolean;
}

export const SessionContext = createContext<Session | null>(null);

/** Derives the session from the answer of `/me`. */
export function sessionOf(me: Me): Session {
  const rights = {
    user: me.user ?? '',
    roles: new Set(me.administrator ? [ADMINISTRATOR] : me.roles),
    grants: me.grants,
    ...(me.defaultAcl && { defaults: defaultsOf(me.defaultAcl) }),
  };
  const { defaultAcl = {} } = me;
  const reads = mayReadAcross(rights, null);
  const appends = mayTouchSome(rights, 'append') || defaultAcl[USER_STREAMS]?.includes('write') === true;
  const prefixes = me.grants.map(({ streams }) => streams.slice(0, -1)).sort((a, b) => a.length - b.length);
  return {
    ...me,
    may: (action) => mayManage(rights, action),
    maySome: (action) => (action === 'read' ? reads : appends),
    readsOnlyByName: !reads && Object.values(defaultAcl).some((lists) => lists.includes('read')),
    widestPrefix: (...actions) => prefixes.find((prefix) => actions.every((one) => mayTouchAll(rights, one, prefix))),
    mayOn: (need, streamId, acl) => {
      // Nobody changes system streams.
      if (NEEDS[need].action !== 'read' && streamId.startsWith('$')) return false;
      return mayTouch(rights, NEEDS[need], streamId, { ...NO_LISTS, ...acl });
    },
    mayChangeProjection: (name) => mayUseProjection(rights, 'projection-admin', name),
    mayChange: ({ source: { streamId, all } }, action = 'group-admin') => {
      const prefix = conditionsOf(all?.filter).streamPrefix;
      const filter = prefix === undefined ? null : ({ kind: 'stream-prefix', prefix } as const);
      const whole = { kind: 'all', filter, includeSystem: all?.includeSystem ?? false } as const;
      return mayTouchSource(rights, action, streamId === undefined ? whole : { kind: 'stream', streamId });
    },
  };
}

/** Returns what the filter of a consumer group tests. Several conditions arrive as a search. */
export function conditionsOf(filter: FilterJson | undefined): FilterJson {
  return Object.assign({}, filter, ...(filter?.search?.conditions ?? [])) as FilterJson;
}

/** Returns a default ACL that admits everybody to these lists, and nobody to the others. */
function defaultsOf(admitting: NonNullable<Me['defaultAcl']>): DefaultAcl {
  const entries = Object.entries(admitting).map(([entry, lists]) => {
    const open = Object.fromEntries(lists.map((list) => [list, [EVERYBODY]]));
    // A view without a list of readers would inherit one.
    return [entry, { ...NO_LISTS, read: [], ...open }] as const;
  });
  return new Map(entries);
}

/** Returns the session of the user who is signed in. */
export function useSession(): Session {
  const session = useContext(SessionContext);
  if (session === null) throw new Error('a view was shown without a session');
  return session;
}
