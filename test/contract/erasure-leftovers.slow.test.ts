// An erasure by selection says what it leaves, and claims success only for its own, complete work.
import { expect, it } from 'vitest';
import { limits } from '../../src/domain/limits.ts';
import { NO_MATCH, NOT_SCANNED } from '../../src/domain/removal/erasure-advice.ts';
import { startLocal } from '../support/cluster/local-servers.ts';
import { serviceOfTest } from '../support/grpc/service-of-test.ts';
import { runInProcess } from '../support/processes/in-process.ts';
import { webOfTest } from '../support/web/web-of-test.ts';

const WHY = { reason: 'asked' };
const DRY = { dryRun: true };
const raw = (text: string) => ({ type: 't', data: Buffer.from(text) });
const times = <T>(length: number, item: T): T[] => Array.from({ length }, () => item);
const byId = (value: string) => ({ data: { key: 'id', value }, within: 'a-' });

it.each([
  ['14911', ['14911.0', '"014911"', '1.4911e4'], ['{"to":14911.00}', 'call 14911.'], ['149110', '14911.5', '3.14911']],
  ['7.50', ['7.5'], ['{"to":"07.500"}'], ['7.55', '17.5']],
  ['9007199254740993', ['9007199254740993.0'], [], ['9007199254740992']],
  ['jörg@x.de', ['"JÖRG@x.de"'], [String.raw`{"n":"hi\nJ\u00f6rg@x.de"}`, '{"id":"jörg@x.de "}'], ['"hansjörg@x.de"']],
  ['Zoë@x', [String.raw`"Zoe\u0308@x"`], ['/u?e=Zo%C3%AB%40x', String.raw`{"n":"\"Zo\\u00eb@x\""}`], ['"Zoe@x"']],
])('counts the near matches of %s, and neither quotes nor erases them', async (value, spelled, elsewhere, others) => {
  const service = await serviceOfTest();
  const client = service.client();
  const near = [...[...spelled, ...others].map((json) => `{"id":${json}}`), ...elsewhere].map(raw);
  for (const stream of ['a-2', 'outside']) await client.append(stream, near);
  await client.append('a-1', [{ type: 't', data: { id: value } }, raw('{"street":"x"}')]);
  const counts = { events: 1, near: { otherSpelling: spelled.length, elsewhere: elsewhere.length } };
  for (const options of [DRY, WHY]) {
    const result = await client.eraseMatching(byId(value), options);
    expect(result).toMatchObject({ ...counts, streamIds: ['a-1'], share: { selected: 1, events: 2 } });
    expect(result.warnings).toContain('this erasure leaves 1 of 2 events in the same streams');
  }
  expect((await client.readAll().toArray()).filter(({ erased }) => erased)).toHaveLength(1);
  const { api } = await webOfTest(service);
  const answer = JSON.stringify(await api.ok('POST /erasures', { data: { keys: ['id'], value }, ...DRY }));
  expect(answer).toContain('in another case or spelling');
  expect(answer).not.toMatch(/14911|7\.5|900719|@x/);
});

it('takes the longest value, although its encoded forms are longer', async () => {
  const client = (await serviceOfTest()).client();
  const value = 'ë'.repeat(limits.searchTextBytes / 2);
  await client.append('a-1', [raw(encodeURIComponent(value))]);
  expect((await client.eraseMatching(byId(value), DRY)).near).toEqual({ otherSpelling: 0, elsewhere: 1 });
});

it('says that an index has spared the scan, and scans on request', async () => {
  const client = (await serviceOfTest()).client();
  await client.indexes.create('id', { data: 'id' });
  await client.append('a-1', [{ ...raw('{"id":"ann"}'), tags: ['user:ann'] }]);
  await client.append('a-2', [{ type: 't', tags: ['user:Ann'] }, raw('{"to":"ann"}')]);
  for (const selector of [byId('ann'), { tag: 'user:ann' }]) {
    const quick = await client.eraseMatching(selector, DRY);
    expect([quick.events, quick.near, quick.warnings.includes(NOT_SCANNED)]).toEqual([1, undefined, true]);
    const whole = await client.eraseMatching(selector, { ...DRY, scan: true });
    expect([whole.events, whole.near?.elsewhere, whole.warnings.includes(NOT_SCANNED)]).toEqual([1, 2, false]);
  }
});

it.each([
  [128, '126 of 127'],
  [129, 'up to 127 of 128'],
])('leaves erased events out of the count of a stream of %i', async (length, text) => {
  const client = (await serviceOfTest()).client();
  await client.append('a-1', [...times(length - 1, raw('{}')), raw('{"id":"ann"}')]);
  await client.eraseEvents('a-1', [0], WHY);
  expect((await client.eraseMatching(byId('ann'), DRY)).warnings[0]).toContain(`leaves ${text} events`);
});

it('counts each event once over several pages, and covers a last page whose answer was lost', async () => {
  const service = await serviceOfTest();
  const client = service.client({ deadlineMillis: 120_000 });
  const events = [raw('{"id":"ann"}'), raw('{"id":"Ann"}')];
  for (const _ of [1, 2]) await Promise.all(times(300, 0).map((__, n) => client.append(`a-${n}`, events)));
  const sums = { events: 600, near: { otherSpelling: 600, elsewhere: 0 }, share: { selected: 600, events: 1200 } };
  for (const options of [DRY, WHY]) expect(await client.eraseMatching(byId('ann'), options)).toMatchObject(sums);

  const { api } = await webOfTest(service);
  const page = (pageToken: string) =>
    api.ok<{ nextPageToken: string; position: number }>('POST /erasures', {
      data: { keys: ['id'], value: 'Ann' },
      ...WHY,
      pageToken,
    });
  const positionAfter = async (token: string): Promise<number> => {
    const { nextPageToken, position } = await page(token);
    return nextPageToken === '' ? position : positionAfter(nextPageToken);
  };
  const { nextPageToken } = await page('');
  expect(await positionAfter(nextPageToken)).toBe(await positionAfter(nextPageToken));
}, 120_000);

it('waits for earlier erasures if nothing matches, and does not call them its own', async () => {
  const server = await startLocal({});
  const [client, address] = [server.client(), server.address];
  await client.append('a-1', [raw('{"id":"1001"}'), raw('{"id":"1002.0"}')]);
  const erase = (id: string) =>
    runInProcess(['erase', '--data', id, '--reason', 'r', '--yes', '--wait', '--address', address]);
  expect((await erase('id=1001')).stdout).toContain('\nthe selected content is gone');
  const { stdout, stderr } = await erase('id=1002');
  expect(stdout).toMatch(/^erased: 0 events\nthis command has erased nothing; the content that earlier erasures/);
  expect(stderr).toContain('leaves 1 event with the value in another case or spelling');
  const result = await client.eraseMatching(byId('1002'), { ...WHY, wait: true });
  expect([result.warnings[0], result.erasure?.done]).toEqual([NO_MATCH, true]);
});
