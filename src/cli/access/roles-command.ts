/**
 * `graveyar roles`: lists, creates, changes and removes roles, and the default ACL.
 */
import { InvalidArgumentError } from 'commander';
import type { Command } from 'commander';
import type { DefaultAclList, Grant, GraveyarClient, Role } from '../../client/index.ts';
import { listArgument } from '../../runtime/config/warnings/flag-warnings.ts';
import { EXIT } from '../../runtime/exit/exit-code.ts';
import { CommandFailure } from '../../runtime/exit/failure.ts';
import { parseGrant, printGrant } from '../../security/grant-text.ts';
import { SETTINGS } from '../../domain/access/default-acl.ts';
import type { Terminal } from '../terminal.ts';
import { expecting, runsAccess, tableOf, withExpect } from './access-command.ts';
import type { AccessCommandResult } from './access-command.ts';
import { describeDefaultAcl } from './default-acl-text.ts';

const HELP = `
A grant is a list of actions. For actions on streams, add "on" and a stream id, or a prefix of ids that ends with "*".
Actions on streams: read, append, delete, erase, metadata, backup, match-hidden-fields.
Actions on the cluster take no streams: cluster-read, cluster-admin, users, full-backup.
Actions on consumer groups: group-consume, group-admin, group-push (for webhooks). All need read too, for all streams that the consumer group delivers.
The action backup reads streams and their metadata whatever their ACLs say. A complete export needs it on *.
A condition that names a field needs the action match-hidden-fields. It then also fails on the events of those streams that an ACL hides.
The action full-backup, for "graveyar backup create", reads everything, including the hashes of passwords and tokens.
The action users is as powerful as the role admin, because its holders can give themselves any role.
So is cluster-admin, which the role operator has: its holders can add a member that requires no authentication.
Holders of metadata can change the ACL of a stream, and so give themselves every right to it.

Examples:
  graveyar roles list
  graveyar roles set billing --grant 'read,append on invoices-*' --grant 'read on orders-*'
  graveyar roles set on-call --grant cluster-read,cluster-admin
  graveyar roles remove billing`;

const DEFAULT_ACL_HELP = `
Where the ACL of a stream has no list, the default ACL allows access beside the grants. The JSON is that of KurrentDB.
$userStreamAcl covers the streams that do not begin with $. It needs all five lists, and [] admits only administrators.
$systemStreamAcl covers $all and the streams that begin with $, but never the system streams of the store.
Once there are such settings, every user may read the views $ce- and $et-, until --view gives one an ACL.
A view shows only the events that the user may also read in their own streams.
The readers that --view names may also consume from the consumer groups of that view.

Examples:
  graveyar roles set-default-acl '{"$userStreamAcl":{"$r":"$all","$w":"sales","$d":[],"$mr":[],"$mw":[]}}'
  graveyar roles set-default-acl --view '$all' '{"$acl":{"$r":"projector"}}'`;

export function addRolesCommand(program: Command, terminal: Terminal): void {
  const roles = program.command('roles').description('list and change roles').addHelpText('after', HELP);
  runsAccess(
    roles.command('list').description('list the roles and what they grant, and the default ACL'),
    terminal,
    listRoles,
  );
  const set = roles
    .command('set <role>')
    .description('create a role, or replace what it grants')
    .option('--grant <grant>', 'what the role allows, for example "read,append on orders-*"; repeatable', grantArgument)
    .option('--give-to <user>', 'also add the role to the roles of this user; repeatable', listArgument);
  runsAccess(withExpect(set), terminal, async (client, name, { grant = [], giveTo = [], ...flags }) => {
    const users = giveTo.length === 0 ? [] : (await client.access.users()).filter((user) => giveTo.includes(user.name));
    const unknown = giveTo.find((given) => !users.some((user) => user.name === given));
    if (unknown !== undefined) throw new CommandFailure(`--give-to: there is no user "${unknown}"`, EXIT.usage);
    await client.access.setRole(name, grant, expecting(flags));
    for (const user of users.filter(({ roles: held }) => !held.includes(name))) {
      await client.access.setUser(user.name, { roles: [...user.roles, name], ...expecting({ expect: user.version }) });
    }
    return { value: { role: name }, text: `role ${name} was set` };
  });
  const remove = roles.command('remove <role>').description('remove a role; its holders lose what it grants');
  runsAccess(withExpect(remove), terminal, async (client, name, flags) => {
    await client.access.removeRole(name, expecting(flags));
    return { value: { removed: name }, text: `role ${name} was removed` };
  });
  addDefaultAclCommands(roles, terminal);
}

function addDefaultAclCommands(roles: Command, terminal: Terminal): void {
  const set = roles
    .command('set-default-acl <json>')
    .description('replace the default ACL of streams, or the ACL of a view')
    .option('--view <name>', 'set the ACL of $all, $ce-CATEGORY or $et-TYPE')
    .addHelpText('after', DEFAULT_ACL_HELP);
  runsAccess(set, terminal, async (client, document, { view: stream = SETTINGS }) => {
    await client.access.setDefaultAcl(stream, document);
    const defaultAcl = await client.access.defaultAcl();
    return { value: { stream, defaultAcl }, text: `the default ACL was set\n${describeDefaultAcl(defaultAcl)}` };
  });
  const remove = roles
    .command('remove-default-acl')
    .description('remove the default ACL, with the ACLs of all views')
    .option('--view <name>', 'remove only the ACL of this view');
  runsAccess(remove, terminal, async (client, _, { view }) => {
    await client.access.removeDefaultAcl(view === undefined ? {} : { view });
    const removed = view === undefined ? 'the default ACL' : `the ACL of ${view}`;
    return { value: { removed: view ?? SETTINGS }, text: `${removed} was removed` };
  });
}

/** Programs expect a list of roles as JSON, so the default ACL looks like a built-in role. */
async function listRoles({ access }: GraveyarClient): Promise<AccessCommandResult> {
  const [roles, defaultAcl] = await Promise.all([access.roles(), access.defaultAcl()]);
  const { text } = tableOf<Role>(roles, {
    role: ({ name }) => name,
    'built in': ({ builtIn }) => (builtIn ? 'yes' : 'no'),
    grants: ({ grants }) => grants.map(printGrant).join('; '),
  });
  if (defaultAcl.length === 0) return { value: roles, text };
  const lists = tableOf<DefaultAclList>(defaultAcl, {
    'default ACL': (list) => list.streams,
    access: (list) => list.access,
    'users and roles': ({ names }) => (names.length === 0 ? '$admins' : names.join(', ')),
  });
  const value = [...roles, { name: SETTINGS, grants: [], builtIn: true, defaultAcl }];
  return { value, text: `${text}\n\n${lists.text}` };
}

function grantArgument(text: string, previous: readonly Grant[] = []): readonly Grant[] {
  const grant = parseGrant(text);
  if (typeof grant === 'string') throw new InvalidArgumentError(grant);
  return [...previous, grant];
}
