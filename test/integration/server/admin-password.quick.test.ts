// The file with the password of the first administrator.
import { writeFileSync } from 'node:fs';
import { join } from 'node:path';
import { expect, it, onTestFinished } from 'vitest';
import { keptPasswordFile, readAdminPassword } from '../../../src/server/access/admin-password.ts';
import { temporaryDirectory } from '../../support/temporary-directory.ts';

const NO_POD = { operatorTokenFile: null, kubernetesPod: null, kubernetesPodIp: null };

async function scene(
  pod = {},
): Promise<{ dataDirectory: string; adminPasswordFile: string; read: () => string | null }> {
  const { path: dataDirectory, remove } = await temporaryDirectory();
  onTestFinished(remove);
  const adminPasswordFile = join(dataDirectory, 'admin.txt');
  const settings = { ...NO_POD, minPasswordLength: 8, ...pod, adminPassword: null, adminPasswordFile, dataDirectory };
  return { dataDirectory, adminPasswordFile, read: () => readAdminPassword(settings) };
}

it.each(['identity.json', 'rejoin.json'])('may be missing when the data directory has %s', async (name) => {
  const { dataDirectory, read } = await scene();
  expect(read).toThrow('--admin-password-file: ENOENT');
  writeFileSync(join(dataDirectory, name), '');
  expect(read()).toBeNull();
});

it('may be as short as --min-password-length allows', async () => {
  const { adminPasswordFile, read } = await scene({ minPasswordLength: 3 });
  writeFileSync(adminPasswordFile, 'abc');
  expect(read()).toBe('abc');
  writeFileSync(adminPasswordFile, 'ab');
  expect(read).toThrow('at least 3 bytes');
});

it('contains the password with its spaces, and may end with a line break', async () => {
  const { adminPasswordFile, read } = await scene();
  writeFileSync(adminPasswordFile, ' correct horse \r\n');
  expect(read()).toBe(' correct horse ');
});

it.each([
  [{}, false],
  [{ operatorTokenFile: 'token' }, false],
  [{ kubernetesPod: 'a-1-0' }, false],
  [{ operatorTokenFile: 'token', kubernetesPod: 'a-1-0' }, true],
  [{ operatorTokenFile: 'token', kubernetesPodIp: '10.0.0.1' }, true],
])('stays in force only in a pod of the operator, which a short password does not stop: %j', async (pod, isKept) => {
  const { adminPasswordFile, read } = await scene(pod);
  expect(keptPasswordFile({ ...NO_POD, ...pod, adminPasswordFile })).toBe(isKept ? adminPasswordFile : null);
  writeFileSync(adminPasswordFile, '1234567');
  if (isKept) expect(read()).toBeNull();
  else expect(read).toThrow('at least 8 bytes');
});
