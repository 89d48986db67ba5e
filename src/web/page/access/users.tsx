/**
 * The users, with their roles and passwords.
 */
import type { VNode } from 'preact';
import { send } from '../core/api.ts';
import type { UserJson } from '../core/shapes.ts';
import { CommandButton } from '../parts/copy.tsx';
import { Action } from '../parts/dialog.tsx';
import { Check, Field } from '../parts/form.tsx';
import type { Values } from '../parts/form.tsx';
import { Heading } from '../parts/heading.tsx';
import { Await, Empty } from '../parts/states.tsx';
import { Table } from '../parts/table.tsx';
import { Text } from '../parts/text.tsx';
import { Chips, NotEnforced, Remove, useAccess } from './access-parts.tsx';
import type { Access } from './access-parts.tsx';

/** Lists the users with their roles. */
export function Users(): VNode {
  const loaded = useAccess('roles');
  return (
    <>
      <Heading title="Users">
        <CommandButton command={{ verb: 'users list' }} />
        {loaded.value && <EditUser {...loaded.value} />}
      </Heading>
      <NotEnforced />
      <Await on={loaded}>
        {(access) => {
          const actions = (user: UserJson): VNode => (
            <div class="buttons">
              <EditUser {...access} user={user} />
              <Remove verb="Remove" what={`the user ${user.name}`} path="users" query={{ name: user.name }}>
                The user loses its password, its roles and all its tokens. Its running calls end.
              </Remove>
            </div>
          );
          return access.users.length === 0 ? (
            <Empty title="There are no users">
              <p>Begin with one that has a password and the role admin.</p>
            </Empty>
          ) : (
            <Table
              label="Users"
              rows={access.users}
              keyOf={({ name }) => name}
              columns={[
                ['Name', ({ name, disabled }) => <Text of={disabled ? `${name} (disabled)` : name} />, 'lead'],
                ['Roles', ({ roles }) => <Chips names={roles} />],
                ['Password', ({ hasPassword }) => (hasPassword ? 'set' : 'none')],
                ['Actions', actions, 'actions'],
              ]}
            />
          );
        }}
      </Await>
    </>
  );
}

function EditUser({ user, users, roles }: Pick<Access, 'users' | 'roles'> & { user?: UserJson }): VNode {
  const run = async (values: Values, data: FormData): Promise<string> => {
    const name = user?.name ?? values('name');
    if (user === undefined && users.some((other) => other.name === name))
      throw new Error(`the user ${name} exists: edit it instead`);
    await send('PUT', 'users/-', { name }, { roles: data.getAll('role'), password: values('password') || undefined });
    return `Saved the user ${name}`;
  };
  // A user may still have a role that was removed.
  const names = new Set([...roles.map(({ name }) => name), ...(user?.roles ?? [])]);
  const hint = `By default, at least 8 bytes. Empty: ${user?.hasPassword ? 'it stays as it is' : 'only tokens and certificates'}.`;
  return (
    <Action
      label={user ? 'Edit' : 'New user'}
      button="Save"
      title={user ? <Text of={`Edit ${user.name}`} /> : 'New user'}
      run={run}
    >
      {user === undefined && <Field label="Name" name="name" required />}
      <Field label="Password" name="password" type="password" autocomplete="new-password" hint={hint} />
      <fieldset>
        <legend>Roles</legend>
        {[...names].map((name) => (
          <Check name="role" value={name} checked={user?.roles.includes(name) ?? false}>
            <Text of={name} />
          </Check>
        ))}
      </fieldset>
    </Action>
  );
}
