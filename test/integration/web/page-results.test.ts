// The page's columns, the conditions that a click makes, and the files that it saves.
import { writeFile } from 'node:fs/promises';
import * as fc from 'fast-check';
import { expect, it, onTestFinished } from 'vitest';
import { FieldValues } from '../../../src/domain/query/field-value.ts';
import { parseCondition } from '../../../src/domain/query/parse-condition.ts';
import type { StoredEvent } from '../../../src/web/page/core/shapes.ts';
import { columnName, conditionFor, fieldsOf, fieldText } from '../../../src/web/page/search/fields.ts';
import { FILE_BYTES_MAX, ResultFiles } from '../../../src/web/page/search/result-file.ts';
import { serviceOfTest } from '../../support/grpc/service-of-test.ts';
import { runInProcess } from '../../support/processes/in-process.ts';
import { temporaryDirectory } from '../../support/temporary-directory.ts';

const HEAD = { id: 'i', type: 't', contentType: '', tags: [], streamId: 's', revision: 0, position: 1, createdAt: 'c' };
const eventWith = (dataText: string): StoredEvent => ({ ...HEAD, erased: false, dataText });
function saved(format: 'csv' | 'jsonl', events: StoredEvent[]) {
  const contents: Record<string, string> = {};
  const files = new ResultFiles(format, [], (name, chunks) => (contents[name] = Buffer.concat(chunks).toString()));
  files.add(events);
  files.end();
  return { contents, hasLongCell: files.hasLongCell };
}
const anything = (): boolean => true;

it('makes a condition that means exactly the clicked key and value', async () => {
  const unit = fc.constantFrom('a', 'not', 'has', 'in', 'or', '$.', '[0]', ...Array.from(' ,="\'\\<!(.-ü\n\u202e'));
  await fc.assert(
    fc.property(fc.string({ unit, minLength: 1 }), fc.string({ unit }), fc.boolean(), (key, value, negated) => {
      const condition = `${negated ? 'not ' : ''}${conditionFor(key, JSON.stringify(value))}`;
      expect(parseCondition(condition, 'where')).toEqual({ keys: [key], op: '=', values: [value], negated });
    }),
  );
  expect(conditionFor('id', '1'.repeat(1024))).toBe(`id=${'1'.repeat(1024)}`);
  expect(conditionFor('id', '1'.repeat(1025))).toBeNull();
});

it.each([
  ['{"a":{"b":9007199254740993}}', '9007199254740993'],
  ['\ufeff{"a.b":"M\\u00fcller"}', 'Müller'],
  ['{"a":[{"b":1.0},7,{"b":"x"}]}', '[1.0,"x"]'],
  ['{"a":{"b":{\n  "c": null\n}}}', '{"c": null}'],
  ['{"a":{"b":1,"b":null}}', 'null'],
  ['{"a":[[{"b":1}]]}', null],
  ['[{"a":{"b":1}}]', null],
  ['{"a":{"b":1}', null],
])('finds a.b in %j as a search does', (data, value) => {
  expect(fieldText(eventWith(data), { part: 'data', key: 'a.b' })).toBe(value);
  expect(new FieldValues(['a.b']).passed(Buffer.from(data), () => 1, anything)).toBe(Number(value !== null));
});

it('has one column for each field of the URL', () => {
  const url = 'data=a,b>1&data=a<9&data=wrong&metadata=has a&column=b&column=metadata:a&column=data:metadata:a';
  expect(fieldsOf(new URLSearchParams(url)).map(columnName)).toEqual(['a', 'b', 'metadata:a', 'data:metadata:a']);
});

it.each([
  ['=1+1', "'=1+1"],
  ['+1', "'+1"],
  ['-1+1', "'-1+1"],
  ['@A1', "'@A1"],
  ['＝A1', "'＝A1"],
  [' =A1', `"' =A1"`],
  ['\t=A1', `"\t'=A1"`],
  ['a;=A1\n"=A2', `"a;'=A1\n'""=A2"`],
  ['["a;=1;b"]', String.raw`"[""a\u003b=1;b""]"`],
  ['list:\n- one\n+ two', '"list:\n- one\n+ two"'],
  ['list:\n- A(1)\n- a|b', `"list:\n'- A(1)\n'- a|b"`],
  ['a,=b', '"a,=b"'],
  ['-9007199254740993.10', '-9007199254740993.10'],
  ['[\n\t-1\n]', '[-1]'],
])('writes %j as a cell that is no formula', (data, cell) => {
  const { contents } = saved('csv', [{ ...eventWith(data), streamId: '=s', type: '@t', tags: ['+a'] }]);
  expect(contents['events.csv']?.replace(/^.*\r\n/, '')).toBe(`1,c,'=s,0,i,'@t,'+a,false,${cell},\r\n`);
});

it('makes a file of exactly the stated size, and then begins another', () => {
  const filesWith = (length: number) =>
    saved('jsonl', [eventWith('ü'), { ...HEAD, erased: false, dataBase64: 'A'.repeat(length) }]).contents;
  const bytesWith = (length: number): number => Buffer.byteLength(filesWith(length)['events.jsonl'] ?? '');
  const room = FILE_BYTES_MAX - bytesWith(0);
  expect(bytesWith(room)).toBe(FILE_BYTES_MAX);
  expect(Object.keys(filesWith(room + 1))).toEqual(['events-1.jsonl', 'events-2-last.jsonl']);
});

it('notices a cell that is too long for a spreadsheet', () => {
  expect([32_767, 32_768].map((length) => saved('csv', [eventWith('x'.repeat(length))]).hasLongCell)).toEqual([
    false,
    true,
  ]);
});

it.each([
  [[], 0],
  [['a', 'b'], 1],
])('is recognized by import, which advises JSON Lines: tags %j', async (tags, code) => {
  const { address } = await serviceOfTest();
  const { path, remove } = await temporaryDirectory();
  onTestFinished(remove);
  const first = { ...eventWith('{}'), tags: [], createdAt: '2026-01-01T00:00:00Z' };
  const { contents } = saved('csv', [first, { ...first, id: crypto.randomUUID(), tags }]);
  await writeFile(`${path}/events.csv`, contents['events.csv'] ?? '');
  const result = await runInProcess(['import', `${path}/events.csv`, '--address', address]);
  expect([result.code, result.stderr]).toEqual([code, expect.stringContaining('save the search as JSON Lines')]);
  expect(result.stderr).not.toContain('again to continue');
});
