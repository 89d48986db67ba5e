/**
 * `graveyar tokens`: lists, creates and revokes tokens.
 */
import type { Command } from 'commander';
import { durationArgument } from '../server-address.ts';
import type { Terminal } from '../terminal.ts';
import { runsAccess, tableOf } from './access-command.ts';

const HELP = `
A token authenticates as its user, with all of the user's roles. create prints it once; the store keeps only a hash.

Examples:
  export GRAVEYAR_TOKEN=$(graveyar tokens create billing --description 'invoice service' --valid 720h)
  graveyar tokens list
  graveyar tokens revoke 5f0c1be2a9d34471`;

export function addTokensCommand(program: Command, terminal: Terminal): void {
  const tokens = program.command('tokens').description('list, create and revoke tokens').addHelpText('after', HELP);
  runsAccess(tokens.command('list').description('list the valid tokens'), terminal, async (client) =>
    tableOf(await client.access.tokens(), {
      id: ({ id }) => id,
      user: ({ user }) => user,
      expires: ({ expiresAt }) => expiresAt.toISOString(),
      description: ({ description }) => description,
    }),
  );
  const create = tokens
    .command('create <user>')
    .description('create a token for a user, and print it')
    .option('--description <text>', 'what the token is for')
    .option('--valid <duration>', 'how long the token is valid (default: 90d)', durationArgument);
  runsAccess(create, terminal, async (client, user, { description, valid }) => {
    const token = await client.access.createToken(user, {
      ...(description === undefined ? {} : { description }),
      ...(valid === undefined ? {} : { validMillis: valid }),
    });
    return { value: token, text: token.secret };
  });
  const revoke = tokens.command('revoke <id>').description('revoke a token');
  runsAccess(revoke, terminal, async (client, id) => {
    await client.access.revokeToken(id);
    return { value: { revoked: id }, text: `token ${id} was revoked` };
  });
}
