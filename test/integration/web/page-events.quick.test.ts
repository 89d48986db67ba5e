// What the page makes of events: their text, their correlation ids and their tree.
import { expect, it } from 'vitest';
import type { EventPage, StoredEvent } from '../../../src/web/page/core/shapes.ts';
import { duration, eventJson, excerpt, relativeTime, splitAt } from '../../../src/web/page/events/event-text.ts';
import { joinPages } from '../../../src/web/page/events/join-pages.ts';
import { byCause, correlationIds } from '../../../src/web/page/search/correlation.ts';

const TIME = '2026-12-01T10:00:00Z';
const PLACE = { streamId: 's', revision: 0, position: 0, createdAt: TIME };
const EVENT: StoredEvent = { ...PLACE, id: 'a', type: 't', contentType: '', tags: [], erased: false };

it.each([
  ['{"$correlationId":"a\\u0062","correlation_id":"ab","X-Correlation-ID":"c"}', ['ab', 'c']],
  ['{"correlationId": 18446744073709551615}', ['18446744073709551615']],
  ['{"correlationId":"","CorrelationId":null,"correlation_id":{}}', []],
  ['{"correlationId":"cut', []],
  ['["correlationId"]', []],
])('finds the correlation ids in %s', (metadataText, ids) => {
  expect(correlationIds({ ...EVENT, metadataText })).toEqual(ids);
});

it('shows every event of a tree once, also with circles, unknown causes and repeated ids', () => {
  const events = ['a<b', 'b<A', 'c<c', 'd<x', 'e<b', 'b<a'].map((text) => {
    const [id = '', causationId] = text.split('<');
    return { ...EVENT, id, metadataText: JSON.stringify({ causationId }) };
  });
  expect(byCause(events).map(({ id, depth }) => `${id}${depth}`)).toEqual(['a0', 'b1', 'e2', 'b1', 'c0', 'd0']);
});

it('copies JSON with all its digits, and other payloads as text', () => {
  const copy = eventJson({ ...EVENT, dataText: '[1.10,18446744073709551615]', metadataText: '{"' });
  expect(copy).toContain('"data": [1.10,18446744073709551615]');
  expect(JSON.parse(copy)).toMatchObject({ ...EVENT, metadataText: '{"' });
});

it('takes sought text literally, and shows the data around it', () => {
  expect(splitAt('ax(b- A.(B-', 'a.(b-')).toEqual(['ax(b- ', 'A.(B-', '']);
  expect(excerpt(`${'x'.repeat(500)}4711${'y'.repeat(500)}`, '4711', false)).toMatch(/^…x{40}4711y+…$/);
});

it('writes durations, and times by a clock that may be behind', () => {
  expect([0, 999, 1_250, 90_000].map(duration)).toEqual(['0 ms', '999 ms', '1.25 s', '1.5 min']);
  const relative = [-180_000, -1_000, 180_000].map((millis) => relativeTime(TIME, Date.parse(TIME) + millis));
  expect(relative).toEqual(['in 3 minutes', 'just now', '3 minutes ago']);
});

it('joins two searches only as far as both have come', () => {
  const page = (positions: number[], next?: number): EventPage => ({
    events: positions.map((position) => ({ ...EVENT, position })),
    ...(next !== undefined && { next }),
  });
  expect(joinPages(page([7, 4]), page([8, 7, 5], 4), true, 10)).toEqual(page([8, 7, 5], 4));
  expect(joinPages(page([1], 3), page([0, 2, 3], 5), false, 10)).toEqual(page([0, 1, 2], 3));
  expect(joinPages(page([1]), page([10, 9]), true, 10)).toEqual(page([9, 1]));
  expect(joinPages(page([]), page([9, 11], 12), false, 10)).toEqual(page([9], 10));
});
