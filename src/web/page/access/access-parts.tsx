/**
 * What the views of users, roles and tokens share.
 */
import type { ComponentChildren, VNode } from 'preact';
import { get, OLD_LEADER, send } from '../core/api.ts';
import { useSession } from '../core/rights.ts';
import type { RoleJson, UserJson } from '../core/shapes.ts';
import { useLoad } from '../core/use-load.ts';
import type { LoadState } from '../core/use-load.ts';
import { Action } from '../parts/dialog.tsx';
import { Notice } from '../parts/states.tsx';
import { Text } from '../parts/text.tsx';

export interface TokenJson {
  readonly id: string;
  readonly user: string;
  readonly description: string;
  readonly expiresAt: string;
}

export interface Access {
  readonly users: readonly UserJson[];
  readonly roles: readonly RoleJson[];
  readonly tokens: readonly TokenJson[];
}

/** Loads the users and one more list. It does not poll, because each call is audited. */
export function useAccess<List extends 'roles' | 'tokens'>(list: List): LoadState<Pick<Access, 'users' | List>> {
  return useLoad(async (signal) => {
    const [users, other] = await Promise.all([
      get<Pick<Access, 'users'>>('users', {}, signal),
      get<Pick<Access, List>>(list, {}, signal),
    ]);
    return { ...users, ...other } as Pick<Access, 'users' | List>;
  }, list);
}

/** Says so if the member does not enforce what these views show. */
export function NotEnforced(): VNode | null {
  return useSession().authentication ? null : (
    <Notice tone="plain" title="Authentication is off, so everybody has full access">
      Users, roles and tokens take effect when the server starts with <code>--authentication</code>.
    </Notice>
  );
}

/** Changes a user or role, unless it differs from the one that was shown. */
export async function changeSeen(
  list: 'users' | 'roles',
  { name, version }: Pick<UserJson, 'name' | 'version'>,
  id: string,
  change: object,
): Promise<void> {
  if (version === undefined) throw new Error(OLD_LEADER);
  await send('PATCH', `${list}/-`, { name }, { ...change, expectedVersion: version, id });
}

interface RemoveProps {
  verb: 'Remove' | 'Revoke';
  what: string;
  run: (id: string) => Promise<unknown>;
  /** Explains what the removal will lose. */
  children: ComponentChildren;
}

/** The action that removes a user, a role or a token. */
export function Remove({ verb, what, run, children }: RemoveProps): VNode {
  return (
    <Action
      danger
      label={verb}
      title={<Text of={`${verb} ${what}?`} />}
      run={(_, id) => run(id).then(() => `${verb}d ${what}`)}
    >
      <p>{children}</p>
    </Action>
  );
}

/** Names in a row. */
export function Chips({ names }: { names: readonly string[] }): VNode {
  return (
    <span class="chips">
      {names.map((name) => (
        <span class="chip">
          <Text of={name} />
        </span>
      ))}
      {names.length === 0 && <span class="note">none</span>}
    </span>
  );
}
