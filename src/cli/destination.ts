/**
 * Finds the store that a client command calls, from an address, a connection string or a connection
 * directory. Flags override variables, and an empty variable counts as not set.
 */
import { DEFAULT_PORT } from '../client/connection/addresses.ts';
import { readConnectionDirectory } from '../client/connection/connection-directory.ts';
import { isConnectionString, parseDestination } from '../client/connection/connection-string.ts';
import type { Destination } from '../client/connection/connection-string.ts';
import { EXIT } from '../runtime/exit/exit-code.ts';
import { CommandFailure } from '../runtime/exit/failure.ts';
import { warningsTo } from './terminal.ts';
import type { Terminal } from './terminal.ts';

/** The flags, as commander passes them. */
export interface DestinationFlags {
  readonly address?: string;
  readonly connectionDirectory?: string;
}

export const DEFAULT_ADDRESS = `127.0.0.1:${DEFAULT_PORT}`;

/** A value, with the flag or variable that has it. */
interface Given {
  readonly where: string;
  readonly text: string;
}

/**
 * Returns the store to call. An address that is given with a connection directory replaces only the
 * directory's address, as port forwarding needs. Throws a CommandFailure that names the flag or the
 * variable.
 */
export function destinationOf(flags: DestinationFlags, terminal: Terminal): Destination & { isTlsOff?: boolean } {
  const given = (flag: string, value: string | undefined, variable: string): Given | null => {
    if (value !== undefined) return { where: flag, text: value };
    const text = terminal.environment[variable] ?? '';
    return text === '' ? null : { where: variable, text };
  };
  const directory = given('--connection-directory', flags.connectionDirectory, 'GRAVEYAR_CONNECTION_DIRECTORY');
  const isOverridden = flags.connectionDirectory !== undefined && flags.address === undefined;
  const address = isOverridden ? null : given('--address', flags.address, 'GRAVEYAR_ADDRESS');
  if (directory === null) return read(address ?? { where: '', text: DEFAULT_ADDRESS }, parseDestination);
  if (address !== null && isConnectionString(address.text)) {
    if (flags.address !== undefined && flags.connectionDirectory === undefined) return read(address, parseDestination);
    const message = `give either a connection string in ${address.where} or ${directory.where}, not both`;
    throw new CommandFailure(message, EXIT.usage);
  }
  const files = read(directory, (path) =>
    readConnectionDirectory({ connectionDirectory: path }, {}, warningsTo(terminal)),
  );
  return address === null ? files : { ...files, addresses: read(address, parseDestination).addresses };
}

function read({ where, text }: Given, parse: (text: string) => Destination): Destination {
  try {
    return parse(text);
  } catch (error) {
    const field = /^(addresses\[\d+\]|connection string|connectionDirectory)/;
    throw new CommandFailure((error as Error).message.replace(field, where), EXIT.usage, { cause: error });
  }
}
