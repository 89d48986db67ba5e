// How an import reads named forms of times, and finds an array in a JSON object.
import { Readable } from 'node:stream';
import * as fc from 'fast-check';
import { expect, it } from 'vitest';
import { nestedArray } from '../../../../src/tools/import-export/input/nested-array.ts';
import { TIME_FORMATS } from '../../../../src/tools/import-export/input/time-format.ts';

it.each([
  ['unix-seconds', '1615284900.1234567', '2021-03-09T10:15:00.123456Z'],
  ['unix-millis', '1615284900123.4', '2021-03-09T10:15:00.123400Z'],
  ['unix-micros', '9007199254740991', '2255-06-05T23:47:34.740991Z'],
  ['unix-micros', '9007199254740992', null],
  ['unix-millis', '1.61528E+12', null],
  ['unix-seconds', '-1', null],
  ['day-first', '1.2.70', '1970-02-01 0:00'],
  ['day-first', '01-Feb-69 13:45:10 +01:00', '2069-02-01 13:45:10 +01:00'],
  ['month-first', '1/2/2026, 12:05 AM', '2026-01-02 0:05'],
  ['month-first', 'March 2, 2026 12:05 pm', '2026-03-02 12:05'],
  ['month-first', '1/2/2026 13:05 PM', null],
  ['year-first', '2026/1/2 1:05 PM', '2026-01-02 13:05'],
] as const)('%s reads %s as %s', (format, text, time) => {
  expect(TIME_FORMATS[format](text)).toBe(time);
});

async function arrayIn(text: string, size: number): Promise<string> {
  const bytes = Buffer.from(text);
  const chunks = Array.from({ length: bytes.length / size + 1 }, (_, n) => bytes.subarray(n * size, (n + 1) * size));
  return Buffer.concat(await Array.fromAsync(nestedArray(Readable.from(chunks), 'a.ä"'))).toString();
}

it('finds the array of each object among other values, however the bytes are split', async () => {
  const value = fc.oneof(fc.jsonValue({ maxDepth: 2 }), fc.constantFrom('\\', '"]}', { a: { 'ä"': [1] } }));
  const items = fc.array(value, { maxLength: 3 });
  const property = fc.property(value, items, fc.integer({ min: 1, max: 99 }), async (other, array, size) => {
    const text = JSON.stringify({ 'ä"': [other], a: { a: other, 'ä"': array, z: other }, z: other });
    expect(await arrayIn(`\ufeff${text}\r\n${text}`, size)).toBe(JSON.stringify(array).repeat(2));
    await expect(arrayIn(text.slice(0, -1), size)).rejects.toThrow('ends early');
    await expect(arrayIn(`${text}{}`, size)).rejects.toThrow('object 2 of the input has no such array');
  });
  await fc.assert(property, { numRuns: 30 });
});
