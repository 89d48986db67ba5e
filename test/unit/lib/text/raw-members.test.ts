// The scan of an object accepts what `JSON.parse` accepts, and finds the same members.
import * as fc from 'fast-check';
import { expect, it } from 'vitest';
import { checkedMembers, parseObject, rawMembers } from '../../../../src/lib/text/raw-members.ts';

function expectLikeParser(text: string): void {
  expect(checkedMembers(text), text).toEqual(parseObject(text) === null ? null : rawMembers(text));
}

it('judges the edges of the syntax like the parser', () => {
  const valid = ['{}', ' { } ', '{"a" : "b" , "a":2}', '{"\\u0061\\"":{"b":[]}}\r', '{"":""}'];
  const invalid = ['', '[]', '{', '{,}', '{"a":1,}', '{"a":1}x', '{"a"}', '{"a":01}', '{"a":1 "b":2}', '\ufeff{}'];
  expect([...valid, ...invalid].filter((text) => checkedMembers(text) !== null)).toEqual(valid);
  valid.forEach(expectLikeParser);
});

it('judges objects with one changed character like the parser', async () => {
  const changes = fc.constantFrom('', ' ', '"', ',', ':', '{', '}', ']', '\\', '0', '\n');
  await fc.assert(
    fc.property(fc.dictionary(fc.string(), fc.jsonValue()), fc.nat(), changes, (object, place, change) => {
      const text = JSON.stringify(object);
      const at = place % text.length;
      expectLikeParser(text);
      expectLikeParser(text.slice(0, at) + change + text.slice(at + 1));
    }),
    { numRuns: 500 },
  );
});
