/**
 * Finds the HTTP proxy that the environment configures for a host. Connections of gRPC to this
 * machine never use one. Knows no sockets. Source: gRPC core, "doc/environment_variables.md"
 * (`grpc_proxy`, `https_proxy`, `http_proxy`, `no_grpc_proxy`, `no_proxy`).
 */
import { BlockList, isIP, isIPv4 } from 'node:net';
import { parseHostPort, placeOf } from './host-port.ts';
import type { HostPort } from './host-port.ts';

/** An HTTP proxy that supports CONNECT. */
export interface Proxy extends HostPort {
  /** `user:password`; null when there are none. */
  readonly credentials: string | null;
}

/** Environment variables. */
export type ProxyEnvironment = Readonly<Record<string, string | undefined>>;

const ownAddresses = new BlockList();
ownAddresses.addSubnet('127.0.0.0', 8, 'ipv4');
ownAddresses.addAddress('::1', 'ipv6');
// A connection to "all addresses" goes to this machine.
ownAddresses.addAddress('0.0.0.0', 'ipv4');
ownAddresses.addAddress('::', 'ipv6');

/**
 * The proxy for connections to `place`; null to connect directly. A value that is not an http URL
 * counts as not set.
 */
export function proxyFor(place: HostPort, environment: ProxyEnvironment): Proxy | null {
  const text = first(environment, ['grpc_proxy', 'https_proxy', 'http_proxy']);
  if (text === null || isThisMachine(place.host) || isExcluded(place, environment)) return null;
  const url = URL.parse(text);
  if (url?.protocol !== 'http:') return null;
  const user = decoded(url.username);
  const password = decoded(url.password);
  return {
    host: url.hostname.replace(/^\[|\]$/g, ''),
    port: url.port === '' ? 80 : Number(url.port),
    credentials: user === '' ? null : password === '' ? user : `${user}:${password}`,
  };
}

/**
 * Returns the proxy for a server's own HTTP requests, or null for a direct connection. Throws if
 * the variable is malformed.
 */
export function httpProxyFor(endpoint: URL, environment: ProxyEnvironment): URL | null {
  // A proxy may be set for other programs, and be unable to reach a target that works without it.
  if (environment['NODE_USE_ENV_PROXY'] !== '1') return null;
  const variable = (name: string): string => first(environment, [name.toLowerCase(), name])?.trim() ?? '';
  const name = endpoint.protocol === 'https:' ? 'HTTPS_PROXY' : 'HTTP_PROXY';
  const text = variable(name);
  // Node's own matching knows neither subnets nor the subdomains of a plain name.
  if (text === '' || isExcluded(placeOf(endpoint), { no_proxy: variable('NO_PROXY') })) return null;
  const url = URL.parse(text.includes('://') ? text : `http://${text}`);
  if (url === null || /%(?![\da-f]{2})/i.test(text)) {
    throw new Error(`${name} must be like http://user:password@host:port, percent-encoded`);
  }
  // A proxy of another kind, such as SOCKS, is meant for other programs.
  return /^https?:$/.test(url.protocol) ? url : null;
}

/** Text with a `%` that begins no escape sequence is taken as it is. */
function decoded(text: string): string {
  try {
    return decodeURIComponent(text);
  } catch {
    return text;
  }
}

function first(environment: ProxyEnvironment, names: readonly string[]): string | null {
  return names.map((name) => environment[name] ?? '').find((value) => value !== '') ?? null;
}

/** Whether the host is this machine, wherever the address is used. */
export function isThisMachine(host: string): boolean {
  return /(^|\.)localhost$/i.test(host) || has(ownAddresses, host);
}

/** Whether `no_proxy` excludes this host and port from the proxy. */
export function isExcluded({ host, port }: HostPort, environment: ProxyEnvironment): boolean {
  const list = first(environment, ['no_grpc_proxy', 'no_proxy', 'NO_PROXY']) ?? '';
  return list.split(/[\s,]+/).some((entry) => entry !== '' && matches(entry.toLowerCase(), host.toLowerCase(), port));
}

/**
 * Whether an entry of `no_proxy` matches: `*`, a host with or without its subdomains, an IP address
 * or a subnet. Hosts may have a port.
 */
function matches(entry: string, host: string, port: number): boolean {
  if (entry === '*') return true;
  const [, subnet, prefix] = /^([\d.a-f:]+)\/(\d{1,3})$/.exec(entry) ?? [];
  if (subnet !== undefined) return isInSubnet(host, subnet, Number(prefix));
  if (isIP(entry) !== 0) return entry === host;
  const named = parseHostPort(entry, port);
  if (named?.port !== port) return false;
  const domain = named.host.replace(/^\*?\./, '');
  return host === domain || (isIP(host) === 0 && host.endsWith(`.${domain}`));
}

function isInSubnet(host: string, subnet: string, prefix: number): boolean {
  const family = isIP(subnet);
  if (family === 0 || prefix > (family === 4 ? 32 : 128)) return false;
  const list = new BlockList();
  list.addSubnet(subnet, prefix, family === 4 ? 'ipv4' : 'ipv6');
  return has(list, host);
}

function has(list: BlockList, host: string): boolean {
  return isIP(host) !== 0 && list.check(host, isIPv4(host) ? 'ipv4' : 'ipv6');
}
