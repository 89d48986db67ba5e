/**
 * Parses the connection strings of this protocol's SDKs. Pure. Errors never repeat the string,
 * because it may contain a password by mistake.
 */
import { unescape } from 'node:querystring';
import { invalidArgument } from '../../../domain/validate/validate-text.ts';
import { parseHostPort } from '../../../runtime/net/host-port.ts';
import type { HostPort } from '../../../runtime/net/host-port.ts';

/** How to reach a store. */
export interface SourceAddress {
  /** At least one. */
  readonly hosts: readonly HostPort[];
  /** The header `authorization`; null: there are no credentials. */
  readonly authorization: string | null;
  /** Paths of PEM files. Null: no TLS. */
  readonly tls: Readonly<Record<'ca' | 'cert' | 'key', string | null>> | null;
}

const FORM = /^(?:kurrentdb|kurrent|kdb|esdb)(?:\+discover)?:\/\/(?:([^/?]*)@)?([^/?@]+)\/?(?:\?(.*))?$/iu;
const DEFAULT_PORT = 2113;

/** The environment variable that holds the password of the user in the connection string. */
export const PASSWORD_VARIABLE = 'GRAVEYAR_SOURCE_PASSWORD';

/**
 * Ignores options that only concern SDKs. `password` is for the user named in the string. The
 * string itself must not contain a password: every user of the machine can list the arguments of a
 * process. Throws INVALID_ARGUMENT for `field`. Calls `warn` for each TLS file that is not used.
 */
export function parseConnectionString(
  text: string,
  field: string,
  password = '',
  warn?: (message: string) => void,
): SourceAddress {
  const refuse = (): never => {
    throw invalidArgument(field, 'is not a connection string', 'kurrentdb://user@host:2113?tls=true');
  };
  const [, user, hosts = '', query] = FORM.exec(text) ?? refuse();
  const rule = `kurrentdb://user@host, with the password in ${PASSWORD_VARIABLE}`;
  if (user?.includes(':') === true) throw invalidArgument(field, 'contains a password, which is visible in "ps"', rule);
  if (user !== undefined && password === '') throw invalidArgument(field, 'has a user without a password', rule);
  const options = new Map(new URLSearchParams(query).entries().map(([name, value]) => [name.toLowerCase(), value]));
  const isOff = (name: string): boolean => options.get(name)?.toLowerCase() === 'false';
  if (isOff('tlsverifycert') && !isOff('tls')) {
    throw invalidArgument(field, 'has tlsVerifyCert=false', 'tlsCaFile with the authority of the server');
  }
  const file = (name: string): string | null => options.get(name) ?? null;
  for (const name of isOff('tls') ? ['tlsCaFile', 'userCertFile', 'userKeyFile'] : []) {
    if (options.has(name.toLowerCase())) warn?.(`${field}: ${name} has no effect with tls=false`);
  }
  return {
    hosts: hosts.split(',').map((host) => parseHostPort(host, DEFAULT_PORT) ?? refuse()),
    authorization:
      user === undefined ? null : `Basic ${Buffer.from(`${unescape(user)}:${password}`).toString('base64')}`,
    tls: isOff('tls') ? null : { ca: file('tlscafile'), cert: file('usercertfile'), key: file('userkeyfile') },
  };
}
