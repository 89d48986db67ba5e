/**
 * `graveyar users`: lists, creates, changes and removes users.
 */
import type { Command } from 'commander';
import { EXIT } from '../../exit/exit-code.ts';
import { CommandFailure } from '../../exit/failure.ts';
import { secretText } from '../../lib/secret-text.ts';
import { readPayload } from '../payload-argument.ts';
import type { Terminal } from '../terminal.ts';
import { namesArgument, runsAccess, tableOf } from './access-command.ts';

const HELP = `
A user without a password can authenticate with a token (graveyar tokens) or with a client certificate that names it.
What is not given stays as it is. Changes take effect on all members within a second.

Examples:
  graveyar users set ann --roles writer --password-file ann.txt
  pass show graveyar/ann | graveyar users set ann --password-file -
  graveyar users set ann --roles none
  graveyar users remove ann`;

/** Adds the command and its subcommands. */
export function addUsersCommand(program: Command, terminal: Terminal): void {
  const users = program.command('users').description('list and change users').addHelpText('after', HELP);
  runsAccess(users.command('list').description('list the users and their roles'), terminal, async (client) =>
    tableOf(await client.access.users(), {
      user: ({ name }) => name,
      roles: ({ roles }) => roles.join(','),
      password: ({ hasPassword }) => (hasPassword ? 'yes' : 'no'),
    }),
  );
  const set = users
    .command('set <user>')
    .description('create or change a user')
    .option('--roles <names>', 'roles, separated by commas, or "none" (graveyar roles list)', namesArgument)
    .option('--password-file <path>', 'file with the password; - for standard input');
  runsAccess(set, terminal, async (client, name, { roles, passwordFile }) => {
    const password = passwordFile === undefined ? undefined : await readPassword(passwordFile, terminal);
    await client.access.setUser(name, {
      ...(roles === undefined ? {} : { roles }),
      ...(password === undefined ? {} : { password }),
    });
    return { value: { user: name }, text: `user ${name} was set` };
  });
  const remove = users.command('remove <user>').description('remove a user, and revoke its tokens');
  runsAccess(remove, terminal, async (client, name) => {
    await client.access.removeUser(name);
    return { value: { removed: name }, text: `user ${name} was removed` };
  });
}

async function readPassword(path: string, terminal: Terminal): Promise<string> {
  const { bytes } = await readPayload(path === '-' ? path : `@${path}`, '--password-file', terminal);
  try {
    const text = secretText(bytes);
    if (text !== '') return text;
  } catch (cause) {
    throw new CommandFailure(`--password-file: ${(cause as Error).message}`, EXIT.usage, { cause });
  }
  throw new CommandFailure('--password-file: contains no password', EXIT.usage);
}
