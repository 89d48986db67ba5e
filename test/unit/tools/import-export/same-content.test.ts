// What counts as a difference between the event of a line and a stored event.
import { describe, expect, it } from 'vitest';
import { withoutContent } from '../../../../src/domain/event.ts';
import type { ProposedEvent, RecordedEvent } from '../../../../src/domain/event.ts';
import { withOriginalTime } from '../../../../src/tools/import-export/event-times.ts';
import { differenceOf } from '../../../../src/tools/import-export/same-content.ts';

const EVENT: ProposedEvent = {
  id: '00000000-0000-4000-8000-000000000001',
  type: 'paid',
  data: Buffer.from('{"total":1}'),
  contentType: 'application/json',
  metadata: Buffer.from('{"user":"ann"}'),
  tags: ['a', 'b'],
};

function stored(event: ProposedEvent): RecordedEvent {
  return { ...event, streamId: 'cart-1', revision: 0, position: 0, createdAt: 1 };
}

describe('the difference between a line and a stored event', () => {
  it.each<[string | null, Partial<ProposedEvent>]>([
    [null, {}],
    [null, { tags: ['b', 'a'] }],
    ['type', { type: 'refunded' }],
    ['data', { data: Buffer.from('{"total": 1}') }],
    ['contentType', { contentType: 'text/plain' }],
    ['metadata', { metadata: Buffer.from('{}') }],
    ['tags', { tags: ['a'] }],
    ['tags', { tags: ['a', 'c'] }],
  ])('is %s for the change %j', (field, change) => {
    expect(differenceOf({ ...EVENT, ...change }, stored(EVENT))).toBe(field);
  });

  it('is unknown for an erased event, and names an erasure that the store lacks', () => {
    expect(differenceOf({ ...EVENT, type: 'other' }, stored(withoutContent(EVENT)))).toBeNull();
    expect(differenceOf(withoutContent(EVENT), stored(EVENT))).toBe('erased');
  });

  it('leaves out the revision of a link, but not its stream', () => {
    const link = (text: string, type = '$>'): ProposedEvent => ({ ...EVENT, type, data: Buffer.from(text) });
    expect(differenceOf(link('7@a'), stored(link('999999999999999@a')))).toBeNull();
    expect(differenceOf(link('7@a'), stored(link('7@b')))).toBe('data');
    expect(differenceOf(link('7@a', 'mail'), stored(link('8@a', 'mail')))).toBe('data');
  });

  it.each(['', 'null', '{}', ' { }', '{"user":"ann"}'])('leaves out the original time in the metadata %j', (text) => {
    const plain = { ...EVENT, metadata: Buffer.from(text) };
    const timed = withOriginalTime(plain, 5);
    expect([differenceOf(plain, stored(timed)), differenceOf(timed, stored(plain))]).toEqual([null, null]);
    expect(differenceOf(withOriginalTime(plain, 6), stored(timed))).toBe('metadata');
    expect(differenceOf({ ...EVENT, metadata: Buffer.from('{"a":1}') }, stored(timed))).toBe('metadata');
  });
});
