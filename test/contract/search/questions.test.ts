// Conditions on fields, counts and event types, in the SDK, the command and HTTP.
import { expect, it } from 'vitest';
import type { FieldCondition } from '../../../src/client/index.ts';
import { MiB } from '../../../src/lib/sizes.ts';
import { serviceOfTest } from '../../support/grpc/service-of-test.ts';
import { runInProcess } from '../../support/processes/in-process.ts';
import { webOfTest } from '../../support/web/web-of-test.ts';

const DATA = [
  '{"n":35,"o":{}}',
  '{"n":"3.5e1","o":null}',
  '{"n":[1,100],"o":[]}',
  '{"a, b":1,"n>":1,"x":"o"}',
  '{"n":35',
];

async function scene() {
  const service = await serviceOfTest();
  const warnings: string[] = [];
  const client = service.client({ onWarning: (warning) => warnings.push(warning) });
  const events = [...DATA, '{"n":35}'].map((data, at) => ({
    type: `t${at % 2}`,
    data,
    metadata: { at: new Date(at).toJSON() },
  }));
  await client.append('s', events);
  await client.eraseEvents('s', [5], { reason: 'asked' });
  const run = (...words: string[]) => runInProcess([...words, '--address', service.address]);
  return { client, run, warnings, api: (await webOfTest(service)).api };
}

const positionsIn = (json: string): number[] => Array.from(json.matchAll(/"position":(\d+)/g), ([, n]) => Number(n));

it('gives the same answers in the command and over HTTP', async () => {
  const { run, api } = await scene();
  for (const [conditions, expected] of [
    [['n=35'], [0]],
    [['n==35.0'], [0, 1]],
    [['n!=35'], [1, 2]],
    [['o!=null'], [0, 2]],
    [['not o!=null'], [1, 3, 4]],
    [['not n=35'], [1, 2, 3, 4]],
    [['n in 35,100'], [0, 2]],
    [
      ['n>=2', 'n<=99'],
      [0, 1, 2],
    ],
    [['n between 2 and 99'], [0, 1]],
    [['has o'], [0, 1, 2]],
    [['not has o'], [3, 4]],
    [['"a, b"=1'], [3]],
    [['n>100'], []],
  ] as const) {
    const flags = conditions.flatMap((text) => ['--where', text]);
    const query = conditions.map((text) => `where=${encodeURIComponent(text)}`).join('&');
    for (const source of ['--all', 's']) {
      expect(positionsIn((await run('read', source, '--json', ...flags)).stdout), query).toEqual(expected);
      expect((await run('read', source, '--count', ...flags)).stdout).toBe(`${expected.length}\n`);
    }
    expect(positionsIn(JSON.stringify(await api.ok(`GET /events?${query}`)))).toEqual(expected);
    expect(await api.ok(`GET /events/count?${query}`)).toMatchObject({ events: [], count: expected.length });
    const live = await (await api.live(`/events/live?${query}`))('caughtUp');
    expect(live.filter(({ event }) => event === 'message')).toHaveLength(expected.length);
  }
  expect((await run('read', '--all', '--count', '--from', '2')).stdout).toBe('4\n');
  expect(positionsIn((await run('types', '--json', '--where-metadata', 'has at')).stdout)).toEqual([4, 3]);
  expect(positionsIn(JSON.stringify(await api.ok('GET /event-types?whereMetadata=has+at')))).toEqual([4, 3]);
  expect(await api.ok('GET /event-types')).toMatchObject({ events: [{ position: 5, erased: true }, { position: 4 }] });
  expect(await api.failure('GET /events?where=n>many')).toMatch(/^400 .*where: has a value/);
  expect(await run('read', '--where', 'n>many')).toMatchObject({
    code: 2,
    stderr: expect.stringContaining('--where: has') as unknown,
  });
});

it('takes the values of JavaScript, and refuses what would widen a search', async () => {
  const { client } = await scene();
  const count = (where: FieldCondition) => client.countEvents({ filter: { kind: 'search', where } });
  expect(await count({ metadata: 'at', op: '<', value: new Date(2) })).toBe(2);
  expect(await count({ data: ['o', 'n'], op: 'in', value: [null, 100n] })).toBe(2);
  await client.append('large', [{ type: 'large', data: { text: 'x'.repeat(MiB), o: {} } }]);
  expect(await count({ data: 'o', op: 'has' })).toBe(4);
  expect(await count({ data: 'o', op: '!=', value: null })).toBe(3);
  for (const wrong of [
    { op: 'in', value: [] },
    { op: 'in' },
    { value: false },
    { op: 'like' },
    { negate: true },
    { metadata: 'n' },
    { op: '>', value: 2 ** 53 },
    { op: '=', value: new Date(NaN) },
  ]) {
    await expect(count({ data: 'n', op: 'has', ...wrong } as FieldCondition)).rejects.toMatchObject({
      code: 'INVALID_ARGUMENT',
    });
  }
});

it('says that it scans, and why it may have found nothing', async () => {
  const { client, run, api, warnings } = await scene();
  expect((await run('read', '--where', 'n>1')).stderr).toContain('the search scans');
  expect((await run('read', '--data', 'a, b=1')).stderr).toMatch(/no event matches; a comma separates/);
  const literal = await run('read', '--json', '--data', 'n>=1');
  expect(positionsIn(literal.stdout)).toEqual([3]);
  expect(literal.stderr).toMatch(/^graveyar: .*--where.*\n$/);
  expect((await run('read', 's', '--data', '$.n=35')).stderr).toContain('JSONPath');
  expect((await api.ok<{ advice: string }>('GET /events?dataKey=n[0]&dataValue=1')).advice).toContain('JSONPath');
  for (const key of ['$.n', 'n[*]'])
    await client.readAll({ filter: { kind: 'search', data: { key, value: 1 } } }).toArray();
  expect(warnings).toEqual([expect.stringContaining('JSONPath')]);
});

it.each(['data', 'metadata'])('searches --%s without a value for empty text, and says so', async (part) => {
  const { client, run } = await scene();
  for (const owner of ['', 'a=']) await client.append('owned', [{ type: 't', [part]: { owner } }]);
  const where = part === 'data' ? '--where' : '--where-metadata';
  const empty = await run('read', '--count', `--${part}`, 'owner=');
  expect([empty.code, empty.stdout, empty.stderr]).toEqual([0, '1\n', expect.stringContaining(`${where} 'key=""'`)]);
  for (const flags of [
    [where, 'owner=""'],
    [`--${part}`, 'owner=a='],
  ]) {
    const { stdout, stderr } = await run('read', '--count', ...flags);
    expect([stdout, stderr.includes('empty text')]).toEqual(['1\n', false]);
  }
});

it('lists each type once, and counts all events, beyond the types that a search remembers', async () => {
  const { client, api } = await scene();
  const events = Array.from({ length: 2001 }, (_, n) => ({ type: `t${n}`, data: ' '.repeat(600) }));
  await client.append('many', events);
  const newest = await Array.fromAsync(client.listEventTypes());
  expect(newest.map(({ streamId }) => streamId)).toEqual(events.map(() => 'many'));
  expect(await client.countEvents()).toBe(2007);
  expect(await api.ok('GET /events/count')).toMatchObject({ count: 2007, remaining: 0 });
});
