// The text of conditions, and the values that they accept.
import { expect, it } from 'vitest';
import { valueTest } from '../../../../src/domain/query/field-condition.ts';
import { parseCondition } from '../../../../src/domain/query/parse-condition.ts';

it.each([
  ['a.b >= -1e3', ['a.b'], '>=', ['-1e3'], false],
  ['a, b=x=1,2', ['a', 'b'], '=', ['x=1,2'], false],
  ['Weight in kg in 1, "2, 3",""', ['Weight in kg'], 'in', ['1', '2, 3', ''], false],
  ['"a>, [0]"!=rock and roll', ['a>, [0]'], '!=', ['rock and roll'], false],
  ['NOT has "\\"a"', ['"a'], 'has', [], true],
  ['not at between 2026-01-01 and 2026-01-01 10:00', ['at'], 'between', ['2026-01-01', '2026-01-01 10:00'], true],
])('reads %s', (text, keys, op, values, negated) => {
  expect(parseCondition(text, 'where')).toEqual({ keys, op, values, negated });
});

it.each([
  [
    'is not a single valid condition',
    ['', 'a', '=1', 'a=', 'a=>1', 'a<>1', 'a===1', "a='x'", 'a="x', 'a="\\x"', 'a in (1,2)'],
  ],
  [
    'is not a single valid condition',
    ['a not in 1', 'a=1 and b=2', 'a=1 or has b', 'a=1 and b in 2', 'has a and has b', 'has a=1'],
  ],
  ['has a JSONPath', ['$.a=1', 'has a[*].b', 'a[0]>1']],
  ['cannot compare', ['a>x', 'a==paid', 'a>1,000', 'a<2026-02-30', 'a<2026-01-01T25:00', 'a between 1 and 2026-01-01']],
  ['is an empty range', ['a between 2 and 1']],
  ['values for between', ['a between 1']],
])('says that a text %s', (problem, texts) => {
  for (const text of texts) expect(() => parseCondition(text, 'where'), text).toThrow(problem);
});

it('takes 100 values of 1,024 bytes, and no more', () => {
  const parse = (count: number, bytes: number) =>
    parseCondition(`a in ${Array.from({ length: count }, () => 'x'.repeat(bytes)).join()}`, 'where');
  expect(parse(100, 1024).values).toHaveLength(100);
  expect(() => parse(101, 1)).toThrow('100');
  expect(() => parse(1, 1025)).toThrow(/1,?024/);
});

it.each([
  '-2e999 | -1e999 | -9007199254740993 | -9007199254740992 | -1e-999 | 0,-0,0.0e9 | 1e-999 | 35,35.0,3.5e1,350E-1,+035 | ' +
    '99.999999999999999999 | 100 | 18446744073709551614 | 18446744073709551615,1.8446744073709551615e+19 | 1e999',
  '0001-01-01 | 1950-03-01,1950/03/01,1950/03/01 00:00:00.000 | 1969-12-31T23:59:59.1Z | 1969-12-31T23:59:59.2Z | ' +
    '2026-01-01,2026-01-01 00:00,2026-01-01T05:30:00.0+0530,2025-12-31 23:00:00-01 | 2026-01-01T00:00:00.000000001Z',
])('orders exactly: %s', (text) => {
  const ranked = text.split(' | ').flatMap((equals, rank) => equals.split(',').map((value) => ({ value, rank })));
  for (const bound of ranked) {
    const tests = (['<', '==', '>'] as const).map((op) => valueTest(op, [bound.value]));
    for (const { value, rank } of [
      ...ranked,
      ...['', 'null', 'true', '0x10'].map((other) => ({ value: other, rank: NaN })),
    ]) {
      expect(
        tests.map((test) => test(value)),
        `${value} to ${bound.value}`,
      ).toEqual([rank < bound.rank, rank === bound.rank, rank > bound.rank]);
    }
  }
});
