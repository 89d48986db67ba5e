// Server projections as their users see them, in the test store.
import { afterAll, beforeAll, describe, expect, it } from 'vitest';
import type { GraveyarClient, ServerProjectionsClient } from '../../../src/client/index.ts';
import { limits } from '../../../src/domain/limits.ts';
import { startTestStore } from '../../../src/testing/index.ts';
import type { TestStore } from '../../../src/testing/index.ts';
import { add, collected, collecting, inStatus, texts } from '../../support/projections/scripts.ts';

let store: TestStore;
let client: GraveyarClient;
let projections: ServerProjectionsClient;
beforeAll(async () => {
  store = await startTestStore();
  ({ client } = store);
  projections = client.serverProjections;
});
afterAll(() => store.stop());

const EMIT = { emit: true };
const code = (name: string): object => ({ code: name });

describe('states and results', () => {
  it('waits for a position only while that can succeed', async () => {
    await projections.create('wait', collecting('fromStream("wait")'));
    const first = await add(client, 'wait', 1);
    expect(await projections.state('wait', { atLeast: first })).toMatchObject({ state: { all: [1] } });
    await projections.stop('wait');
    await add(client, 'unrelated', 1);
    expect(await projections.get('wait')).toMatchObject({ status: 'stopped', lagPositions: 0, handledEvents: 1 });
    const second = await add(client, 'wait', 2);
    expect((await projections.get('wait')).lagPositions).toBe(1);
    await expect(projections.state('wait', { atLeast: second })).rejects.toMatchObject(code('PROJECTION_NOT_READY'));
    await expect(projections.state('wait', { atLeast: second + 1 })).rejects.toMatchObject(code('BEYOND_END'));
    expect((await projections.state('wait', { atLeast: first })).state).toEqual({ all: [1] });
    await projections.start('wait');
    expect(await collected(client, 'wait')).toEqual([1, 2]);
  });

  it('publishes each result with its cause, and links the results of partitions', async () => {
    const script = collecting('fromCategory("res").foreachStream()');
    await projections.create('res', `${script}.transformBy((s) => s.all.length).filterBy((n) => n < 3).outputState()`);
    await client.append('$projections-res-res-1-result', [{ type: 'manual' }]);
    await add(client, 'res-1', 'a', 'b', 'c', 'd');
    await add(client, 'res-2', 'e');
    expect(await projections.state('res', { partition: 'res-2', atLeast: 'end' })).toMatchObject({ result: 1 });
    expect((await projections.state('res', { partition: 'res-1' })).result).toBeUndefined();
    const [cause] = await client.readStream('res-1').toArray();
    const results = await client.readStream('$projections-res-res-1-result').toArray();
    expect(results.map(({ type }) => type)).toEqual(['manual', 'Result', 'Result', 'ResultRemoved']);
    expect(JSON.parse(Buffer.from(results[1]?.metadata ?? []).toString())).toEqual({
      $causedBy: cause?.id,
      partition: 'res-1',
    });
    const links = [1, 2, 3].map((revision) => `${revision}@$projections-res-res-1-result`);
    expect(await texts(client, '$projections-res-result')).toEqual([...links, '0@$projections-res-res-2-result']);
  });

  it('keeps partitions of any name apart', async () => {
    const keys = ['__proto__', '$&', '{0}', 'a"b', '😀', 'x'.repeat(1024), 'x'.repeat(1023)];
    await projections.create('keys', `${collecting('fromStream("keys").partitionBy((e) => e.data.v)')}.outputState()`);
    await add(client, 'keys', ...keys);
    for (const key of keys) expect(await collected(client, 'keys', key)).toEqual([key]);
    expect(new Set(await texts(client, '$projections-keys-result')).size).toBe(keys.length);
    const other = collecting('fromStream("keys")');
    await expect(projections.create('keys-a', `${other}.outputState()`)).rejects.toThrow('could share result streams');
    await projections.create('keys-a', `${other}.outputTo("own-results")`);
  });

  it('refuses bad names and scripts', async () => {
    const script = collecting('fromStream("none")');
    const longest = 'n'.repeat(limits.projectionNameBytes);
    await projections.create(longest, script);
    await expect(projections.create(longest, script)).rejects.toMatchObject(code('PROJECTION_EXISTS'));
    for (const name of ['', `${longest}n`, 'a/b', '..', 'a*', 'a ', '$streams']) {
      await expect(projections.create(name, script), name).rejects.toThrow(/^name: /);
    }
    for (const bad of ['(', collecting('fromStream("$users")'), `${script}.outputTo("$users")`]) {
      await expect(projections.create('bad', bad), bad).rejects.toThrow(/^script: /);
    }
    await expect(projections.get('bad')).rejects.toMatchObject(code('PROJECTION_NOT_FOUND'));
  });
});

describe('faults', () => {
  it('name the event and the line, and end with a skip or a correction', async () => {
    await projections.create(
      'fault',
      collecting('fromStream("fault")', 'if (e.data.v < 0) throw new Error("negative")'),
    );
    const position = (await add(client, 'fault', 1, -1, -2, 2)) - 2;
    const faulted = await inStatus(client, 'fault', 'faulted');
    expect(faulted.fault).toEqual({ position, streamId: 'fault', revision: 1, line: 2 });
    expect(faulted.error).toContain('negative');
    await expect(projections.skip('fault', position + 1)).rejects.toThrow(`faulted at position ${position}`);
    await projections.skip('fault', position);
    await projections.skip('fault', position);
    expect((await inStatus(client, 'fault', 'faulted')).fault?.revision).toBe(2);
    await projections.update('fault', { script: collecting('fromStream("fault")') });
    expect(await collected(client, 'fault')).toEqual([1, -2, 2]);
    expect(await projections.get('fault')).toMatchObject({ version: 1, error: null, fault: null });
  });

  it('come from output that cannot be stored, and leave nothing of their event', async () => {
    for (const streamId of ['to-dead', 'to-deleted']) await add(client, streamId, 0);
    await client.deleteStream('to-dead', { tombstone: true });
    await client.deleteStream('to-deleted');
    await add(client, 'route', 'to-deleted', 'to-dead', '$users', '$$to-deleted', '', 'to-new');
    await projections.create(
      'route',
      collecting('fromStream("route")', 'emit("to-all", "T", e.data); emit(e.data.v, "T", {})'),
    );
    expect((await inStatus(client, 'route', 'faulted')).error).toContain('emit: is off');
    await projections.update('route', EMIT);
    for (const reason of ['tombstoned', 'reserved', 'reserved', 'stream']) {
      const { error, fault } = await inStatus(client, 'route', 'faulted');
      expect(error).toContain(reason);
      await projections.skip('route', fault?.position ?? 0);
    }
    expect(await collected(client, 'route')).toEqual(['to-deleted', 'to-new']);
    expect(await texts(client, 'to-')).toEqual(['{"v":"to-deleted"}', '{}', '{"v":"to-new"}', '{}']);
  });
});

describe('deleting a projection', () => {
  it('frees its name, and keeps its output unless told otherwise', async () => {
    const script = collecting('fromStream("again")', 'emit("again-out", "T", e.data)');
    await add(client, 'again', 1);
    for (const eraseOutput of [false, true]) {
      await projections.create('again', script, EMIT);
      expect(await collected(client, 'again')).toEqual([1]);
      await projections.delete('again', { eraseOutput });
      await expect.poll(async () => (await projections.list()).map(({ name }) => name)).not.toContain('again');
    }
    expect(await texts(client, 'again-out')).toEqual(['{"v":1}', '']);
    await projections.delete('again');
  });
});

describe('removed events', () => {
  it('take their partition with them, also if the projection misses the deletion itself', async () => {
    await projections.create('del', collecting('fromCategory("del").foreachStream()'));
    const streams = ['del-1', 'del-2', 'del-3', 'del-4'];
    for (const streamId of streams) await add(client, streamId, 'old');
    await collected(client, 'del');
    await projections.stop('del');
    await client.deleteStream('del-1');
    await client.deleteStream('del-2', { tombstone: true });
    await client.deleteStream('del-3');
    await add(client, 'del-3', 'new');
    await client.setStreamMetadata('del-3', { maxCount: 5 });
    await client.setStreamMetadata('del-4', { truncateBefore: 1 });
    await projections.start('del');
    const found = await Promise.all(streams.map((streamId) => collected(client, 'del', streamId)));
    expect(found).toEqual([undefined, undefined, ['new'], ['old']]);
  });

  it('call $deleted once for each deletion', async () => {
    const handlers = '$init: () => ({ all: [] }), added() {}, $deleted(s) { s.all.push("gone") }';
    await projections.create('hook', `fromCategory("hook").foreachStream().when({ ${handlers} })`);
    await add(client, 'hook-1', 1);
    await collected(client, 'hook');
    await client.deleteStream('hook-1');
    expect(await collected(client, 'hook', 'hook-1')).toEqual(['gone']);
    await client.setStreamMetadata('hook-1', { maxCount: 5 });
    expect(await collected(client, 'hook', 'hook-1')).toEqual(['gone']);
  });

  it('make an erasure name the projections that need a reset', async () => {
    const source = 'fromCategory("person")';
    await projections.create('p-each', collecting(`${source}.foreachStream()`));
    await projections.create('p-emit', collecting(`${source}.foreachStream()`, 'emit("mail", "T", e.data)'), EMIT);
    await projections.create('p-next', collecting('fromStream("mail")'));
    await projections.create('p-sum', collecting(source));
    await add(client, 'person-1', 'Ann');
    const names = ['p-emit', 'p-sum', 'p-next'];
    for (const name of ['p-each', ...names]) await collected(client, name);
    const position = await client.eraseStream('person-1', { reason: 'request' });
    await client.untilErased(position, { accept: ['output:again', ...names.map((name) => `projection:${name}`)] });
    expect((await projections.state('p-each', { partition: 'person-1' })).state).toBeUndefined();
    for (const [index, name] of names.entries()) {
      expect((await client.cluster.erasure(position)).projectionsToReset).toEqual(names.slice(index));
      await projections.reset(name);
      expect(await collected(client, name)).toBeUndefined();
    }
    expect((await client.cluster.erasure(position)).projectionsToReset).toBeUndefined();
  });
});
