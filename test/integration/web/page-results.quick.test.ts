// The page's columns, the conditions that a click makes, and the files that it saves.
import fc from 'fast-check';
import { expect, it } from 'vitest';
import { hasFieldValue } from '../../../src/domain/query/field-value.ts';
import { parseCondition } from '../../../src/domain/query/parse-condition.ts';
import type { StoredEvent } from '../../../src/web/page/core/shapes.ts';
import { columnName, conditionFor, fieldsOf, fieldText } from '../../../src/web/page/search/fields.ts';
import { FILE_BYTES_MAX, ResultFile } from '../../../src/web/page/search/result-file.ts';

const HEAD = { id: 'i', type: 't', contentType: '', tags: [], streamId: 's', revision: 0, position: 1, createdAt: 'c' };
const eventWith = (dataText: string): StoredEvent => ({ ...HEAD, erased: false, dataText });
const anything = (): boolean => true;

it('makes a condition that means exactly the clicked key and value', () => {
  const unit = fc.constantFrom('a', 'not', 'has', 'in', 'or', '$.', '[0]', ...Array.from(' ,="\'\\<!(.-ü\n\u202e'));
  fc.assert(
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
  expect(hasFieldValue(Buffer.from(data), ['a.b'], anything, anything)).toBe(value !== null);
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
  ['a,=b', '"a,=b"'],
  ['-9007199254740993.10', '-9007199254740993.10'],
  ['[\n\t-1\n]', '[-1]'],
])('writes %j as a cell that is no formula', (data, cell) => {
  const file = new ResultFile('csv', []);
  file.add([{ ...eventWith(data), streamId: '=s', type: '@t', tags: ['+a'] }]);
  expect(new TextDecoder().decode(file.chunks[1])).toBe(`1,c,'=s,0,i,'@t,'+a,false,${cell},\r\n`);
});

it('makes a file of exactly the stated size, and no larger one', () => {
  const bytesWith = (length: number): number => {
    const file = new ResultFile('jsonl', []);
    file.add([eventWith('ü'), { ...HEAD, erased: false, dataBase64: 'A'.repeat(length) }]);
    return file.chunks.reduce((sum, chunk) => sum + chunk.length, 0);
  };
  const room = FILE_BYTES_MAX - bytesWith(0);
  expect(bytesWith(room)).toBe(FILE_BYTES_MAX);
  expect(() => bytesWith(room + 1)).toThrow('would exceed 32 MiB');
});
