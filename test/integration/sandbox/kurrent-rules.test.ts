// Each rule in which KurrentDB differs, beside our own rule, and the warnings for the rest.
import { afterAll, beforeAll, describe, expect, it } from 'vitest';
import { Sandbox } from '../../../src/jobs/projections/sandbox/sandbox.ts';
import { scriptLimits } from '../../../src/jobs/projections/sandbox/script.ts';
import { foldAll } from './folding.ts';
import type { Given } from './folding.ts';

const sandbox = new Sandbox();
// An open script keeps the thread between the tests.
beforeAll(() => sandbox.load('fromAll()'));
afterAll(() => sandbox.close());

const any = (body: string, source = 'fromAll()') => `${source}.when({ $any(s, e) { ${body} } })`;
const fold = (text: string, events: readonly Given[] = [{}], batch?: number) =>
  foldAll(sandbox, text, events, batch, true);

/** Returns the results of the steps, with their partitions, or how the script has failed. */
async function results(text: string, events: readonly Given[], kurrentRules: boolean): Promise<string> {
  try {
    const { steps, fault } = await foldAll(sandbox, text, events, undefined, kurrentRules);
    return fault
      ? 'fault'
      : steps.map(({ partition, result }) => `${partition && `${partition}=`}${result ?? 'none'}`).join(' ');
  } catch (error) {
    expect(error).toMatchObject({ code: 'INVALID_ARGUMENT' });
    return 'refused';
  }
}

const LINK = { streamId: 'links', type: '$>', data: '0@order-1' };
const ONE = any('return 1');
const EACH = 'fromAll().foreachStream()';
const keyed = (key: string) => any('return 1', `fromAll().partitionBy(() => ${key})`);

it.each<[rule: string, script: string, kurrent: string, own: string, events?: Given[]]>([
  ['absent texts', any('return [e.metadataRaw, e.linkMetadataRaw]'), '[null,null]', '["",""]'],
  [
    'binary data',
    any('return [typeof e.body, e.bodyRaw]'),
    '["undefined","\uFFFD"]',
    '["object",null]',
    [{ data: Uint8Array.of(255), contentType: 'application/octet-stream' }],
  ],
  [
    'invalid JSON',
    any('return e.position'),
    '2',
    '0 1 2',
    [{ data: '' }, { data: '{' }, { data: '{', contentType: '' }],
  ],
  ['the category', any('return [e.category]', 'fromCategory("order")'), '["order"]', '[null]'],
  [
    'the time of a linked event',
    any('return e.created.slice(17)', 'fromStream("links")'),
    '"01.0000000Z"',
    '"00.000Z"',
    [{}, LINK],
  ],
  ['a stored event', any('return "tags" in { ...e }'), 'false', 'true'],
  [
    'the listed fields of an event',
    any('return ["body" in { ...e }, e.data && "body" in { ...e }, JSON.stringify(e).includes(`"metadata"`)]'),
    '[false,true,false]',
    '[true,true,true]',
  ],
  [
    'the name of the time zone',
    any('return [String(new Date(0)).slice(33), new Date(0).toTimeString().length, String(new Date(NaN))]'),
    '[" (Coordinated Universal Time)",46,"Invalid Date"]',
    '["",17,"Invalid Date"]',
  ],
  ['the clock at the top level', `const now = new Date(); ${any('return now.getFullYear()')}`, '2026', 'refused'],
  ['a handler for links', 'fromStream("links").when({ "$>": () => 2, A: () => 1 })', '1', 'refused', [{}, LINK]],
  ['a Map or Set', any('return [new Map([[1, 2]]), new Set([1])]'), '[{},{}]', 'fault'],
  ['streams with $', ONE, '', '1', [{ streamId: '$mine' }]],
  ['links without $any', 'options({ $includeLinks: true }); fromAll().when({ A: () => 1 })', '1', '1 1', [{}, LINK]],
  ['$init with null', 'fromAll().when({ $init: () => null, A: (s) => [s] })', '[null]', '[{}]'],
  [
    'a partition that became null',
    any('return e.position ? [s] : null', 'fromAll().partitionBy(() => "k")'),
    'k=none k=[{}]',
    'k=null k=[null]',
    [{}, {}],
  ],
  ['NaN', any('return [NaN, 1 / 0]'), '[null,null]', 'fault'],
  ['a transformation without a value', `${ONE}.transformBy(() => {})`, 'none', '1'],
  ['a filter that is only truthy', `${ONE}.filterBy(() => 1)`, 'none', '1'],
  ['the key false', keyed('false'), '', 'fault'],
  ['an empty key', keyed('""'), '1', ''],
  ['a key with a byte order mark', keyed('"\\uFEFFk"'), '\uFEFFk=1', 'k=1'],
  ['no handlers', 'fromAll().outputState()', '[7]', 'refused', [{ data: '[7]' }]],
  ['an empty script', '', '', 'refused'],
  ['other members of when()', 'fromAll().when({ A: 5, $any: () => 1 })', '1', 'refused'],
  ['whenAny', 'fromAll().whenAny(() => 1).$defines_state_transform()', '1', 'refused'],
  ['on_event', 'fromAll(); on_event("A", () => 1); on_any(() => 2)', '1 2', 'refused', [{}, { type: 'B' }]],
  ['two chains', 'fromStream("order-1").when({ B: () => 2 }); fromStream("b").when({ A: () => 1 })', '1', 'refused'],
  ['loose arguments', `options({ ProcessingLag: 0 }); ${ONE}.outputState("x")`, '1', 'refused'],
  [
    '$created',
    'fromAll().when({ $created(s, e) { s.at = e.position }, A() {} })',
    '{"at":0} {"at":0}',
    'refused',
    [{}, {}],
  ],
  [
    '$deleted',
    'fromAll().foreachStream().when({ A: () => [], $deleted: (s, e, key) => s.push(!e, key) })',
    'order-1=[] order-1=[true,"order-1"]',
    'order-1=[] order-1=2',
    [{}, { isDeletion: true }],
  ],
  ['a stand-in', `var fromAll = fromAll || require("x"); const options = 1; ${ONE}`, '1', 'refused'],
  [
    'RegExp.$1',
    any('const old = RegExp.$1; e.streamId.match(/-(.)/); return [old, RegExp.$1]'),
    '["","1"] ["","1"]',
    '[null,null] [null,null]',
    [{}, {}],
  ],
  [
    'an added method',
    `"use strict"; let n = 0; String.prototype.next ??= () => ++n; ${any('return "".next()')}`,
    '1 1',
    'refused',
    [{}, {}],
  ],
])('the rules differ in %s', async (_, text, kurrent, own, events = [{}]) => {
  expect([await results(text, events, true), await results(text, events, false)]).toEqual([kurrent, own]);
});

describe("under KurrentDB's rules, a script", () => {
  it('shares a state between its partitions, however batches fall', async () => {
    const text = `fromAll().foreachStream().when({ $initShared: () => ({ seats: 0 }),
      $created([own, all]) { own.seat = ++all.seats }, A([own, all]) { own.of = all.seats } })`;
    const events = ['a', 'b', 'c', 'a'].map((streamId) => ({ streamId }));
    for (const batch of [undefined, 1, 3]) {
      const states = { '': '{"seats":3}', a: '{"seat":1,"of":3}', b: '{"seat":2,"of":2}' };
      expect(await fold(text, events, batch)).toMatchObject({ states, warnings: [] });
    }
    await expect(fold(text.replace('$created', '$deleted'))).rejects.toThrow('cannot be used with shared state');
  });

  it.each([
    [any('s.n += 1'), '{"n":null}'],
    [any('s.a ??= s.b = []; s.a.push(1)'), '{"b":[1,1,1],"a":[1,1,1]}'],
    [any('s.a ??= [undefined, 2n, new Date(7)]; s.a[3] = typeof s.a[0] + s.a[1] ** 2n + +s.a[2]'), 'undefined47'],
    [any('s.m ??= new Map([[1, new Set()]]); s.n = s.m.get(1).add(e.position).size'), '{"m":{},"n":3}'],
    [`${any('s.n = (s.n ?? 0) + 1')}.transformBy((s) => (s.n *= 10))`, '1110'],
    [`${any('(s.all ??= new Set()).add(e.position)')}.transformBy((s) => [s.all.size])`, '[1]'],
    [any('s.first ??= e'), '"body":{},"data":{},"metadata":null,"linkMetadata":null}'],
  ])('without partitions keeps what JSON loses, however batches fall: %s', async (text, result) => {
    for (const batch of [undefined, 1]) {
      const { steps, warnings } = await fold(text, [{}, {}, {}], batch);
      expect(steps[2]?.result).toContain(result);
      expect(warnings).not.toContain('memory');
    }
  });

  it('is warned of a link to a removed event, if it has $any', async () => {
    const scripts = ['$any', 'A'].map((name) => `fromStream("links").when({ ${name}() {} })`);
    const outcomes = await Promise.all(scripts.map((text) => fold(text, [LINK])));
    expect(outcomes).toMatchObject([{ warnings: ['dead-link'] }, { warnings: [] }]);
  });

  it('has a limit for its shared state', async () => {
    const events = [0, 1].map((more) => ({ data: String(scriptLimits.stateBytes + more) }));
    const { fault } = await fold(`options({ biState: true }); ${any('s[1] = "x".repeat(e.data - 2)')}`, events);
    expect(fault).toMatchObject({ index: 1, message: expect.stringContaining('the shared state') as string });
  });

  it('emits despite a stand-in, links streams, and copies events', async () => {
    const text = `function emit() {} ${any('emit("a", "B", {}); linkStreamTo("b", e.streamId); copyTo("c", e, { y: 2 })')}`;
    const { steps } = await fold(text, [{ data: '[1.0]', metadata: Buffer.from('{"x":1,"$causedBy":"z"}') }]);
    expect(steps[0]?.emitted).toMatchObject([
      { streamId: 'a' },
      { streamId: 'b', type: '$@', data: 'order-1' },
      { streamId: 'c', type: 'A', data: '[1.0]', metadata: '{"x":1,"y":2}' },
    ]);
  });

  it.each([
    ['memory', `var n = 0; ${any('return ++n')}`],
    ['memory', `n = 0; ${any('emit("a", "A", [++n])', 'fromCategory("order")')}`],
    ['memory', `const next = ((n) => () => ++n)(0); ${keyed('next()')}`],
    ['memory', `let n = 0; ${any('while (n === 1); n++')}`],
    ['memory', any('s.n += 1', EACH)],
    ['memory', any('s.a ??= s.b = []; s.a.push(1)', EACH)],
    ['memory', any('s.a ??= new (class { b() {} })(); s.b = typeof s.a.b')],
    ['', any('s.n += 1; s.text = "x".repeat(99_900)')],
    ['memory', any('s.n += 1; s.text = "x".repeat(100_000)')],
    ['collection', any('s.seen = new Set()')],
    ['top-level-clock', 'fromStream("day-" + new Date().getDate())'],
    ['link-handler', 'fromAll().when({ "$>"() {} })'],
    ['link-streams', 'fromStream("$streams")'],
    ['event-field', any('e.data = [e.data]')],
    ['memory', `${any('', EACH)}.transformBy((s) => { s.shown = true; return s })`],
    ['', `var i, limit = 3; ${any('for (i = 0, j = 0; i < limit; i++) s.n = ++j')}`],
    ['', any('s.a = e.position || undefined; s.b = Math.random(); linkTo("a", e)')],
    ['', `let big; ${any('big = new Uint8Array(2e7)')}`],
    ['', `if (!String.prototype.trim) String.prototype.trim = () => 1; ${ONE}`],
    ['built-in', `String.prototype.trim = () => 1; ${ONE}`],
    ['own-output', any('emit("a", "B", {})')],
    ['event-field', any('e.eventType = "B"')],
    ['', any('e.note = e.data.note = 1')],
    ['clock', any('return Date.now()')],
    ['date', any('s.at = new Date(e.created)')],
    ['no-source', '// nothing yet'],
    ['copy-to', any('copyTo("a", e)', 'fromCategory("order")')],
    ['output-to', `${ONE}.outputTo("a")`],
    ['any-first', 'fromAll().when({ $any() {}, A() {} })'],
    ['links', `options({ $includeLinks: true }); ${ONE}`],
    ['link-metadata', any('s.link = e.linkMetadata', 'fromCategory("order")')],
    ['category', 'fromCategory("a-b")'],
    ['system-events', 'fromAll().when({ $metadata() {} })'],
    ['shared', `options({ biState: true }); ${any('')}`],
  ])('gets the warning "%s": %s', async (warning, text) => {
    const { warnings, fault, steps } = await fold(text, [{}, {}, {}]);
    expect([warnings.join(), fault]).toEqual([warning, null]);
    // Looking for the warning changes no step.
    if (warning === 'memory') expect((await fold(text, [{}, {}, {}], 1)).steps).toEqual(steps);
  });
});

describe.each([false, true])("with KurrentDB's rules %s, a script", (kurrentRules) => {
  const run = (body: string, data = '{}') => foldAll(sandbox, any(body), [{ data }], undefined, kurrentRules);
  const value = async (expression: string, data?: string) => {
    const { states, fault } = await run(`return ${expression}`, data);
    return fault?.message ?? (JSON.parse(states[''] ?? '') as unknown);
  };

  it('reads times as PostgreSQL and Python write them', async () => {
    const times = [
      '13:45:00-05:00',
      '13:45:00.000456-05',
      '15:15-0330',
      '19:45:00+01',
      '18:45:00',
      '13:48:58-04:56:02',
    ];
    const data = JSON.stringify(times.map((time) => `2026-01-31 ${time}`));
    const read = await value('[...new Set(e.data.flatMap((t) => [Date.parse(t), +new Date(t)]))]', data);
    expect(read).toEqual([Date.UTC(2026, 0, 31, 18, 45)]);
    expect(await value('[new (class extends Date { n = 1 })(0).n, new Date(0).constructor === Date]')).toEqual([
      1,
      true,
    ]);
  });

  it.each(['new Date(0).toLocaleDateString("sv", { timeZone: "Asia/Tokyo" })', '"a".localeCompare("B")'])(
    'is warned of %s',
    async (call) => {
      expect((await run(call)).warnings).toEqual(['locale']);
    },
  );

  it('can write large integers as JSON, and is told how to divide them', async () => {
    const data = '{"ticks":638000000000000001}';
    const replacers = '[null, ["ticks"], (k, v) => v, (k, v) => (k ? typeof v : v)]';
    expect(await value(`${replacers}.map((one) => JSON.stringify(e.data, one))`, data)).toEqual([
      data,
      data,
      data,
      '{"ticks":"bigint"}',
    ]);
    expect(await value('e.data.ticks / 10000', data)).toContain('write Number(value)');
  });

  it('needs memory only for the data that it uses', async () => {
    const pairs = (count: number) => `[${'[1,2],'.repeat(count)}9007199254740993]`;
    expect(await value('e.isJson', pairs(699_000))).toBe(true);
    const uses = '[e.data === e.body, String(e.data.pop()), (e.data = 1, e.data)]';
    expect(await value(uses, pairs(11_000))).toEqual([true, '9007199254740993', 1]);
  });
});
