// What is asked of an index, and what is put into it, must include every match.
import * as fc from 'fast-check';
import { expect, it } from 'vitest';
import { FieldValues } from '../../../../src/domain/query/field-value.ts';
import { NO_CHOICES } from '../../../../src/domain/query/index-definition.ts';
import { JsonPaths } from '../../../../src/domain/query/json-paths.ts';
import { lookupsOf } from '../../../../src/domain/query/lookup.ts';
import { withIndex } from '../../../../src/domain/validate/index-changes.ts';
import { hasFieldValue, parseFields } from '../../../support/parsed-fields.ts';
import { runs } from '../../../support/runs.ts';

it.each([
  ['^order-', ['order']],
  ['^order-.*$', ['order']],
  ['^a-|^a$', ['a']],
  ['^(?:a\\.b\\-|c-1)', ['a.b', 'c']],
  ['^(a|b)$', ['a', 'b']],
  ...['^order', 'order-', '^a-?', '^a-{0}', '^a-|b-', '^a.b-', '^(a-|)', '^(a-)?', '(?i)^a-', '^(?!a-)', '^\\$a-'].map(
    (pattern): [string, undefined] => [pattern, undefined],
  ),
])('the categories of %s are %j', (pattern, categories) => {
  expect(lookupsOf({ kind: 'stream-regex', pattern })[0]?.values).toEqual(categories);
});

function objects(): fc.Arbitrary<string> {
  const space = fc.constantFrom('', ' ', '\r\n');
  const key = fc.constantFrom('"a"', '"\\u0061"', '"a.é"', '"é"', '"\\u00e9"', '""', '"}"');
  const scalar = fc.constantFrom('7', '"7"', '-1e+3', 'null', '""', '"\\"{:\\\\"', '"\\ud83d\\ude00"', '"\uFEFFé"');
  const { object } = fc.letrec<{ value: string; object: string }>((tie) => ({
    value: fc.oneof(
      { maxDepth: 3 },
      scalar,
      tie('object'),
      fc.array(tie('value'), { maxLength: 3 }).map((items) => `[${items.join()}]`),
    ),
    object: fc
      .array(fc.tuple(key, space, fc.constant(':'), tie('value'), space), { maxLength: 4 })
      .map((members) => `{${members.map((parts) => parts.join('')).join()}}`),
  }));
  return object;
}

it('the scanner finds every value that a search matches', async () => {
  const property = fc.property(fc.constantFrom('', '\uFEFF'), objects(), (mark, text) => {
    const bytes = Buffer.from(mark + text);
    for (const path of ['a', 'a.é', 'a.é.a', '.a']) {
      const found: string[] = [];
      new JsonPaths([path]).some(bytes, 0, bytes.length, (of, start, end) => {
        found.push(Buffer.from(of.subarray(start, end)).toString());
        return false;
      });
      const values = ['7', '-1e+3', 'null', '', '"{:\\', '😀', '\uFEFFé'];
      expect(found).toEqual(
        expect.arrayContaining(values.filter((value) => hasFieldValue(parseFields(bytes), [path], value))),
      );
    }
  });
  await fc.assert(property, { numRuns: 300 });
});

it('a search matches exactly the values that a parser finds, also in damaged documents', async () => {
  const damage = fc.option(fc.tuple(fc.nat(40), fc.nat(1), fc.constantFrom('', ' ', ...'[]{},:"\\7'.split(''))), {
    freq: 2,
  });
  const keys = fc.subarray(['a', 'é', 'a.é', 'a.a', 'a.é.a', '.a', 'a.', '}'], { minLength: 1 });
  const values = ['7', '-1e+3', 'null', '', '"{:\\', '😀', '\uFEFFé'];
  const property = fc.property(objects(), damage, keys, (text, change, paths) => {
    const [at, cut, added] = change ?? [0, 0, ''];
    const bytes = Buffer.from(text.slice(0, at) + added + text.slice(at + cut));
    const [fields, parsed] = [new FieldValues(paths), parseFields(bytes)];
    for (const wanted of [...values, '{…}', '[…]', '[]']) {
      const is = (one: string): boolean => one === wanted;
      expect(fields.passed(bytes, (one) => Number(is(one)), is)).toBe(Number(hasFieldValue(parsed, paths, is, is)));
    }
  });
  await fc.assert(property, { numRuns: runs(10_000) });
});

it.each(['a,b', '$.a', 'a[0]', 'a[*].b'])('an index of %s needs quotes', (path) => {
  const create = (one: string) => withIndex(NO_CHOICES, { name: 'a', source: 'data', paths: [one], types: null });
  expect(() => create(path)).toThrow('is a list or a JSONPath');
  expect(create(`"${path}"`).fields).toMatchObject([{ paths: [path] }]);
  expect(create('$a.b').fields).toHaveLength(1);
});
