// What is asked of an index, and what is put into it, must include every match.
import fc from 'fast-check';
import { expect, it } from 'vitest';
import { hasFieldValue, parseFields } from '../../../../src/domain/query/field-value.ts';
import { NO_CHOICES } from '../../../../src/domain/query/index-definition.ts';
import { JsonPaths } from '../../../../src/domain/query/json-paths.ts';
import { lookupsOf } from '../../../../src/domain/query/lookup.ts';
import { withIndex } from '../../../../src/domain/validate/index-changes.ts';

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

it('the scanner finds every value that a search matches', () => {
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
  const property = fc.property(fc.constantFrom('', '\uFEFF'), object, (mark, text) => {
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
  fc.assert(property, { numRuns: 300 });
});

it.each(['a,b', '$.a', 'a[0]', 'a[*].b'])('an index of %s needs quotes', (path) => {
  const create = (one: string) => withIndex(NO_CHOICES, { name: 'a', source: 'data', paths: [one], types: null });
  expect(() => create(path)).toThrow('is a list or a JSONPath');
  expect(create(`"${path}"`).fields).toMatchObject([{ paths: [path] }]);
  expect(create('$a.b').fields).toHaveLength(1);
});
