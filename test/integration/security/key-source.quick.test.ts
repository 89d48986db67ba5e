// Where the keys of an issuer come from, and what is refused there.
import { writeFileSync } from 'node:fs';
import { createServer } from 'node:https';
import type { AddressInfo } from 'node:net';
import { join } from 'node:path';
import { expect, it, onTestFinished } from 'vitest';
import { keySource } from '../../../src/security/authentication/jwt/key-source.ts';
import { clusterCertificates } from '../../support/processes/cluster-certificates.ts';
import { savedForms } from '../../support/saved-forms.ts';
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
  for (const [form, bytes] of savedForms(keySetOf([key]))) {
    writeFileSync(join(path, 'keys.json'), bytes);
    expect(await keySource(url, join(path, 'keys.json'))(signal), form).toBe(keySetOf([key]));
  }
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

it('an issuer that is not public gets the token, and no other origin does', async () => {
  const { 'ca.crt': ca, 'tls.crt': cert, 'tls.key': key } = clusterCertificates.server;
  let keysUrl = '';
  const serve = async (): Promise<string> => {
    const server = createServer({ cert, key }, ({ url, headers }, response) => {
      if (headers.authorization !== 'Bearer secret') response.writeHead(403).end();
      else response.end(url === '/keys' ? '{"keys":[]}' : JSON.stringify({ issuer, jwks_uri: keysUrl }));
    });
    await new Promise<void>((resolve) => server.listen(0, '127.0.0.1', resolve));
    onTestFinished(() => void server.close());
    return `https://localhost:${(server.address() as AddressInfo).port}`;
  };
  const [issuer, other] = [await serve(), await serve()];
  const { path, remove } = await temporaryDirectory();
  onTestFinished(remove);
  const files = { token: join(path, 'token'), authority: join(path, 'ca.crt') };
  writeFileSync(files.token, 'secret\n');
  writeFileSync(files.authority, ca);
  keysUrl = `${issuer}/keys`;
  expect(await keySource(issuer, null, files)(signal)).toBe('{"keys":[]}');
  await expect(keySource(issuer, null, { ...files, authority: null })(signal)).rejects.toThrow('certificate');
  await expect(keySource(issuer, null, { ...files, token: null })(signal)).rejects.toThrow('--jwt-keys-token-file');
  keysUrl = `${other}/keys`;
  await expect(keySource(issuer, null, files)(signal)).rejects.toThrow(`${keysUrl}: status 403`);
  expect(await keySource(issuer, keysUrl, files)(signal)).toBe('{"keys":[]}');
});
