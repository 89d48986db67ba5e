// Where the keys of an issuer come from, and what is refused there.
import { writeFileSync } from 'node:fs';
import { join } from 'node:path';
import { expect, it, onTestFinished } from 'vitest';
import { keySource } from '../../../src/security/jwt/key-source.ts';
import { publishIssuer } from '../../support/security/jwt-issuer.ts';
import { keySetOf, SigningKey } from '../../support/security/signing-key.ts';
import { temporaryDirectory } from '../../support/temporary-directory.ts';

const { signal } = new AbortController();

it('the keys come from a file, a URL, or the URL that the issuer names', async () => {
  const key = await SigningKey.create('1');
  const { url } = await publishIssuer(key);
  const { path, remove } = await temporaryDirectory();
  onTestFinished(remove);
  writeFileSync(join(path, 'keys.json'), keySetOf([key]));
  for (const place of [join(path, 'keys.json'), `${url}/keys`, null]) {
    expect(await keySource(url, place)(signal)).toBe(keySetOf([key]));
  }
  expect(await keySource(url, null)(signal)).toBe(keySetOf([key]));
});

it('no keys come from an issuer that names another one, or a place that can be changed', async () => {
  const issuer = await publishIssuer();
  const read = keySource(issuer.url, null);
  issuer.document = { issuer: 'https://other.example' };
  await expect(read(signal)).rejects.toThrow('names the issuer "https://other.example"');
  issuer.document = { jwks_uri: 'http://other.example/keys' };
  await expect(read(signal)).rejects.toThrow('its jwks_uri is not an https URL');
  issuer.document = { jwks_uri: 7 };
  await expect(read(signal)).rejects.toThrow('is not a discovery document');
});

it('an answer must be direct, short and successful', async () => {
  const { url } = await publishIssuer();
  const read = (path: string): Promise<string> => keySource(url, `${url}${path}`)(signal);
  await expect(read('/moved')).rejects.toThrow('/moved: ');
  await expect(read('/endless')).rejects.toThrow('the response exceeds 262144 bytes');
  await expect(read('/missing')).rejects.toThrow('/missing: status 404');
  await expect(keySource(url, 'http://127.0.0.1:1/')(signal)).rejects.toThrow('http://127.0.0.1:1/: ');
  await expect(keySource(url, '/no/such/file')(signal)).rejects.toThrow('ENOENT');
  await expect(keySource(url, `${url}/keys`)(AbortSignal.abort(new Error('stopped')))).rejects.toThrow('stopped');
});
