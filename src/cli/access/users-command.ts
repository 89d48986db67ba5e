/**
 * `graveyar users`: lists, creates, changes and removes users.
 */
import type { Command } from 'commander';
import type { GraveyarClient } from '../../client/index.ts';
import { listArgument } from '../../runtime/config/warnings/flag-warnings.ts';
import { EXIT } from '../../runtime/exit/exit-code.ts';
import { CommandFailure } from '../../runtime/exit/failure.ts';
import { warningsTo } from '../terminal.ts';
import type { Terminal } from '../terminal.ts';
import { expecting, runsAccess, tableOf, withExpect } from './access-command.ts';
import { readPassword } from './read-password.ts';
import { addResetAdminCommand } from './reset-admin.ts';

const HELP = `
A user without a password can authenticate with a token (graveyar tokens) or with a client certificate that names it.
Whatever you give no flag for stays unchanged. Changes take effect on all members within a second.
--roles replaces the user's roles, and they must exist. The last administrator cannot be removed or disabled, or lose the role admin.

Examples:
  graveyar users set ann --roles writer --password-file ann.txt
  pass show graveyar/ann | graveyar users set ann --password-file -
  graveyar users set ann --roles none
  graveyar users remove ann
  GRAVEYAR_USERNAME=ann GRAVEYAR_PASSWORD="$(cat ann.txt)" graveyar users change-password --password-file -`;

export function addUsersCommand(program: Command, terminal: Terminal): void {
  const users = program.command('users').description('list and change users').addHelpText('after', HELP);
  runsAccess(users.command('list').description('list the users and their roles'), terminal, async (client) =>
    tableOf(await client.access.users(), {
      user: ({ name, disabled }) => (disabled === true ? `${name} (disabled)` : name),
      roles: ({ roles }) => roles.join(','),
      password: ({ hasPassword }) => (hasPassword ? 'yes' : 'no'),
    }),
  );
  const set = users
    .command('set <user>')
    .description('create or change a user')
    .option('--roles <names|none>', 'all roles of the user, separated by commas, or "none"; repeatable', listArgument)
    .option('--password-file <path>', 'file with the password; - for standard input');
  runsAccess(withExpect(set), terminal, async (client, name, { roles, passwordFile, ...flags }) => {
    const password = passwordFile === undefined ? undefined : await readPassword(passwordFile, terminal);
    await client.access.setUser(name, {
      ...expecting(flags),
      ...(roles === undefined ? {} : { roles: await rolesOf(roles, client, terminal) }),
      ...(password === undefined ? {} : { password }),
    });
    return { value: { user: name }, text: `user ${name} was set` };
  });
  const disable = users.command('disable <user>').description('refuse all credentials of a user, and end its calls');
  runsAccess(withExpect(disable), terminal, async (client, name, flags) => {
    await client.access.disableUser(name, expecting(flags));
    return { value: { disabled: name }, text: `user ${name} is disabled` };
  });
  const enable = users.command('enable <user>').description('let a disabled user work again');
  runsAccess(withExpect(enable), terminal, async (client, name, flags) => {
    await client.access.enableUser(name, expecting(flags));
    return { value: { enabled: name }, text: `user ${name} is enabled` };
  });
  const remove = users.command('remove <user>').description('remove a user, and revoke its tokens');
  runsAccess(withExpect(remove), terminal, async (client, name, flags) => {
    await client.access.removeUser(name, expecting(flags));
    return { value: { removed: name }, text: `user ${name} was removed` };
  });
  addChangePassword(users, terminal);
  addResetAdminCommand(users, terminal);
}

/**
 * Adds up the lists of `--roles` that follow the last `none`. An unknown role in the last list is
 * an error. In an earlier list it is skipped, because released versions never looked at that list.
 */
async function rolesOf(
  texts: readonly string[],
  client: GraveyarClient,
  terminal: Terminal,
): Promise<readonly string[]> {
  const lists = texts.slice(texts.lastIndexOf('none') + 1).map((text) => text.split(',').map((name) => name.trim()));
  const last = lists.pop() ?? [];
  if (lists.length === 0) return last;
  const known = new Set((await client.access.roles()).map(({ name }) => name));
  const earlier = new Set(lists.flat());
  for (const name of earlier) {
    if (!known.has(name)) warningsTo(terminal)(`--roles "${name}" is ignored: there is no such role`);
  }
  return [...new Set([...[...earlier].filter((name) => known.has(name)), ...last])];
}

function addChangePassword(users: Command, terminal: Terminal): void {
  const command = users
    .command('change-password')
    .description('change your own password; the current one is in GRAVEYAR_PASSWORD')
    .requiredOption('--password-file <path>', 'file with the new password; - for standard input');
  runsAccess(command, terminal, async (client, _, { passwordFile = '', username }) => {
    const { GRAVEYAR_PASSWORD: current = '', GRAVEYAR_USERNAME: named = '' } = terminal.environment;
    if (current === '') throw new CommandFailure('GRAVEYAR_PASSWORD: must hold the current password', EXIT.usage);
    await client.access.changePassword(current, await readPassword(passwordFile, terminal), {
      user: username ?? named,
    });
    return { value: { changed: true }, text: 'the password was changed' };
  });
}
