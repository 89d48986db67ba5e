// The published SDKs for Node, unchanged, against this server: streams and subscriptions.
import { randomUUID } from 'node:crypto';
import { beforeAll, describe, expect, it } from 'vitest';
import { eventually } from '../../support/eventually.ts';
import { compatibleService } from '../../support/kurrent/compatible-service.ts';
import { eventsOf, expecting, loadSdk, sdkClient } from '../../support/kurrent/node-sdk.ts';
import type { Sdk, SdkClient, SdkEvent, SdkSubscription } from '../../support/kurrent/node-sdk.ts';
import { NODE_PACKAGES } from '../../tooling/kurrent/node-packages.ts';

describe.each(NODE_PACKAGES)('%s', (name) => {
  let sdk: Sdk;
  beforeAll(async () => {
    sdk = await loadSdk(name);
  });

  const connect = async (): Promise<SdkClient> => sdkClient(sdk, (await compatibleService()).address);
  const event = (number: number): SdkEvent =>
    sdk.jsonEvent({ type: 'Placed', data: { number }, metadata: { by: 'Zoë' } });
  const failure = (work: Promise<unknown>): Promise<unknown> =>
    work.then(
      () => 'success',
      (error: unknown) => error,
    );

  /** The state of the stream in a conflict, under the names of both packages. */
  const conflict = async (work: Promise<unknown>): Promise<unknown> => {
    const { type, ...error } = (await failure(work)) as Readonly<Record<string, unknown>>;
    expect(type).toBe('wrong-expected-version');
    return error['actualState'] ?? error['actualVersion'];
  };

  it('discovers the members when it has several addresses', async () => {
    const { address } = await compatibleService();
    const client = sdkClient(sdk, `${address},${address}`);
    await client.appendToStream('s', event(1));
    expect(await eventsOf(client.readStream('s'))).toMatchObject([{ data: { number: 1 } }]);
  });

  it('appends events and reads them with all their parts', async () => {
    const client = await connect();
    const first = event(1);
    const binary = sdk.binaryEvent({ type: 'Scanned', data: Buffer.from([0, 255]) });
    const appended = await client.appendToStream('order 1/ä', [first, binary]);
    expect(appended).toMatchObject({ success: true, nextExpectedRevision: 1n, position: { commit: 2n, prepare: 2n } });
    const [one, two, ...others] = await eventsOf(client.readStream('order 1/ä'));
    expect(one).toMatchObject({
      streamId: 'order 1/ä',
      id: first.id,
      revision: 0n,
      type: 'Placed',
      data: { number: 1 },
      metadata: { by: 'Zoë' },
      isJson: true,
      position: { commit: 1n, prepare: 1n },
    });
    expect(Math.abs(Date.now() - Number(one?.created))).toBeLessThan(60_000);
    expect(two).toMatchObject({ revision: 1n, isJson: false, position: { commit: 2n } });
    expect(Buffer.from(two?.data as Uint8Array)).toEqual(Buffer.from([0, 255]));
    expect(others).toEqual([]);
  });

  it('appends without the batch call, too', async () => {
    const client = await connect();
    const credentials = { username: 'admin', password: 'changeit' };
    const options = { ...expecting('no_stream'), credentials };
    expect(await client.appendToStream('s', [event(1), event(2)], options)).toMatchObject({ nextExpectedRevision: 1n });
    expect(await conflict(client.appendToStream('s', event(3), options))).toBe(1n);
  });

  it('checks expected versions', async () => {
    const client = await connect();
    await client.appendToStream('exists', event(0));
    await client.appendToStream('deleted', event(0));
    await client.deleteStream('deleted');
    await client.appendToStream('gone', event(0));
    await client.tombstoneStream('gone');
    const outcome = async (stream: string, state: string | bigint): Promise<unknown> => {
      const result = await failure(client.appendToStream(stream, event(1), expecting(state)));
      return result instanceof Error ? (result as { type?: string }).type : (result as string) && 'ok';
    };
    const wrong = 'wrong-expected-version';
    const deleted = 'stream-deleted';
    const table: readonly (readonly [string | bigint, ...string[]])[] = [
      [7n, wrong, wrong, wrong, deleted],
      ['stream_exists', wrong, 'ok', deleted, deleted],
      ['no_stream', 'ok', wrong, 'ok', deleted],
      ['any', 'ok', 'ok', 'ok', deleted],
    ];
    for (const [state, ...expected] of table) {
      const streams = [`missing ${state}`, 'exists', 'deleted', 'gone'];
      const found = [];
      for (const stream of streams) found.push(await outcome(stream, state));
      expect([state, ...found]).toEqual([state, ...expected]);
    }
    expect((await eventsOf(client.readStream('deleted'))).map(({ revision }) => revision)).toEqual([1n, 2n]);
  });

  it('answers a repeated append with the original result', async () => {
    const client = await connect();
    const events = [event(0), event(1), event(2)];
    const first = await client.appendToStream('s', events, expecting('no_stream'));
    await client.appendToStream('s', event(3));
    expect(await client.appendToStream('s', events, expecting('no_stream'))).toEqual(first);
    const middle = await client.appendToStream('s', events.slice(1, 2), expecting(0n));
    expect(middle).toMatchObject({ success: true, nextExpectedRevision: 1n, position: { commit: 2n } });
    const repeated = [
      [[...events, event(4)], 'no_stream'],
      [events.slice(1), 'no_stream'],
      [events.slice(1), 3n],
    ] as const;
    for (const [again, state] of repeated) {
      expect(await conflict(client.appendToStream('s', again, expecting(state)))).toBe(3n);
    }
    expect(await eventsOf(client.readStream('s'))).toHaveLength(4);
  });

  it('reads in both directions, from anywhere', async () => {
    const client = await connect();
    await client.appendToStream('s', [0, 1, 2, 3, 4].map(event));
    const revisions = async (options: object): Promise<number[]> =>
      (await eventsOf(client.readStream('s', { ...options }))).map(({ revision }) => Number(revision));
    expect(await revisions({ fromRevision: 3n })).toEqual([3, 4]);
    expect(await revisions({ fromRevision: 99n })).toEqual([]);
    expect(await revisions({ fromRevision: 'start', maxCount: 2 })).toEqual([0, 1]);
    expect(await revisions({ fromRevision: 'end', direction: 'backwards', maxCount: 2 })).toEqual([4, 3]);
    expect(await revisions({ fromRevision: 1n, direction: 'backwards' })).toEqual([1, 0]);
    const positions = async (options: object): Promise<number[]> =>
      (await eventsOf(client.readAll({ ...options }))).map(({ position }) => Number(position.commit));
    const at = (position: bigint): object => ({ fromPosition: { commit: position, prepare: position } });
    expect(await positions({})).toEqual([1, 2, 3, 4, 5]);
    expect(await positions(at(4n))).toEqual([4, 5]);
    expect(await positions({ ...at(4n), direction: 'backwards' })).toEqual([3, 2, 1]);
    expect(await positions({ ...at(1n), direction: 'backwards' })).toEqual([]);
    expect(await positions({ ...at(99n) })).toEqual([]);
    expect(await positions({ fromPosition: 'end', direction: 'backwards', maxCount: 1 })).toEqual([5]);
  });

  it('reports streams that do not exist', async () => {
    const client = await connect();
    await client.appendToStream('deleted', event(0));
    await client.deleteStream('deleted');
    for (const stream of ['missing', 'deleted']) {
      expect(await failure(eventsOf(client.readStream(stream)))).toMatchObject({ type: 'stream-not-found' });
    }
    await client.tombstoneStream('deleted');
    expect(await failure(eventsOf(client.readStream('deleted')))).toMatchObject({ type: 'stream-deleted' });
    expect(await failure(client.tombstoneStream('deleted'))).toMatchObject({ type: 'stream-deleted' });
    expect(await failure(client.deleteStream('missing'))).toMatchObject({ type: 'wrong-expected-version' });
    expect(await failure(client.tombstoneStream('missing', expecting(1n)))).toMatchObject({
      type: 'wrong-expected-version',
    });
  });

  it('sets and reads the metadata of streams, which remove events', async () => {
    const client = await connect();
    expect((await client.getStreamMetadata('s')).metadata).toBeUndefined();
    await client.setStreamMetadata('s', { maxCount: 2, owner: 'Zoë', acl: { readRoles: ['$all'] } });
    await client.appendToStream('s', [event(0), event(1), event(2)], expecting('no_stream'));
    const { metadata } = await client.getStreamMetadata('s');
    expect(metadata).toMatchObject({ maxCount: 2, owner: 'Zoë', acl: { readRoles: ['$all'] } });
    expect((await eventsOf(client.readStream('s'))).map(({ revision }) => revision)).toEqual([1n, 2n]);
    await client.setStreamMetadata('s', { truncateBefore: 2 });
    expect((await eventsOf(client.readStream('s'))).map(({ revision }) => revision)).toEqual([2n]);
    const [last] = await eventsOf(client.readAll({ direction: 'backwards', fromPosition: 'end', maxCount: 1 }));
    expect(last).toMatchObject({ streamId: '$$s', type: '$metadata', data: { $tb: 2 } });
  });

  it('keeps new events when the metadata that was read of a deleted stream is written back', async () => {
    const client = await connect();
    const read = async () => ({ ...(await client.getStreamMetadata('s')).metadata });
    const revisions = async () => (await eventsOf(client.readStream('s'))).map(({ revision }) => revision);
    await client.appendToStream('s', event(0));
    await client.setStreamMetadata('s', { truncateBefore: 2 ** 63 });
    await expect(revisions()).rejects.toMatchObject({ type: 'stream-not-found' });
    const deleted = await read();
    await client.setStreamMetadata('s', deleted);
    await client.appendToStream('s', event(1));
    for (const owner of ['Ann', 'Zoë']) {
      await expect(client.setStreamMetadata('s', deleted)).rejects.toThrow('read the metadata again');
      await client.setStreamMetadata('s', { ...(await read()), owner });
      expect(await revisions()).toEqual([1n]);
    }
    await client.deleteStream('s');
    await expect(revisions()).rejects.toMatchObject({ type: 'stream-not-found' });
  });

  const collected = (subscription: SdkSubscription): { readonly events: string[]; readonly failed: unknown[] } => {
    const events: string[] = [];
    const failed: unknown[] = [];
    subscription.on('confirmation', () => events.push('confirmed'));
    subscription.on('data', ({ event: data }: { event: SdkEvent }) => events.push(`${data.streamId} ${data.revision}`));
    subscription.on('error', (error: unknown) => failed.push(error));
    return { events, failed };
  };

  it('deletes a stream that has only metadata, unless it expects events', async () => {
    const client = await connect();
    const conflict = { type: 'wrong-expected-version' };
    await expect(client.deleteStream('s', expecting('no_stream'))).rejects.toMatchObject(conflict);
    await client.setStreamMetadata('s', { cacheControl: 10 });
    const { position } = await client.deleteStream('s', expecting('no_stream'));
    expect(await client.deleteStream('s', expecting('any'))).toEqual({ position });
    await expect(client.deleteStream('s', expecting(0n))).rejects.toMatchObject(conflict);
  });

  it('subscribes to a stream: events that exist, then new ones', async () => {
    const client = await connect();
    await client.appendToStream('s', [event(0), event(1)]);
    const after = client.subscribeToStream('s', { fromRevision: 0n });
    const fromEnd = client.subscribeToStream('s', { fromRevision: 'end' });
    const missing = client.subscribeToStream('later', { fromRevision: 'start' });
    const all = [after, fromEnd, missing].map(collected);
    await eventually('confirmations', () => all.every(({ events }) => events[0] === 'confirmed'));
    await client.appendToStream('s', event(2));
    await client.appendToStream('later', event(0));
    const expected = [['s 1', 's 2'], ['s 2'], ['later 0']];
    await eventually('events', () => all.every(({ events }, i) => events.length === 1 + (expected[i]?.length ?? 0)));
    expect(all.map(({ events }) => events.slice(1))).toEqual(expected);
    expect(all.flatMap(({ failed }) => failed)).toEqual([]);
    for (const subscription of [after, fromEnd, missing]) await subscription.unsubscribe();
  });

  it('keeps a subscription through a deletion of its stream, and ends it at a tombstone', async () => {
    const client = await connect();
    const { events, failed } = collected(client.subscribeToStream('s'));
    await client.appendToStream('s', event(0));
    await eventually('an event', () => events.length === 2);
    await client.deleteStream('s');
    await client.appendToStream('s', event(1));
    await eventually('the next event', () => events.length === 3);
    await client.tombstoneStream('s');
    await eventually('the end of the subscription', () => failed.length > 0);
    expect([events, failed]).toMatchObject([['confirmed', 's 0', 's 1'], [{ type: 'stream-deleted' }]]);
  });

  it('subscribes to the whole store with filters, and gets checkpoints', async () => {
    const client = await connect();
    const checkpoints: bigint[] = [];
    const checkpointReached = (_: unknown, { commit }: { commit: bigint }): void => void checkpoints.push(commit);
    const every = { maxSearchWindow: 2, checkpointInterval: 2, checkpointReached };
    const subscriptions = [
      sdk.streamNameFilter({ prefixes: ['order-', 'invoice.'], ...every }),
      sdk.streamNameFilter({ regex: '^[^$].*-1$' }),
      sdk.eventTypeFilter({ prefixes: ['$meta'] }),
      sdk.eventTypeFilter({ regex: 'laced$' }),
    ].map((filter) => client.subscribeToAll({ filter, fromPosition: 'start' }));
    const all = subscriptions.map(collected);
    for (const stream of ['order-1', 'other-1', 'invoice.2', 'invoices', 'order-3']) {
      await client.appendToStream(stream, event(0));
    }
    await client.setStreamMetadata('other-1', { owner: 'Zoë' });
    const expected = [
      ['order-1 0', 'invoice.2 0', 'order-3 0'],
      ['order-1 0', 'other-1 0'],
      ['$$other-1 0'],
      ['order-1 0', 'other-1 0', 'invoice.2 0', 'invoices 0', 'order-3 0'],
    ];
    await eventually('events', () => all.every(({ events }, i) => events.length === 1 + (expected[i]?.length ?? 0)));
    expect(all.map(({ events }) => events.slice(1))).toEqual(expected);
    await eventually('a checkpoint', () => checkpoints.length > 0);
    expect(checkpoints[0]).toBeGreaterThanOrEqual(4n);
    for (const subscription of subscriptions) await subscription.unsubscribe();
  });

  it.each([
    ['streamNameFilter', { prefixes: ['order-'] }, ['order-1', 'order-end']],
    ['streamNameFilter', { regex: '^[^$]' }, ['order-1', 'other', 'order-end']],
    ['streamNameFilter', { regex: '^[$]|end' }, ['$$order-2', 'order-end']],
    ['eventTypeFilter', { prefixes: ['$streamDeleted', 'End'] }, ['order-1', 'other', 'order-end']],
    ['eventTypeFilter', { regex: 'metadata|End' }, ['$$order-2', 'order-end']],
  ] as const)('finds tombstones by their stream and type with the %s %j', async (kind, options, expected) => {
    const client = await connect();
    const filter = sdk[kind](options);
    const live = client.subscribeToAll({ filter, fromPosition: 'start' });
    await new Promise((resolve) => live.on('confirmation', resolve));
    await client.setStreamMetadata('order-2', { owner: 'Zoë' });
    for (const stream of ['order-1', 'other']) await client.tombstoneStream(stream);
    await client.appendToStream('order-end', sdk.jsonEvent({ type: 'End', data: {} }));
    for (const subscription of [live, client.subscribeToAll({ filter, fromPosition: 'start' })]) {
      const streams: unknown[] = [];
      for await (const resolved of subscription) {
        streams.push(resolved.event?.streamId);
        if (resolved.event?.type === 'End') break;
      }
      await subscription.unsubscribe();
      expect(streams).toEqual(expected);
    }
  });

  it('gets a checkpoint after each interval, even within one append', async () => {
    const client = await connect();
    await client.appendToStream(
      's',
      Array.from({ length: 9 }, (_, number) => event(number)),
    );
    const seen: string[] = [];
    const checkpointReached = (_: unknown, { commit }: { commit: bigint }): void => void seen.push(`at ${commit}`);
    const filter = sdk.streamNameFilter({
      prefixes: ['s'],
      maxSearchWindow: 2,
      checkpointInterval: 2,
      checkpointReached,
    });
    const subscription = client.subscribeToAll({ filter, fromPosition: 'start' });
    subscription.on('data', ({ commitPosition }: { commitPosition: bigint }) => void seen.push(String(commitPosition)));
    await eventually('the checkpoint at the end', () => seen.includes('at 9'));
    expect(seen.filter((one) => one.startsWith('at'))).toEqual(['at 4', 'at 8', 'at 9']);
    expect(seen.indexOf('at 4')).toBeGreaterThan(seen.indexOf('4'));
    await subscription.unsubscribe();
  });

  it('resolves links', async () => {
    const client = await connect();
    const target = event(0);
    await client.appendToStream('s', target);
    const link = (data: string): unknown => sdk.binaryEvent({ id: randomUUID(), type: '$>', data: Buffer.from(data) });
    await client.appendToStream('links', [link('0@s'), link('7@s'), link('0@missing')]);
    const resolved = [];
    for await (const found of client.readStream('links', { resolveLinkTos: true })) resolved.push(found);
    expect(resolved.map(({ event: one, link: by }) => [one?.id, by?.revision])).toEqual([
      [target.id, 0n],
      [undefined, 1n],
      [undefined, 2n],
    ]);
    const plain = await eventsOf(client.readStream('links'));
    expect(plain.map(({ type }) => type)).toEqual(['$>', '$>', '$>']);
  });

  it('shares everything with our own SDK', async () => {
    const service = await compatibleService();
    const [client, own] = [sdkClient(sdk, service.address), service.client()];
    const theirs = event(1);
    await client.appendToStream('s', theirs);
    const data = Buffer.from('{"number":2}');
    await own.append('s', [
      { type: 'Paid', data, contentType: 'application/json', metadata: Buffer.from('{"by":"us"}'), tags: ['a'] },
    ]);
    const [, paid] = await eventsOf(client.readStream('s'));
    expect(paid).toMatchObject({ type: 'Paid', data: { number: 2 }, metadata: { by: 'us' }, revision: 1n });
    const read = [];
    for await (const found of own.readStream('s')) read.push(found);
    expect(read[0]).toMatchObject({ id: theirs.id, type: 'Placed', contentType: 'application/json', position: 0 });
    await own.setStreamMetadata('s', { maxCount: 1 });
    expect((await client.getStreamMetadata('s')).metadata).toMatchObject({ maxCount: 1 });
    await client.setStreamMetadata('s', { maxAge: 60, truncateBefore: 1, acl: { readRoles: ['ann'] } });
    expect((await own.streamMetadata('s')).metadata).toMatchObject({
      maxAgeSeconds: 60,
      truncateBefore: 1,
      acl: { read: ['ann'] },
    });
    await client.deleteStream('s');
    expect((await own.streamMetadata('s')).deleted).toBe(true);
  });
});
