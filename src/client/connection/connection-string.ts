/**
 * Parses `graveyar://user:password@host1,host2?tls=true`. The class `URL` cannot do that, because
 * it allows only one host.
 *
 * Invariant: errors quote no value from the string. After a typing mistake, any part of it may be a
 * piece of the password.
 */
import { parseHostPort, printHostPort } from '../../runtime/net/host-port.ts';
import { invalid } from '../arguments.ts';
import type { ClientOptions, Credentials } from '../client-options.ts';
import type { InvalidArgumentError } from '../errors.ts';
import { DEFAULT_PORT, readAddresses } from './addresses.ts';

const SCHEME = /^\s*graveyar:\/\//iu;
const FIELD = 'connection string';

const SWITCHES = ['insecure', 'discover', 'useProxy', 'traces'] as const;
const DURATIONS = ['deadlineMillis', 'connectMillis'] as const;
const TLS_KEYS = { tlsCaFile: 'caFile', tlsCertFile: 'certFile', tlsKeyFile: 'keyFile', tlsServerName: 'serverName' };
const PARAMETERS = ['tls', ...Object.keys(TLS_KEYS), 'token', ...SWITCHES, ...DURATIONS];

/** Where a client connects, and how. */
export interface Destination {
  /** Each address has the form `host:port`. */
  readonly addresses: readonly string[];
  readonly options: ClientOptions;
}

/** Whether the value is meant as a connection string, valid or not. */
export function isConnectionString(text: string): boolean {
  return SCHEME.test(text);
}

/** Reads the arguments of a client. Throws InvalidArgumentError. */
export function readDestination(target: string | readonly string[], options: ClientOptions): Destination {
  const isPlain = typeof target !== 'string' || !(isConnectionString(target) || /[,\n]/u.test(target));
  if (isPlain) return { addresses: readAddresses(target), options };
  const { addresses, options: own } = parseDestination(target);
  return { addresses, options: overrideOptions(own, options) };
}

/** Reads a connection string, or addresses on lines or with commas. Throws InvalidArgumentError. */
export function parseDestination(text: string): Destination {
  if (isConnectionString(text)) return parseConnectionString(text);
  // A password or a token may contain commas, and its pieces must not be quoted as addresses.
  return { addresses: readAddresses(/[@?]/u.test(text) ? [text] : text.trim().split(/[,\n]/u)), options: {} };
}

/** Each of `options`, and each key of its `tls`, overrides the connection string's `own`. */
export function overrideOptions(own: ClientOptions, options: ClientOptions): ClientOptions {
  const merged = { ...own, ...withoutUndefined(options) };
  if (own.tls === undefined || options.tls === undefined) return merged;
  const tls = { ...own.tls, ...withoutUndefined(options.tls) };
  if (['ca', 'cert', 'key'].some((key) => key in tls) && Object.keys(own.tls).some((key) => key.endsWith('File'))) {
    throw invalid(
      'options.tls',
      'has certificates or keys as PEM data, but the connection string or directory names TLS files',
      'only files, or only PEM data',
    );
  }
  return { ...merged, tls };
}

/**
 * Parses a connection string. `isTlsOff` is true if the string says `tls=false`. Throws
 * InvalidArgumentError.
 */
export function parseConnectionString(text: string): Destination & { readonly isTlsOff: boolean } {
  const rest = text.replace(SCHEME, '').trimEnd();
  const at = rest.lastIndexOf('@');
  const user = at === -1 ? null : rest.slice(0, at);
  const parts = /^([^/?#]*)\/?(?:\?([^#]*))?$/u.exec(rest.slice(at + 1));
  if (parts === null || /[/?#]/u.test(user ?? '')) {
    const rule = 'graveyar://user:password@host,host?name=value, with each / ? # @ in a value percent-encoded';
    throw wrong('has a path, or a misplaced / ? # or @', rule);
  }
  const [, hosts = '', query = ''] = parts;
  const addresses = hosts.split(',').map(addressOf);
  const parameters = parametersOf(query);
  const options = withoutUndefined({
    credentials: credentialsOf(user, parameters.get('token')),
    tls: tlsOf(parameters),
    ...Object.fromEntries(SWITCHES.map((name) => [name, switchOf(parameters, name)])),
    ...Object.fromEntries(DURATIONS.map((name) => [name, millisOf(parameters, name)])),
  }) as ClientOptions;
  return { addresses, options, isTlsOff: parameters.get('tls') === 'false' };
}

type Query = ReadonlyMap<string, string>;

function addressOf(text: string, at: number): string {
  // A URL encodes the % before the zone of an IPv6 address (RFC 6874).
  const place = parseHostPort(text.replace('%25', '%'), DEFAULT_PORT);
  if (place !== null) return printHostPort(place);
  throw wrong(`host ${at + 1} is not an address`, 'host or host:port, with an IPv6 address in brackets: [::1]:4000');
}

function parametersOf(query: string): Query {
  const parameters = new Map<string, string>();
  for (const [at, pair] of (query === '' ? [] : query.split('&')).entries()) {
    const [, name, value = ''] = /^([\w.-]{1,32})=(.+)$/su.exec(pair) ?? [];
    if (name === undefined) throw wrong(`parameter ${at + 1} lacks a name or a value`, 'name=value');
    if (!PARAMETERS.includes(name)) throw wrong(`the parameter ${name} is unknown`, PARAMETERS.join(', '));
    if (parameters.has(name)) throw wrong(`the parameter ${name} is repeated`, 'each parameter once');
    parameters.set(name, decoded(value, name));
  }
  return parameters;
}

function credentialsOf(user: string | null, token: string | undefined): Credentials | undefined {
  if (user === null) return token === undefined ? undefined : { token };
  if (token !== undefined) throw wrong('has a user and a token', 'one of them');
  const [, username, password = ''] = /^([^:]+):(.+)$/su.exec(user) ?? [];
  if (username === undefined) throw wrong('lacks the user or the password', 'user:password@, or the parameter token');
  return { username: decoded(username, 'the user'), password: decoded(password, 'the password') };
}

function tlsOf(parameters: Query): ClientOptions['tls'] {
  const given = Object.entries(TLS_KEYS).filter(([name]) => parameters.has(name));
  const isOn = switchOf(parameters, 'tls') ?? given.length > 0;
  if (isOn) return Object.fromEntries(given.map(([name, key]) => [key, parameters.get(name)]));
  if (given[0] !== undefined) throw wrong(`has ${given[0][0]} and tls=false`, 'one of them');
  return undefined;
}

function switchOf(parameters: Query, name: string): boolean | undefined {
  const value = parameters.get(name);
  if (value === 'true' || value === 'false') return value === 'true';
  if (value !== undefined) throw wrong(`${name} has a wrong value`, 'true or false');
  return undefined;
}

function millisOf(parameters: Query, name: string): number | undefined {
  const value = parameters.get(name);
  if (value === undefined) return undefined;
  if (/^\d{1,15}$/u.test(value)) return Number(value);
  throw wrong(`${name} has a wrong value`, 'whole milliseconds');
}

function decoded(text: string, what: string): string {
  try {
    return decodeURIComponent(text);
  } catch {
    throw wrong(`${what} has a wrong percent-encoding`, 'UTF-8 as %XX, and %25 for a percent sign');
  }
}

function withoutUndefined<T extends object>(value: T): T {
  return Object.fromEntries(Object.entries(value).filter(([, one]) => one !== undefined)) as T;
}

function wrong(problem: string, rule: string): InvalidArgumentError {
  return invalid(FIELD, problem, rule);
}
