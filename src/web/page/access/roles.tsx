/**
 * The roles and their grants, which are written as in the CLI.
 */
import type { VNode } from 'preact';
import { parseGrant, printGrant } from '../../../security/grant-text.ts';
import { ACTIONS } from '../../../domain/access/role.ts';
import { get } from '../core/api.ts';
import type { RoleJson, UserJson } from '../core/shapes.ts';
import { CommandButton } from '../parts/copy.tsx';
import { Action, OUTDATED } from '../parts/dialog.tsx';
import { Field } from '../parts/form.tsx';
import type { Values } from '../parts/form.tsx';
import { Heading } from '../parts/heading.tsx';
import { Await } from '../parts/states.tsx';
import { Table } from '../parts/table.tsx';
import { Badge, Text } from '../parts/text.tsx';
import { changeSeen, Chips, NotEnforced, Remove, useAccess } from './access-parts.tsx';

function holdersOf(role: RoleJson, users: readonly UserJson[]): string[] {
  return users.flatMap((user) => (user.roles.includes(role.name) ? [user.name] : []));
}

async function remove(role: RoleJson, shown: readonly string[], id: string): Promise<void> {
  const { users } = await get<{ users: UserJson[] }>('users', {});
  if (holdersOf(role, users).some((name) => !shown.includes(name))) throw new Error(OUTDATED);
  await changeSeen('roles', role, id, { remove: true });
}

/** Lists the roles with their grants. */
export function Roles(): VNode {
  const loaded = useAccess('roles');
  return (
    <>
      <Heading title="Roles">
        <CommandButton command={{ verb: 'roles list' }} />
        {loaded.value && <EditRole />}
      </Heading>
      <NotEnforced />
      <Await on={loaded}>
        {({ roles, users }) => {
          const actions = (role: RoleJson): VNode => (
            <div class="buttons">
              <EditRole role={role} />
              <Remove
                verb="Remove"
                what={`the role ${role.name}`}
                run={(id) => remove(role, holdersOf(role, users), id)}
              >
                Its holders (<Text of={holdersOf(role, users).join(', ') || 'no user at the moment'} />) lose these
                grants at once: <Text of={grantLines(role).join('; ') || 'none'} />.
              </Remove>
            </div>
          );
          return (
            <Table
              label="Roles"
              rows={roles}
              keyOf={({ name }) => name}
              columns={[
                ['Name', ({ name }) => <Text of={name} />, 'lead'],
                [
                  'Grants',
                  (role) =>
                    grantLines(role).map((line) => (
                      <div>
                        <Text of={line} />
                      </div>
                    )),
                ],
                ['Users', (role) => <Chips names={holdersOf(role, users)} />],
                ['Actions', (role) => (role.builtIn ? <Badge>built in</Badge> : actions(role)), 'actions'],
              ]}
            />
          );
        }}
      </Await>
    </>
  );
}

function EditRole({ role }: { role?: RoleJson }): VNode {
  const run = async (values: Values, id: string): Promise<string> => {
    const seen = role ?? { name: values('name'), version: 'none' };
    const lines = values('grants')
      .split(/\r?\n/)
      .filter((line) => line.trim() !== '');
    const grants = lines.map((line) => {
      const grant = parseGrant(line);
      if (typeof grant === 'string') throw new Error(grant);
      return grant;
    });
    await changeSeen('roles', seen, id, { grants, withoutGrants: grants.length === 0 });
    return `Saved the role ${seen.name}`;
  };
  const hint = `One on each line. Actions: ${ACTIONS.join(', ')}. The actions users and cluster-admin are as powerful as the role admin.`;
  return (
    <Action
      label={role ? 'Edit' : 'New role'}
      button="Save"
      title={role ? <Text of={`Edit ${role.name}`} /> : 'New role'}
      run={run}
    >
      {role === undefined && <Field label="Name" name="name" required />}
      <Field
        label="Grants"
        name="grants"
        rows={5}
        value={role && grantLines(role).join('\n')}
        placeholder="read, append on orders-*"
        hint={hint}
      />
    </Action>
  );
}

function grantLines({ grants }: RoleJson): string[] {
  return grants.map(printGrant);
}
