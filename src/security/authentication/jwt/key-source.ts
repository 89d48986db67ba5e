/**
 * Reads the public keys of an issuer: from a URL, from a file, or from the URL that the issuer's
 * discovery document names. Each read is bounded in size; the caller bounds its time.
 *
 * Invariant: the token goes only to the origin in the settings, not to one that a document names.
 */
import { readFile } from 'node:fs/promises';
import http from 'node:http';
import https from 'node:https';
import * as z from 'zod';
import { secretText } from '../../../lib/text/secret-text.ts';
import { certificatesOf } from '../../../runtime/net/tls/pem.ts';
import { systemAuthorities } from '../../../runtime/net/tls/system-authorities.ts';
import { trustAnchors } from '../../../runtime/net/tls/trust-anchors.ts';
import { isTrustedUrl, isWebUrl } from '../../../runtime/net/web-url.ts';

/** Reads a JSON Web Key Set, as text. Rejects when that fails. */
export type KeySource = (signal: AbortSignal) => Promise<string>;

/** Files for an issuer that is not public, like Kubernetes. They are read for each request. */
export interface IssuerFiles {
  /** The file with a bearer token, or null if requests need none. */
  readonly token: string | null;
  /** The file with the authorities of the issuer's certificate, or null to trust the system's. */
  readonly authority: string | null;
}

type Get = (url: string, signal: AbortSignal) => Promise<string>;

const BYTES_MAX = 256 * 1024;
const DISCOVERY = z.object({ issuer: z.string(), jwks_uri: z.string() });
const PUBLIC: IssuerFiles = { token: null, authority: null };
const NEEDS_TOKEN =
  '; if it needs a token, set --jwt-keys-token-file, which is sent only to the host of --jwt-keys, or else of --jwt-issuer';

/**
 * `place` is a URL or the path of a file. If it is null, the issuer's discovery document names a
 * URL.
 */
export function keySource(issuer: string, place: string | null, files = PUBLIC): KeySource {
  if (place !== null && !isWebUrl(place)) return (signal) => readFile(place, { signal }).then(secretText);
  const get: Get = async (url, signal) => {
    try {
      const isOwn = new URL(url).origin === new URL(place ?? issuer).origin;
      return await getText(url, isOwn ? files : { ...files, token: null }, signal);
    } catch (cause) {
      signal.throwIfAborted();
      const reason = cause instanceof AggregateError ? (cause.errors[0] as unknown) : cause;
      throw new Error(`${url}: ${(reason as Error).message}`, { cause });
    }
  };
  return (signal) => (place === null ? discover(issuer, get, signal) : get(place, signal));
}

async function discover(issuer: string, get: Get, signal: AbortSignal): Promise<string> {
  const url = `${issuer.replace(/\/$/, '')}/.well-known/openid-configuration`;
  const { success, data } = DISCOVERY.safeParse(JSON.parse(await get(url, signal)));
  if (!success) throw new Error(`${url} is not a discovery document`);
  // Otherwise the document of one issuer could vouch for another.
  if (data.issuer !== issuer) throw new Error(`${url} names the issuer "${data.issuer}", not "${issuer}"`);
  if (!isTrustedUrl(data.jwks_uri)) throw new Error(`${url}: its jwks_uri is not an https URL`);
  return get(data.jwks_uri, signal);
}

/** Follows no redirection. `fetch` is not used, because it takes no authorities. */
async function getText(url: string, files: IssuerFiles, signal: AbortSignal): Promise<string> {
  const options = { ...(await optionsOf(files)), signal };
  const response = await new Promise<http.IncomingMessage>((resolve, reject) => {
    (new URL(url).protocol === 'https:' ? https : http).get(url, options, resolve).on('error', reject);
  });
  const chunks: Uint8Array[] = [];
  let bytes = 0;
  for await (const chunk of response as AsyncIterable<Uint8Array>) {
    bytes += chunk.length;
    if (bytes > BYTES_MAX) throw new Error(`the response exceeds ${BYTES_MAX} bytes`);
    chunks.push(chunk);
  }
  const { statusCode = 0 } = response;
  if (statusCode >= 300) throw new Error(`status ${statusCode}${[401, 403].includes(statusCode) ? NEEDS_TOKEN : ''}`);
  return secretText(Buffer.concat(chunks));
}

async function optionsOf(files: IssuerFiles): Promise<https.RequestOptions> {
  const token = await read('--jwt-keys-token-file', files.token, secretText);
  const ca = await read('--jwt-keys-authority', files.authority, (bytes) => {
    certificatesOf(bytes);
    return trustAnchors(bytes);
  });
  const headers = {
    accept: 'application/json, application/jwk-set+json',
    // Some firewalls refuse requests without a user agent.
    'user-agent': 'graveyar',
    ...(token === null ? {} : { authorization: `Bearer ${token.trim()}` }),
  };
  return { headers, ca: ca ?? systemAuthorities() ?? undefined };
}

async function read<T>(flag: string, path: string | null, parse: (bytes: Buffer) => T): Promise<T | null> {
  try {
    return path === null ? null : parse(await readFile(path));
  } catch (cause) {
    throw new Error(`${flag}: ${(cause as Error).message}`, { cause });
  }
}
