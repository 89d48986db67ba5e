// What a server checks before it serves a keyspace.
import { writeFileSync } from 'node:fs';
import { expect, it } from 'vitest';
import { UnauthenticatedError } from '../../../src/client/index.ts';
import { newFolder } from '../cli/import-export/parquet/exports.ts';
import { graveyar, serve } from '../../support/cql/keyspace-servers.ts';
import { TestDatabase } from '../../support/cql/test-database.ts';
import { MAIN } from '../../support/processes/server-process.ts';

const ADMIN = { username: 'admin', password: 'correct horse' };

const database = new TestDatabase();

it('a server without --authentication requires it once the store does', async () => {
  const { flags } = await database.newKeyspace();
  const passwordFile = `${await newFolder()}/password`;
  writeFileSync(passwordFile, ADMIN.password, { mode: 0o600 });
  const secured = [...flags, '--authentication', '--admin-password-file', passwordFile];
  await (await serve(MAIN, secured, { credentials: ADMIN })).client.append('salaries', [{ type: 'paid' }]);
  const { client } = await serve(MAIN, flags);
  await expect(client.readStream('salaries', { consistency: 'local' }).toArray()).rejects.toThrow(UnauthenticatedError);
});

it('an empty keyspace does not become a store whose target has an archive', async () => {
  const [first, second] = [await database.newKeyspace(), await database.newKeyspace()];
  const target = await newFolder();
  await graveyar(MAIN, 'backup', 'create', '--to', target, '--address', (await serve(MAIN, first.flags)).address);
  await serve(MAIN, [...first.flags, '--archive-to', target]);
  for (const attempt of ['first', 'second']) {
    const started = serve(MAIN, [...second.flags, '--archive-to', target]);
    await expect(started, attempt).rejects.toThrow('has the archive of another store');
  }
});
