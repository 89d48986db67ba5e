// Custom metadata is read as plain values, and its long numbers are written back with their digits.
import { expect, it } from 'vitest';
import { metadataStateOf, metadataMessage } from '../../../src/client/stream-metadata.ts';
import { GetStreamMetadataResponse } from '../../../src/wire/gen/graveyar/v1/event_store.ts';

function read(custom: string): Readonly<Record<string, unknown>> {
  const answer = GetStreamMetadataResponse.encode({ metadata: metadataOf(custom), revision: 0, deleted: false });
  return metadataStateOf(GetStreamMetadataResponse.decode(answer.finish())).metadata.custom ?? {};
}

const metadataOf = (custom: string) => ({ ...metadataMessage({}), custom });
const written = (custom: Readonly<Record<string, unknown>>): string => metadataMessage({ custom }).custom;

it.each([
  '{"ticks":638712864000000001}',
  '{"ids":[9007199254740993,9007199254740992,{"a\\"1":-0.10000000000000001}],"text":"9007199254740993"}',
  '{"large":1e400,"small":1e-400,"__proto__":{"id":9007199254740993}}',
])('reads %s as JSON.parse does, and writes it back unchanged', (text) => {
  expect(Object.entries(read(text))).toEqual(Object.entries(JSON.parse(text) as object));
  expect(written(read(text))).toBe(text);
});

it('keeps the digits of what a change leaves alone', () => {
  const custom = read('{"a":9007199254740993,"b":9007199254740993,"c":{"d":9007199254740993},"e":"0x10"}');
  const changed = { ...custom, b: 1, c: { ...(custom['c'] as object), f: undefined, g: new Date(0) }, e: 16 };
  expect(written(changed)).toBe(
    '{"a":9007199254740993,"b":1,"c":{"d":9007199254740993,"g":"1970-01-01T00:00:00.000Z"},"e":16}',
  );
});

it('adds nothing to metadata without long numbers', () => {
  expect(Reflect.ownKeys(read('{"a":1.50}'))).toEqual(['a']);
});
