// `$ce-` and `$et-` streams, tombstones and the metadata of recreated streams, through an SDK.
import { randomUUID } from 'node:crypto';
import { expect, it, vi } from 'vitest';
import { StoreError } from '../../../src/domain/errors.ts';
import { silentLogger } from '../../../src/runtime/telemetry/logger.ts';
import { eventually } from '../../support/eventually.ts';
import { compatibleService } from '../../support/kurrent/compatible-service.ts';
import { streamSettings } from '../../support/kurrent/node-groups.ts';
import type { SdkDelivery, SdkGroups } from '../../support/kurrent/node-groups.ts';
import { eventsOf, expecting, loadSdk, sdkClient } from '../../support/kurrent/node-sdk.ts';
import type { SdkResolved } from '../../support/kurrent/node-sdk.ts';

const sdk = await loadSdk('@kurrent/kurrentdb-client');
const print = ({ event, link }: SdkResolved): string => `${String(link?.revision)} ${String(event?.streamId)}`;

it.each(['$ce-order', '$et-Placed'])('%s can be read, followed and consumed from any link', async (stream) => {
  const service = await compatibleService();
  const client = sdkClient(sdk, service.address) as SdkGroups;
  const own = service.client();
  const read = (options = {}): Promise<string[]> =>
    Array.fromAsync(client.readStream(stream, { resolveLinkTos: true, ...options }), print);
  await expect(read()).rejects.toMatchObject({ type: 'stream-not-found' });
  await own.append('order-1', [{ type: 'Placed' }]);
  await own.append('orders-1', [{ type: 'PlacedAgain' }]);
  await own.append('order-2-b', [{ type: 'Placed' }]);
  expect(await read()).toEqual(['1 order-1', '3 order-2-b']);
  expect(await read({ fromRevision: 3n })).toEqual(['3 order-2-b']);
  for (const fromRevision of [4n, 99n]) expect(await read({ fromRevision })).toEqual([]);
  expect(await read({ direction: 'backwards', fromRevision: 1n })).toEqual(['1 order-1']);
  expect(await read({ direction: 'backwards', fromRevision: 'end', maxCount: 1 })).toEqual(['3 order-2-b']);
  const [link] = await eventsOf(client.readStream(stream));
  expect([link?.streamId, link?.type, Buffer.from(link?.data as Uint8Array).toString()]).toEqual([
    stream,
    '$>',
    '0@order-1',
  ]);

  const [followed, consumed]: [string[], string[]] = [[], []];
  const subscription = client.subscribeToStream(stream, { fromRevision: 1n, resolveLinkTos: true });
  subscription.on('data', (event: SdkResolved) => void followed.push(print(event)));
  await client.createPersistentSubscriptionToStream(
    stream,
    'g',
    streamSettings(sdk, { startFrom: 3n, resolveLinkTos: true }),
  );
  const consumer = client.subscribeToPersistentSubscriptionToStream(stream, 'g', { bufferSize: 1 });
  consumer.on('data', (event: SdkDelivery) => {
    consumed.push(print(event));
    void consumer.ack(event);
  });
  const { lastPosition } = await own.append('order-3', [{ type: 'Placed' }]);
  await eventually('the new event', () => followed.length === 2 && consumed.length === 2);
  for (const seen of [followed, consumed]) expect(seen).toEqual(['3 order-2-b', `${lastPosition + 1} order-3`]);
  expect(await client.listPersistentSubscriptionsToStream(stream)).toMatchObject([
    { groupName: 'g', settings: { startFrom: 3n } },
  ]);
  await Promise.all([subscription.unsubscribe(), consumer.unsubscribe()]);
});

it('a link names its cause and its correlation id, and in a category its stream', async () => {
  const service = await compatibleService();
  const [client, own] = [sdkClient(sdk, service.address), service.client()];
  const stream = 'order-"\\ü';
  const given = [{ $correlationId: 'a"\n' }, { $correlationId: 7 }, { inner: { $correlationId: 'b' } }, {}];
  const events = given.map((metadata) => ({ id: randomUUID(), type: 'Placed', metadata }));
  await own.append(stream, events);
  const metadataIn = (view: string): Promise<unknown[]> =>
    Array.fromAsync(client.readStream(view, { resolveLinkTos: true }), ({ link }) => link?.metadata);
  const expected = events.map(({ id }, at) => ({ $causedBy: id, $correlationId: ['a"\n', '7'][at] }));
  expect(await metadataIn('$et-Placed')).toEqual(expected);
  expect(await metadataIn('$ce-order')).toEqual(expected.map((metadata) => ({ ...metadata, $o: stream })));
  await own.eraseEvents(stream, [0], { reason: 'request' });
  expect((await metadataIn('$ce-order'))[0]).toEqual({ $causedBy: events[0]?.id, $o: stream });
});

it('a tombstone is a binary event', async () => {
  const client = sdkClient(sdk, (await compatibleService()).address);
  await client.tombstoneStream('s');
  expect(await eventsOf(client.readAll())).toMatchObject([{ type: '$streamDeleted', isJson: false }]);
});

it('the metadata of a recreated stream can be written back without deleting it again', async () => {
  const client = sdkClient(sdk, (await compatibleService()).address);
  await client.appendToStream('s', sdk.jsonEvent({ type: 't', data: {} }));
  await client.deleteStream('s');
  await expect(client.deleteStream('s', expecting(7n))).rejects.toMatchObject({ actualState: 0n });
  await client.appendToStream('s', sdk.jsonEvent({ type: 't', data: {} }));
  const { metadata } = await client.getStreamMetadata('s');
  expect(metadata).toEqual({ truncateBefore: 1 });
  await client.setStreamMetadata('s', { ...metadata, owner: 'ann' });
  expect(await eventsOf(client.readStream('s'))).toHaveLength(1);
});

it('an append that recreates a stream succeeds with a warning if its metadata cannot be written', async () => {
  const warn = vi.fn();
  const { address, pipeline } = await compatibleService({ logger: { ...silentLogger, warn } });
  const client = sdkClient(sdk, address);
  const appendOne = () => client.appendToStream('s', sdk.jsonEvent({ type: 't', data: {} }));
  await appendOne();
  await client.deleteStream('s');
  const append = pipeline.append.bind(pipeline);
  vi.spyOn(pipeline, 'append').mockImplementation((request, ...rest) =>
    request.streams[0]?.streamId === '$$s'
      ? Promise.reject(new StoreError('NOT_SERVING', 'the member is stopping', { reason: 'stopping' }))
      : append(request, ...rest),
  );
  expect(await appendOne()).toMatchObject({ nextExpectedRevision: 1n });
  expect(warn).toHaveBeenCalledWith(
    'a deleted stream was recreated, but the update of $tb in its metadata has failed',
    expect.objectContaining({ streamId: 's', reason: 'the member is stopping' }),
  );
  expect((await client.getStreamMetadata('s')).metadata).toEqual({ truncateBefore: 1 });
  expect(await eventsOf(client.readStream('s'))).toMatchObject([{ revision: 1n }]);
});
