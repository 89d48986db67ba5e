/**
 * Sends requests to S3 through the proxy that the environment names. The SDK's agents ignore it.
 */
import http from 'node:http';
import https from 'node:https';
import { httpProxyFor } from '../../../net/proxy.ts';
import type { ProxyEnvironment } from '../../../net/proxy.ts';
import { BackupError } from '../backup-error.ts';

/** The AWS SDK's own agents have the same limit. */
const SOCKETS_MAX = 50;

export interface S3Proxy {
  /** The proxy's host, for messages. It contains no password. */
  readonly host: string;
  /**
   * The AWS SDK must get agents. If it gets only their options, it sends large uploads past the
   * proxy.
   */
  readonly agents: { readonly httpAgent: http.Agent; readonly httpsAgent: https.Agent };
}

/** Returns the proxy for an endpoint, or null for a direct connection. Throws INVALID_ARGUMENT. */
export function s3Proxy(endpoint: URL, environment: ProxyEnvironment): S3Proxy | null {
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
