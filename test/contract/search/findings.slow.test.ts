// Every interface says why a search may have missed events, and claims nothing that it cannot know.
import { expect, it, onTestFinished } from 'vitest';
import { addFindings, findingWarnings } from '../../../src/domain/query/search-findings.ts';
import type { SearchFindings } from '../../../src/domain/query/search-findings.ts';
import { KiB, MiB } from '../../../src/lib/sizes.ts';
import { FieldWatch } from '../../../src/pipeline/search/field-watch.ts';
import { testsOf } from '../../../src/pipeline/search/event-tests.ts';
import { serviceOfTest } from '../../support/grpc/service-of-test.ts';
import { runInProcess } from '../../support/processes/in-process.ts';
import { temporaryDirectory } from '../../support/temporary-directory.ts';
import { webOfTest } from '../../support/web/web-of-test.ts';

interface Page {
  readonly next?: number;
  readonly findings: SearchFindings;
  readonly warnings: string[];
}

const SKIPPED =
  'A comparison skipped 2 values of the data field "n", such as "1,250.00". The comparison needs a number like 1234.5.';

async function scene() {
  const service = await serviceOfTest();
  const warnings: string[] = [];
  const client = service.client({ onWarning: (warning) => warnings.push(warning) });
  const append = (documents: readonly object[]) =>
    client.append(
      's',
      documents.map((data) => ({ type: 't', data })),
    );
  await append([300, '1,250.00', null, '', 5, '1,250.00'].map((n) => ({ n, id: 'x', items: [{ id: 1 }] })));
  const run = (...words: string[]) => runInProcess([...words, '--address', service.address]);
  const { api } = await webOfTest(service);
  return { client, append, run, warnings, page: (query: string) => api.ok<Page>(`GET /events${query}`) };
}

it('reports skipped values and missing fields in each command, on standard error', async () => {
  const { run } = await scene();
  const { path, remove } = await temporaryDirectory();
  onTestFinished(remove);
  for (const [key, warning] of Object.entries({ n: SKIPPED, m: 'No searched event has the data field "m".' })) {
    const parquet = ['export', `${path}/${key}`, '--format', 'parquet'];
    for (const command of [['read'], ['read', 's'], ['read', '--count'], ['types'], ['export', '-'], parquet]) {
      const { code, stdout, stderr } = await run(...command, '--where', `${key}>=100`);
      expect([code, stderr.match(/(?<=^graveyar: ).*/gm)], command.join(' ')).toEqual([0, [warning]]);
      expect(stdout).not.toMatch(/field|1,250/);
    }
  }
});

it.each(['json', 'parquet'])('calls no field missing that the earlier part of a %s export has', async (format) => {
  const { run, append } = await scene();
  const { path, remove } = await temporaryDirectory();
  onTestFinished(remove);
  const command = ['export', `${path}/out`, '--resume', '--format', format, '--where', 'm>0'];
  const warnings = async () => (await run(...command)).stderr.match(/^graveyar: .*/gm);
  await append([{ m: 1 }]);
  expect(await warnings()).toBeNull();
  await append([{}]);
  expect(await warnings()).toBeNull();
  await append([{ m: 'many' }]);
  expect(await warnings()).toEqual([expect.stringContaining('skipped 1 value')]);
});

it('gives hints only for likely mistakes, and searches them as they are written', async () => {
  const { run, page, append } = await scene();
  for (const [condition, count, hint] of [
    ['id=x or y', 0, 'write: a in x,y'],
    ['items.0.id=1', 0, 'Write items.id'],
    ['data.id=x', 0, 'Write id instead of data.id'],
    ['not data.id=x', 6, 'Write id instead of data.id'],
    ['id!=x,y', 6, 'write: not a in x,y'],
    ['not id=x or y', 6, 'write: not a in x,y'],
  ] as const) {
    const { stdout, stderr } = await run('read', '--count', '--where', condition);
    expect([stdout, stderr.split(hint).length - 1], condition).toEqual([`${count}\n`, 1]);
    expect(JSON.stringify(await page(`?where=${encodeURIComponent(condition)}`))).toContain(hint);
  }
  await append([{ id: 'x or y', data: { id: 1 }, items: { 0: { id: 1 } } }]);
  for (const condition of ['id=x or y', 'items.0.id=2', 'data.id=2', 'not has n', 'items=1']) {
    expect((await run('read', '--where', condition)).stderr, condition).not.toMatch(
      /graveyar: (?!Events have other values)/,
    );
  }
  await append([{ none: null }]);
  expect((await run('read', '--where', 'none>1')).stderr).toContain('such as "null"');
  expect((await run('read', '--where', 'id=x or y', '--where', 'zz=1')).stderr).not.toContain('other values');
});

it('explains an erasure that selects nothing', async () => {
  const { run } = await scene();
  const said = async (selector: string) => (await run('erase', '--dry-run', '--data', selector)).stderr;
  expect((await said('data.id=x')).match(/No searched event has|Write id instead/g)).toHaveLength(2);
  expect(await said('id=x or y')).toContain('searched as one text');
  for (const selector of ['id=x', 'id=y']) expect(await said(selector)).not.toContain('No searched event');
});

it('does not call a field missing that an index, another condition or another page has kept from it', async () => {
  const { client, append, page } = await scene();
  // Every lookup examines a large event, and this one lacks the field.
  await append([{ large: ' '.repeat(MiB) }]);
  await client.indexes.create('id', { data: 'id' });
  for (const query of ['where=id=y', 'where=has+large&where=large=1&where=n=5', 'where=n=7&fromPosition=6']) {
    expect((await page(`?${query}`)).warnings.join(), query).not.toContain('No searched event');
  }
  expect((await page('?text=large&where=n=5')).warnings.join()).not.toContain('No searched event has');
  expect((await page('?where=id=x&where=m=5')).warnings.join()).toContain('that meets the other conditions has');

  const { findings: without } = await page('?where=n=7&fromPosition=6');
  const total = (other?: SearchFindings) => findingWarnings(addFindings(addFindings(undefined, other), without), true);
  expect(total((await page('?where=n=7&fromPosition=7')).findings)).toHaveLength(1);
  expect(total((await page('?where=n=7')).findings).join()).not.toContain('No searched event');
  expect(total(), 'a page without findings').toEqual([]);
});

it('notes nothing about events beyond its times, whatever the order of the conditions', () => {
  const conditions = [
    { kind: 'data', keys: ['n'], value: '1' },
    { kind: 'since', micros: 1 },
  ] as const;
  const watch = new FieldWatch({ kind: 'search', conditions });
  const tests = testsOf({ kind: 'search', conditions }, null, watch);
  expect(tests.every(({ matches }) => matches(Buffer.of(), 0, 0) === true)).toBe(false);
  expect(watch.take()?.missing).toMatchObject([{ tested: false }]);
});

it('counts each value once over pages that end at their limit or at their size', async () => {
  const { append, page } = await scene();
  const pair = [{ n: 'x' }, { n: 100, pad: ' '.repeat(100 * KiB) }];
  for (let n = 0; n < 10; n += 1) await append(Array.from({ length: 10 }, () => pair).flat());
  for (const query of ['limit=33&payloadBytesMax=1', 'limit=1000']) {
    const pages: SearchFindings[] = [];
    for (let from: number | undefined = 0; from !== undefined;) {
      const answer: Page = await page(`?where=n>=100&${query}&fromPosition=${from}`);
      pages.push(answer.findings);
      from = answer.next;
    }
    expect(pages.length).toBeGreaterThan(1);
    expect(pages.reduce(addFindings).unreadable).toMatchObject([
      { count: 102, example: '1,250.00', examplePosition: 1 },
    ]);
  }
});

it('cuts an example after 80 characters', async () => {
  const { append, page } = await scene();
  const fits = 'x'.repeat(80);
  await append([{ a: fits, b: `${fits}x` }]);
  const { findings } = await page('/count?where=a>1&where=b>2026-01-01');
  expect(findings.unreadable).toMatchObject([{ example: fits }, { example: `${fits}…`, expected: 'time' }]);
});

it('warns an application once and without content, even in a lookup that it leaves early', async () => {
  const { client, append, warnings } = await scene();
  await client.indexes.create('id', { data: 'id' });
  const filter = { kind: 'search', data: { key: 'id', value: 'x' }, where: { data: 'n', op: '>', value: 9 } } as const;
  for await (const { revision } of client.readAll({ filter })) if (revision === 0) break;
  await append([{ id: 'x', n: 'many' }]);
  expect(await client.countEvents({ filter })).toBe(1);
  expect(warnings).toEqual([SKIPPED.replace(', such as "1,250.00"', '')]);
});

it('names the events that an everyday condition has nearly matched, even beside matches', async () => {
  const { client, append, run, page, warnings } = await scene();
  await append([
    { customer: '1002.0', at: '2026-03-31 10:00:00', food: 'Thai' },
    { customer: 1002, at: '2026-03-15 10:00:00', food: 'thai' },
    { customer: 1003, at: '2026-04-01 00:00:00', food: 'pizza' },
  ]);
  for (const [condition, count, warning] of [
    ['customer=1002', 1, /left out 1 value.*"1002.0".*==/],
    ['food in thai,sushi', 1, /left out 1 value.*"Thai".*Case matters/],
    ['at between 2026-03-01 and 2026-03-31', 1, /left out 1 value.*start of that day/],
    ['not Food=thai', 9, /"Food", so "not" excludes nothing/],
    ['food=*izz*', 0, /no wildcards.*such as "(Thai|pizza)"/s],
  ] as const) {
    const { stdout, stderr } = await run('read', '--count', '--where', condition);
    expect([stdout, stderr], condition).toEqual([`${count}\n`, expect.stringMatching(warning)]);
    expect((await page(`?where=${encodeURIComponent(condition)}`)).warnings.join()).toMatch(warning);
  }
  for (const query of ['customer==1002', 'at<2026-03-31', 'not food=sushi', 'customer=1002&where=at<2026-03-20']) {
    expect((await page(`?where=${encodeURI(query)}`)).warnings, query).toEqual([]);
  }
  await client.readAll({ filter: { kind: 'search', data: { key: 'food', value: 'THAI' } } }).toArray();
  await client.countEvents({ filter: { kind: 'search', where: { data: 'food', op: '=', value: 'sushi' } } });
  expect(warnings).toEqual([expect.stringMatching(/^The search left out 2 values of the data field "food"\. /)]);
  await client.indexes.create('customer', { data: 'customer' });
  expect((await page('?where=customer=1004')).warnings).toEqual([expect.stringContaining('7 does not find 7.0')]);
});
