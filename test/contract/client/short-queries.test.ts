// An item without types or without tags compiles and works wherever the SDK takes a query.
import { expect, expectTypeOf, it, onTestFinished } from 'vitest';
import type * as Sdk from '../../../src/client/index.ts';
import { startTestStore } from '../../../src/testing/index.ts';

it('an item of a query may leave out its types or its tags', async () => {
  const store = await startTestStore();
  onTestFinished(() => store.stop());
  const { client } = store;
  await client.append('a', [{ type: 'held', tags: ['guest:7'] }, { type: 'sold' }, { type: 'other' }]);
  const query = { items: [{ tags: ['guest:7'] }, { types: ['sold'] }] };
  const filter = { kind: 'query', query } as const;
  expect(await client.readAll({ filter }).toArray()).toHaveLength(2);
  expect(await client.readAll({ filter: { kind: 'search', query } }).toArray()).toHaveLength(2);
  const refused = client.transaction([{ streamId: 'b', events: [{ type: 'held' }] }], { condition: { query } });
  await expect(refused).rejects.toMatchObject({ code: 'APPEND_CONDITION_FAILED' });
  await client.groups.create('g', { filter });
  await client.groups.ensure('g', { filter });
  expectTypeOf({ filter }).toExtend<Parameters<Sdk.GraveyarClient['subscribe']>[0]>();
  expectTypeOf(filter).toExtend<Parameters<Sdk.TypedClient<Sdk.DomainEvent>['readModel']>[0]['filter']>();
});

it('the released option types stay narrow, because programs read their fields', () => {
  type Field<T, Key> = T extends unknown ? NonNullable<T[Key & keyof T]> : never;
  type Options = Sdk.ReadAllOptions | Sdk.SubscriptionTarget | Sdk.NewGroup | Sdk.ReadModelOptions<never, object>;
  type Selections = Field<Options, 'filter'> | Sdk.ReadFilter | Field<Sdk.TransactionOptions, 'condition'>;
  type Tls = Field<Sdk.ClientOptions | Sdk.ConnectionDirectory, 'tls'>;
  expectTypeOf<Field<Selections, 'query'>>().toEqualTypeOf<Sdk.Query>();
  expectTypeOf<Field<Tls, 'ca' | 'cert' | 'key'>>().toEqualTypeOf<Uint8Array>();
  expectTypeOf<Required<Sdk.ClientTlsFiles>['caFile']>().toEqualTypeOf<string>();
});
