/**
 * The events of a made-up shop, with names as long as real ones. The payment of order 4711 is
 * parked. The user `support` may read everything but the fraud checks.
 */
import { randomUUID } from 'node:crypto';
import type { GraveyarClient, NewEvent } from '../../../src/client/index.ts';
import { eventually } from '../eventually.ts';
import { PASSWORD } from './site.ts';

export const PARKED_REASON = 'the bank answered 422: the mandate is not signed';

/** A random id may contain the number of the order. */
const uuid = (): string => randomUUID().replaceAll('4711', '4712');

/** Appends three orders, and creates the consumer group and the user. */
export async function openShop(client: GraveyarClient): Promise<void> {
  const actions = ['read', 'group-consume', 'group-admin'] as const;
  const grants = ['order-*', 'payment-*', 'stock-*', 'shipment-*'].map((streams) => ({ actions, streams }));
  await client.access.setRole('support', grants);
  await client.access.setUser('support', { password: PASSWORD, roles: ['support'] });
  await client.groups.create('charge-cards', { filter: { kind: 'stream-prefix', prefix: 'payment-' } });
  for (const order of [4710, 4711, 4712]) await checkOut(client, order);
  const stopping = new AbortController();
  const charge = ({ tags }: { tags: readonly string[] }): void => {
    if (tags.includes('order:4711')) throw new Error(PARKED_REASON);
  };
  const worker = client.consume('charge-cards', charge, {
    onError: () => ({ action: 'park' }),
    signal: stopping.signal,
  });
  await eventually('the parked payment', async () => (await client.groups.get('charge-cards')).parked === 1);
  stopping.abort();
  await worker.finished;
}

/** The id of the first event is the correlation id. Each service spells the keys its own way. */
async function checkOut(client: GraveyarClient, orderId: number): Promise<void> {
  const append = async (stream: string, event: NewEvent): Promise<string> => {
    const id = uuid();
    await client.append(stream, [{ id, ...event }]);
    return id;
  };
  const tags = [`order:${orderId}`];
  const placed = await append(`order-${orderId}`, {
    type: 'order-placed',
    tags: [...tags, 'region:eu'],
    data: { orderId, customerId: uuid(), total: 329.5, currency: 'EUR', items: [{ sku: 'KETTLE-17', quantity: 2 }] },
  });
  const reserved = await append(`stock-${uuid()}`, {
    type: 'stock-reserved',
    data: { sku: 'KETTLE-17', quantity: 2, warehouse: 'Rotterdam', orderId },
    metadata: { correlation_id: placed, causation_id: placed },
  });
  const metadata = { $correlationId: placed, $causationId: placed };
  await append(`fraud-${uuid()}`, { type: 'fraud-checked', data: { orderId, score: 0.02 }, metadata });
  await append(`payment-${uuid()}`, {
    type: 'payment-requested',
    tags,
    data: { orderId, amount: 329.5, currency: 'EUR', method: 'sepa-debit', mandate: 'MD-20931' },
    metadata,
  });
  await append(`shipment-${uuid()}`, {
    type: 'shipment-planned',
    data: { reference: `order ${orderId}`, parcels: 1, weightGrams: 2840, service: 'next-day' },
    metadata: { CorrelationId: placed, CausationId: reserved },
  });
  // This event mentions the id, but is not part of the process.
  await append('order-reports', { type: 'report-updated', data: { lastEvent: placed } });
}
