/**
 * Sends requests to S3 through the proxy that the environment names. The SDK's agents ignore it.
 */
import http from 'node:http';
import https from 'node:https';
import { isExcluded } from '../../../net/proxy.ts';
import type { Environment } from '../../../net/proxy.ts';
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
export function s3Proxy(endpoint: URL, environment: Environment): S3Proxy | null {
  // A proxy may be set for other programs, and be unable to reach a target that works without it.
  if (environment['NODE_USE_ENV_PROXY'] !== '1') return null;
  const variable = (name: string): string =>
    [environment[name.toLowerCase()], environment[name]].find(Boolean)?.trim() ?? '';
  const isSecure = endpoint.protocol === 'https:';
  const name = isSecure ? 'HTTPS_PROXY' : 'HTTP_PROXY';
  const text = variable(name);
  const host = endpoint.hostname.replace(/^\[|\]$/g, '');
  const port = Number(endpoint.port) || (isSecure ? 443 : 80);
  const exceptions = { no_proxy: variable('NO_PROXY') };
  // Node's own matching knows neither subnets nor the subdomains of a plain name.
  if (text === '' || isExcluded({ host, port }, exceptions)) return null;
  const url = URL.parse(text.includes('://') ? text : `http://${text}`);
  if (url === null || /%(?![\da-f]{2})/i.test(text)) {
    throw new BackupError('INVALID_ARGUMENT', `${name} must be like http://user:password@host:port, percent-encoded`);
  }
  // A proxy of another kind, such as SOCKS, is meant for other programs.
  if (!/^https?:$/.test(url.protocol)) return null;
  const options = { keepAlive: true, maxSockets: SOCKETS_MAX, proxyEnv: { ...exceptions, [name]: url.href } };
  return { host: url.host, agents: { httpAgent: new http.Agent(options), httpsAgent: new https.Agent(options) } };
}
