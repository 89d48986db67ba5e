/**
 * Sends requests to an object store through the proxy that the environment names, by the same rules
 * for each SDK.
 */
import http from 'node:http';
import https from 'node:https';
import { httpProxyFor } from '../../runtime/net/proxy.ts';
import type { ProxyEnvironment } from '../../runtime/net/proxy.ts';
import { BackupError } from '../backup-error.ts';

/** The AWS SDK's own agents have the same limit. */
const SOCKETS_MAX = 50;

export interface TargetProxy {
  /** The proxy's host, for messages. It contains no password. */
  readonly host: string;
  /**
   * The AWS SDK must get agents. If it gets only their options, it sends large uploads past the
   * proxy.
   */
  readonly agents: { readonly httpAgent: http.Agent; readonly httpsAgent: https.Agent };
}

/** Returns the proxy for an endpoint, or null for a direct connection. Throws INVALID_ARGUMENT. */
export function targetProxy(endpoint: URL, environment: ProxyEnvironment): TargetProxy | null {
  let url: URL | null;
  try {
    url = httpProxyFor(endpoint, environment);
  } catch (error) {
    throw new BackupError('INVALID_ARGUMENT', (error as Error).message);
  }
  if (url === null) return null;
  const name = endpoint.protocol === 'https:' ? 'HTTPS_PROXY' : 'HTTP_PROXY';
  const exceptions = { no_proxy: [environment['no_proxy'], environment['NO_PROXY']].find(Boolean)?.trim() ?? '' };
  const options = { keepAlive: true, maxSockets: SOCKETS_MAX, proxyEnv: { ...exceptions, [name]: url.href } };
  return { host: url.host, agents: { httpAgent: new http.Agent(options), httpsAgent: new https.Agent(options) } };
}

/** Returns a new agent for an endpoint, and the words that name its proxy, if it has one. */
export function agentFor(endpoint: URL, environment: ProxyEnvironment): { agent: http.Agent; through: string } {
  const proxy = targetProxy(endpoint, environment);
  const isSecure = endpoint.protocol === 'https:';
  if (proxy === null) {
    return { agent: new (isSecure ? https : http).Agent({ keepAlive: true, maxSockets: SOCKETS_MAX }), through: '' };
  }
  return { agent: proxy.agents[isSecure ? 'httpsAgent' : 'httpAgent'], through: ` through the proxy ${proxy.host}` };
}
