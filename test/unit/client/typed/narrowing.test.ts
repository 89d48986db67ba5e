// What the typed calls accept and return. The compiler checks this file; most functions never run.
import * as v from 'valibot';
import { expectTypeOf, it } from 'vitest';
import { z } from 'zod';
import type {
  EventsOf,
  GraveyarClient,
  JsonValue,
  StreamMetadata,
  TypedClient,
  TypedEvent,
} from '../../../../src/client/index.ts';

interface Item {
  sku: string;
  count: number;
  notes?: readonly string[];
}
interface ItemAdded {
  type: 'item-added';
  data: Item;
  metadata?: { user: string };
}
type CartEvent = ItemAdded | { type: 'checked-out' } | { readonly type: 'noted'; readonly data: JsonValue };

function skuOf(event: TypedEvent<CartEvent>): string | undefined {
  expectTypeOf(event.created).toEqualTypeOf<Date>();
  expectTypeOf(event.type).toEqualTypeOf<'item-added' | 'checked-out' | 'noted' | '$erased'>();
  if (event.type !== 'item-added') return undefined;
  expectTypeOf(event.data).toEqualTypeOf<Item>();
  expectTypeOf(event.metadata?.user).toEqualTypeOf<string | undefined>();
  return event.data.sku;
}

it('narrows in appends', () => {
  expectTypeOf(async (client: GraveyarClient, added: ItemAdded) => {
    const carts = client.typed<CartEvent>();
    await carts.append('c', [added, { type: 'checked-out', tags: ['a'], id: null, metadata: { by: 'ann' } }]);
    await carts.transaction([{ streamId: 'c', events: [added], expectedVersion: 3 }]);
    // @ts-expect-error -- no such type
    await carts.append('c', [{ type: 'item-addded', data: added.data }]);
    // @ts-expect-error -- a member is missing
    await carts.append('c', [{ type: 'item-added', data: { sku: 'tea' } }]);
    // @ts-expect-error -- the data is missing
    await carts.transaction([{ streamId: 'c', events: [{ type: 'item-added' }] }]);
    // @ts-expect-error -- this type has no data
    await carts.append('c', [{ type: 'checked-out', data: added.data }]);
    // @ts-expect-error -- not the declared metadata
    await carts.append('c', [{ ...added, metadata: { user: 1 } }]);
  }).toBeFunction();
});

it('narrows in reads, subscriptions and consumers', () => {
  expectTypeOf(async (carts: TypedClient<CartEvent>) => {
    for await (const event of carts.readStream('c')) skuOf(event);
    for await (const batch of carts.readAll().batches()) batch.map(skuOf);
    for await (const event of carts.subscribe({ stream: 'c' })) skuOf(event);
    for await (const message of carts.subscribe({}).messages()) {
      if (message.kind === 'events') message.events.map(skuOf);
    }
    carts.consume('g', (event) => (event.type === 'item-added' ? event.data.count + 1 : event.revision));
    // @ts-expect-error -- it may be of another type, or erased
    carts.consume('g', (event): unknown => event.data.count);
  }).toBeFunction();
});

it('refuses events that JSON would change, at any depth', () => {
  expectTypeOf((client: GraveyarClient) => {
    client.typed<{ type: 'a'; data: { id: string & { brand: 'id' }; pair: [number, string]; more: unknown } }>();
    // @ts-expect-error -- it has a Date
    client.typed<CartEvent | { type: 'a'; data: { list: { at: Date }[] } }>();
    // @ts-expect-error -- a bigint
    client.typed<{ type: 'a'; data: { cents: bigint | null } }>();
    // @ts-expect-error -- it has a Map
    client.typed<{ type: 'a'; metadata?: { byId: ReadonlyMap<string, number> } }>();
    // @ts-expect-error -- it has bytes
    client.typed<{ type: 'a'; data: Uint8Array }>();
    // @ts-expect-error -- it has no type
    client.typed<{ kind: 'a' }>();
  }).toBeFunction();
});

it('checks schemas against the events, and derives events from schemas', () => {
  const schemas = { paid: z.object({ cents: z.number() }), named: v.object({ name: v.optional(v.string(), '') }) };
  type Derived = EventsOf<typeof schemas>;
  expectTypeOf<Extract<Derived, { type: 'paid' }>['data']>().toEqualTypeOf<{ cents: number }>();
  expectTypeOf<Extract<Derived, { type: 'named' }>['data']>().toEqualTypeOf<{ name: string }>();
  expectTypeOf((client: GraveyarClient) => {
    client.typed<Derived>({ schemas });
    client.typed<CartEvent>({ schemas: { 'item-added': z.object({ sku: z.string(), count: z.number() }) } });
    // @ts-expect-error -- the schema of other data
    client.typed<CartEvent>({ schemas: { 'item-added': schemas.paid } });
    // @ts-expect-error -- no such type
    client.typed<CartEvent>({ schemas: { paid: schemas.paid } });
  }).toBeFunction();
});

it('narrows old events in the upcast, which must convert them', () => {
  interface Old {
    type: 'added';
    data: { sku: string };
  }
  expectTypeOf((client: GraveyarClient) => {
    client.typed<CartEvent, Old>({
      upcast: (event) => (event.type === 'added' ? { type: 'item-added', data: { ...event.data, count: 1 } } : event),
    });
    // @ts-expect-error -- the old event is returned
    client.typed<CartEvent, Old>({ upcast: (event) => event });
  }).toBeFunction();
});

it('accepts an interface as the custom metadata of a stream', () => {
  expectTypeOf<Item>().toExtend<StreamMetadata['custom']>();
  expectTypeOf<Record<string, unknown>>().toExtend<StreamMetadata['custom']>();
  expectTypeOf<Map<string, number>>().not.toExtend<StreamMetadata['custom']>();
});
