// Events whose types come from their schemas: appends take the input, and reads give the output.
import { expect, expectTypeOf, it } from 'vitest';
import { z } from 'zod';
import type { Decider, EventsOf, InputsOf } from '../../../../src/client/index.ts';
import { given, startTestStore } from '../../../../src/testing/index.ts';

const schemas = {
  paid: z.object({ cents: z.string().transform(BigInt), currency: z.string().default('EUR') }),
  closed: z.undefined(),
};
const paid = { type: 'paid', data: { cents: '5' } } as const;

it('infers appends, reads, deciders and the upcast', async () => {
  await using store = await startTestStore();
  const payments = store.client.typedBy(schemas);
  await payments.append('a', [paid, { type: 'closed' }]);
  // @ts-expect-error -- the output of the schema
  await expect(payments.append('a', [{ type: 'paid', data: { cents: 5n } }])).rejects.toThrow('data.cents');
  // @ts-expect-error -- no such type
  await payments.append('b', [{ type: 'old' }]);
  const totals = payments.commandHandler({
    initialState: () => 0n,
    evolve: (total, event) => (event.type === 'paid' ? total + event.data.cents : total),
    decide: (cents: string) => ({ type: 'paid', data: { cents } }),
  });
  expect(await totals.handle('a', '2')).toMatchObject({
    state: 7n,
    events: [{ data: { cents: 2n, currency: 'EUR' } }],
  });
  const upcasting = store.client.typedBy<typeof schemas, { type: 'old' }>(schemas, {
    upcast: (event) => (event.type === 'old' ? paid : event),
  });
  const [event] = await upcasting.readStream('b').toArray();
  expectTypeOf(event?.data).toEqualTypeOf<{ cents: bigint; currency: string } | undefined>();
  expect(event?.data).toEqual({ cents: 5n, currency: 'EUR' });
  // Without types, `typed` takes any event, as it did in 0.2.0.
  await store.client.typed({ schemas }).append('c', [{ type: 'other' }]);
});

it('reports a transform that throws, with its error as the cause', async () => {
  await using store = await startTestStore();
  const append = store.client.typedBy(schemas).append('a', [{ type: 'paid', data: { cents: 'five' } }]);
  await expect(append).rejects.toThrow('has thrown on events[0].data in a transform');
  await expect(append).rejects.toHaveProperty('cause.name', 'SyntaxError');
});

it('tests a decider with its schemas', () => {
  const doubling: Decider<bigint, null, EventsOf<typeof schemas>, InputsOf<typeof schemas>> = {
    initialState: () => 1n,
    evolve: (total, { data }) => total + (data?.cents ?? 0n),
    decide: (_, total) => ({ type: 'paid', data: { cents: String(total) } }),
  };
  given(doubling, [paid], { schemas })
    .when(null)
    .thenEvents([{ type: 'paid', data: { cents: '6' } }]);
});
