// The names and strings of a body mean what they mean to `JSON.parse`, plain or not.
import { expect, it } from 'vitest';
import { parseBody } from '../../../src/web/json/parse-body.ts';

it.each(['', 'a [b] ~!#', 'x'.repeat(256), 'x'.repeat(257), 'a"b', 'a\\', 'a\nb', '\x7f', 'Łódź'])(
  'reads the string %j as a name and as a value',
  (text) => {
    expect(parseBody(Buffer.from(JSON.stringify({ [text]: text }, null, 1)))).toEqual(new Map([[text, text]]));
  },
);

it('keeps only the payloads of events as bytes, even if their names have escapes', () => {
  const body = parseBody(Buffer.from('{"data":"a","events":[{"d\\u0061ta":"b","type":"c"}]}'));
  const event = new Map<string, unknown>().set('data', Buffer.from('"b"')).set('type', 'c');
  expect(body).toEqual(new Map<string, unknown>().set('data', 'a').set('events', [event]));
});
