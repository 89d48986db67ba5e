// What a typed append stores when its schema changes the data.
import { randomUUID } from 'node:crypto';
import { expect, it } from 'vitest';
import { z } from 'zod';
import { serviceOfTest } from '../../../support/grpc/service-of-test.ts';

const email = z.string().toLowerCase();
const lines = z.array(z.object({ sku: email }));
const byEmail = (value: string) => ({ items: [{ types: ['t'], data: { key: 'email', value } }] });
const dated = z.object({ email, day: z.string().transform((text) => new Date(text)) });

async function start(schema: z.ZodType) {
  const client = (await serviceOfTest()).client();
  const texts = () => Array.fromAsync(client.readAll(), (event) => event.text());
  return { view: client.typedBy({ t: schema }), texts };
}

it.each<[string, z.ZodType, unknown, unknown]>([
  [
    'a normalized value, in the given order',
    z.object({ email, n: z.int() }),
    { n: 1, email: 'A' },
    { n: 1, email: 'a' },
  ],
  [
    'the keys that are dropped',
    z.object({ to: z.object({ email }) }),
    { to: { email: 'A', x: 1 }, y: 2 },
    { to: { email: 'a', x: 1 }, y: 2 },
  ],
  [
    'those of the items of a list',
    lines,
    [
      { sku: 'A', n: 1 },
      { sku: 'B', n: 2 },
    ],
    [
      { sku: 'a', n: 1 },
      { sku: 'b', n: 2 },
    ],
  ],
  ['a default for missing data', z.int().default(3), undefined, 3],
  ['a sorted list', z.array(email).transform((all) => all.toSorted()), ['B', 'A'], ['a', 'b']],
  [
    'the input if sorting would swap dropped keys',
    lines.transform((all) => all.toSorted((a, b) => a.sku.localeCompare(b.sku))),
    [
      { sku: 'b', n: 1 },
      { sku: 'a', n: 2 },
    ],
    [
      { sku: 'b', n: 1 },
      { sku: 'a', n: 2 },
    ],
  ],
  ['the input if the output changes again', z.number().transform((euros) => euros * 100), 2, 2],
  ['the input if the output is refused', z.string().transform(Number), '2', '2'],
  ['the input if the output is no JSON', dated, { email: 'A', day: '2027-01-01' }, { email: 'A', day: '2027-01-01' }],
])('stores %s', async (_, schema, data, expected) => {
  const { view, texts } = await start(schema);
  await view.append('s', [{ type: 't', data }]);
  expect(await texts()).toEqual([JSON.stringify(expected)]);
  expect((await view.readStream('s').toArray())[0]?.data).toEqual(schema.parse(data));
});

it('keeps an address unique, and a generated default the same everywhere', async () => {
  const { view, texts } = await start(z.object({ email, id: z.string().default(randomUUID) }));
  const handler = view.commandHandler({
    initialState: (): unknown[] => [],
    evolve: (seen, { data }) => [...seen, data],
    decide: (given: string, seen) => (seen.length > 0 ? [] : { type: 't', data: { email: given } }),
  });
  const first = await handler.handle({ streamId: 'a', query: byEmail('ann') }, 'Ann');
  const second = await handler.handle({ streamId: 'b', query: byEmail('ann') }, 'ANN');
  const stored = (await texts()).map((text): unknown => JSON.parse(text));
  expect(stored).toHaveLength(1);
  expect([first.events.map(({ data }) => data), first.state, second.state]).toEqual([stored, stored, stored]);
});

it('refuses what a rule or a later read would see differently', async () => {
  const { view, texts } = await start(dated);
  const event = (given: string) => ({ type: 't', data: { email: given, day: '2027-01-01' } }) as const;
  const query = byEmail('ann');
  const handler = view.commandHandler({ initialState: () => 0, evolve: () => 0, decide: event });
  const changed = 'events[0].data.email: is changed by the schema of "t"';
  await expect(view.append('s', [event('Ann')], { condition: { query } })).rejects.toThrow(changed);
  await expect(view.transaction([{ streamId: 's', events: [event('Ann')] }], { condition: { query } })).rejects.toThrow(
    changed,
  );
  await expect(handler.handle({ streamId: 's', query }, 'Ann')).rejects.toThrow(changed);
  expect(await texts()).toEqual([]);
  await view.append('s', [event('ann')], { condition: { query } });

  const generating = await start(dated.extend({ id: z.string().default(randomUUID) }));
  await expect(generating.view.append('s', [event('ann')])).rejects.toThrow('would read differently each time');
});

it('refuses a condition that names only the value before its normalization', async () => {
  const { view, texts } = await start(z.object({ email }));
  const append = (...values: string[]) => {
    const query = { items: values.flatMap((value) => byEmail(value).items) };
    return view.append('s', [{ type: 't', data: { email: 'Ann' } }], { condition: { query } });
  };
  await expect(append('Ann')).rejects.toThrow('but the condition tests for the value from before that change');
  await append('Ann', 'ann');
  expect(await texts()).toEqual(['{"email":"ann"}']);
});

it('refuses a default from the clock every time', async () => {
  const { view } = await start(z.object({ at: z.date().default(() => new Date()) }));
  for (let n = 0; n < 20; n += 1) expect(() => view.encode({ type: 't', data: {} })).toThrow('would read differently');
});

it('applies a schema that changes its argument only once', async () => {
  const hundredfold = (given: { n: number }) => Object.assign(given, { n: given.n * 100 });
  const { view } = await start(z.preprocess(hundredfold, z.object({ n: z.int() })));
  const data = { n: 3 };
  await view.append('s', [{ type: 't', data }]);
  expect([data, (await view.readStream('s').toArray())[0]?.data]).toEqual([{ n: 3 }, { n: 300 }]);
});
