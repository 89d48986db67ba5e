// Each reader of a secret accepts the file as editors and shells save it.
import { writeFileSync } from 'node:fs';
import { join } from 'node:path';
import { expect, it, onTestFinished } from 'vitest';
import { textIn } from '../../../operator/observe/read-secret.ts';
import { readCredentials } from '../../../src/cli/client-credentials.ts';
import { openTls } from '../../../src/client/connection/open-tls.ts';
import { systemClock as clock } from '../../../src/lib/clock.ts';
import { readAdminPassword } from '../../../src/server/access/admin-password.ts';
import { openOperatorToken } from '../../../src/server/access/operator-token-file.ts';
import { silentLogger as logger } from '../../../src/runtime/telemetry/logger.ts';
import { ManualClock } from '../../support/manual-clock.ts';
import { savedForms } from '../../support/saved-forms.ts';
import { temporaryDirectory } from '../../support/temporary-directory.ts';
import { testTls } from '../../support/test-certificate.ts';

const SECRET = 'a-secret-of-more-than-32-characters';

async function fileWith(bytes: Buffer): Promise<string> {
  const { path, remove } = await temporaryDirectory();
  onTestFinished(remove);
  writeFileSync(join(path, 'secret'), bytes);
  return join(path, 'secret');
}

it.each(savedForms(SECRET))('passwords and tokens may have %s', async (_, bytes) => {
  const file = await fileWith(bytes);
  const noPod = { operatorTokenFile: null, kubernetesPod: null, kubernetesPodIp: null, minPasswordLength: 8 };
  expect(readAdminPassword({ ...noPod, adminPassword: null, adminPasswordFile: file, dataDirectory: '' })).toBe(SECRET);
  const shown = { authorization: `Bearer ${SECRET}`, address: '', certificateNames: () => [] };
  const operator = openOperatorToken({ ...noPod, operatorTokenFile: file }, { clock, logger });
  expect(operator?.recognize(shown)?.by).toBe('operator-token');
  const { credentials } = readCredentials({}, { GRAVEYAR_TOKEN_FILE: file });
  expect(typeof credentials === 'function' && (await credentials())).toEqual({ token: SECRET });
  expect(textIn({ data: { token: bytes.toString('base64') } }, 'token')).toBe(SECRET);
});

it.each(['short', '\0\xff\0'])('%j in a password or a token stops no pod of the operator', async (text) => {
  const file = await fileWith(Buffer.from(text, 'latin1'));
  const pod = { operatorTokenFile: file, kubernetesPod: 'a-1-0', kubernetesPodIp: null, minPasswordLength: 8 };
  expect(readAdminPassword({ ...pod, adminPassword: null, adminPasswordFile: file, dataDirectory: '' })).toBeNull();
  const parts = { clock: new ManualClock(), logger };
  expect(() => openOperatorToken({ ...pod, kubernetesPod: null }, parts)).toThrow('--operator-token-file');
  const operator = openOperatorToken(pod, parts);
  const callerOf = (token: string): unknown =>
    operator?.recognize({ authorization: `Bearer ${token}`, address: '', certificateNames: () => [] });
  expect(callerOf(text)).toBeNull();
  writeFileSync(file, SECRET);
  parts.clock.advance(5_000);
  expect(callerOf(SECRET)).toMatchObject({ by: 'operator-token' });
});

const PEM = `${testTls.cert.toString().trim()}\n${testTls.key.toString().trim()}`;

it.each(savedForms(PEM))('certificates and keys may have %s, as files and as bytes', async (_, bytes) => {
  const file = await fileWith(bytes);
  for (const given of [
    { caFile: file, certFile: file, keyFile: file },
    { ca: bytes, cert: bytes, key: bytes },
    { ca: PEM, cert: PEM, key: PEM, caFile: undefined, certFile: undefined },
    { ca: bytes, certFile: file, keyFile: file },
    { caFile: file, ca: 'the file wins', cert: bytes, key: bytes },
  ]) {
    const tls = openTls(given, { clock, warn: () => undefined });
    tls.close();
    expect([String(tls.current.cert), String(tls.current.key)]).toEqual([`${PEM}\n`, `${PEM}\n`]);
    expect(String(tls.current.ca)).toContain(testTls.cert.toString().trim());
  }
});
