// `graveyar import` of files that were not made for it.
import { expect, it } from 'vitest';
import { importInto } from '../../../support/client/import-into.ts';
import { serviceOfTest } from '../../../support/grpc/service-of-test.ts';

const REST = '"repo":{"id":9007199254740993,"owner":{"name":"ann"}},"data":1.0,"tags":"a b","position":null';
const ROW = `{"type":"t",${REST}}`;
const TABLE = 'Sum, net;case;2020;id;note\r\n1,50;s;007;4;\r\n';
const OTHERS = '{"Sum, net":"1,50","2020":"007","id":"4"}';
const OF_TABLE = '--column stream=case --type t --data-from others';

it.each([
  [ROW, '--column stream=repo.id --data-from row', '9007199254740993', ROW],
  [`[${ROW}]`, '--column stream=repo.owner.name --data-from others', 'ann', `{${REST}}`],
  ['{"a.b":"s","a":{"b":1}}', '--column stream=a.b --type t --data-from others', 's', '{"a":{"b":1}}'],
  ['type,data\nt,"{""id"": 5}"\n', '--column stream=data.id', '5', '{"id": 5}'],
  [' case ,Name \ns,Ann\n', OF_TABLE, 's', '{"Name":"Ann"}'],
  ['case,"Name "\ns,Ann\n', OF_TABLE, 's', '{"Name":"Ann"}'],
  ['stream, type, data \ns,t,1\n', '--ignore-other-columns', 's', '1'],
  ['Fines, March\n\nExported:;today;\ncase;a;b\ns;1;2\n', OF_TABLE, 's', '{"a":"1","b":"2"}'],
  [`sep=;\r\n${TABLE}`, OF_TABLE, 's', OTHERS],
  [`\ufeff"sep=;"\r\n${TABLE}`, OF_TABLE, 's', OTHERS],
  [`sep=;\n${TABLE}`.replaceAll(';', '^'), OF_TABLE, 's', OTHERS],
  ['sep=\t\ncase\tpath\ns\tC:\\new\n', OF_TABLE, 's', '{"path":"C:\\\\new"}'],
  ['Time [s],case\n1,s\n', OF_TABLE, 's', '{"Time [s]":"1"}'],
  ['"Größe {cm}";case\n1;s\n', OF_TABLE, 's', '{"Größe {cm}":"1"}'],
  ['case\ns\n', OF_TABLE, 's', '{}'],
  ['case,a,b\ns,1\n', `${OF_TABLE} --allow-short-rows`, 's', '{"a":"1"}'],
])('imports %j with %s, and only once', async (input, flags, stream, data) => {
  const target = await serviceOfTest();
  expect(await importInto(target, input, ...flags.split(' '))).toMatchObject({ code: 0 });
  expect((await importInto(target, input, ...flags.split(' '))).stdout).toContain('1 of them');
  const found = await Array.fromAsync(target.client().readAll(), (event) => [event.streamId, event.type, event.text()]);
  expect(found).toEqual([[stream, 't', data]]);
});

it.each([
  [/"stream" .* is an object.*stream=repo\.KEY/, ROW, '--column stream=repo --data-from row'],
  [/"type" .* is an object/, '{"stream":"s","type":{"a":1}}', '--ignore-other-columns'],
  [/note: .*piece of JSON/, 'stream,type\n"{""a"":1}",t\n', '--dry-run'],
  [/line 1: no value at "repo.name"/, ROW, '--column stream=repo.name --data-from row'],
  [/--data-from already fills/, ROW, '--column dataText=repo --data-from row'],
  [/line 1: two columns are named "a"/, 'case,a,a\ns,1,2\n', OF_TABLE],
  [/line 2: two columns are named ""/, 'case,,\ns,1,2\n', OF_TABLE],
  [/line 3: the row has 1 column.*--allow-short-rows/, 'sep=;\ncase;a\ns\n', OF_TABLE],
  [/line 2: the row has 3 columns, but the header has 2\n/, 'case,a\ns,1,2\n', `${OF_TABLE} --allow-short-rows`],
])('says %s, and stores nothing', async (message, input, flags) => {
  const target = await serviceOfTest();
  expect((await importInto(target, input, ...flags.split(' '))).stderr).toMatch(message);
  expect(await target.client().readAll().toArray()).toEqual([]);
});

it('names indexes among the events that keep old times out', async () => {
  const target = await serviceOfTest();
  await target.client().indexes.create('guest', { data: 'guest' });
  const line = '{"stream":"s","type":"t","createdAt":"2021-05-06T07:08:09Z"}';
  expect((await importInto(target, line, '--keep-times')).stderr).toMatch(/index definitions.*--await-import/);
});
