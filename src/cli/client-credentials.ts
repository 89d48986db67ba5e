/**
 * The credentials of client commands. Passwords and tokens come from variables and files only:
 * every user of the machine can list the flags of a process.
 */
import { readFile } from 'node:fs/promises';
import type { Command } from 'commander';
import type { ClientOptions } from '../client/index.ts';
import { EXIT } from '../runtime/exit/exit-code.ts';
import { CommandFailure } from '../runtime/exit/failure.ts';
import { secretText } from '../lib/text/secret-text.ts';
import type { Terminal } from './terminal.ts';
import type { Warn } from '../runtime/config/warnings/flag-warnings.ts';
import { parseWord } from '../runtime/config/word.ts';

/** The flags of {@link addCredentialFlags}, as commander passes them. */
export interface CredentialFlags {
  readonly username?: string;
  readonly insecure?: boolean;
}

export function addCredentialFlags(command: Command): Command {
  return command
    .option(
      '--username <name>',
      'user to sign in as (GRAVEYAR_USERNAME), with the password in GRAVEYAR_PASSWORD; to sign in with a token instead, set GRAVEYAR_TOKEN, or GRAVEYAR_TOKEN_FILE for a token that is renewed',
    )
    .option('--insecure', 'allow sending the password or token to other machines without TLS (GRAVEYAR_INSECURE=true)');
}

/**
 * Reads the credentials. An empty variable counts as not set. Without any, calls are not
 * authenticated. Throws {@link CommandFailure} if a part is missing.
 */
export function readCredentials(
  flags: CredentialFlags,
  environment: Terminal['environment'],
  warn?: Warn,
): Pick<ClientOptions, 'credentials' | 'insecure'> {
  const variable = (name: string): string | null => environment[name] || null;
  const insecure = flags.insecure === true || parseWord(variable('GRAVEYAR_INSECURE') ?? '', ['true']) !== null;
  const username = flags.username ?? variable('GRAVEYAR_USERNAME');
  const password = variable('GRAVEYAR_PASSWORD');
  const token = variable('GRAVEYAR_TOKEN');
  const tokenFile = variable('GRAVEYAR_TOKEN_FILE');
  const ways = ['GRAVEYAR_TOKEN', 'GRAVEYAR_TOKEN_FILE', 'GRAVEYAR_USERNAME'].filter((name) => variable(name) !== null);
  if (ways.length > 1 && flags.username === undefined) {
    warn?.(`${ways.join(' and ')} are set; the command signs in with ${ways[0] ?? ''}`);
  }
  if (token !== null && flags.username === undefined) return { credentials: { token }, insecure };
  if (tokenFile !== null && flags.username === undefined) {
    return { credentials: () => readToken(tokenFile), insecure };
  }
  if (username !== null && password !== null) return { credentials: { username, password }, insecure };
  if (username === null && password === null) return { insecure };
  const missing = password === null ? 'GRAVEYAR_PASSWORD: needed for' : '--username or GRAVEYAR_USERNAME: needed with';
  const present = password === null ? `user "${username ?? ''}"` : 'GRAVEYAR_PASSWORD';
  throw new CommandFailure(`${missing} ${present}`, EXIT.usage);
}

/** Read for each call, because tokens like JWTs are replaced before they expire. */
async function readToken(path: string): Promise<{ readonly token: string }> {
  try {
    return { token: secretText(await readFile(path)).trim() };
  } catch (cause) {
    throw new CommandFailure(`GRAVEYAR_TOKEN_FILE: ${(cause as Error).message}`, EXIT.usage, { cause });
  }
}
