// The text of event times.
import * as fc from 'fast-check';
import { expect, it } from 'vitest';
import { eventTimeOf, formatEventTime } from '../../../../src/cli/events/event-time.ts';
import { parseEventTime } from '../../../../src/lib/text/parse-time.ts';

it('round-trips to the microsecond', async () => {
  await fc.assert(
    fc.property(fc.integer({ min: 0, max: 7_258_118_400_000_000 }), (micros) => {
      expect(parseEventTime(formatEventTime(micros))).toBe(micros);
    }),
  );
  expect(formatEventTime(1_700_000_000_123_456)).toBe('2023-11-14T22:13:20.123456Z');
  expect(formatEventTime(1_700_000_000_123_000)).toBe('2023-11-14T22:13:20.123Z');
});

it.each([
  '',
  'yesterday',
  '2023-11-14',
  '2023-13-14T22:13:20Z',
  '2023-11-14T22:13:20',
  '2023-02-30T22:13:20Z',
  '2023-11-14T24:01:00Z',
  '2023-11-14T22:13:20123Z',
  '1969-12-31T23:59:59Z',
])('does not accept "%s"', (text) => {
  expect(parseEventTime(text)).toBeNull();
});

it.each([
  ['2023-11-14', '2023-11-14T00:00:00Z'],
  ['2023-11-14T22:13Z', '2023-11-14T22:13:00Z'],
  ['2023-11-14T22:13:20.123456Z', '2023-11-14T22:13:20.123456Z'],
  ['2023-11-14T22:13:20.5+01:30', '2023-11-14T20:43:20.5Z'],
  ['2023-11-14T22:13:20.1234567Z', '2023-11-14T22:13:20.123456Z'],
  ['2023-11-14 22:13:20+01', '2023-11-14T21:13:20Z'],
  ['2023-11-14 9:13 -0130', '2023-11-14T10:43:00Z'],
  ['2023-11-14 22:13 UTC', '2023-11-14T22:13:00Z'],
  ['2023-11-14t24:00z', '2023-11-15T00:00:00Z'],
  ['2023-11', '2023-11-01T00:00:00Z'],
  ['Tue Nov 14 22:13:20 UTC 2023', '2023-11-14T22:13:20Z'],
])('reads the flag "%s" as %s', (text, time) => {
  expect(eventTimeOf('--before', text)).toBe(parseEventTime(time));
});

it.each(['', '1', 'yesterday', '2023-02-30', '2023-02-30T12:00:00Z', '2023-11-14T25:00Z', '01/02/2023'])(
  'rejects the flag "%s"',
  (text) => {
    expect(() => eventTimeOf('--before', text)).toThrow(`--before: "${text}" is not a time like 2026-01-31`);
  },
);

it.each(['2026-12-01 10:00', '2026-12-01T10:00:00', '2026/12/01 10:00'])(
  'reads the flag "%s" as local time',
  (text) => {
    expect(eventTimeOf('--from-time', text)).toBe(new Date(2026, 11, 1, 10).getTime() * 1000);
  },
);

it.each([
  ['2026/02/28', '2026/02/30'],
  ['2028/2/29 10:30', '2026/2/29 10:30'],
  ['2026-4-30', '2026-4-31'],
  ['31 Mar 2026', '31 Apr 2026'],
  ['28-Feb-2026 10:31:30 +05:30', '30-Feb-2026'],
  ['Tue Feb 29 23:30:00 -0500 2028', 'Feb 29 23:30:00 UTC 2026'],
])('reads the flag "%s", but not "%s", a day that does not exist', (real, unreal) => {
  expect(eventTimeOf('--before', real)).toBe(Date.parse(real) * 1000);
  expect(() => eventTimeOf('--before', unreal)).toThrow('is not a time');
});
