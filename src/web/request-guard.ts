/**
 * Decides whether a request may reach the page or the API at all, before any credentials count.
 *
 * Invariants: other machines get no more than gRPC gives them; a port with TLS serves nothing
 * without it; another site can neither call the API nor read it through a name of its own (DNS
 * rebinding).
 */
import type { IncomingHttpHeaders } from 'node:http';
import { isIP, isIPv4 } from 'node:net';
import { isEverywhere, isLoopback, parseHostPort } from '../runtime/net/host-port.ts';
import type { HttpRefusal } from './refusal.ts';

/** Who may use the page and the API. */
export interface WebPolicy {
  /**
   * Why other machines may not use the page and the API, and what to do. It is null if they may.
   */
  readonly whyOnlyLoopback: string | null;
  /** The address on which gRPC listens. Other machines are served on no other address. */
  readonly grpcHost: string;
  readonly needsTls: boolean;
  /** Whether callers must authenticate. A name that is not ours gains nothing then. */
  readonly authentication: boolean;
  /** The names of this machine, and those of `--web-hosts`, in lower case. */
  readonly ownHosts: ReadonlySet<string>;
  readonly webHosts: ReadonlySet<string>;
}

/** What is used of a request. A socket with TLS has `encrypted`. */
interface Arrival {
  readonly socket: { readonly localAddress?: string | undefined; readonly remoteAddress?: string | undefined };
  readonly headers: IncomingHttpHeaders;
}

const PROXY_HEADERS = ['forwarded', 'x-forwarded-for', 'x-real-ip', 'via'];

/** Returns why other machines are not served at this address of the server, or null if they are. */
export function whyClosedAt(address: string, { whyOnlyLoopback, grpcHost }: WebPolicy): string | null {
  const hasGrpc = isEverywhere(grpcHost) ? !isIPv4(grpcHost) || isIPv4(address) : address === grpcHost;
  return (
    whyOnlyLoopback ??
    (hasGrpc
      ? null
      : `the page and the HTTP API answer only at ${grpcHost}, the address on which gRPC listens (--host)`)
  );
}

/** Returns null if the request may pass. */
export function guardRequest({ socket, headers }: Arrival, isApi: boolean, policy: WebPolicy): HttpRefusal | null {
  const { host = '' } = headers;
  const forbidden = (message: string): HttpRefusal => ({ status: 403, code: 'PERMISSION_DENIED', message });
  const { own, isLocal } = endsOf(socket);
  const isProxied = PROXY_HEADERS.some((name) => name in headers);
  const whyClosed = (isLocal ? null : whyClosedAt(own, policy)) ?? whyClosedToProxy(isProxied, policy);
  if (whyClosed !== null) return forbidden(whyClosed);
  const name = parseHostPort(host.toLowerCase(), 80)?.host ?? '';
  const isOurs = isOwnName(name, isLocal, policy);
  // With TLS, a browser has checked the name against the certificate.
  const isEncrypted = 'encrypted' in socket;
  if (!isOurs && !policy.authentication && !isEncrypted && !policy.needsTls) {
    return forbidden(
      `the host ${JSON.stringify(host)} is not a name of this server; use localhost, or add it to --web-hosts`,
    );
  }
  if (policy.needsTls && !isEncrypted) {
    const refusal = forbidden('this server has TLS: use https:// on the same port');
    // Behind a proxy, the browser may be at that address already, and would reload for ever.
    return isApi || isProxied || name === ''
      ? refusal
      : { ...refusal, headers: { refresh: `0; url=https://${host}/` } };
  }
  // A link from another site may open the page, which holds no data.
  return isApi && !isOwnOrigin(headers, name, policy)
    ? forbidden('requests from other web sites are refused; behind a proxy, add its name to --web-hosts')
    : null;
}

/** A proxy may have been set up for scrapers alone. */
function whyClosedToProxy(isProxied: boolean, policy: WebPolicy): string | null {
  if (!isProxied || policy.whyOnlyLoopback === null || policy.webHosts.size > 0) return null;
  return 'the request came through a proxy; to serve its clients, add its name to --web-hosts';
}

/** Both ends must be local: a sidecar connects from loopback on behalf of other machines. */
function endsOf(socket: Arrival['socket']): { readonly own: string; readonly isLocal: boolean } {
  const [own = '', other = ''] = [socket.localAddress, socket.remoteAddress].map((end) => end?.replace(/^::ffff:/, ''));
  return { own, isLocal: isLoopback(own) && isLoopback(other) };
}

function isOwnName(name: string, isLocal: boolean, policy: WebPolicy): boolean {
  return (
    isLoopback(name) ||
    name.endsWith('.localhost') ||
    policy.ownHosts.has(name) ||
    policy.webHosts.has(name) ||
    (!isLocal && isIP(name) !== 0)
  );
}

/**
 * Returns whether the caller is our own page, or no page at all. `name` is the name in the header
 * Host.
 */
function isOwnOrigin(headers: IncomingHttpHeaders, name: string, { webHosts, authentication }: WebPolicy): boolean {
  const { host = '', origin, 'sec-fetch-site': site } = headers;
  if (origin === undefined) return site === undefined || site === 'none' || site === 'same-origin';
  const url = URL.parse(origin);
  if (url === null) return false;
  if (url.host === URL.parse(`${url.protocol}//${host}`)?.host) return true;
  // A proxy has replaced the header Host.
  if (parseHostPort(url.host, 80)?.host !== name) {
    return webHosts.has(url.hostname) || (site === 'same-origin' && (authentication || isLoopback(url.hostname)));
  }
  // Only the ports differ. Either a proxy has changed the port, or this is another site.
  if (site !== undefined) return site === 'same-origin';
  // Without TLS, browsers do not say which. But another site could send this content type only
  // after a CORS preflight, which we never grant.
  return !/:\d+$/.test(host) && headers['content-type'] === 'application/json';
}
