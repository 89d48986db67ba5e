// Clients of this protocol name no lineage, so a restored store must not reuse lost positions.
import { expect, it } from 'vitest';
import {
  LOST_REVISIONS_MAX,
  LOST_STREAMS_MAX,
  LostCheckpoints,
} from '../../../src/grpc/kurrent/read/lost-checkpoints.ts';
import { allSettings } from '../../support/kurrent/node-groups.ts';
import type { SdkGroups } from '../../support/kurrent/node-groups.ts';
import { eventsOf, loadSdk, sdkClient } from '../../support/kurrent/node-sdk.ts';
import type { SdkClient, SdkPosition, SdkResolved } from '../../support/kurrent/node-sdk.ts';
import { forkedService } from '../../support/store/forked-service.ts';

const sdk = await loadSdk('@kurrent/kurrentdb-client');
const LOST = 'restored or forked after position 1';

async function write(client: SdkClient, type: string): Promise<SdkPosition | undefined> {
  return (await client.appendToStream('order-1', sdk.jsonEvent({ type, data: {} }))).position;
}

async function first(events: AsyncIterable<SdkResolved>): Promise<string | undefined> {
  for await (const { event } of events) if (event?.type.startsWith('$') === false) return event.type;
  return undefined;
}

it('keeps shared positions, gives new ones after the fork, and refuses lost ones', async () => {
  const parent = await forkedService();
  const before = sdkClient(sdk, parent.address);
  const [shared, lost, later] = [await write(before, 'a'), await write(before, 'lost'), await write(before, 'lost')];
  const client = sdkClient(sdk, (await forkedService(parent, 1)).address) as SdkGroups;
  const [b, c] = [await write(client, 'b'), await write(client, 'c')];

  const all = (await eventsOf(client.readAll())).filter(({ type }) => type !== '$lineage');
  expect(all.map(({ position }) => position)).toEqual([shared, b, c]);
  expect(await first(client.subscribeToAll({ fromPosition: shared }))).toBe('b');
  expect(await first(client.subscribeToAll({ fromPosition: b }))).toBe('c');
  expect(await first(client.readAll({ fromPosition: c }))).toBe('c');
  expect(await first(client.readAll({ fromPosition: b, direction: 'backwards' }))).toBe('a');
  await expect(first(client.subscribeToAll({ fromPosition: lost }))).rejects.toThrow(LOST);
  await expect(first(client.readAll({ fromPosition: later }))).rejects.toThrow(LOST);

  const category = (fromRevision?: bigint): AsyncIterable<SdkResolved> =>
    client.subscribeToStream('$ce-order', { fromRevision, resolveLinkTos: true });
  expect(await first(category(b?.commit))).toBe('c');
  await expect(first(category(lost?.commit))).rejects.toThrow(LOST);

  const create = (name: string, startFrom?: SdkPosition): Promise<void> =>
    client.createPersistentSubscriptionToAll(name, allSettings(sdk, { startFrom }));
  await expect(create('lost', later)).rejects.toThrow(LOST);
  await create('kept', c);
  const consumer = client.subscribeToPersistentSubscriptionToAll('kept');
  const delivered = await new Promise<SdkResolved>((resolve) => consumer.on('data', resolve));
  expect(delivered.event).toMatchObject({ type: 'c', position: c });
  await consumer.unsubscribe();
  expect((await client.deleteStream('order-1')).position?.commit).toBeGreaterThan(c?.commit ?? Infinity);
});

it('goes on refusing a lost revision after its stream has regrown, until a subscriber starts over', async () => {
  const parent = await forkedService();
  const before = sdkClient(sdk, parent.address);
  for (const type of ['a', 'lost', 'lost']) await write(before, type);
  const client = sdkClient(sdk, (await forkedService(parent, 1)).address);
  const after = (fromRevision?: bigint): Promise<string | undefined> =>
    first(client.subscribeToStream('order-1', { fromRevision }));
  await expect(after(2n)).rejects.toThrow('beyond the end');
  for (const type of ['b', 'c', 'd']) await write(client, type);
  await expect(after(2n)).rejects.toThrow('revision 2 of stream "order-1" was lost');
  expect([await after(0n), await after(1n)]).toEqual(['b', 'c']);
  await expect(after(2n)).rejects.toThrow('subscribe from the start');
  expect([await after(), await after(2n)]).toEqual(['a', 'd']);
});

it('warns of a start after revision 0 of a stream that it lacks, which may be a lost checkpoint', async () => {
  const parent = await forkedService();
  await parent.client().append('other', [{ type: 'a' }]);
  await write(sdkClient(sdk, parent.address), 'lost');
  const restored = await forkedService(parent, 1);
  const client = sdkClient(sdk, restored.address);
  const delivered = first(client.subscribeToStream('order-1', { fromRevision: 0n }));
  await expect.poll(() => restored.warnings).toEqual([expect.stringContaining('will skip the first event')]);
  for (const type of ['b', 'c']) await write(client, type);
  expect(await delivered).toBe('c');
});

it('accepts a revision that came too early in a store that was never restored', async () => {
  const client = sdkClient(sdk, (await forkedService()).address);
  const after = (): Promise<string | undefined> => first(client.subscribeToStream('order-1', { fromRevision: 1n }));
  await expect(after()).rejects.toThrow('beyond the end');
  for (const type of ['a', 'b', 'c']) await write(client, type);
  expect(await after()).toBe('c');
});

it('forgets the oldest lost checkpoints beyond its limits', () => {
  const lost = new LostCheckpoints();
  const admits = (streamId: string, value: number) => () => lost.admit(streamId, { kind: 'after', value });
  for (let stream = 0; stream <= LOST_STREAMS_MAX; stream += 1) lost.add(`s-${stream}`, 0);
  for (let revision = 0; revision <= LOST_REVISIONS_MAX; revision += 1) lost.add('s-2', revision);
  for (const forgotten of [admits('s-0', 0), admits('s-2', 0)]) expect(forgotten).not.toThrow();
  for (const known of [admits('s-1', 0), admits('s-2', 1)]) expect(known).toThrow('was lost');
});
