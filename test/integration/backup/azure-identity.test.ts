// Where the credential for Azure comes from. One scripted server plays Entra ID and the account.
import { once } from 'node:events';
import { writeFileSync } from 'node:fs';
import { createServer } from 'node:https';
import type { AddressInfo } from 'node:net';
import { text } from 'node:stream/consumers';
import { getCACertificates, setDefaultCACertificates } from 'node:tls';
import { expect, it, onTestFinished } from 'vitest';
import { systemClock } from '../../../src/lib/clock.ts';
import { azureAccount } from '../../../src/backup/targets/azure-account.ts';
import { openTarget, parseTarget } from '../../../src/backup/targets/open-target.ts';
import type { AzureLocation } from '../../../src/backup/targets/target.ts';
import { temporaryDirectory } from '../../support/temporary-directory.ts';
import { testTls } from '../../support/test-certificate.ts';

const place = parseTarget('azure://shop/backups') as AzureLocation;
const withString = (connection: string) => ({ AZURE_STORAGE_CONNECTION_STRING: connection });

it.each([
  [{ AZURE_STORAGE_KEY: '\uFEFF"a2V5"\r\n', AZURE_STORAGE_SAS_TOKEN: 'sig=a' }, 'core.windows.net', 'a2V5'],
  [{ AZURE_STORAGE_SAS_TOKEN: '?sv=1&sig=a+b%3D' }, 'core.windows.net', 'sv=1&sig=a%2Bb%3D'],
  [withString('accountname=shop; AccountKey=aw==;EndpointSuffix=example.test'), 'example.test', 'aw=='],
  [withString('BlobEndpoint=https://shop.blob.other.test/;SharedAccessSignature=sig=a'), 'other.test', 'sig=a'],
])('reads %j', (environment, suffix, secret) => {
  const { endpoint, credential } = azureAccount(place, environment);
  expect([endpoint.href, credential]).toMatchObject([`https://shop.blob.${suffix}/`, { secret }]);
});

it.each([
  [{ AZURE_CLIENT_ID: 'node', AZURE_TENANT_ID: 'a' }, 'no credentials'],
  [{ AZURE_FEDERATED_TOKEN_FILE: '/token' }, 'azure.workload.identity/client-id'],
  [{ AZURE_STORAGE_KEY: 'AccountKey=secret' }, 'one access key'],
  [{ AZURE_STORAGE_SAS_TOKEN: 'https://shop.test/backups?sig=secret' }, 'only the query'],
  [withString('AccountName=other;AccountKey=secret'), 'another account'],
  [withString('secret'), 'needs the field AccountKey'],
])('refuses %j', (environment, message) => {
  expect(() => azureAccount(place, environment)).toThrow(new RegExp(`^(?!.*secret).*${message}`));
});

it.each([
  ['azure://backups', 'container has 3 to 63'],
  ['azure://shop:secret@host/backups', 'account has 3 to 24'],
  ['azure://shop/backups?sv=1&sig=secret', 'must not have credentials'],
  ['azure://shop/backups?region=a', 'no parameter "region"'],
  ['azure://shop/backups/a.', 'ends with a dot'],
])('refuses the target %s', (url, message) => {
  expect(() => parseTarget(url)).toThrow(new RegExp(`^(?!.*secret).*${message}`));
});

it('trades the newest token of a workload identity, and keeps the result until it expires', async () => {
  const { path, remove } = await temporaryDirectory();
  onTestFinished(remove);
  setDefaultCACertificates([...getCACertificates(), String(testTls.cert)]);
  const seen: string[] = [];
  await using server = createServer(testTls, (request, response) => {
    void text(request).then((body) => {
      const token = new URLSearchParams(body).get('client_assertion');
      seen.push(request.headers.authorization ?? `${request.url} ${token}`);
      if (token === null) response.writeHead(404, { 'x-ms-error-code': 'BlobNotFound' }).end();
      else if (token === 'unknown')
        response.writeHead(401).end('{"error_description":"AADSTS700213: no match. Trace ID: 1"}');
      else response.end(JSON.stringify({ access_token: `for-${token}`, expires_in: token === 'brief' ? 60 : 3600 }));
    });
  });
  await once(server.listen(0, '127.0.0.1'), 'listening');
  const endpoint = `https://127.0.0.1:${(server.address() as AddressInfo).port}`;
  const ids = { AZURE_CLIENT_ID: 'client', AZURE_TENANT_ID: 'tenant' };
  const environment = { ...ids, AZURE_FEDERATED_TOKEN_FILE: `${path}/token`, AZURE_AUTHORITY_HOST: `${endpoint}/` };
  const options = { clock: systemClock, signal: new AbortController().signal, environment };
  const target = await openTarget(`azure://shop/backups?endpoint=${endpoint}/shop`, options);
  const readWith = (token: string) => {
    writeFileSync(`${path}/token`, `${token}\n`);
    return target.read('a');
  };
  expect(await readWith('brief')).toBeNull();
  // A renewal that fails must reach a caller, although the old token is still valid.
  await expect(readWith('unknown')).rejects.toThrow(/got no token from .*: AADSTS700213: no match\.$/);
  for (const token of ['lasting', 'unused']) expect(await readWith(token)).toBeNull();
  target.close();
  const trade = (token: string) => `/tenant/oauth2/v2.0/token ${token}`;
  expect(seen).toEqual([
    trade('brief'),
    'Bearer for-brief',
    trade('unknown'),
    trade('lasting'),
    'Bearer for-lasting',
    'Bearer for-lasting',
  ]);
});
