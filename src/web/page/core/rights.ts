/**
 * What to offer the user, by the server's own rules. The server still decides each call.
 */
import { createContext } from 'preact';
import { useContext } from 'preact/hooks';
import {
  mayManage,
  mayTouch,
  mayTouchSome,
  mayTouchSource,
  mayUseProjection,
  NEEDS,
} from '../../../security/decide.ts';
import { ADMINISTRATOR } from '../../../security/role.ts';
import type { ClusterAction, GroupAction, ProjectionAction } from '../../../security/role.ts';
import type { Group, Me, MetadataJson } from './shapes.ts';

const NO_LISTS = { read: null, write: null, delete: null, metadataRead: null, metadataWrite: null };

/** The user, and what the user may do. */
export interface Session extends Me {
  readonly may: (action: ClusterAction | GroupAction | ProjectionAction) => boolean;
  /** Whether the user may take the action on at least some streams. */
  readonly maySome: (action: 'read' | 'append') => boolean;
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
  };
  return {
    ...me,
    may: (action) => mayManage(rights, action),
    maySome: (action) => mayTouchSome(rights, action) || (action === 'read' && mayTouchSome(rights, 'backup')),
    mayOn: (need, streamId, acl) => {
      // Nobody changes system streams.
      if (NEEDS[need].action !== 'read' && streamId.startsWith('$')) return false;
      return mayTouch(rights, NEEDS[need], streamId, { ...NO_LISTS, ...acl });
    },
    mayChangeProjection: (name) => mayUseProjection(rights, 'projection-admin', name),
    mayChange: ({ source: { streamId, all } }, action = 'group-admin') => {
      const prefix = all?.filter?.streamPrefix;
      const filter = prefix === undefined ? null : ({ kind: 'stream-prefix', prefix } as const);
      const whole = { kind: 'all', filter, includeSystem: all?.includeSystem ?? false } as const;
      return mayTouchSource(rights, action, streamId === undefined ? whole : { kind: 'stream', streamId });
    },
  };
}

/** Returns the session of the user who is signed in. */
export function useSession(): Session {
  const session = useContext(SessionContext);
  if (session === null) throw new Error('a view was shown without a session');
  return session;
}
