// Clients of this protocol name no lineage, so a restored store must not reuse lost positions.
import { expect, it } from 'vitest';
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
