// A consumer that was frozen finds old messages in its connection. No connection is opened.
import { EventEmitter } from 'node:events';
import { expect, it } from 'vitest';
import type { DuplexCall } from '../../../src/client/connection/caller.ts';
import { ConsumerCall } from '../../../src/client/consumer-groups/consumer-call.ts';
import { ConsumeResponse } from '../../../src/wire/gen/graveyar/v1/consumer_groups.ts';
import { ManualClock } from '../../support/manual-clock.ts';

it.each([
  { frozenMillis: 2_999, begun: [1, 2] },
  { frozenMillis: 3_000, begun: [undefined, 2] },
])('begins no event that may have expired unread, after $frozenMillis ms', ({ frozenMillis, begun }) => {
  const clock = new ManualClock();
  const call = Object.assign(new EventEmitter(), { write: () => true }) as unknown as DuplexCall;
  const consumer = new ConsumerCall({ call, failed: (error) => error as Error }, clock, {
    group: 'g',
    id: 'one',
    name: '',
    window: 2,
  });
  const receive = (kind: ConsumeResponse['kind']): boolean =>
    call.emit('data', ConsumeResponse.encode({ kind }).finish());
  clock.advance(60_000);
  receive({ $case: 'joined', joined: { acknowledgeMillis: 3_000 } });
  clock.jump(frozenMillis);
  const deliveries = [1, 2].map((id) => ({ id, event: undefined, attempt: 1, deadlineMillis: 3_000 }));
  receive({ $case: 'deliveries', deliveries: { deliveries } });
  const first = consumer.take();
  receive({ $case: 'notice', notice: { revoked: [1], recall: false } });
  clock.advance(100);
  expect([first?.id, consumer.take()?.id]).toEqual(begun);
});
