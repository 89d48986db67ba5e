// The file with the password of the first administrator.
import { writeFileSync } from 'node:fs';
import { join } from 'node:path';
import { expect, it, onTestFinished } from 'vitest';
import { readAdminPassword } from '../../../src/server/access/admin-password.ts';
import { temporaryDirectory } from '../../support/temporary-directory.ts';

async function scene(): Promise<{ dataDirectory: string; adminPasswordFile: string; read: () => string | null }> {
  const { path: dataDirectory, remove } = await temporaryDirectory();
  onTestFinished(remove);
  const adminPasswordFile = join(dataDirectory, 'admin.txt');
  const settings = { authentication: true, adminPassword: null, adminPasswordFile, dataDirectory };
  return { dataDirectory, adminPasswordFile, read: () => readAdminPassword(settings) };
}

it.each(['identity.json', 'rejoin.json'])('may be missing when the data directory has %s', async (name) => {
  const { dataDirectory, read } = await scene();
  expect(read).toThrow('--admin-password-file: ENOENT');
  writeFileSync(join(dataDirectory, name), '');
  expect(read()).toBeNull();
});

it('contains the password with its spaces, and may end with a line break', async () => {
  const { adminPasswordFile, read } = await scene();
  writeFileSync(adminPasswordFile, ' correct horse \r\n');
  expect(read()).toBe(' correct horse ');
});
