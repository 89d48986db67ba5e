// The flags of `graveyar import` for times, prefixes, tags, nested arrays and spaces.
import { expect, it } from 'vitest';
import { importInto } from '../../../support/client/import-into.ts';
import { serviceOfTest } from '../../../support/grpc/service-of-test.ts';

const TABLE = '--column stream=case --type t --data-from others';
const TIMED = `${TABLE} --column createdAt=at --keep-times`;
const AT = { createdAt: Date.parse('2021-03-09T10:15:00Z') * 1000 };
const LINE = '{"stream":"s","type":"t","createdAt":1615284900000000999}';

it.each([
  ['case,at\n7,2021/03/09 10:15:00.000\n', `${TIMED} --time-zone UTC`, AT],
  ['case;at\n7;9.3.2021 11:15\n', `${TIMED} --time-format day-first --time-zone Europe/Berlin`, AT],
  ['case,at\n7,1615284900\n', `${TIMED} --time-format unix-seconds --time-zone Asia/Tokyo`, AT],
  ['case,at\n7,2021-03-09T10:15Z\n', `${TIMED} --time-format day-first`, AT],
  [`{"a":{"b":[${LINE}]}}`, '--array a.b --keep-times --time-format unix-nanos', AT],
  ['{"rows":[{"case":7,"n":1.0}]}', `${TABLE} --array rows`, { streamId: '7', text: '{"n":1.0}' }],
  ['case,a,b\n7,x,\n', `${TABLE} --tag-column by=a --tag-column b`, { tags: ['by:x'], text: '{"a":"x"}' }],
  ['stream,type,tags,a\ns,t,"{v,a:x}",x\n', '--tag-column a', { tags: ['v', 'a:x'] }],
  ['stream,type,tags\ns,t,x\n', '--tag-column tags', { tags: ['tags:x'] }],
  ['{"case":7,"a":{"b":[9007199254740993,null]}}', `${TABLE} --tag-column n=a.b`, { tags: ['n:9007199254740993'] }],
  ['case , a, b, c\n _7, " x, y " , (à , \n', `${TABLE} --trim`, { streamId: '_7', text: '{"a":" x, y ","b":"(à"}' }],
  ['case\ta\tb\n7 \t\t x\n', `${TABLE} --trim`, { streamId: '7', text: '{"b":"x"}' }],
  ['case,a\n7, x\n', TABLE, { text: '{"a":" x"}' }],
])('imports %j with %s, and only once', async (input, flags, expected) => {
  const target = await serviceOfTest();
  expect(await importInto(target, input, ...flags.split(' '))).toMatchObject({ code: 0 });
  expect((await importInto(target, input, ...flags.split(' '))).stdout).toContain('1 of them');
  const found = await Array.fromAsync(target.client().readAll(), (event) => {
    const { streamId, tags, createdAt } = event;
    return { streamId, tags, createdAt, text: event.text() };
  });
  expect(found).toMatchObject([expected]);
});

it('keeps two logs apart by their prefixes, with their ids and metadata', async () => {
  const target = await serviceOfTest();
  const input = '{"stream":339,"type":"t","id":1}\n{"stream":"339","streamMetadata":{"maxCount":5}}\n';
  for (const prefix of ['a-', 'b-']) await importInto(target, input, '--add-stream-prefix', prefix);
  const events = await target.client().readAll().toArray();
  expect(events.map(({ streamId }) => streamId)).toEqual(['a-339', 'b-339']);
  expect(events[0]?.id).not.toBe(events[1]?.id);
  expect(JSON.stringify(await target.client().streamMetadata('b-339'))).toContain('"maxCount":5');
});

it.each([
  [/line 2: .*--time-format takes/, 'case,at\n7,1/2/2021\n', TIMED],
  [/has no zone/, 'case,at\n7,1/2/2021\n', `${TIMED} --time-format day-first`],
  [/fits --time-format day-first/, 'case,at\n7,1/13/2021\n', `${TIMED} --time-format day-first`],
  [/fits --time-format unix-seconds/, 'case,at\n7,1615284900000\n', `${TIMED} --time-format unix-seconds`],
  [/use --array features/, '{"type":"FeatureCollection","features":[{"case":7}]}', TABLE],
  [/no such array; it has the array "rows"/, '{"rows":[{"case":7}]}', `${TABLE} --array row`],
  [/it has the array "hits.hits"/, '{"hits":{"hits":[{"case":7}]}}', `${TABLE} --array hits`],
  [/must be a JSON object/, '[{"case":7}]', `${TABLE} --array rows`],
  [/line 1: no column "b"/, 'case,a\n7,x\n', `${TABLE} --tag-column b`],
  [/"a" must be text/, '{"case":7,"a":{}}', `${TABLE} --tag-column a`],
  [/write column or name=column/, 'case\n7\n', `${TABLE} --tag-column a=`],
  [/use --tag-column/, 'case,a\n7,x\n', `${TABLE} --column tags=a`],
  [/line 1: "stream"/, '{"case":""}', `${TABLE} --add-stream-prefix a-`],
  [/cannot import a link/, '{"stream":"s","type":"$>","dataText":"0@x"}', '--add-stream-prefix a-'],
  [/line 2: a value has spaces.*--trim/, 'stream, type\nx, t\n', '--ignore-other-columns'],
  [/not valid CSV.*--trim/, 'case,a\n7, "x"\n', TABLE],
  [/not valid CSV/, 'case,a\n7,"x" "y"\n', `${TABLE} --trim`],
])('says %s, and stores nothing', async (message, input, flags) => {
  const target = await serviceOfTest();
  expect((await importInto(target, input, ...flags.split(' '))).stderr).toMatch(message);
  expect(await target.client().readAll().toArray()).toEqual([]);
});

it.each([
  [/spaces around them, as in line 3; --trim/, 'case,a\n7," x"\n8, x\n', TABLE],
  [/line 3 looks like a row of totals/, 'case,a\n7,1\nTotal,1\n\n', TABLE],
  [/line 3 looks like a row of totals/, 'case,a,b,c,d\n7,1,1,1,1\n-,,,,1\n', TABLE],
  [/^$/, 'case,a,b,c\n7,total,1,1\n8,total,,\n', TABLE],
  [/no row has a value in "a.c"/, '{"case":7,"a":{"b":1}}', `${TABLE} --tag-column a.c`],
  [/^$/, '{"case":7,"a":{"b":1}}\n{"case":8}', `${TABLE} --tag-column a.b`],
  [/January 1970/, 'case,at\n7,1615284900\n', `${TIMED} --time-format unix-millis`],
])('notes %s for %j', async (note, input, flags) => {
  const { code, stderr } = await importInto(await serviceOfTest(), input, ...flags.split(' '), '--dry-run');
  expect([code, stderr]).toEqual([0, expect.stringMatching(note)]);
});
