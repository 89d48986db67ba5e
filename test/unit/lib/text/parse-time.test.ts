// Imports and searches read the same forms of times.
import { expect, it } from 'vitest';
import { valueTest } from '../../../../src/domain/query/field-condition.ts';
import { instantOf, parseEventTime, readingsIn } from '../../../../src/lib/text/parse-time.ts';

const TIME = '2021-03-09T09:15:00.5Z';

it.each([
  '2021/03/09 09:15:00.500',
  '2021/03/09 10:15:00.5 +0100',
  '2021-03-09  9:15:00,5',
  ' 2021-03-09t09:15:00.5  GMT ',
  '2021-03-09 10:08:28.5+00:53:28',
])('reads %j alike in both', (text) => {
  expect(parseEventTime(text) ?? readingsIn(text, () => 0)[0]).toBe(Date.parse(TIME) * 1000);
  expect([valueTest('==', [TIME])(text), valueTest('==', [text])(TIME)]).toEqual([true, true]);
});

it.each(['2021', '2021-03', '2021/02/29', '2021/03-09', '03/09/2021', '1615281300'])('reads %j in neither', (text) => {
  expect([instantOf(text), parseEventTime(text), readingsIn(text, () => 0)]).toEqual([null, null, []]);
});
