/**
 * Opens connections to a receiver, directly or through a proxy.
 *
 * Invariant: a name is resolved once for each connection, and the addresses that were checked are
 * those that are dialled. A proxy gets a name only if the operator has listed exactly that name.
 */
import { once } from 'node:events';
import { request } from 'node:http';
import type { IncomingMessage } from 'node:http';
import { isIP } from 'node:net';
import type { Socket } from 'node:net';
import { unescape } from 'node:querystring';
import { connect as connectTls, createSecureContext } from 'node:tls';
import type { SecureContext } from 'node:tls';
import type { Clock } from '../../lib/clock.ts';
import { allows, isService, namesExactly } from '../../runtime/net/destinations.ts';
import type { AllowedDestination } from '../../runtime/net/destinations.ts';
import { dialFailure } from '../../runtime/net/dial-failure.ts';
import { dialAddresses } from '../../runtime/net/dial.ts';
import { placeOf, printHostPort } from '../../runtime/net/host-port.ts';
import type { HostPort } from '../../runtime/net/host-port.ts';
import { httpProxyFor } from '../../runtime/net/proxy.ts';
import type { ProxyEnvironment } from '../../runtime/net/proxy.ts';
import { systemAuthorities } from '../../runtime/net/tls/system-authorities.ts';
import { lookUp } from './look-up.ts';
import type { NameSources } from './look-up.ts';

/** What the operator has decided about outgoing connections. */
export interface Network {
  readonly allowed: readonly AllowedDestination[];
  readonly environment: ProxyEnvironment;
  readonly names: NameSources;
  readonly clock: Clock;
}

/** A proxy refuses the tunnel to an `http` receiver, but may forward plain requests to it. */
export class MustForward extends Error {
  /** The names and values of the headers that the proxy needs. */
  readonly headers: readonly string[];

  constructor(message: string, proxy: URL) {
    super(message);
    const basic = basicOf(proxy);
    this.headers = basic === null ? [] : ['proxy-authorization', basic];
  }
}

class TunnelRefused extends Error {}

const DIAL_MILLIS = 10_000;
/** All webhooks share this context, because parsing the usual authorities takes long. */
let usualTrust: SecureContext | undefined;

/**
 * Connects to the host of the URL. Without `trust`, TLS trusts the usual authorities. After a
 * rejection with {@link MustForward}, `isForwarded` connects to the proxy itself.
 */
export async function connect(
  url: URL,
  trust: SecureContext | null,
  network: Network,
  signal: AbortSignal,
  isForwarded: boolean,
): Promise<Socket> {
  const { allowed, environment, clock } = network;
  const place = placeOf(url);
  const proxy = httpProxyFor(url, environment);
  const isForProxy = proxy !== null && namesExactly(allowed, place);
  const hosts = isForProxy ? [place.host] : await allowedAddresses(place, network, signal);
  if (proxy === null) {
    return secured(await dialAddresses(hosts, place.port, { clock, signal, attemptMillis: DIAL_MILLIS }), url, trust);
  }
  if (isForwarded) return dialProxy(proxy, network, signal);
  const failures: unknown[] = [];
  for (const host of hosts) {
    try {
      return secured(await tunnel(proxy, printHostPort({ host, port: place.port }), network, signal), url, trust);
    } catch (error) {
      failures.push(error);
    }
  }
  const [cause] = failures;
  const message = `the proxy ${proxy.host} failed: ${dialFailure(cause)}`;
  if (url.protocol !== 'http:' || !(cause instanceof TunnelRefused)) throw new Error(message, { cause });
  // A proxy takes the header Host from the URL, so a checked address cannot stand in for the name.
  if (hosts.includes(place.host)) throw new MustForward(message, proxy);
  throw new Error(`${message}; to send without a tunnel, add ${place.host} to --webhook-allow`, { cause });
}

/** Returns the credentials of a URL as the value of a header, or null if it has none. */
export function basicOf({ username, password }: URL): string | null {
  if (username === '' && password === '') return null;
  return `Basic ${Buffer.from(unescape(`${username}:${password}`)).toString('base64')}`;
}

async function allowedAddresses(place: HostPort, { allowed, names }: Network, signal: AbortSignal): Promise<string[]> {
  let isAlias = false;
  const onAlias = isService(place.host) ? () => void (isAlias = true) : undefined;
  const found = allows(allowed, place, null) ? await lookUp(place.host, names, signal, onAlias) : [];
  const addresses = found.filter((address) => allows(allowed, place, address, isAlias));
  if (addresses.length > 0) return addresses;
  const where =
    found.length === 0
      ? ''
      : ` at ${found.join(', ')}; a private IP address must be listed explicitly, not only by its host name`;
  throw new Error(`--webhook-allow does not allow ${printHostPort(place)}${where}`);
}

async function dialProxy(proxy: URL, { names, clock }: Network, signal: AbortSignal): Promise<Socket> {
  const { host, port } = placeOf(proxy);
  const options = { clock, signal, attemptMillis: DIAL_MILLIS };
  return secured(await dialAddresses(await lookUp(host, names, signal), port, options), proxy, null);
}

async function tunnel(proxy: URL, target: string, network: Network, signal: AbortSignal): Promise<Socket> {
  const socket = await dialProxy(proxy, network, signal);
  const basic = basicOf(proxy);
  const headers = { host: target, connection: 'keep-alive', ...(basic !== null && { 'proxy-authorization': basic }) };
  const asked = request({ method: 'CONNECT', path: target, headers, signal, createConnection: () => socket }).end();
  const [{ statusCode = 0 }] = (await once(asked, 'connect')) as [IncomingMessage];
  if (statusCode >= 200 && statusCode < 300) return socket;
  socket.destroy();
  const message = `it answered HTTP ${statusCode} to CONNECT ${target}`;
  throw [403, 405, 501].includes(statusCode) ? new TunnelRefused(message) : new Error(message);
}

function secured(socket: Socket, url: URL, trust: SecureContext | null): Socket {
  if (url.protocol !== 'https:') return socket;
  const { host } = placeOf(url);
  const secureContext = trust ?? (usualTrust ??= createSecureContext({ ca: systemAuthorities() ?? undefined }));
  return connectTls({ socket, host, secureContext, ...(isIP(host) === 0 && { servername: host }) });
}
