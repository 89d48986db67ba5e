/**
 * The users, with their roles and passwords.
 */
import type { VNode } from 'preact';
import type { UserJson } from '../core/shapes.ts';
import { CommandButton } from '../parts/copy.tsx';
import { Action } from '../parts/dialog.tsx';
import { Check, Field } from '../parts/form.tsx';
import type { Values } from '../parts/form.tsx';
import { Heading } from '../parts/heading.tsx';
import { Await, Empty } from '../parts/states.tsx';
import { Table } from '../parts/table.tsx';
import { Text } from '../parts/text.tsx';
import { changeSeen, Chips, NotEnforced, Remove, useAccess } from './access-parts.tsx';
import type { Access } from './access-parts.tsx';

const STOPS = 'Its running calls end, and its webhooks and server projections stop.';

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
              <SwitchUser {...user} />
              <Remove
                verb="Remove"
                what={`the user ${user.name}`}
                run={(id) => changeSeen('users', user, id, { remove: true })}
              >
                The user loses its password, its roles and all its tokens. {STOPS}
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

function SwitchUser(user: UserJson): VNode {
  const disabled = user.disabled !== true;
  const verb = disabled ? 'Disable' : 'Enable';
  const run = (_: Values, id: string): Promise<string> =>
    changeSeen('users', user, id, { disabled }).then(() => `${verb}d the user ${user.name}`);
  return (
    <Action label={verb} title={<Text of={`${verb} the user ${user.name}?`} />} run={run}>
      <p>{disabled ? `The store refuses its credentials. ${STOPS}` : 'Its password and its tokens work again.'}</p>
    </Action>
  );
}

function EditUser({ user, roles }: Pick<Access, 'roles'> & { user?: UserJson }): VNode {
  const run = async (values: Values, id: string, data: FormData): Promise<string> => {
    const seen = user ?? { name: values('name'), version: 'none' };
    await changeSeen('users', seen, id, { roles: data.getAll('role'), password: values('password') || undefined });
    return `Saved the user ${seen.name}`;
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
