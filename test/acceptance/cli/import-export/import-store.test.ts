// `graveyar import --from`: what arrives, and what the report says about it.
import { describe, expect, it } from 'vitest';
import { fitName } from '../../../../src/tools/import-export/from-store/fit-event.ts';
import type { GraveyarClient } from '../../../../src/client/index.ts';
import { kurrentMethods } from '../../../../src/grpc/kurrent/methods.ts';
import { eventId } from '../../../support/events.ts';
import { compatibleService } from '../../../support/kurrent/compatible-service.ts';
import { moving } from '../../../support/kurrent/moving.ts';
import { DELETION, SourceServer } from '../../../support/kurrent/source-server.ts';
import { runInProcess } from '../../../support/processes/in-process.ts';
import { ADMIN, startSecured } from '../../../support/security/secured-service.ts';

async function contentOf(client: GraveyarClient): Promise<unknown[]> {
  return Array.fromAsync(client.readAll(), (event) => [
    ...[event.streamId, event.revision, event.id, event.type, event.contentType, event.createdAt],
    ...[event.text(), Buffer.from(event.metadata).toString()],
  ]);
}

describe('an import from KurrentDB', () => {
  it('keeps revisions, and removes what the source lists in $all but shows in no stream', async () => {
    const { source, client, move, revisions } = await moving();
    const streams = ['cut', 'patchy', 'empty', 'lowered', 'again', 'gone', 'closed'];
    for (const stream of streams) source.fill(stream, 4);
    source.setMetadata('cut', '{"$tb":2,"ticks":638712864000000001,"huge":1e999}', 2);
    source.scavenge('cut', 0);
    source.setMetadata('patchy', '{"$maxCount":1}', 3);
    source.scavenge('patchy', 1);
    source.setMetadata('empty', '{"$tb":4}', 4);
    source.scavenge('empty', 0, 1, 2);
    source.setMetadata('lowered', '{"$tb":4}', 4);
    await move('--events-only');
    source.setMetadata('lowered', '{"$tb":1}', 1);
    source.setMetadata('again', DELETION, 4);
    source.append('again');
    source.setMetadata('gone', DELETION, 'deleted');
    source.tombstone('closed');
    expect(await move()).toMatchObject({
      events: 24,
      duplicates: 23,
      renumbered: [],
      findings: [{ kind: 'deletion' }],
      isComplete: true,
    });
    const expected = [[2, 3], [3], [], [1, 2, 3], [4], 'STREAM_NOT_FOUND', 'STREAM_TOMBSTONED'];
    expect(await Promise.all(streams.map(revisions))).toEqual(expected);
    expect((await client.readStream('$$cut').toArray()).at(-1)?.text()).toBe(
      '{"$tb":2,"ticks":638712864000000001,"huge":1e999}',
    );
    expect(await client.append('empty', [{ type: 't' }], { expectedVersion: 3 })).toMatchObject({ lastRevision: 4 });
    expect(await client.append('gone', [{ type: 't' }])).toMatchObject({ lastRevision: 4 });
    expect(await move()).toMatchObject({ events: 24, duplicates: 24 });
    expect(await revisions('gone')).toEqual([4]);
  });

  it.each(['{"$tb":100}', '{"$maxCount":1}', '{"$maxAge":1}'])(
    'keeps what the source shows despite %s',
    async (rule) => {
      const { source, move, revisions } = await moving();
      source.fill('s', 2);
      source.setMetadata('s', rule);
      await move();
      expect(await revisions('s')).toEqual([0, 1]);
    },
  );

  it.each([
    [3_600_000_000, [], 0],
    [3_600_000_001, [], 1],
    [3_600_000_001, ['--original-times'], 0],
  ])('moves a time by %i µs with %j, and exits with %i', async (micros, flags, code) => {
    const { source, run } = await moving();
    for (const createdAt of [1e15, 1e15 - micros]) source.append('s', { createdAt });
    for (const mode of [['--dry-run'], []]) {
      const { stdout, stderr, ...result } = await run(...flags, ...mode);
      expect([result.code, (stdout + stderr).includes('more than an hour')]).toEqual([code, code === 1]);
    }
  });

  it('stores odd events as nearly as it can, and a dry run names the same changes', async () => {
    const { source, client, move, run, revisions } = await moving();
    for (const id of [900, 900, 901, 900]) source.append('twice', { id: eventId(id), createdAt: 1e15 });
    for (const length of [256, 257]) source.append('type', { type: 'x'.repeat(length) });
    for (const name of ['tab\t', 'ü'.repeat(512), 'ü'.repeat(513)]) source.append(name);
    source.append('links', { type: '$>', data: '0@tab\t' });
    for (const bytes of [65_536, 65_537])
      source.append('large', { metadata: `{"a":1,"b":"${'x'.repeat(bytes - 14)}"}` });
    const names = Array.from({ length: 101 }, (_, at) => `user${at}`);
    source.setMetadata('acl', JSON.stringify({ $acl: { $r: '', $w: names }, a: 1, b: 'x'.repeat(70_000) }), 'deleted');
    source.fill('broken', 2);
    source.setMetadata('broken', '{"$maxCount":1}', 'error');
    source.append('double');
    source.append('double', { revision: 0 });
    source.streams.get('double')?.pop();
    const dry = await move('--dry-run');
    expect(await client.readAll({ includeSystem: true }).toArray()).toEqual([]);
    const { findings } = await move();
    expect(new Set(dry.findings)).toEqual(new Set(findings));
    expect(findings.map(({ kind }) => kind).sort()).toEqual([
      ...['event-id', 'event-id', 'event-metadata', 'event-type', 'metadata', 'metadata', 'metadata'],
      ...['revision', 'stream-name', 'stream-name'],
    ]);
    const streams = ['twice', 'type', 'broken', 'double', fitName('tab\t'), 'ü'.repeat(512)];
    expect(await Promise.all(streams.map(revisions))).toEqual([[0, 1, 2, 3], [0, 1], [0, 1], [0], [0], [0]]);
    expect((await client.readStream('links').toArray())[0]?.text()).toBe(`0@${fitName('tab\t')}`);
    expect(await Array.fromAsync(client.readStream('large'), ({ metadata }) => metadata.length)).toEqual([65_536, 7]);
    const acl = { read: [], write: names.slice(0, 100) };
    expect((await client.streamMetadata('acl')).metadata).toEqual({ acl, custom: { a: 1 } });
    expect((await run()).stdout).toMatch(/^these need your attention:\n(?: {2}[^\t\n]+\n){8}imported 16 events/);
  });

  it('does not say "verified" if a stream reads differently, not even when it is repeated', async () => {
    const { source, move, run } = await moving();
    source.fill('holed', 3);
    source.scavenge('holed', 1);
    source.fill('unlisted', 3);
    source.streams.get('unlisted')?.splice(1, 1);
    expect((await move('--dry-run')).findings).toMatchObject([{ kind: 'gap', needsPerson: true }]);
    const [first, second] = [await run(), await run()];
    expect(first.stdout).toContain('"holed" differs from the source: it shows the revisions 2 to 2 here');
    expect(first.stdout).toContain('"unlisted" differs from the source: reads differ from revision 1 on');
    for (const { code, stdout, stderr } of [first, second]) {
      expect([code, stdout.includes('verified')]).toEqual([1, false]);
      expect(stderr).toContain('not verified: 2 streams differ');
    }
  });

  it('names what it leaves out, and a category that ends elsewhere', async () => {
    const { source, move, run } = await moving();
    for (const stream of ['a', 'b', '$prices', '$unwanted', '$stats-1']) source.append(stream);
    source.append('$projections-$by_category', { type: '$ProjectionUpdated', data: '{"query":"last\\r\\n-"}' });
    const flags = ['--exclude', '$unwanted', '--exclude', 'b'];
    expect((await run(...flags)).stdout).toContain('left out 1 stream with a name that begins with $');
    expect(await move(...flags)).toMatchObject({ events: 1, leftOut: ['$prices'], findings: [{ kind: 'category' }] });
  });

  it('keeps times among the users of a store that awaits it, and writes nothing to another', async () => {
    const source = new SourceServer();
    const { url } = await source.listen();
    const [target, other] = [await startSecured({}, {}, { awaitsImport: true }), await startSecured()];
    const environment = { GRAVEYAR_USERNAME: 'admin', GRAVEYAR_PASSWORD: ADMIN.password };
    const run = (address: string, ...flags: string[]) =>
      runInProcess(['import', '--from', url, '--address', address, '--original-times', ...flags], [], environment);
    source.append('s', { createdAt: 1000 });
    expect((await run(other.address)).stderr).toContain('--await-import');
    expect(await contentOf(other.as())).toEqual([]);
    await run(target.address, '--events-only');
    await target.as().access.setUser('ann', { password: 'password1', roles: ['reader'] });
    source.append('s', { createdAt: 7, data: '' });
    expect((await run(target.address)).stdout).toContain('1 time changed');
    const metadata = '{"originalCreatedAt":"1970-01-01T00:00:00.000007Z"}';
    expect((await contentOf(target.as()))[1]).toEqual([
      's',
      1,
      eventId(2),
      't',
      'application/json',
      1000,
      '',
      metadata,
    ]);
  });
});

it('imports from a graveyar_db, if the password is that of an administrator', async () => {
  const [source, target] = [await startSecured({ more: kurrentMethods }), await compatibleService()];
  const [old, fresh] = [source.as(), target.client()];
  for (const stream of ['a', 'ü', 'a', 'cut', 'cut', 'empty', 'deleted', 'gone'])
    await old.append(stream, [{ type: 't', data: { stream }, metadata: { by: 'ann' } }]);
  const metadata = { maxCount: 5, maxAgeSeconds: 9999, acl: { read: ['ann'] }, custom: { owner: 'Zoë' } };
  await old.setStreamMetadata('a', metadata);
  for (const stream of ['cut', 'empty']) await old.setStreamMetadata(stream, { truncateBefore: 1 });
  await old.deleteStream('deleted');
  await old.deleteStream('gone', { tombstone: true });
  await old.access.setUser('ann', { password: 'password1', roles: ['reader'] });
  const run = (user: string, password: string) => {
    const args = ['import', '--from', `kurrentdb://${user}@${source.address}?tls=false`, '--address', target.address];
    return runInProcess([...args, '--json'], [], { GRAVEYAR_SOURCE_PASSWORD: password });
  };
  expect((await run('ann', 'password1')).stderr).toContain('needs an administrator');
  const refused = await run('ann', 'not-the-password');
  expect(refused.stderr).toContain('its password in GRAVEYAR_SOURCE_PASSWORD');
  expect(refused.stderr).not.toMatch(/not-the-password|import again/);
  const { stdout } = await run('admin', ADMIN.password);
  expect(JSON.parse(stdout)).toMatchObject({ events: 4, differences: 0, renumbered: ['deleted'] });
  expect(await contentOf(fresh)).toEqual(await contentOf(old));
  expect((await fresh.streamMetadata('a')).metadata).toEqual(metadata);
  expect(await fresh.append('empty', [{ type: 't' }])).toMatchObject({ lastRevision: 1 });
  await expect(fresh.append('gone', [{ type: 't' }])).rejects.toMatchObject({ code: 'STREAM_TOMBSTONED' });
});
