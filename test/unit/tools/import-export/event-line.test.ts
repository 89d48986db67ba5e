// Events as lines: exported events are imported byte for byte, ids are stable, and errors name the
// problem.
import * as fc from 'fast-check';
import { describe, expect, it } from 'vitest';
import { formatEventLine, parseEventLine } from '../../../../src/tools/import-export/event-line.ts';
import { rawMembers } from '../../../../src/lib/text/raw-members.ts';
import { anyText } from '../../../support/texts.ts';

const ID = '00000000-0000-4000-8000-000000000001';
const text = (bytes: Uint8Array): string => Buffer.from(bytes).toString();
const lineOf = (members: object): string => JSON.stringify({ stream: 's', type: 't', id: ID, ...members });

describe('event lines', () => {
  it('keep JSON data exactly as written', () => {
    const line = `{"stream":"s","data": {"n":12345678901234567890, "x" : [1.0,"a,}"]} ,"type":"t","id":"${ID}"}`;
    const { stream, event } = parseEventLine(line, () => ID);
    expect([stream, event.type, event.id, event.contentType]).toEqual(['s', 't', ID, 'application/json']);
    expect(text(event.data)).toBe('{"n":12345678901234567890, "x" : [1.0,"a,}"]}');
  });

  it('accept text and bytes, and set the content type', () => {
    expect(parseEventLine(lineOf({ dataText: 'ä\n' }), () => ID).event).toMatchObject({ contentType: 'text/plain' });
    expect(text(parseEventLine(lineOf({ dataText: 'ä\n' }), () => ID).event.data)).toBe('ä\n');
    const bytes = parseEventLine(lineOf({ dataBase64: '/wA=', metadata: { a: 1 }, tags: ['x'] }), () => ID).event;
    expect([...bytes.data]).toEqual([255, 0]);
    expect(text(bytes.metadata)).toBe('{"a":1}');
    expect([bytes.contentType, bytes.tags]).toEqual(['application/octet-stream', ['x']]);
    expect(parseEventLine(lineOf({}), () => ID).event).toMatchObject({ contentType: '', data: new Uint8Array(0) });
  });

  it('may have any value where the store assigns its own', () => {
    for (const value of [null, 1_700_000_000, 'yesterday']) {
      const line = lineOf({ revision: value, position: value, createdAt: value });
      expect(parseEventLine(line, () => ID).event.type).toBe('t');
    }
  });

  it("give a line without an id the caller's id for it", () => {
    const id = '00000000-0000-4000-8000-000000000001';
    const line = '{"type":"t"}';
    const asked: string[] = [];
    const idOfLine = (...given: string[]): string => {
      asked.push(...given);
      return id;
    };
    expect(parseEventLine(line, idOfLine, 's').event.id).toBe(id);
    expect(asked).toEqual(['s', line]);
  });

  it.each([
    ['{', 'not valid JSON'],
    ['[]', 'not a JSON object'],
    ['{"type":"t"}', '"stream" is missing'],
    ['{"stream":1,"type":"t"}', '"stream" must be a string'],
    ['{"steam":"s","type":"t"}', 'unknown field "steam"'],
    ['{"stream":"s","type":"t","dataText":"\\ud800"}', '"dataText" contains a lone surrogate'],
    ['{"stream":"s","type":"t","tags":"x"}', '"tags" must be an array of strings'],
    ['{"stream":"s","type":"t","data":1,"dataText":"x"}', '"data" and "dataText" cannot be combined'],
    ['{"stream":"s","type":"t","dataBase64":"a"}', '"dataBase64" is not base64'],
  ])('refuse %s', (line, reason) => {
    expect(() => parseEventLine(line, () => ID)).toThrow(reason);
  });

  it('round-trip every event, whatever its bytes', async () => {
    const json = fc.json().map((value) => Buffer.from(value));
    const payload = fc.oneof(
      json,
      anyText.map((value) => Buffer.from(value)),
      fc.uint8Array(),
    );
    const event = fc.record({
      id: fc.uuid(),
      type: fc.string({ minLength: 1 }),
      contentType: fc.string(),
      tags: fc.uniqueArray(fc.string({ unit: 'grapheme', minLength: 1 }), { maxLength: 32 }),
      data: payload,
      metadata: payload,
    });
    await fc.assert(
      fc.property(
        event,
        fc.string({ minLength: 1 }).map((id) => `s${id}`),
        (proposed, streamId) => {
          const line = formatEventLine({ ...proposed, streamId, revision: 1, position: 2, createdAt: 3_000_000 });
          expect(line).not.toContain('\n');
          const back = parseEventLine(line, () => ID);
          expect(back.stream).toBe(streamId);
          expect({ ...back.event, data: [...back.event.data], metadata: [...back.event.metadata] }).toEqual({
            ...proposed,
            data: [...proposed.data],
            metadata: [...proposed.metadata],
          });
        },
      ),
    );
  });
});

describe('raw members', () => {
  it('find the text of every value of any object', async () => {
    await fc.assert(
      fc.property(fc.dictionary(fc.string(), fc.jsonValue()), fc.constantFrom(undefined, 1, '\t'), (object, indent) => {
        const found = rawMembers(JSON.stringify(object, null, indent));
        const parsed = [...found].map(([name, raw]) => [name, JSON.parse(raw) as unknown]);
        expect(new Map(parsed as [string, unknown][])).toEqual(
          new Map(Object.entries(JSON.parse(JSON.stringify(object)) as object)),
        );
      }),
    );
  });
});
