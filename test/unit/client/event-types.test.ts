// Which data an event and a mock accept. The compiler checks most of this file.
import { expect, expectTypeOf, it } from 'vitest';
import { appendMessage } from '../../../src/client/new-event.ts';
import type { CommandHandler, CommandResult, NewEvent } from '../../../src/client/index.ts';

interface Money {
  readonly cents: number;
}

it('accepts data and metadata that are declared with interface, at any depth', () => {
  const money: Money = { cents: 5 };
  const events: NewEvent[] = [
    { type: 'paid', data: money, metadata: money },
    { type: 'paid', data: { money }, metadata: [money] },
  ];
  const sent = appendMessage('account', events).events.flatMap(({ data, metadata }) => [data, metadata]);
  expect(sent.map(String)).toEqual(['{"cents":5}', '{"cents":5}', '{"money":{"cents":5}}', '[{"cents":5}]']);
});

it('accepts a mocked result of a command that lacks the optional members', () => {
  const mocked = { state: 1, events: [], position: null, duplicate: false };
  expectTypeOf(mocked).toExtend<CommandResult<number, { type: 'paid' }>>();
  expectTypeOf(mocked).toExtend<Awaited<ReturnType<CommandHandler<number, Money, { type: 'paid' }>['handle']>>>();
});

it('does not accept objects that JSON would change', () => {
  type NoJson = Map<string, number> | Set<number> | Promise<Money> | Date | (() => Money) | bigint;
  expectTypeOf<Extract<NoJson, NewEvent['data']>>().toBeNever();
  expectTypeOf<Extract<NoJson, NewEvent['metadata']>>().toBeNever();
});
