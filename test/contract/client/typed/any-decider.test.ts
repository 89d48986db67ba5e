// Whatever a state consists of, and whoever changes it, every result equals a plain fold.
import { inspect } from 'node:util';
import { runInNewContext, runInThisContext } from 'node:vm';
import * as fc from 'fast-check';
import { afterAll, expect, it } from 'vitest';
import type { CommandHandlerOptions, Decider } from '../../../../src/client/index.ts';
import { startTestStore } from '../../../../src/testing/index.ts';
import { moved, WatchedClient } from '../../../support/client/accounts.ts';
import type { Amounts, Moved } from '../../../support/client/accounts.ts';
import { runs } from '../../../support/runs.ts';

const store = await startTestStore();
const client = new WatchedClient(store.address, { onWarning: () => undefined });
afterAll(async () => {
  client.close();
  await store.stop();
});

/** Members of a state: the initial value, and what the amount `n` makes of the value `v`. */
const PLAIN = [
  ['0', 'v + n'],
  ['1', '-n'],
  ['[]', '(v.push({ n }), v)'],
  ['[]', '(v[n * 2] = n, v)'],
  ['[]', '(v.last = n, v)'],
  ['Object.freeze([])', 'Object.freeze([...v, n])'],
  ['{}', '(delete v["k" + n], v["k" + n] = n % 2 ? undefined : { u: undefined, n }, v)'],
  ['{}', '({ ...v, ["__proto__"]: { n } })'],
  ['{}', '(v[Symbol.for(n)] = n, v)'],
  ['Object.create(null)', '(v[n] = "constructor" in v, v)'],
  ['{ all: [], open: { n: 0 } }', '(n % 2 ? v.all.push(v.open = { n }) : v.open.n += n, v)'],
  ['{ n: 0 }', '(v.self = v, v.self.n += n, v)'],
  ['new Map()', '(v.delete(n) || v.set(n, [v instanceof Map]), v)'],
  ['new Set()', 'v.add({ n })'],
  ['new Date(0)', '(v.setTime(+v + n), v)'],
  ['new Uint8Array(4)', '(v[n] += 1, v)'],
  ['null', 'n === 3 ? null : (v ?? new Total()).add(n)'],
] as const;
/** Members that cannot be copied, and so cannot be part of a constant. */
const OPAQUE = [
  ['new Total()', 'v.add(n)'],
  ['new (class extends Array {})()', '(v.push(n), v)'],
  ['{ n: 0, get twice() { return this.n * 2; } }', '(v.n += n, v)'],
  ['((sum) => ({ add: (n) => sum += n }))(0)', '(v.sum = v.add(n), v)'],
] as const;

const shapes = fc.boolean().chain((isConstant) =>
  fc.record({
    members: fc.array(fc.constantFrom(...PLAIN, ...(isConstant ? [] : OPAQUE)), { minLength: 1, maxLength: 3 }),
    isConstant: fc.constant(isConstant),
    isSpread: fc.boolean(),
    decideMutates: fc.boolean(),
    isForeign: fc.boolean(),
  }),
);
type Shape = typeof shapes extends fc.Arbitrary<infer Value> ? Value : never;

function deciderOf(shape: Shape): Decider<unknown, Amounts, Moved> {
  const source = `(() => {
    'use strict';
    class Total { #sum = 0; add(n) { this.sum = this.#sum += n; return this; } }
    const make = () => ({ ${shape.members.map(([initial], at) => `m${at}: ${initial}`).join()} });
    const constant = make();
    const initialState = () => ${shape.isConstant ? 'constant' : 'make()'};
    const evolve = (before, { data: { amount: n } }) => {
      if (n === 4) return initialState();
      const state = ${shape.isSpread ? '{ ...before }' : 'before'};
      ${shape.members.map(([, next], at) => `state.m${at} = ((v) => ${next})(state.m${at});`).join('')}
      return state;
    };
    const decide = (amounts, state) => {
      const events = amounts.map((amount) => ({ type: 'moved', data: { amount } }));
      if (${shape.decideMutates}) [{ data: { amount: 1 } }, ...events].reduce(evolve, state);
      return events;
    };
    return { initialState, evolve, decide };
  })()`;
  return (shape.isForeign ? runInNewContext(source) : runInThisContext(source)) as Decider<unknown, Amounts, Moved>;
}

const shown = (state: unknown): string => inspect(state, { depth: null, getters: true });
const cache = { streamsMax: 5 };
const snapshots = { name: 'n', version: 1, every: 1 };
const OPTIONS: CommandHandlerOptions[] = [{}, { cache }, { snapshots }, { cache, snapshots }];
let streams = 0;

it('gives a random decider and its caller the plain fold, with and without cache and snapshots', async () => {
  const step = fc.record({ amounts: fc.array(fc.nat(4), { maxLength: 3 }), by: fc.nat(OPTIONS.length - 1) });
  const property = fc.property(shapes, fc.array(step, { minLength: 4, maxLength: 6 }), async (shape, steps) => {
    const streamId = `s${(streams += 1)}`;
    const plain = deciderOf({ ...shape, isConstant: false });
    const decider = deciderOf(shape);
    let expected = plain.initialState();
    let decidedOn = '';
    const decide: typeof decider.decide = (amounts, state) => {
      decidedOn = shown(state);
      return decider.decide(amounts, state);
    };
    const handlers = OPTIONS.map((options) => client.typed<Moved>().commandHandler({ ...decider, decide }, options));
    for (const { amounts, by } of steps) {
      const result = await handlers[by]?.handle(streamId, amounts);
      expect(decidedOn).toBe(shown(expected));
      expected = amounts.map(moved).reduce(plain.evolve, expected);
      expect(shown(result?.state)).toBe(shown(expected));
      decider.evolve(result?.state, moved(2));
    }
    const loaded = await Promise.all(handlers.map((handler) => handler.load(streamId)));
    for (const state of loaded) expect(shown(state)).toBe(shown(expected));
    expect(shown(decider.initialState())).toBe(shown(plain.initialState()));
  });
  await fc.assert(property, { numRuns: runs(100), endOnFailure: true });
});

it.each([{}, { cache }])('lets a decider recognize its constants, with %j', async (options) => {
  const open = { name: 'open' };
  const empty = { status: { name: 'new' }, count: 0 };
  const decider: Decider<typeof empty, null, Moved> = {
    initialState: () => empty,
    evolve: (state) => Object.assign(state, { status: open, count: state.count + 1 }),
    decide: (_, state) => moved(Number(state === empty) + 10 * Number(state.status === open)),
  };
  const handler = client.typed<Moved>().commandHandler(decider, options);
  const streamId = `s${(streams += 1)}`;
  for (const amount of [1, 10, 10]) expect((await handler.handle(streamId, null)).events).toEqual([moved(amount)]);
});

it.each([[Object.freeze([0]) as number[]], [Array<number>(256).fill(0)], [Array<number>(257).fill(0)]])(
  'lets a decider change a frozen or a large constant: %#',
  async (constant) => {
    const handler = client.typed<Moved>().commandHandler({
      initialState: () => constant,
      evolve: (state) => state.fill((state[0] ?? 0) + 1),
      decide: () => [moved(1), moved(1)],
    });
    expect((await handler.handle(`s${(streams += 1)}`, null)).state[0]).toBe(2);
    expect(constant[0]).toBe(0);
  },
);

it('refuses a constant instance that evolve changes, and folds a new one over many batches', async () => {
  class Counter {
    count = 0;
  }
  const shared = new Counter();
  const outer = { counter: shared };
  const handle = (initialState: () => Counter | typeof outer): Promise<unknown> => {
    const evolve = <State extends Counter | typeof outer>(state: State): State => {
      (state instanceof Counter ? state : state.counter).count += 1;
      return state;
    };
    const handler = client
      .typed<Moved>()
      .commandHandler({ initialState, evolve, decide: (_, state) => (evolve(state), moved(1)) });
    return handler.handle('long', null);
  };
  await expect(handle(() => shared)).rejects.toThrow('decider.initialState');
  await expect(handle(() => outer)).rejects.toThrow('decider.initialState');
  expect(shared.count).toBe(0);
  for (let n = 0; n < 4; n += 1) await client.append('long', [{ type: 'moved', data: 'x'.repeat(700_000) }]);
  expect(await handle(() => new Counter())).toMatchObject({ state: { count: 5 } });
});
