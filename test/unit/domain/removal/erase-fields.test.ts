// Erasing fields of an event and of its record: what goes, what stays, and that no order matters.
import * as fc from 'fast-check';
import { expect, it } from 'vitest';
import { afterLoss, withoutFields } from '../../../../src/domain/removal/erase-fields.ts';
import { addLoss, fieldNames } from '../../../../src/domain/removal/erased-fields.ts';
import { fieldsNamed } from '../../../../src/domain/validate/validate-fields.ts';
import type { Loss } from '../../../../src/domain/removal/erased-fields.ts';
import { eraseEvents } from '../../../../src/storage/record/erase-events.ts';
import { encodeGroup } from '../../../../src/storage/record/group.ts';
import { verifyRecord } from '../../../../src/storage/record/record.ts';
import type { StoredRecord } from '../../../../src/storage/record/record.ts';
import { isSame } from '../../../../src/storage/state/repeated-records.ts';
import { proposed } from '../../../support/events.ts';
import { nth } from '../../../support/nth.ts';

const named = (...names: string[]) => fieldsNamed(names, 'fields');
const eventOf = (data: string, metadata = '', tags: string[] = []) =>
  proposed(1, { data: Buffer.from(data), metadata: Buffer.from(metadata), tags });

it.each([
  ['name', '{"b":9007199254740993, "name" : "Ann" ,"a":1.50}', '{"b":9007199254740993, "name" : null ,"a":1.50}'],
  ['name', '{"name":"Ann","name":7}', '{"name":null,"name":null}'],
  ['name', String.raw`{"n\u0061me":"Ann","x":"\"name\":1"}`, String.raw`{"n\u0061me":null,"x":"\"name\":1"}`],
  ['name', '{"name":["A",{"b":"}"}],"in":{"name":1}}', '{"name":null,"in":{"name":1}}'],
  ['name', '\ufeff {"name":"Ann"}\n', '\ufeff {"name":null}\n'],
  ['name', '[{"name":1},"name",[{"name":2}]]', '[{"name":null},"name",[{"name":null}]]'],
  ['straße', '{"straße":"Weg","ß":"ß"}', '{"straße":null,"ß":"ß"}'],
  ['a.b', '{"a":{"b":1,"c":{"b":2}},"a.b":3,"b":4}', '{"a":{"b":null,"c":{"b":2}},"a.b":null,"b":4}'],
  ['a.b', '{"a":["b",{"b":1},[{"b":2}],{"c":3}],"b":4}', '{"a":["b",{"b":null},[{"b":null}],{"c":3}],"b":4}'],
  ['a', '{"a.b":1,"ab":2,"c":{"a.b":3}}', '{"a.b":null,"ab":2,"c":{"a.b":3}}'],
  ['a.b', '{"a":{"b.c":1,"c.b":2},"a.b.c":3}', '{"a":{"b.c":null,"c.b":2},"a.b.c":null}'],
  ['a.b.c', '{"a":[{"b":[{"c":1}]},{"c":2},{"b.c":3}]}', '{"a":[{"b":[{"c":null}]},{"c":2},{"b.c":null}]}'],
])('erases %s in %s', (path, before, after) => {
  const left = afterLoss(eventOf(before), named(`data.${path}`, 'data.absent'));
  expect([Buffer.from(left.data).toString(), fieldNames(left.erasedFields)]).toEqual([after, [`data.${path}`]]);
});

it('takes tags by their prefix, and leaves an event without the fields as it is', () => {
  const event = eventOf('not JSON', '{"ip":1}', ['who:ann', 'who', 'year:27']);
  expect(withoutFields(event, named('tags.who:', 'metadata.ip'))).toMatchObject({
    data: event.data,
    tags: ['who', 'year:27'],
    erasedFields: { data: [], metadata: ['ip'], tags: ['who:'] },
  });
  expect(withoutFields(event, named('tags.other', 'metadata.other'))).toBe(event);
});

it.each(['Ann', '{"name":"Ann"', '{"name":"Ann"} {}', "{'name':'Ann'}", ' '])('cannot erase a field of %j', (text) => {
  expect(withoutFields(eventOf(text), named('data.name'))).toBe('data');
  expect(afterLoss(eventOf('{}', text), named('metadata.name'))).toMatchObject({ erased: true });
});

it('needs no stack for a million nested arrays, and has room if every value grows', () => {
  const nested = (inner: string): string => `{"a":${'['.repeat(1e6)}${inner}${']'.repeat(1e6)}}`;
  const left = afterLoss(eventOf(nested('{"b":1},'.repeat(1e5) + '0')), named('data.a.b'));
  expect(Buffer.from(left.data).toString() === nested('{"b":null},'.repeat(1e5) + '0')).toBe(true);
});

const KEYS = ['a', 'b', 'a.b', 'ä'];
const { json } = fc.letrec<{ json: unknown }>((own) => ({
  json: fc.oneof(
    { maxDepth: 4 },
    fc.constantFrom(null, 1, 'a', '{"a":'),
    fc.array(own('json'), { maxLength: 3 }),
    fc.dictionary(fc.constantFrom(...KEYS), own('json')),
    fc.dictionary(fc.constantFrom(...KEYS), own('json')),
  ),
}));
const path = fc.array(fc.constantFrom(...KEYS), { minLength: 1, maxLength: 2 }).map((keys) => keys.join('.'));

function model(value: unknown, paths: readonly string[], prefix = ''): unknown {
  if (Array.isArray(value)) return value.map((item) => model(item, paths, prefix));
  if (typeof value !== 'object' || value === null) return value;
  const members = Object.entries(value).map(([key, member]) => {
    const isNamed = paths.some((one) => `${prefix}${key}.`.startsWith(`${one}.`));
    return [key, isNamed ? null : model(member, paths, `${prefix}${key}.`)] as const;
  });
  return Object.fromEntries(members);
}

it('agrees with a walk over the parsed value', async () => {
  const property = fc.property(json, fc.array(path, { minLength: 1 }), fc.nat(1), (value, paths, indent) => {
    const left = afterLoss(eventOf(JSON.stringify(value, null, indent)), named(...paths.map((one) => `data.${one}`)));
    expect(Buffer.from(left.data).toString().replace(/\s/gu, '')).toBe(JSON.stringify(model(value, paths)));
  });
  await fc.assert(property, { numRuns: 500 });
});

it('gives a record the same bytes in any order, and all its states count as one record', async () => {
  const payload = fc.oneof({ weight: 9, arbitrary: json.map((one) => JSON.stringify(one)) }, fc.constantFrom('', 'x'));
  const event = fc.tuple(payload, payload, fc.subarray(['a', 'ab', 'abc', 'b'])).map((parts) => eventOf(...parts));
  const name = fc.oneof(
    fc.tuple(fc.constantFrom('data', 'metadata'), path).map((parts) => parts.join('.')),
    fc.constantFrom('tags.a', 'tags.ab', 'tags.abc', 'tags.b'),
  );
  const fields = fc.array(name, { minLength: 1, maxLength: 3 }).map((names): Loss => named(...names));
  const loss = fc.oneof({ weight: 9, arbitrary: fields }, fc.constant(true));
  const erase = (record: StoredRecord, one: Loss): StoredRecord => eraseEvents(record, (at) => at !== 1 && one);
  const place = { streamId: 's', streamNumber: 0, firstRevision: 0, firstPosition: 0, createdAt: 1 };
  const property = fc.property(
    fc.array(event, { minLength: 1, maxLength: 3 }),
    fc.array(loss, { minLength: 1, maxLength: 4 }),
    (events, losses) => {
      const record = nth(encodeGroup([{ ...place, events }]).appends, 0);
      const forwards = losses.reduce(erase, record);
      verifyRecord(forwards);
      for (const other of [losses.reduceRight(erase, record), erase(record, losses.reduce(addLoss))])
        expect(Buffer.from(other.bytes)).toEqual(Buffer.from(forwards.bytes));
      expect(losses.reduce(erase, forwards)).toBe(forwards);
      expect(forwards.hasErasedFields).toBe(events.some((_, at) => forwards.event(at).erasedFields !== undefined));
      expect(isSame(erase(record, nth(losses, 0)), erase(record, nth(losses, losses.length - 1)))).toBe(true);
    },
  );
  await fc.assert(property, { numRuns: 1000 });
});
