// `graveyar import --from`. The source is our own compatible API, or a list of events where the
// original store differs from ours: it lists deleted events, and its times may go back.
import { describe, expect, it } from 'vitest';
import { importStore } from '../../../src/cli/transfer/from-store/import-store.ts';
import type { GraveyarClient } from '../../../src/client/index.ts';
import type { RecordedEvent } from '../../../src/domain/event.ts';
import { kurrentMethods } from '../../../src/grpc/kurrent/methods.ts';
import { parseConnectionString } from '../../../src/grpc/kurrent/source/connection-string.ts';
import { SourceStore } from '../../../src/grpc/kurrent/source/source-store.ts';
import { systemClock } from '../../../src/lib/clock.ts';
import { eventId } from '../../support/events.ts';
import { serviceOfTest } from '../../support/grpc/service-of-test.ts';
import { compatibleService } from '../../support/kurrent/compatible-service.ts';
import { runInProcess } from '../../support/processes/in-process.ts';
import { runGraveyar } from '../../support/processes/server-process.ts';
import { ADMIN, startSecured } from '../../support/security/secured-service.ts';

const { signal } = new AbortController();
const OPTIONS = { exclude: [], eventsOnly: false, onProgress: () => undefined, interrupted: signal };

async function contentOf(client: GraveyarClient): Promise<unknown[]> {
  return Array.fromAsync(client.readAll(), (event) => [
    ...[event.streamId, event.id, event.type, event.contentType, event.createdAt],
    ...[event.text(), Buffer.from(event.metadata).toString()],
  ]);
}

function listed(...events: readonly Partial<RecordedEvent>[]): Pick<SourceStore, 'end' | 'events' | 'firstRevision'> {
  const empty = { streamId: 's', type: 't', contentType: '', data: Buffer.of(), metadata: Buffer.of(), tags: [] };
  const all = events.map((event, at) => ({
    ...empty,
    id: eventId(at),
    revision: 0,
    position: at,
    createdAt: 1000 + at,
    ...event,
  }));
  return {
    end: () => Promise.resolve(Math.max(0, all.length - 1)),
    events: () => ReadableStream.from(all),
    firstRevision: () => Promise.resolve(null),
  };
}

describe('an import from a store', () => {
  it('brings the newest scripts along, stopped, and names those that cannot run', async () => {
    const client = (await compatibleService()).client();
    const defined = (name: string, definition: object): Partial<RecordedEvent> => ({
      streamId: `$projections-${name}`,
      type: '$ProjectionUpdated',
      data: Buffer.from(JSON.stringify({ query: 'fromAll()', mode: 'Continuous', enabled: true, ...definition })),
    });
    const source = listed(
      ...['$streams', 'kept', '$mine', 'gone', 'unlisted'].map((name) => defined(name, {})),
      { streamId: '$projections-$all', type: '$ProjectionDeleted', data: Buffer.from('unlisted') },
      defined('kept', { query: 'fromStream("s")', emitEnabled: true, trackEmittedStreams: true }),
      defined('gone', { deleted: true }),
      defined('wrong', { query: 'fromAll().when({ $deleted() {} })' }),
      defined('odd', { query: null }),
      {},
    );
    expect((await importStore(source, client, { ...OPTIONS, eventsOnly: true })).end).toBe(1);
    expect(await client.serverProjections.list()).toEqual([]);
    for (let run = 0; run < 2; run++) {
      const { projections, end } = await importStore(source, client, OPTIONS);
      expect(end).toBe(1);
      expect(projections).toMatchObject([
        { name: 'kept', refusal: null, tracksStreams: true, lacksKurrentRules: false },
        { name: '$mine', refusal: null },
        { name: 'wrong', refusal: expect.stringContaining('$deleted') as string },
        { name: 'odd', refusal: 'its definition has an unknown format' },
      ]);
    }
    expect(await client.serverProjections.get('kept')).toMatchObject({
      script: 'fromStream("s")',
      emit: true,
      kurrentRules: true,
      status: 'stopped',
    });
  });

  it('brings events, metadata and tombstones over, with a password, and can be repeated', async () => {
    const [source, target] = [await startSecured({ more: kurrentMethods }), await serviceOfTest()];
    const [old, fresh] = [source.as(), target.client()];
    for (const stream of ['a', 'ü', 'a', 'cut', 'cut', 'gone'])
      await old.append(stream, [{ type: 't', data: { stream }, metadata: { by: 'ann' } }]);
    const metadata = { maxCount: 5, maxAgeSeconds: 9999, acl: { read: ['ann'] }, custom: { owner: 'Zoë' } };
    await old.setStreamMetadata('a', metadata);
    await old.setStreamMetadata('cut', { truncateBefore: 1 });
    await old.deleteStream('gone', { tombstone: true });
    const run = (password: string, ...flags: string[]): ReturnType<typeof runGraveyar> => {
      const from = `kurrentdb://admin@${source.address}?tls=false`;
      return runGraveyar(['import', '--from', from, '--address', target.address, ...flags], {
        env: { GRAVEYAR_SOURCE_PASSWORD: password },
      });
    };
    const refused = await run('not-the-password');
    expect(refused.code).toBe(1);
    expect(refused.stderr).toContain('UNAUTHENTICATED');
    expect(refused.stderr).not.toContain('not-the-password');
    expect((await run(ADMIN.password)).stdout).toMatch(/^imported 4 events.*\nverified/);
    expect(JSON.parse((await run(ADMIN.password, '--json')).stdout)).toMatchObject({
      duplicates: 4,
      renumbered: ['cut'],
    });
    expect(await contentOf(fresh)).toEqual(await contentOf(old));
    expect((await fresh.streamMetadata('a')).metadata).toEqual(metadata);
    await expect(fresh.append('gone', [{ type: 't' }])).rejects.toMatchObject({ code: 'STREAM_TOMBSTONED' });
  });

  it('continues after an interruption, and at another member when its connection breaks', async () => {
    const source = await compatibleService();
    const other = await compatibleService({ pipeline: source.pipeline });
    const target = await serviceOfTest();
    await source.client().append(
      's',
      Array.from({ length: 900 }, () => ({ type: 't', data: ['x'.repeat(9000)] })),
    );
    const address = parseConnectionString(`esdb://${other.address},${source.address}?tls=false`, 'from');
    const store = new SourceStore(address, null, systemClock, signal);
    const stop = new AbortController();
    const onProgress = (events: number): void => {
      if (events === 10) void other.server.stop(0);
      if (events === 800) stop.abort();
    };
    const first = target.client();
    await expect(importStore(store, first, { ...OPTIONS, onProgress, interrupted: stop.signal })).rejects.toThrow();
    first.close();
    const { events, duplicates } = await importStore(store, target.client(), OPTIONS);
    expect([events, duplicates > 500]).toEqual([900, true]);
    expect(await contentOf(target.client())).toEqual(await contentOf(source.client()));
  });

  it('removes events that the source has deleted but still lists, once all have arrived', async () => {
    const client = (await serviceOfTest()).client();
    const deletion = Buffer.from('{"$tb":9223372036854775807}');
    const events = [
      ...[{ revision: 5 }, { revision: 6, createdAt: 7 }, { streamId: '$$s', data: Buffer.from('{"$tb":6}') }],
      ...[{ streamId: 'again' }, { streamId: '$$again', data: deletion }, { streamId: 'again', revision: 1 }],
      ...[{ streamId: 'gone' }, { streamId: '$$gone', data: deletion }, { streamId: '$stats' }],
    ];
    await importStore(listed(...events.slice(0, 5)), client, { ...OPTIONS, eventsOnly: true });
    for (const duplicates of [3, 5]) {
      expect(await importStore(listed(...events), client, OPTIONS)).toMatchObject({
        events: 5,
        duplicates,
        retimed: 1,
        renumbered: ['s'],
        leftOut: ['$stats'],
      });
      expect(await Array.fromAsync(client.readAll(), ({ id }) => id)).toEqual([eventId(1), eventId(5)]);
    }
    expect((await client.streamMetadata('gone')).deleted).toBe(true);
    await expect(importStore(listed(...events, { revision: 7 }), client, OPTIONS)).rejects.toThrow('new events');
  });

  it('keeps the events that the source still reads, although its `$tb` is beyond them', async () => {
    const client = (await serviceOfTest()).client();
    const source = listed({}, { streamId: '$$s', data: Buffer.from('{"$tb":100}') }, { revision: 1 });
    await importStore({ ...source, firstRevision: () => Promise.resolve(1) }, client, OPTIONS);
    expect(await Array.fromAsync(client.readAll(), ({ id }) => id)).toEqual([eventId(2)]);
  });

  it('names the streams of applications that it leaves out', async () => {
    const [source, target] = [await startSecured({ more: kurrentMethods }), await serviceOfTest()];
    for (const stream of ['a', '$prices', '$prices', '$unwanted']) await source.as().append(stream, [{ type: 't' }]);
    await source.as().setStreamMetadata('a', { maxCount: 5 });
    const from = `kurrentdb://admin@${source.address}?tls=false`;
    const args = ['import', '--from', from, '--address', target.address, '--exclude', '$unwanted', '--exclude', 'b'];
    const run = (...flags: string[]) =>
      runInProcess([...args, ...flags], [], { GRAVEYAR_SOURCE_PASSWORD: ADMIN.password });
    expect((await run()).stdout).toContain('left out 1 stream with a name that begins with $');
    expect(JSON.parse((await run('--json')).stdout)).toMatchObject({ events: 1, leftOut: ['$prices'] });
  });

  it('keeps the times among the users of a store that awaits it, after a dry run that writes nothing', async () => {
    const client = (await startSecured({}, {}, { awaitsImport: true })).as();
    const events = [{}, { revision: 1, createdAt: 7 }, { streamId: '$$s', data: Buffer.from('{"$tb":1}') }];
    const options = { ...OPTIONS, originalTimes: true };
    const tried = await importStore(listed(...events, { type: '' }), client, { ...options, dryRun: true });
    expect([tried.retimed, tried.refused, await contentOf(client)]).toEqual([1, 1, []]);
    await importStore(listed({}), client, options);
    await client.access.setUser('ann', { password: 'password1', roles: ['reader'] });
    for (const duplicates of [1, 2]) {
      expect(await importStore(listed(...events), client, options)).toMatchObject({ duplicates });
    }
    const metadata = '{"originalCreatedAt":"1970-01-01T00:00:00.000007Z"}';
    expect(await contentOf(client)).toEqual([['s', eventId(1), 't', '', 1000, '', metadata]]);
  });

  it('writes nothing to a store whose users are newer than the events', async () => {
    const client = (await startSecured()).as();
    await expect(importStore(listed({}), client, OPTIONS)).rejects.toThrow('--await-import');
    expect(await contentOf(client)).toEqual([]);
  });

  it('refuses a user from whom the source hides streams', async () => {
    const [source, target] = [await startSecured({ more: kurrentMethods }), await serviceOfTest()];
    await source.as().access.setUser('ann', { password: 'password1', roles: ['reader'] });
    const from = `kurrentdb://ann@${source.address}?tls=false`;
    const env = { GRAVEYAR_SOURCE_PASSWORD: 'password1' };
    const { stderr } = await runGraveyar(['import', '--from', from, '--address', target.address], { env });
    expect(stderr).toContain('needs an administrator');
  });

  it('refuses to take the deleted events of another stream for its own', async () => {
    const client = (await serviceOfTest()).client();
    await client.append('trial', [{ type: 't' }]);
    await client.deleteStream('trial');
    await expect(importStore(listed({}), client, OPTIONS)).rejects.toThrow('differs from the source');
  });

  it('refuses a source that stops before its end', async () => {
    const source = { ...listed({}), end: () => Promise.resolve(5) };
    await expect(importStore(source, (await serviceOfTest()).client(), OPTIONS)).rejects.toThrow('position 0 of 5');
  });

  it('refuses to delete a stream again that has new events', async () => {
    const client = (await serviceOfTest()).client();
    const source = listed({}, { streamId: '$$s', data: Buffer.from('{"$tb":9223372036854775807}') });
    await importStore(source, client, OPTIONS);
    await client.append('s', [{ type: 'new' }]);
    await client.setStreamMetadata('other', {});
    await expect(importStore(source, client, OPTIONS)).rejects.toThrow();
    expect(await client.readStream('s').toArray()).toHaveLength(1);
  });

  it('keeps long numbers in metadata, and names a stream that has lost all its events', async () => {
    const client = (await serviceOfTest()).client();
    const source = listed({ streamId: '$$s', data: Buffer.from('{"$tb":7,"ticks":638712864000000001}') });
    const { renumbered } = await importStore(source, client, OPTIONS);
    const [stored] = await client.readAll({ includeSystem: true }).toArray();
    expect([stored?.text(), renumbered]).toEqual(['{"ticks":638712864000000001}', ['s']]);
  });

  it.each([
    ['differs from the source', [{ type: 'other' }]],
    ['differs from the source', []],
    ['this id twice', [{}, { id: eventId(0) }]],
    ['--exclude', [{}, { type: 'x'.repeat(257) }]],
    ["ahead of the server's clock", [{}, { createdAt: 2 ** 52 }]],
  ])('fails with "%s"', async (message, events) => {
    const client = (await serviceOfTest()).client();
    await importStore(listed({}, { streamId: 'left-out' }), client, { ...OPTIONS, exclude: ['left-out'] });
    await expect(importStore(listed(...events), client, OPTIONS)).rejects.toThrow(message);
  });
});
