// `backup restore`, `extract` and `drill` as users run them, with real servers before and after.
import { spawnSync } from 'node:child_process';
import { existsSync } from 'node:fs';
import { cp, readdir, rm, truncate, writeFile } from 'node:fs/promises';
import { PassThrough } from 'node:stream';
import { afterAll, beforeAll, describe, expect, it } from 'vitest';
import { runProgram } from '../../../src/cli/program.ts';
import { momentOf } from '../../../src/cli/restore/moment-flags.ts';
import { GraveyarClient, StoreChangedError } from '../../../src/client/index.ts';
import type { StoreIdentity } from '../../../src/client/index.ts';
import { systemClock } from '../../../src/lib/clock.ts';
import { formatEventTime } from '../../../src/lib/text/event-time.ts';
import { openReplicatedStore } from '../../../src/cluster/open-replicated-store.ts';
import type { RestoreReport } from '../../../src/tools/restore/restore-store.ts';
import { live, seenBy, withServer } from '../../support/client/lived-store.ts';
import { ManualClock } from '../../support/manual-clock.ts';
import { nth } from '../../support/nth.ts';
import { freePorts } from '../../support/processes/free-ports.ts';
import { startServerProcess } from '../../support/processes/server-process.ts';
import type { ServerProcess } from '../../support/processes/server-process.ts';
import { temporaryDirectory } from '../../support/temporary-directory.ts';
import { ROOT } from '../../tooling/source-tree.ts';

const directory = await temporaryDirectory();
const at = (name: string): string => `${directory.path}/${name}`;
const FROM = ['--from', at('archive')];
let server: ServerProcess;
let client: GraveyarClient;

async function run(args: readonly string[], input = ''): Promise<{ code: number; stdout: string; stderr: string }> {
  const output = { stdout: '', stderr: '' };
  const into = (name: keyof typeof output) =>
    new PassThrough().on('data', (chunk: Buffer) => (output[name] += chunk.toString()));
  const streams = { stdin: new PassThrough().end(input), stdout: into('stdout'), stderr: into('stderr') };
  const environment = { GRAVEYAR_ADDRESS: server.address };
  const code = await runProgram(args, {
    ...streams,
    environment,
    clock: systemClock,
    interrupted: new AbortController().signal,
  });
  return { code, ...output };
}

async function graveyar(...args: string[]): Promise<string> {
  const { code, stdout, stderr } = await run(args);
  if (code !== 0) throw new Error(`graveyar ${args.join(' ')}: ${stderr}`);
  return stdout;
}

const backUp = (): Promise<string> => graveyar('backup', 'create', '--to', at('archive'));

/** Backs up, and resolves with the time of the newest event. */
async function moment(): Promise<string> {
  await backUp();
  const newest = await client.readAll({ direction: 'backwards', limit: 1, includeSystem: true }).toArray();
  return formatEventTime(nth(newest, 0).createdAt);
}

beforeAll(async () => {
  server = await startServerProcess({ dataDirectory: at('live') });
  client = new GraveyarClient(server.address, { deadlineMillis: 60_000 });
  await live(client);
});

afterAll(async () => {
  client.close();
  await server.stop();
  await directory.remove();
});

describe('backup restore', () => {
  it('goes back to before a mistake, for a cluster that others join, with revoked tokens still revoked', async () => {
    const { secret: token, id } = await client.access.createToken('keeper');
    const before = await seenBy(client);
    const time = await moment();
    await client.deleteStream('kept', { tombstone: true });
    await client.access.revokeToken(id);
    await backUp();

    const restore = ['backup', 'restore', ...FROM, '--into', at('new'), '--to-time', time, '--name', 'a'];
    const text = await graveyar(...restore);
    for (const part of [`token ${id} of user keeper stays revoked`, 'Sign in as keeper', 'cluster invite'])
      expect(text).toContain(part);
    expect(text).toContain('--archive-to');
    expect(await graveyar('check', at('new'))).toContain('is sound');
    expect(await run(restore)).toMatchObject({
      code: 9,
      stderr: expect.stringContaining('has a store already') as string,
    });

    const position = Number(/below position (\d+)/.exec(text)?.[1]);
    const { clusterId, lineage } = await client.cluster.status();
    const store = { clusterId, lineage } as StoreIdentity;
    const [a = '', aPeer = '', b = '', bPeer = ''] = (await freePorts(4)).map(String);
    await withServer(
      at('new'),
      ['--authentication', '--name', 'a', '--port', a, '--peer-port', aPeer],
      async (first, { address }) => {
        expect(await seenBy(first)).toEqual(before);
        using revoked = new GraveyarClient(address, { credentials: { token } });
        await expect(revoked.readAll().toArray()).rejects.toMatchObject({ code: 'UNAUTHENTICATED' });
        expect(await graveyar('backup', 'restore', '--from', at('none'), '--into', at('new'), '--if-empty')).toContain(
          'was not changed',
        );
        await first.append('kept', [{ type: 'new' }]);
        await writeFile(at('token'), (await first.cluster.invite()).token);
        const join = ['--join', `127.0.0.1:${aPeer}`, '--join-token-file', at('token')];
        await withServer(
          at('joined'),
          ['--authentication', '--name', 'b', '--port', b, '--peer-port', bPeer, ...join],
          async (second) => {
            expect(await second.readAll({ from: position, store }).toArray()).toMatchObject([{ type: 'new' }]);
            await expect(second.readAll({ from: position + 1, store }).toArray()).rejects.toBeInstanceOf(
              StoreChangedError,
            );
          },
        );
      },
    );
  });

  it('is continued after kill -9, and nothing starts in between', async () => {
    await backUp();
    for (const events of ['0', '3000']) {
      const script = `${ROOT}/test/support/restore/killed-restore.ts`;
      expect(spawnSync(process.execPath, [script, at('archive'), at('killed'), events]).signal).toBe('SIGKILL');
      await expect(openReplicatedStore(at('killed'))).rejects.toThrow('graveyar backup restore');
    }
    const flags = ['--into', at('killed'), '--if-empty', '--owner', 'staging', '--json'];
    const report = JSON.parse(await graveyar('backup', 'restore', ...FROM, ...flags)) as RestoreReport;
    expect(report.restored).toBeLessThanOrEqual(report.position - 3000);
    expect(await graveyar('check', at('killed'))).toContain('is sound');
    await expect(openReplicatedStore(at('killed'))).rejects.toThrow('belongs to owner staging');
  });

  it.each([
    [['--to-time', 'noon'], 2, '--to-time: "noon" is not a time'],
    [['--to-time', '2020-01-01', '--to-position', '1'], 2, 'cannot be used with'],
    [['--to-time', '2020-01-01'], 9, 'the nearest restorable point in time'],
    [['--to-position', '99999999'], 9, 'the archive ends before that point'],
    [['--name', 'n'.repeat(64)], 2, '--name: must have 1 to 63 bytes'],
    [['--lineage', 'other'], 2, 'has no lineage other'],
  ])('refuses %j, and makes nothing', async (flags, code, message) => {
    await backUp();
    const result = await run(['backup', 'restore', ...FROM, '--into', at('refused'), ...flags]);
    expect([result.code, result.stderr]).toEqual([code, expect.stringContaining(message)]);
    expect(existsSync(at('refused'))).toBe(false);
  });

  it('says that the last backup was interrupted, and how to get past a damaged file', async () => {
    const from = ['--from', at('cut')];
    const restore = (name: string, ...flags: string[]) =>
      run(['backup', 'restore', ...from, '--into', at(name), ...flags]);
    await withServer(at('large'), [], async (large, { address }) => {
      await graveyar('backup', 'create', '--to', at('cut'), '--address', address);
      await cp(at('cut'), at('earlier'), { recursive: true });
      for (let i = 0; i < 20; i += 1) await large.append('large', [{ type: 't', data: new Uint8Array(500_000) }]);
      await graveyar('backup', 'create', '--to', at('cut'), '--address', address);
    });
    expect((await restore('whole')).stdout).not.toContain('warning');
    const folder = at(`cut/${nth(await readdir(at('cut')), 0)}`);
    const last = `${folder}/records/${nth((await readdir(`${folder}/records`)).sort(), 1)}`;

    await truncate(last);
    expect((await restore('failed')).stderr).toContain('restore with --salvage into an empty');
    expect((await restore('failed', '--salvage')).stderr).toContain('use a new directory or keyspace');

    for (const unwritten of [last, `${folder}/marks`]) await rm(unwritten, { recursive: true });
    await cp(at('earlier'), at('cut'), { recursive: true });
    const shortfall = 'the store had at least 20 events, but the archive ends at 17';
    expect((await restore('short')).stdout).toContain(`warning: ${shortfall}`);
    expect(await graveyar('backup', 'verify', ...from)).toContain(`note: ${shortfall}`);
    const exported = await run(['export', at('rows'), '--format', 'parquet', '--archive', at('cut')]);
    expect(exported.stderr).toContain(shortfall);
  });

  it('reads times that lie back', () => {
    const clock = new ManualClock();
    for (const text of ['90s ago', '1 minute 30 seconds ago']) {
      expect(momentOf('--at', text, undefined, clock)).toEqual({ time: clock.micros - 90e6 });
    }
  });
});

describe('cluster fork', () => {
  it('refuses only the names with which the directory could not be opened again', async () => {
    await backUp();
    await graveyar('backup', 'restore', ...FROM, '--into', at('fork'));
    const fork = ['cluster', 'fork', at('fork')];
    const before = await graveyar(...fork, '--inspect');
    for (const flags of [
      ['--cluster-id', ''],
      ['--owner', ''],
      ['--name', ''],
      ['--name', 'n'.repeat(64)],
    ]) {
      const { code, stderr } = await run([...fork, ...flags]);
      expect([code, stderr]).toEqual([2, expect.stringContaining(`${nth(flags, 0)}: must`)]);
    }
    expect(await graveyar(...fork, '--inspect')).toBe(before);
    const forked = await run([...fork, '--name', 'ü'.repeat(63), '--owner', 'o'.repeat(300)]);
    expect(forked.code, forked.stderr).toBe(0);
    expect(forked.stderr).toContain('the last events may be lost');
    expect(await graveyar('check', at('fork'))).toContain('is sound');
  });
});

describe('backup extract undoes', () => {
  const typesOf = async (stream: string): Promise<string> =>
    (await client.readStream(stream).toArray()).map(({ type }) => type).join('');
  const imported = async (lines: string): Promise<void> =>
    expect(await run(['import', '-'], lines)).toMatchObject({ code: 0 });

  async function filled(stream: string): Promise<string[]> {
    await client.append(
      stream,
      ['a', 'b', 'c'].map((type) => ({ type, data: { type } })),
    );
    await client.setStreamMetadata(stream, { custom: { colour: 'green' } });
    return ['backup', 'extract', stream, ...FROM, '--at', await moment()];
  }

  it('a deletion, but not an erasure', async () => {
    const extract = await filled('soft');
    await client.eraseEvents('soft', [1], { reason: 'asked' });
    await graveyar('stream', 'delete', 'soft', '--yes');
    await backUp();
    const newest = await run(['backup', 'extract', 'soft', ...FROM]);
    expect([newest.code, newest.stderr]).toEqual([10, expect.stringMatching(/was deleted at .* --at-position \d+/)]);
    await imported(await graveyar(...extract));
    expect(await client.readStream('soft').toArray()).toMatchObject([
      { type: 'a' },
      { type: 'b', erased: true },
      { type: 'c' },
    ]);
  });

  it('a tombstone, under another name', async () => {
    const extract = await filled('hard');
    await graveyar('stream', 'delete', 'hard', '--tombstone', '--yes');
    await backUp();
    expect((await run(extract)).stderr).toContain('extract it under a new name with --as');
    await imported(await graveyar(...extract, '--as', 'hard-2'));
    expect(await typesOf('hard-2')).toBe('abc');
    expect(await client.streamMetadata('hard-2')).toMatchObject({ metadata: { custom: { colour: 'green' } } });
  });

  it.each([
    ['truncate', '--before'],
    ['set', '--max-count'],
  ])('a wrong stream %s %s, and keeps the newer events', async (command, flag) => {
    const stream = `cut${flag}`;
    const extract = await filled(stream);
    await graveyar('stream', command, stream, flag, '2', '--yes');
    await client.append(stream, [{ type: 'd' }]);
    await backUp();
    const { stdout: old, stderr } = await run(extract);
    expect(stderr).toContain('use --removed-since');
    if (command === 'set') await imported(old.slice(0, old.indexOf('\n')));
    const newer = await graveyar('read', stream, '--json');
    await graveyar('stream', 'delete', stream, '--yes');
    for (const lines of [old, newer]) await imported(lines);
    expect(await typesOf(stream)).toBe('abcd');
  });
});

describe('backup drill', () => {
  it('restores, checks, compares, and leaves nothing', async () => {
    await backUp();
    await client.append('late', [{ type: 'late' }]);
    const before = await readdir(directory.path);
    const report: unknown = JSON.parse(
      await graveyar('backup', 'drill', ...FROM, '--scratch', directory.path, '--json'),
    );
    expect(report).toMatchObject({ problems: [], live: { later: 1 } });
    expect(await readdir(directory.path)).toEqual(before);
  });

  it('takes the lineage of the running store, refuses another, and takes the newest offline', async () => {
    await backUp();
    const { lineage } = JSON.parse(
      await graveyar('backup', 'restore', ...FROM, '--into', at('child'), '--json'),
    ) as RestoreReport;
    await graveyar('backup', 'create', '--from', at('child'), '--to', at('archive'));
    const newest = { code: 0, stderr: expect.stringContaining(`using lineage ${lineage}`) as string };
    expect(await run(['backup', 'restore', ...FROM, '--into', at('grandchild')])).toMatchObject(newest);
    expect(await run(['backup', 'drill', ...FROM, '--offline'])).toMatchObject(newest);
    expect(await graveyar('backup', 'drill', ...FROM)).toContain('the archive restores');
    expect(await run(['backup', 'drill', ...FROM, '--lineage', lineage])).toMatchObject({ code: 9 });
    expect(await graveyar('backup', 'drill', ...FROM, '--lineage', lineage, '--offline')).toContain(
      'the archive restores',
    );
  });
});

it('reopens a stream in a restore or an extract only with --old-acls', async () => {
  const from = ['--from', at('with-acls')];
  const { lastPosition } = await client.append('salaries', [{ type: 'raised' }]);
  await graveyar('backup', 'create', '--to', at('with-acls'));
  await client.setStreamMetadata('salaries', { acl: { read: [] } });
  await graveyar('backup', 'create', '--to', at('with-acls'));
  const restore = ['backup', 'restore', ...from, '--to-position', `${lastPosition + 1}`, '--into'];
  expect(await graveyar(...restore, at('closed'))).toContain('stream salaries stays restricted by its ACL: read []');
  expect(await graveyar(...restore, at('reopened'), '--old-acls')).toMatch(/warning: .*"salaries"/);
  const extract = ['backup', 'extract', 'salaries', ...from, '--at-position', `${lastPosition + 1}`];
  expect(await graveyar(...extract)).toContain('"streamMetadata":{"acl":{"read":[]}}');
  const reopened = await run([...extract, '--old-acls']);
  expect(reopened.stdout).toContain('"streamMetadata":{}');
  expect(reopened.stderr).toMatch(/warning: .*ACL: read \[\]/);
});
