// `graveyar copy` between data directories, with real servers before and after.
import { cp, rm, writeFile } from 'node:fs/promises';
import { afterAll, beforeAll, expect, it } from 'vitest';
import { openDirectorySource } from '../../../../src/tools/copy/directory-source.ts';
import { openDirectoryTarget } from '../../../../src/tools/copy/directory-target.ts';
import { forkDirectory } from '../../../../src/tools/fork/fork-directory.ts';
import { live, seenBy, withServer } from '../../../support/client/lived-store.ts';
import { freePorts } from '../../../support/processes/free-ports.ts';
import { runGraveyar } from '../../../support/processes/server-process.ts';
import type { CommandResult } from '../../../support/processes/server-process.ts';
import { temporaryDirectory } from '../../../support/temporary-directory.ts';

const directory = await temporaryDirectory();
const at = (name: string): string => `${directory.path}/${name}`;
const copy = (from: string, to: string, ...flags: string[]): Promise<CommandResult> =>
  runGraveyar(['copy', '--from', at(from), '--to', at(to), ...flags], { timeoutMillis: 200_000 });

beforeAll(() => withServer(at('old'), [], live));
afterAll(() => directory.remove());

it('moves a store in two runs to a directory that other members can join', async () => {
  expect(await copy('old', 'new', '--partial')).toMatchObject({ code: 0 });
  await expect(withServer(at('new'), [], seenBy)).rejects.toThrow('is an incomplete copy');
  await expect(forkDirectory(at('new'), { name: 'a', owner: null })).rejects.toThrow('belongs to no cluster');
  await expect(openDirectorySource(at('new'))).rejects.toThrow('incomplete');
  const before = await withServer(at('old'), [], async (client) => {
    await expect(openDirectorySource(at('old'))).rejects.toMatchObject({ code: 'STORAGE_LOCKED' });
    await client.append('kept', [{ type: 'late' }]);
    return seenBy(client);
  });
  expect((await copy('old', 'new')).stdout).toMatch(
    /^copied \d events?; the target has 9,0\d\d, all verified; servers/,
  );
  expect(await runGraveyar(['check', at('new')])).toMatchObject({ code: 0 });

  const [a = '', aPeer = '', b = '', bPeer = ''] = (await freePorts(4)).map(String);
  await withServer(
    at('new'),
    ['--authentication', '--name', 'a', '--port', a, '--peer-port', aPeer],
    async (client) => {
      expect(await seenBy(client)).toEqual(before);
      await writeFile(at('token'), (await client.cluster.invite()).token);
      const join = ['--join', `127.0.0.1:${aPeer}`, '--join-token-file', at('token')];
      const flags = ['--authentication', '--name', 'b', '--port', b, '--peer-port', bPeer, ...join];
      expect(await withServer(at('joined'), flags, seenBy)).toEqual(before);
      expect(await client.append('deleted', [{ type: 'again' }])).toMatchObject({ firstRevision: 3000 });
    },
  );
  expect(await copy('joined', 'other')).toMatchObject({
    code: 9,
    stderr: expect.stringContaining('--events') as string,
  });
});

it('writes to no directory that has a store or other files, and reads no missing one', async () => {
  const purpose = { replica: 'one', kept: null };
  await expect(openDirectoryTarget(at('old'), purpose)).rejects.toThrow('has a store already');
  await expect(openDirectoryTarget(directory.path, purpose)).rejects.toThrow('use an empty directory');
  await expect(openDirectorySource(at('missing'))).rejects.toThrow('not a data directory');
});

it('refuses a source whose newest events are only in its log, as after a power failure', async () => {
  await withServer(at('crashed'), [], (client) => client.append('a', [{ type: 'first' }]));
  await cp(at('crashed/state'), at('state'), { recursive: true });
  await withServer(at('crashed'), [], async (client, server) => {
    await client.append('a', [{ type: 'second' }]);
    server.kill('SIGKILL');
  });
  await rm(at('crashed/state'), { recursive: true });
  await cp(at('state'), at('crashed/state'), { recursive: true });
  expect((await copy('crashed', 'other')).stderr).toContain('entries that are not applied');
});
