/**
 * The connection flags that all client commands share, and the SDK client created from them.
 */
import { Command, InvalidArgumentError, Option } from 'commander';
import { DEFAULT_PORT } from '../client/connection/addresses.ts';
import { overrideOptions } from '../client/connection/connection-string.ts';
import { GraveyarClient } from '../client/index.ts';
import type { ClientOptions } from '../client/client-options.ts';
import { parseDuration } from '../runtime/config/duration.ts';
import { KEY_WARNINGS } from '../domain/query/key-warnings.ts';
import { addCredentialFlags, readCredentials } from './client-credentials.ts';
import type { CredentialFlags } from './client-credentials.ts';
import { addTlsFlags, readClientTls } from './client-tls.ts';
import type { TlsFlags } from './client-tls.ts';
import { DEFAULT_ADDRESS, destinationOf } from './destination.ts';
import type { DestinationFlags } from './destination.ts';
import { warningsTo } from './terminal.ts';
import type { Terminal } from './terminal.ts';

/** The flags of {@link addServerFlags}, as commander passes them. */
export interface ServerFlags extends DestinationFlags, TlsFlags, CredentialFlags {
  readonly timeout?: number;
  /**
   * This is not a flag. It names the one member to connect to, with the TLS and the credentials of
   * `address`.
   */
  readonly onlyAt?: string;
}

/**
 * How long to try to connect by default. Short, so that a mistyped address fails soon; use
 * --timeout to wait for a server that is starting.
 */
const CONNECT_MILLIS = 3_000;

/**
 * Returns the `--address` flag. Repeated flags do not add up, because they may name different
 * stores, and a command could then change the wrong one.
 */
export function addressFlag(): Option {
  const help = `address of a server, several addresses separated by commas, or a connection string (graveyar://…); the port defaults to ${DEFAULT_PORT} (GRAVEYAR_ADDRESS, default ${DEFAULT_ADDRESS})`;
  return new Option('--address <host:port>', help);
}

/** Adds the flags for the address, TLS, the user and the timeout. */
export function addServerFlags(command: Command): Command {
  command
    .addOption(addressFlag())
    .option(
      '--connection-directory <path>',
      'directory with the files address, ca.crt and token, such as the mounted Secret of a GraveyarUser (GRAVEYAR_CONNECTION_DIRECTORY)',
    );
  return addCredentialFlags(addTlsFlags(command)).addOption(
    new Option(
      '--timeout <duration>',
      'how long a call may take, including its retries; for read and export, how long to wait for more data (default: 30s, or 3s if no server is reachable)',
    ).argParser(durationArgument),
  );
}

/** Returns the names of the flags that {@link addServerFlags} adds. */
export function serverFlagNames(): readonly string[] {
  return addServerFlags(new Command()).options.map((option) => `--${option.name()}`);
}

/** Runs `work` with a client and its options, and then closes it. Flags override `options`. */
export async function withClient<T>(
  flags: ServerFlags,
  terminal: Terminal,
  work: (client: GraveyarClient, options: ClientOptions) => Promise<T>,
  options: ClientOptions = {},
): Promise<T> {
  const [addresses, merged] = connectionOf(flags, terminal, options);
  const client = new GraveyarClient(addresses, merged);
  try {
    return await work(client, merged);
  } finally {
    client.close();
  }
}

/** Creates a client, which the caller must close. Flags override `options`. */
export function openClient(flags: ServerFlags, terminal: Terminal, options: ClientOptions = {}): GraveyarClient {
  return new GraveyarClient(...connectionOf(flags, terminal, options));
}

function connectionOf(
  flags: ServerFlags,
  terminal: Terminal,
  options: ClientOptions,
): [string | readonly string[], ClientOptions] {
  const { addresses, options: given, isTlsOff = false } = destinationOf(flags, terminal);
  // A connection string or directory overrides the variables, which may be for another store.
  const hasOwnTls = isTlsOff || Object.keys(given.tls ?? {}).some((key) => key.endsWith('File'));
  const tls = readClientTls(flags, hasOwnTls ? {} : terminal.environment);
  const hasOwnUser = given.credentials !== undefined && flags.username === undefined;
  const { GRAVEYAR_INSECURE } = terminal.environment;
  // The clients for single members would repeat the warning of the command's first client.
  const warn = flags.onlyAt === undefined ? warningsTo(terminal) : undefined;
  const credentials = readCredentials(flags, hasOwnUser ? { GRAVEYAR_INSECURE } : terminal.environment, warn);
  const overrides: ClientOptions = {
    ...options,
    connectMillis: flags.timeout ?? given.connectMillis ?? CONNECT_MILLIS,
    ...(flags.timeout === undefined ? {} : { deadlineMillis: flags.timeout }),
    ...(tls === null ? {} : { tls }),
    // A command has warned of the keys of a search when it read its flags.
    onWarning: (warning: string) => {
      if (!KEY_WARNINGS.includes(warning)) warningsTo(terminal)(warning);
    },
    ...credentials,
    insecure: flags.insecure ?? given.insecure ?? credentials.insecure ?? false,
    // An import must store events as they are.
    traces: false,
  };
  return [flags.onlyAt ?? addresses, overrideOptions(given, overrides)];
}

/** Returns the server addresses. Throws a CommandFailure that names the flag or the variable. */
export function addressesOf(flags: ServerFlags, terminal: Terminal): readonly string[] {
  return destinationOf(flags, terminal).addresses;
}

/** Parses a whole number, 0 or more. */
export function countArgument(text: string): number {
  const value = Number(text);
  if (/^\d+$/.test(text) && Number.isSafeInteger(value)) return value;
  throw new InvalidArgumentError('It must be a whole number, 0 or more.');
}

/** Parses a duration like `5s` into milliseconds, more than 0. */
export function durationArgument(text: string): number {
  const millis = parseDuration(text);
  if (millis !== null && millis > 0) return millis;
  throw new InvalidArgumentError('It must be a duration like 250ms, 5s, 10min, 12h or 30d; there are no months.');
}
