// Which values the typed calls take for JSON, how events print, and ids that come from names.
import { runInNewContext } from 'node:vm';
import { expect, it } from 'vitest';
import { eventId } from '../../../../src/client/index.ts';
import { RecordedEvent } from '../../../../src/client/read/recorded-event.ts';
import { checkJson } from '../../../../src/client/typed/exact-value.ts';

const nested = (levels: number): unknown => (levels === 0 ? 1 : [nested(levels - 1)]);

it.each<[unknown, string]>([
  [{ a: [{ b: NaN }] }, 'data.a[0].b: is NaN'],
  [-Infinity, 'data: is -Infinity'],
  [{ a: 1n }, 'data.a: is a bigint'],
  [{ a: new Map() }, 'data.a: is an instance of Map'],
  [{ a: new Set() }, 'data.a: is an instance of Set'],
  [{ a: new Date(0) }, 'data.a: is an instance of Date'],
  [{ a: Buffer.alloc(1) }, 'data.a: is an instance of Buffer'],
  [{ toJSON: () => 1 }, 'data.toJSON: is a function'],
  [{ a: Symbol('a') }, 'data.a: is a symbol'],
  [[1, undefined], 'data[1]: is undefined'],
  [new Array(1), 'data[0]: is undefined'],
  [nested(257), 'at most 256 levels'],
])('refuses value %#', (value, message) => {
  expect(() => checkJson(value, 'data')).toThrow(message);
});

it('refuses a cycle, but accepts an object that occurs twice', () => {
  const part: Record<string, unknown> = {};
  checkJson([part, part], 'data');
  part['self'] = part;
  expect(() => checkJson(part, 'data')).toThrow('data: contains itself');
});

it('accepts undefined members, objects without a prototype and those of another realm', () => {
  const values = [{ a: undefined, b: null }, Object.create(null), runInNewContext('({ a: [{}] })'), nested(256), -0];
  for (const value of values) expect(() => checkJson(value, 'data')).not.toThrow();
});

it.each<[string, Uint8Array, unknown]>([
  ['application/json', Buffer.from('{"a":1}'), { a: 1 }],
  ['text/plain', Buffer.from('12'), '12'],
  ['', Buffer.from('<a>'), '<a>'],
  ['', Uint8Array.of(255, 0), { base64: '/wA=' }],
])('prints an untyped event with content type "%s" readably', (contentType, bytes, data) => {
  const event = Object.assign(new RecordedEvent(), { contentType, data: bytes, createdAt: 1_000_000 });
  expect(JSON.parse(JSON.stringify(event))).toMatchObject({ data, created: '1970-01-01T00:00:01.000Z' });
});

it("derives the id that Python's uuid5 derives in the namespace for URLs", () => {
  expect(eventId('order-1/placed')).toBe('918c5c45-4acd-565d-aaea-acd66034570e');
  expect(eventId('café')).toBe('79d4db4c-73a9-5cec-bd37-4fc862e2120d');
  expect(() => eventId('')).toThrow('name: is empty');
});
