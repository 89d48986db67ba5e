// What the conditions on text and metadata match.
import * as fc from 'fast-check';
import { expect, it } from 'vitest';
import { FieldValues } from '../../../../src/domain/query/field-value.ts';
import { TextFinder } from '../../../../src/domain/query/text-finder.ts';
import { limits } from '../../../../src/domain/limits.ts';
import { runs } from '../../../support/runs.ts';

/** The text also stands before and after the range, where it must not be found. */
function finds(text: string, content: string | Buffer, bytesMax = 1000): boolean {
  const around = Buffer.from(text);
  const bytes = Buffer.concat([around, Buffer.from(content), around]);
  const finder = new TextFinder(text);
  finder.begin(around.length, bytes.length - around.length);
  for (;;) {
    const isFound = finder.proceed(bytes, bytesMax);
    if (isFound !== null) return isFound;
  }
}

it.each<[string, string | Buffer, boolean]>([
  ['müller', '"M\\u00DCLLER"', true],
  ['M\\u00fc', '"M\\u00fcller"', true],
  ['ü', '"\\\\u00fc"', false],
  ['muller', 'Müller', false],
  ['C:\\new', 'c:\\new', true],
  ['C:\\new', '"c:\\\\new"', true],
  ['οδός', 'ΟΔΌΣ', true],
  ['istanbul', 'İSTANBUL', true],
  ['straße', 'STRAẞE', true],
  ['strase', 'straße', false],
  ['a.c', 'abc', false],
  ['注文', Buffer.from([0, 0xff, 0xe6, ...Buffer.from('注文'), 0xf0]), true],
  ['/', Buffer.from([0xe0, 0x80, 0xaf]), false],
  ['\ufffd', Buffer.from([0xff]), false],
  ['1', '\\u003', false],
])('looks for %j in %j: %s', (text, content, expected) => {
  expect(finds(text, content)).toBe(expected);
});

it('finds a text however JSON escapes it, and wherever it pauses', async () => {
  const letter = fc.oneof(
    fc.constantFrom('a', 'A', 'b'),
    fc.constantFrom('a', 'ü', 'Ü', '/', '\\', '"', '\n', 'n', '文', '😀'),
  );
  const written = fc
    .tuple(letter, fc.boolean())
    .map(([one, isEscaped]) =>
      isEscaped
        ? one.replace(/./gs, (unit) => `\\u${unit.charCodeAt(0).toString(16).padStart(4, '0')}`)
        : JSON.stringify(one).slice(1, -1).replace('/', '\\/'),
    );
  const texts = fc.array(letter, { minLength: 1, maxLength: 5 });
  const property = fc.property(texts, fc.array(written, { minLength: 20 }), fc.nat(20), (letters, parts, bytes) => {
    const [text, stored] = [letters.join(''), parts.join('')];
    const readings = [stored, JSON.parse(`"${stored}"`) as string];
    return finds(text, stored, bytes + 1) === readings.some((one) => one.toLowerCase().includes(text.toLowerCase()));
  });
  await fc.assert(property, { numRuns: runs(2000) });
});

function has(document: string, keys: readonly string[], value: string): boolean {
  return new FieldValues(keys).passed(Buffer.from(document), (text) => Number(text === value)) === 1;
}

it.each([
  ['{"id":9007199254740993}', 'id', '9007199254740993', true],
  ['{"id":9007199254740993}', 'id', '9007199254740992', false],
  ['{"id":-1.50E+3}', 'id', '-1.50E+3', true],
  ['{"id":"47110"}', 'id', '4711', false],
  ['{"id":"A"}', 'id', 'a', false],
  ['{"Id":"a"}', 'id', 'a', false],
  ['\ufeff{\r\n"\\u0069d" : "a\\/\\"1\\\\", "b":1}', 'id', 'a/"1\\', true],
  ['{"id":[1,null]}', 'id', 'null', true],
  ['{"id":""}', 'id', '', true],
  ['{"a":{"id":1}}', 'id', '1', false],
  ['{"a.b":{"c":{"d.e":true}}}', 'a.b.c.d.e', 'true', true],
  ['{"a":[1,{"id":2},{"id":[3]}]}', 'a.id', '3', true],
  ['{"a":[3,{"b":3}]}', 'a.id', '3', false],
  ['{"__proto__":"a"}', '__proto__', 'a', true],
  ['{id:a}', 'id', 'a', false],
  ['["a"]', '0', 'a', false],
])('tests %j for %s = %j: %s', (metadata, key, value, expected) => {
  expect(has(metadata, ['other', key], value)).toBe(expected);
});

it('reads the deepest metadata, and that with the most escapes', () => {
  const half = limits.metadataBytes / 2 - 10;
  for (const other of ['['.repeat(half) + ']'.repeat(half), `"${'\\n'.repeat(half)}"`]) {
    expect(has(`{"a":${other},"b":1}`, ['a', 'b'], '1')).toBe(true);
  }
});
