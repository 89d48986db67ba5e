// Calls whose clients stall do not keep memory that others wait for, and the memory of decoded
// requests is counted.
import { expect, it, onTestFinished } from 'vitest';
import { kurrentMethods } from '../../../src/grpc/kurrent/methods.ts';
import { ByteBudget } from '../../../src/lib/flow/byte-budget.ts';
import { eventId } from '../../support/events.ts';
import { eventually } from '../../support/eventually.ts';
import { framed } from '../../support/grpc/framed.ts';
import { startService } from '../../support/grpc/grpc-service.ts';
import { connectRaw, RawStream } from '../../support/grpc/raw-stream.ts';
import { encodeFields, pathOf } from '../../support/kurrent/sample-calls.ts';
import type { Fields } from '../../support/kurrent/sample-calls.ts';
import { ManualClock } from '../../support/manual-clock.ts';

const KiB = 1024;
const LIMIT = 1_000 * KiB;
const RESOURCE_EXHAUSTED = 8;
const APPEND = pathOf('Streams/Append').slice(1);
const BATCH = pathOf('Streams/BatchAppend').slice(1);
const SESSION = pathOf('StreamsService/AppendSession').slice(1);

async function start(settings = {}) {
  const clock = new ManualClock();
  const [requests, responses] = [new ByteBudget('requests', LIMIT), new ByteBudget('responses', LIMIT)];
  const memory = { requests, responses, requestBytesMax: LIMIT, callsMax: 100 };
  const service = await startService({ clock, memory, more: kurrentMethods });
  const session = await connectRaw(service.address, settings);
  onTestFinished(async () => {
    session.destroy();
    await service.stop();
  });
  const call = (method: string, ...messages: Fields[]): RawStream => {
    const raw = new RawStream(session, method);
    raw.stream.write(Buffer.concat(messages.map((fields) => framed(encodeFields(fields)))));
    return raw;
  };
  return { service, clock, requests, responses, call };
}

const times = <T>(count: number, item: (at: number) => T): T[] => Array.from({ length: count }, (_, at) => item(at));
const padding = { 99: 'x'.repeat(100 * KiB) };
const options = { 1: { 3: 's' }, 4: {} };
const entries = [{ 1: 'type', 2: 't' }, { 1: 'content-type' }];
const event = (at: number): Fields => ({ 1: { 2: eventId(at) }, 2: entries });
const query = (items: number): Fields => ({
  2: { 1: { 5: { 1: times(items, (item) => ({ 1: times(32, (at) => `${item}-${at}`) })) } } },
});

it.each<[string, string, Fields[]]>([
  ['a subscription with a large request', 'Subscribe', [{ 1: { 1: 's' }, ...padding }]],
  ['a subscription with a large query', 'Subscribe', [query(32)]],
  ['a compatible one', pathOf('Streams/Read').slice(1), [{ 1: { 2: { 2: {} }, 6: {}, 8: {} }, ...padding }]],
  ['an append that does not end', APPEND, [{ 1: options }, ...times(200, (at) => ({ 2: event(at) }))]],
  ['a batch that does not end', BATCH, [{ 1: { 2: eventId(0) }, 2: options, 3: times(200, event) }]],
  ['a session that does not end', SESSION, [{ 1: 's', 2: times(200, () => ({ 3: { 1: 1, 2: 't' } })) }]],
])('%s is counted, and rejected only when others wait for its memory', async (_, method, messages) => {
  const { service, clock, requests, call } = await start();
  const idle = call(method, ...messages);
  await eventually('it to be counted', () => requests.used > 150 * KiB);
  // The answer shows that the server has read what was sent before.
  await call('grpc.health.v1.Health/Check', {}).stream.end().toArray();
  clock.advance(30_000);
  expect(service.server.liveCalls).toBe(1);
  const granted = Promise.withResolvers<undefined>();
  requests.wait(LIMIT, () => granted.resolve(undefined));
  clock.advance(1_000);
  expect(service.server.liveCalls).toBe(0);
  await granted.promise;
  idle.stream.end();
  expect(await idle.status).toMatchObject({ code: RESOURCE_EXHAUSTED });
});

it('with the memory for requests full, large queries are rejected, but small ones and small appends are not', async () => {
  const { requests, call } = await start();
  requests.charge(LIMIT);
  const subscription = call('Subscribe', query(32));
  const small = call(APPEND, { 1: options }, { 2: event(1) });
  for (const { stream } of [subscription, small]) stream.end();
  expect((await subscription.status).code).toBe(RESOURCE_EXHAUSTED);
  expect((await small.status).code).toBe(0);
  await new Promise((resolve) => call('Subscribe', query(1)).stream.once('data', resolve));
});

it('a subscriber that does not read a small response is cut off when others wait for memory', async () => {
  const { service, clock, responses, call } = await start({ initialWindowSize: 0 });
  const stalled = call('Subscribe', { 1: { 1: 's' } });
  await eventually('its next response to be counted', () => responses.used > 0);
  clock.advance(30_000);
  expect(service.server.liveCalls).toBe(1);
  responses.wait(LIMIT, () => undefined);
  clock.advance(1_000);
  await stalled.status;
  await eventually('its memory to be released', () => responses.waiting === 0);
});

it('hundreds of messages in one chunk arrive completely and in order', async () => {
  const { service, requests, call } = await start();
  const { stream, status } = call(APPEND, { 1: options }, ...times(500, (at) => ({ 2: event(at) })));
  stream.end();
  expect((await status).code).toBe(0);
  const events = await service.client().readStream('s').toArray();
  expect(events.map(({ id }) => id)).toEqual(times(500, eventId));
  expect(requests.used).toBe(0);
});
