/**
 * `graveyar users reset-admin`: leaves a new password for an administrator in a data directory. The
 * command connects to no server. `src/security/accounts/admin-reset.ts` carries the request out.
 */
import { lchown, rename, rm, stat, writeFile } from 'node:fs/promises';
import type { Command } from 'commander';
import { limits } from '../../domain/limits.ts';
import { EXIT } from '../../runtime/exit/exit-code.ts';
import { CommandFailure } from '../../runtime/exit/failure.ts';
import { countArgument } from '../server-address.ts';
import { write } from '../terminal.ts';
import type { Terminal } from '../terminal.ts';
import { readPassword } from './read-password.ts';

const HELP = `
The command needs no credentials and no port, only the right to write to the data directory. Run it as the user of the
server, or as root. The user of --user gets the password and the role admin, and is created if it is missing. It keeps
its other roles and its tokens.

The leader carries the reset out within seconds, or after its next start, and writes it to the audit log. Followers discard it.
So on a cluster, run the command on the leader, or with the same password on every member. The cluster needs a quorum.
A server with --storage cql keeps no data in its --data-directory, but looks there too: create that directory, and add --cql.

Example:
  graveyar users reset-admin ./data --password-file admin.txt`;

interface ResetFlags {
  readonly user: string;
  readonly passwordFile: string;
  readonly minPasswordLength: number;
  readonly cql?: boolean;
}

export function addResetAdminCommand(users: Command, terminal: Terminal): void {
  users
    .command('reset-admin <data-directory>')
    .description('give an administrator a new password, without credentials')
    .requiredOption('--password-file <path>', 'file with the new password; - for standard input')
    .option('--user <name>', 'the user who gets the password and the role admin', 'admin')
    .option(
      '--min-password-length <number>',
      'the minimum length of the password, in bytes',
      countArgument,
      limits.passwordBytesMin,
    )
    .option('--cql', 'accept a directory without data, for a server that runs with --storage cql')
    .addHelpText('after', HELP)
    .action((directory: string, flags: ResetFlags) => reset(directory, flags, terminal));
}

async function reset(directory: string, flags: ResetFlags, terminal: Terminal): Promise<void> {
  const { user: name, passwordFile, cql = false } = flags;
  const owner = await stat(cql ? directory : `${directory}/identity.json`).catch((cause: unknown) => {
    const message = `${directory} is not a data directory: ${(cause as Error).message}`;
    throw new CommandFailure(message, EXIT.usage, { cause });
  });
  const isRoot = process.geteuid?.() === 0;
  // With CQL, anybody may own the directory, like /tmp in a pod. The server checks the owner.
  if (!isRoot && !cql && process.geteuid?.() !== owner.uid) {
    throw new CommandFailure(
      `${directory} belongs to user ${owner.uid}: run this as that user, or as root`,
      EXIT.usage,
    );
  }
  const password = await readPassword(passwordFile, terminal);
  // This is code of the server. It is imported late, because the other commands for users do not
  // need it.
  const { checkUserChange } = await import('../../security/accounts/accounts.ts');
  const { RESET_FILE } = await import('../../security/accounts/admin-reset.ts');
  const { encodeChecked } = await import('../../lib/text/checked-json.ts');
  const { PasswordHasher } = await import('../../security/authentication/password-hasher.ts');
  try {
    checkUserChange({ name, password, roles: undefined }, flags.minPasswordLength);
  } catch (cause) {
    throw new CommandFailure((cause as Error).message, EXIT.usage, { cause });
  }
  const hash = await new PasswordHasher().hash(password);
  const request = encodeChecked({ name, roles: [], password: hash, requestedAt: terminal.clock.nowMicros() });
  const file = `${directory}/${RESET_FILE}`;
  const next = `${directory}/${RESET_FILE}.new`;
  try {
    await rm(next, { force: true });
    await writeFile(next, request, { mode: 0o600, flag: 'wx', flush: true });
    if (isRoot) await lchown(next, owner.uid, owner.gid);
    await rename(next, file);
  } catch (cause) {
    throw new CommandFailure(`cannot write ${file}: ${(cause as Error).message}`, EXIT.disk, { cause });
  }
  const when = 'within seconds, or after its next start; in a cluster, only the leader carries out the reset';
  await write(terminal.stdout, `the server of ${directory} will reset user ${name} ${when}\n`);
}
