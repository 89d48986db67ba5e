/**
 * Reads the public keys of an issuer: from a URL, from a file, or from the URL that the issuer's
 * discovery document names. Each read is bounded in size; the caller bounds its time.
 */
import { readFile } from 'node:fs/promises';
import { z } from 'zod';
import { isTrustedUrl, isWebUrl } from '../../net/web-url.ts';

/** Reads a JSON Web Key Set, as text. Rejects when that fails. */
export type KeySource = (signal: AbortSignal) => Promise<string>;

const BYTES_MAX = 256 * 1024;
const DISCOVERY = z.object({ issuer: z.string(), jwks_uri: z.string() });

/** `place`: a URL or the path of a file. Null: the issuer's discovery document names a URL. */
export function keySource(issuer: string, place: string | null): KeySource {
  if (place === null) return (signal) => discover(issuer, signal);
  return isWebUrl(place)
    ? (signal) => fetchText(place, signal)
    : (signal) => readFile(place, { encoding: 'utf8', signal });
}

async function discover(issuer: string, signal: AbortSignal): Promise<string> {
  const url = `${issuer.replace(/\/$/, '')}/.well-known/openid-configuration`;
  const { success, data } = DISCOVERY.safeParse(JSON.parse(await fetchText(url, signal)));
  if (!success) throw new Error(`${url} is not a discovery document`);
  // Otherwise the document of one issuer could vouch for another.
  if (data.issuer !== issuer) throw new Error(`${url} names the issuer "${data.issuer}", not "${issuer}"`);
  if (!isTrustedUrl(data.jwks_uri)) throw new Error(`${url}: its jwks_uri is not an https URL`);
  return fetchText(data.jwks_uri, signal);
}

async function fetchText(url: string, signal: AbortSignal): Promise<string> {
  const response = await fetch(url, { signal, redirect: 'error', headers: { accept: 'application/json' } }).catch(
    (error: unknown) => {
      signal.throwIfAborted();
      const cause = error instanceof Error && error.cause instanceof Error ? error.cause : error;
      throw new Error(`${url}: ${cause instanceof Error ? cause.message : String(cause)}`, { cause: error });
    },
  );
  const chunks: Uint8Array[] = [];
  let bytes = 0;
  for await (const chunk of (response.body ?? []) as AsyncIterable<Uint8Array>) {
    bytes += chunk.length;
    if (bytes > BYTES_MAX) throw new Error(`${url}: the response exceeds ${BYTES_MAX} bytes`);
    chunks.push(chunk);
  }
  if (!response.ok) throw new Error(`${url}: status ${response.status}`);
  return Buffer.concat(chunks).toString();
}
