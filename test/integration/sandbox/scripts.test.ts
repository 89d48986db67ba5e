// What scripts can do, what they are refused, and that batches and restarts change no result.
import { afterAll, beforeAll, describe, expect, it } from 'vitest';
import { Sandbox } from '../../../src/jobs/projections/sandbox/sandbox.ts';
import { scriptLimits } from '../../../src/jobs/projections/sandbox/script.ts';
import { foldAll } from './folding.ts';
import type { Given } from './folding.ts';

const sandbox = new Sandbox();
// An open script keeps the thread between the tests.
beforeAll(() => sandbox.load('fromAll()'));
afterAll(() => sandbox.close());

/** The body is on line 2. */
const any = (body: string, source = 'fromAll()') => `${source}.when({ $any(s, e) {\n${body}\n} })`;
const fold = (text: string, events: readonly Given[] = [{}]) => foldAll(sandbox, text, events);
const seen = async (text: string, events: readonly Given[]) =>
  (await fold(text, events)).steps.map(({ index }) => index);
const values = async (value: string, events: readonly Given[] = [{}]) =>
  (await fold(any(`return ${value}`), events)).steps.map(({ state }) => JSON.parse(state) as unknown);

describe('a script', () => {
  const mixed: Given[] = [
    {},
    { streamId: 'order-10', type: 'B', tags: ['x'] },
    { streamId: 'orders' },
    { streamId: '$$order-1' },
    { erased: true },
    { streamId: 'links', type: '$>', data: '1@order-10' },
    { streamId: 'links', type: '$>', data: '9@gone' },
    { streamId: '$projections-other-result' },
  ];
  it.each([
    ['fromAll()', [0, 1, 2]],
    ['options({ $includeLinks: true }); fromAll()', [0, 1, 2, 5]],
    ['fromStream("order-1")', [0]],
    ['fromStream("links")', [5]],
    ['fromCategory("order")', [0, 1]],
    ['fromStreams(["$et-B", "orders", "$$order-1"])', [1, 2, 3]],
    ['fromFilter({ kind: "stream-regex", pattern: "rs$" })', [2]],
    ['fromQuery({ items: [{ tags: ["x"] }] })', [1]],
  ])('selects by %s', async (source, indexes) => {
    expect(await seen(any('', source), mixed)).toEqual(indexes);
  });

  it('puts a linked event into the partition of the link', async () => {
    const { states } = await fold(any('return e.streamId', 'fromStream("links").foreachStream()'), mixed);
    expect(states).toEqual({ links: '"order-10"' });
  });

  it('partitions, transforms, filters, emits and links, in TypeScript', async () => {
    const text = `interface Sum { n: number }
      fromAll().partitionBy((e: any) => e.data.key).when<Sum>({
        $init: (): Sum => ({ n: 0 }),
        A(s: Sum, e) { s.n++; emit('out', 'Seen', s, { by: e.partition }); linkTo('links', e); log('n', s); },
      }).filterBy((s) => s.n > 1).transformBy((s) => { s.n *= 10; }).outputState();`;
    const { steps } = await fold(text, [{ data: '{"key":0}' }, {}, { type: 'B' }, { data: '{"key":0}' }]);
    const emitted = [
      { streamId: 'out', type: 'Seen', data: '{"n":2}', metadata: '{"by":"0"}' },
      { streamId: 'links', type: '$>', data: '3@order-1', metadata: '' },
    ];
    expect(steps).toMatchObject([
      { index: 0, partition: '0', state: '{"n":1}', result: null },
      { index: 3, state: '{"n":2}', result: '{"n":20}', emitted, logs: ['n {"n":2}'] },
    ]);
  });

  it('reads type arguments as such where they are valid JavaScript too', async () => {
    expect(await values('Array.of<number>(1)')).toEqual([[1]]);
  });

  it('hears of the deletion of streams that have a state', async () => {
    const text = 'fromAll().foreachStream().when({ A() {}, $deleted: (s, e) => e.streamId })';
    const { states } = await fold(text, [{}, { isDeletion: true }, { streamId: 'other', isDeletion: true }]);
    expect(states).toEqual({ 'order-1': '"order-1"' });
  });

  it('treats the names of built-in properties as ordinary types and keys', async () => {
    const events = ['constructor', '__proto__', '$init'].map((type) => ({ type }));
    expect(await seen('fromAll().when({ $init: () => 1, ["__proto__"]() {} })', events)).toEqual([1]);
    const { states } = await fold('fromAll().when({ $init: () => ({}), $any(s, e) { s[e.eventType] = 1 } })', events);
    expect(states['']).toBe('{"constructor":1,"__proto__":1,"$init":1}');
  });

  it('gets events that are no JSON', async () => {
    const events = [
      { data: '{\0' },
      { data: Uint8Array.of(255) },
      { data: '1', contentType: 'text/plain' },
      { data: '\uFEFF"é😀"' },
    ];
    expect(await values('[e.isJson, e.data, e.bodyRaw]', events)).toEqual([
      [false, null, '{\0'],
      [false, null, null],
      [false, null, '1'],
      [true, 'é😀', '"é😀"'],
    ]);
  });

  it('keeps the digits and the types of large numbers', async () => {
    const text = any('s.all ??= [...e.data, 1e18]; s.types = s.all.map((n) => typeof n).join()');
    const { states } = await fold(text, [{ data: '[9007199254740991,-9007199254740993]' }, {}]);
    expect(states['']).toBe('{"all":[9007199254740991,-9007199254740993,1e+18],"types":"number,bigint,number"}');
  });

  it('takes time and randomness from the event, and reaches nothing outside', async () => {
    const [first, second] = (await values('[new Date(), Math.random(), Math.random()]', [{}, {}])) as unknown[][];
    expect(second?.[0]).toBe('2026-01-01T00:00:01.000Z');
    expect(new Set([first, second].flat()).size).toBe(6);
    const names = ['process', 'require', 'fetch', 'performance', 'WeakRef', 'std', 'os'];
    expect(await values(`${JSON.stringify(names)}.filter((name) => name in globalThis)`)).toEqual([[]]);
  });

  it('gives the same steps however batches and restarts fall', async () => {
    const text = `let count = 0; const initial = { list: [] }; const pattern = /./g;
      const next = (() => { let n = 0; return () => n++; })();
      const chain = fromAll().partitionBy((e) => e.position % 3 + count++);
      chain.when({ $init: () => initial, A(s) {
        loose = typeof loose === 'undefined' ? 0 : loose + 1;
        const kept = [Math, emit, Array.prototype, this, chain.when].map((each) => (each.n = (each.n ?? 0) + 1));
        s.list.push([count++, next(), loose, kept, pattern.exec('abc')[0], typeof s.date, 'none' in s, Math.random()]);
        s.shared ??= s.list; s.date = new Date(); s.none = undefined;
      } })`;
    const events = Array.from({ length: 7 }, () => ({}));
    const whole = await fold(text, events);
    expect([whole.fault, whole.steps.length]).toEqual([null, 7]);
    for (const batch of [1, 4]) expect(await foldAll(sandbox, text, events, batch)).toEqual(whole);
  });

  it.each([
    ['// nothing', 'has no source'],
    ['fromAll(); fromStream("a")', 'fromStream() after fromAll() is not supported'],
    ['fromStreams([])', 'fromStreams(): Too small'],
    ['fromAll().when({ $initShared() {} })', '"$initShared" is not supported'],
    ['fromAll().when({ $deleted() {} })', 'needs foreachStream()'],
    ['fromAll().when({ A: undefined })', 'when(): A: expected a function'],
    ['fromAll().whenAny(() => {})', 'line 1: whenAny() is not supported'],
    ['options({ fast: 1 }); fromAll()', '"fast" is not supported'],
    ['fromFilter({ kind: "type-regex", pattern: "(" })', 'type_regex'],
    ['fromAll().when({ async A() {} })', '"async" is not supported'],
    [any('linkStreamTo("a", "b")'), 'line 2: "linkStreamTo" is not supported'],
    ['Date.prototype.week = () => 1; fromAll()', 'adding "week" to a built-in object'],
    ['const now = Date.now(); fromAll()', 'a script can use it only inside a handler'],
    ['emit("a", "A", {})', 'only be called in a handler'],
    ['let a: number;\r\nfromAll(;', 'line 2: SyntaxError'],
    ['\nenum A { B }', 'line 2: SyntaxError: TypeScript enum'],
    ['for (;;);', 'steps'],
  ])('is refused: %j', async (text, message) => {
    await expect(sandbox.load(text)).rejects.toThrow(message);
  });

  it('may begin with a line for the shell', async () => {
    expect((await fold(`#!/usr/bin/env -S graveyar query\n${any('return 1')}`)).states).toEqual({ '': '1' });
  });

  it('may use unsupported names in comments, strings and for its own functions', async () => {
    const text = `function copyTo(a) { return a } // fetch(it)\n${any('return copyTo({ async: "import x" })')}`;
    expect((await fold(text)).states).toEqual({ '': '{"async":"import x"}' });
  });
});

describe('a fault', () => {
  it.each([
    ['e.data.a.b', "TypeError: cannot read property 'b' of undefined", 2],
    ['throw null', 'null', null],
    ['s.sum += 1', 'the state has NaN at "sum"', null],
    ['s.ids = new Set()', 'the state has a Set at "ids"', null],
    ['emit("", "A", {})', 'the stream id', 2],
    ['for (;;) try { for (;;) e.position++; } catch {}', 'more than 10,000,000 steps', 2],
    ['(function f() { f() })()', 'call stack', 2],
    ['const all = []; for (;;) all.push(new ArrayBuffer(1e6))', 'more than 32 MiB of memory', 2],
    ['for (;;) try { emit("a", "A", 1) } catch {}', 'has 1,001 events', 2],
  ])('names the event and the line, and keeps the steps before it: %s', async (body, message, line) => {
    const { steps, fault } = await fold(any(`if (e.position === 1) { ${body} }`), [{}, {}, {}]);
    expect(fault).toEqual({ index: 1, line, message: expect.stringContaining(message) as string });
    expect(steps).toHaveLength(1);
  });

  it.each([
    ['stateBytes', any('return "x".repeat(e.data - 2)')],
    ['emittedBytes', any('emit("a", "A", "x".repeat(e.data - 4))')],
    ['emittedEvents', any('for (let i = 0; i < e.data; i++) linkTo("a", e)')],
    ['emittedStreams', any('for (let i = 0; i < e.data; i++) linkTo("a" + i, e)')],
  ] as const)('comes one beyond the limit %s', async (name, text) => {
    const { fault } = await fold(
      text,
      [0, 1].map((more) => ({ data: String(scriptLimits[name] + more) })),
    );
    expect(fault).toMatchObject({ index: 1, message: expect.stringContaining('allowed') as string });
  });

  it('comes for a large event only if the script uses its data', async () => {
    const events = [0, 1].map((more) => ({ data: 'x'.repeat(scriptLimits.dataBytes + more) }));
    expect(await seen(any(''), events)).toEqual([0, 1]);
    expect((await fold(any('s.n = e.bodyRaw.length'), events)).fault).toMatchObject({ index: 1, line: 2 });
  });

  it('ends a script that is slow in few steps, and no other script', async () => {
    const hasty = new Sandbox({ seconds: 3 });
    const slow = any('const bytes = new Uint8Array(2e7); while (e.position === 1) bytes.fill(1)');
    const [stuck, other] = await Promise.all(
      [slow, any('return e.position')].map((text) => foldAll(hasty, text, [{}, {}])),
    );
    await hasty.close();
    expect(stuck).toMatchObject({
      steps: [{ index: 0 }],
      fault: { index: 1, message: 'the script takes longer than 3 seconds' },
    });
    expect(other?.states).toEqual({ '': '1' });
  });
});

// Later versions of quickjs-wasi stop at 3,250 levels, where a released projection has gone on.
it('a script reads data that is nested 5,000 levels deep', async () => {
  const data = `{"n":7,"deep":${'['.repeat(5_000)}${']'.repeat(5_000)}}`;
  expect(await values('e.data.n', [{ data }])).toEqual([7]);
});
