// The look-aheads of KurrentDB's filters match what they match in JavaScript, within the limits.
import * as fc from 'fast-check';
import { expect, it } from 'vitest';
import { hasMoreLookAheads } from '../../../../src/domain/query/look-aheads.ts';
import { compilePattern } from '../../../../src/domain/query/pattern.ts';
import { runs } from '../../../support/runs.ts';

const NAMES = [...Array.from({ length: 60 }, (_, at) => `name${at}`), 'ab$', '^c'].join('|');
const INNER = ['a', 'b$', '^c', 'a$|b', '(a|b)c', '.*b', '\\$', '[)|]', '\\)', 'c|$', 'b*$', '\\b$', '', '😀', NAMES];
const inner = fc.constantFrom(...INNER);

function lookAheads(signs: string[], minLength = 0): fc.Arbitrary<string> {
  const one = fc.tuple(fc.constantFrom(...signs), inner).map(([sign, body]) => `(?${sign}${body})`);
  return fc.array(one, { minLength, maxLength: 3 }).map((all) => all.join(''));
}

it('any leading look-aheads, and "does not contain", match like JavaScript', async () => {
  const loop = fc
    .tuple(fc.constantFrom('(', '(?:'), lookAheads(['!'], 1), fc.constantFrom('.)*$', '.)+$', '.)*?$'))
    .map((parts) => parts.join(''));
  const rest = fc.oneof(loop, fc.constantFrom('', '.*', '.+$', 'a', '(a|b)', '[^|]b'));
  const before = fc.oneof(fc.constant(''), lookAheads(['!', '=']));
  const unit = fc.constantFrom('a', 'b', 'c', '$', ')', '\n', '😀');
  const texts = fc.array(fc.string({ unit, maxLength: 4 }), { minLength: 60, maxLength: 60 });
  const agrees = fc.property(before, lookAheads(['!', '!', '=']), rest, texts, (first, second, last, inputs) => {
    const text = `${first}^${second}${last}`;
    const [own, reference] = [compilePattern(text, 'filter', true), new RegExp(text, 'u')];
    expect(inputs.filter((input) => own.test(input) !== reference.test(input))).toEqual([]);
  });
  await fc.assert(agrees, { numRuns: runs(500) });
});

it.each([
  '^(?!a)(?!b)c|d',
  '(?!a)(?!b)c',
  '(?!a)^?b',
  '^(?!a)b(?!c)',
  '^(?!a)(?!b',
  '^(?!a)(?!b)*',
  '^(?!a)(?!b))',
  '^((?!a).)*',
  '^((?!a).)*$|b',
  '^((?!a)(?=b).)*$',
  '((?!a).)*$',
])('%s is refused', (text) => {
  expect(() => compilePattern(text, 'filter', true)).toThrow('filter is not valid RE2 syntax');
});

it.each(['^(?!a)(?!b)', '^(?=a)', '(?!a)^', '^((?!a).)*$', '^(?!b)((?!a).)*$'])('%s is not for our own API', (text) => {
  expect(hasMoreLookAheads(text)).toBe(true);
  expect(() => compilePattern(text, 'filter')).toThrow('filter is not valid RE2 syntax');
});

it.each(['', 'a', '^(a)', '^(?!a)', '^(?!a|b)(c|d)', '^(?!a)\\(?!b'])('"%s" is what earlier releases run', (text) => {
  expect(hasMoreLookAheads(text)).toBe(false);
});

it('all look-aheads share the limit on instructions', () => {
  const compile = (count: number, rest = ''): unknown => compilePattern(`^${'(?!a)'.repeat(count)}${rest}`, 'f', true);
  expect(compile(100)).toMatchObject({ cost: expect.toSatisfy((cost: number) => cost >= 400) as number });
  expect(() => compile(130)).toThrow('at most 500 are allowed');
  expect(() => compile(1_000, `(${NAMES})`)).toThrow('look-aheads need more than 500 instructions');
});

it('a pattern that makes JavaScript backtrack for ever ends', () => {
  const pattern = compilePattern('^(?!(a+)+b)((?!(a*)*c).)*$', 'filter', true);
  expect([pattern.test('a'.repeat(50_000)), pattern.test(`${'a'.repeat(50_000)}xc`)]).toEqual([true, false]);
});
