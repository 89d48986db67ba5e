// A conflict brings the events that the appender has missed, if it asks for them.
import { inspect } from 'node:util';
import { expect, it, onTestFinished } from 'vitest';
import { WrongExpectedVersionError } from '../../../src/client/index.ts';
import type { AppendOptions, GraveyarClient } from '../../../src/client/index.ts';
import { MISSED_BYTES_MAX } from '../../../src/grpc/native/append/missed-events.ts';
import { AppendTransactionRequest, ReadResponse } from '../../../src/wire/gen/graveyar/v1/event_store.ts';
import { startService } from '../../support/grpc/grpc-service.ts';
import { ManualClock } from '../../support/manual-clock.ts';
import { startSecured } from '../../support/security/secured-service.ts';

const event = (data: string | Buffer) => ({ type: 't', data });

async function start() {
  const service = await startService();
  onTestFinished(() => service.stop());
  // Its time stands still, so all appends but its first share a call.
  const sdk = service.client({
    discover: false,
    clock: Object.assign(new ManualClock(), { micros: Date.now() * 1000 }),
  });
  await sdk.append('s', ['zero', 'one', 'two'].map(event));
  return { ...service, sdk };
}

async function conflict(sdk: GraveyarClient, options: AppendOptions, stream = 's'): Promise<WrongExpectedVersionError> {
  const error = await sdk
    .append(stream, [event('new')], { missedEvents: true, ...options })
    .catch((reason: unknown) => reason);
  expect(error).toBeInstanceOf(WrongExpectedVersionError);
  return error as WrongExpectedVersionError;
}

const missed = async (...given: Parameters<typeof conflict>) =>
  (await conflict(...given)).missedEvents?.map((one) => one.text());

it('brings all events after the expected version, only on request', async () => {
  const { sdk, client } = await start();
  expect(await missed(sdk, { expectedVersion: 0 })).toEqual(['one', 'two']);
  expect(await missed(client(), { expectedVersion: 1 })).toEqual(['two']);
  expect(await missed(sdk, { expectedVersion: 'no-stream' })).toEqual(['zero', 'one', 'two']);
  expect(await missed(sdk, { expectedVersion: 0, missedEvents: false })).toBeUndefined();
  expect(await missed(sdk, { expectedVersion: 3 })).toBeUndefined();
  expect(await missed(sdk, { expectedVersion: 0 }, 'none')).toBeUndefined();
  expect(inspect(await conflict(sdk, { expectedVersion: 0 }))).not.toContain('two');
  expect(await sdk.append('s', [event('three')], { expectedVersion: 2, missedEvents: true })).toMatchObject({
    lastRevision: 3,
  });
});

it('brings the event of an append that won in the same moment', async () => {
  const { sdk } = await start();
  const [, lost] = await Promise.all([
    sdk.append('s', [event('won')], { expectedVersion: 2 }),
    missed(sdk, { expectedVersion: 2 }),
  ]);
  expect(lost).toEqual(['won']);
});

it('brings no erased content, and nothing after a deletion or truncation', async () => {
  const { sdk } = await start();
  await sdk.eraseEvents('s', [1], { reason: 'asked' });
  expect(await missed(sdk, { expectedVersion: 0 })).toEqual(['', 'two']);
  await sdk.setStreamMetadata('s', { truncateBefore: 1 });
  expect(await missed(sdk, { expectedVersion: 0 })).toBeUndefined();
  expect(await missed(sdk, { expectedVersion: 1 })).toEqual(['two']);
  await sdk.deleteStream('s');
  expect(await conflict(sdk, { expectedVersion: 2 })).toMatchObject({ actualRevision: null });
  await sdk.append('s', [event('anew')], { expectedVersion: 2 });
  expect(await missed(sdk, { expectedVersion: 2 })).toBeUndefined();
  expect(await missed(sdk, { expectedVersion: 'no-stream' })).toBeUndefined();
});

it.each(['inTrailers', 'inAnswer'] as const)('brings events up to the limit %s', async (where) => {
  const { sdk, client } = await start();
  const found = [];
  let overhead = 0;
  // The longest name makes the largest error.
  for (const [name, bytes] of [
    ['0', 200],
    ['1', 0],
    ['2', 1],
  ] as const) {
    const stream = name + 'é'.repeat(511);
    const data = Buffer.alloc(overhead === 0 ? bytes : MISSED_BYTES_MAX[where] - overhead + bytes);
    await sdk.append(stream, [event('seen'), event(data)]);
    const events = (await conflict(where === 'inAnswer' ? sdk : client(), { expectedVersion: 0 }, stream)).missedEvents;
    found.push(events?.length);
    const encoded = (events ?? []).map((one) => ({
      ...ReadResponse.decode(Buffer.of(10, 0)).events[0],
      ...Object.fromEntries(Object.entries(one)),
    }));
    overhead ||= ReadResponse.encode({ events: encoded } as ReadResponse).finish().length - bytes;
  }
  expect(found).toEqual([1, 1, undefined]);
});

it('brings nothing to a user who may only append', async () => {
  const service = await startSecured();
  const admin = service.as();
  await admin.append('s', ['zero', 'one'].map(event));
  await admin.access.setRole('appender', [{ actions: ['append'], streams: '*' }]);
  await admin.access.setUser('ann', { password: 'password 1', roles: ['appender'] });
  expect(await missed(service.as({ username: 'ann', password: 'password 1' }), { expectedVersion: 0 })).toBeUndefined();
  expect(await missed(admin, { expectedVersion: 0 })).toEqual(['one']);
});

it('cannot be asked for in a transaction', async () => {
  const { raw } = await start();
  const appends = [{ streamId: 's', events: [], expectedVersion: undefined, missedEvents: true }];
  const request = AppendTransactionRequest.encode({
    appends,
    imports: [],
    deletions: [],
    condition: undefined,
  }).finish();
  expect(await raw().unary('AppendTransaction', request)).toMatchObject({
    code: 3,
    details: expect.stringContaining('appends[0].missed_events') as unknown,
  });
});
