/**
 * A server with KurrentDB's API, which may be a real KurrentDB. Only the first host of a connection
 * string is called, so that host must be the leader.
 */
import { readFileSync } from 'node:fs';
import { parseConnectionString, PASSWORD_VARIABLE } from '../../../src/tools/import-export/source/connection-string.ts';
import { defined } from '../../../src/lib/assert.ts';
import { printHostPort } from '../../../src/runtime/net/host-port.ts';

export interface Endpoint {
  readonly address: string;
  readonly headers: Readonly<Record<string, string>>;
  /** Absent without TLS. The certificates and the key are in PEM. */
  readonly tls?: Readonly<Record<'ca' | 'cert' | 'key', Buffer | undefined>>;
}

/** Reads a connection string as `import --from` does, with the password in the environment. */
export function parseEndpoint(text: string, password = process.env[PASSWORD_VARIABLE]): Endpoint {
  const { hosts, authorization, tls } = parseConnectionString(text, 'the server', password);
  const read = (path: string | null): Buffer | undefined => (path === null ? undefined : readFileSync(path));
  return {
    address: printHostPort(defined(hosts[0], 'a host')),
    headers: authorization === null ? {} : { authorization },
    ...(tls === null ? {} : { tls: { ca: read(tls.ca), cert: read(tls.cert), key: read(tls.key) } }),
  };
}

/** Returns the endpoint of a server without TLS. */
export function plainEndpoint(address: string, user?: string, password?: string): Endpoint {
  const login = user === undefined ? '' : `${encodeURIComponent(user)}@`;
  return parseEndpoint(`kurrentdb://${login}${address}?tls=false`, password);
}
