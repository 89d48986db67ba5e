// Spans and their context in events, with OpenTelemetry's SDK.
import { randomUUID } from 'node:crypto';
import { context, propagation, SpanKind, SpanStatusCode, trace } from '@opentelemetry/api';
import { InMemorySpanExporter, NodeTracerProvider, SimpleSpanProcessor } from '@opentelemetry/sdk-trace-node';
import type { ReadableSpan } from '@opentelemetry/sdk-trace-node';
import { beforeEach, describe, expect, it } from 'vitest';
import { GraveyarClient, limits, StreamNotFoundError } from '../../../src/client/index.ts';
import type { NewEvent } from '../../../src/client/index.ts';
import { startTestStore } from '../../../src/testing/index.ts';
import type { TestStore } from '../../../src/testing/index.ts';
import { nth } from '../../support/nth.ts';

const exporter = new InMemorySpanExporter();
let store: TestStore;
let client: GraveyarClient;

beforeEach(async () => {
  store = await startTestStore();
  client = store.client;
  // After the client was made, as in applications that set up their traces late.
  new NodeTracerProvider({ spanProcessors: [new SimpleSpanProcessor(exporter)] }).register();
  return async () => {
    await store.stop();
    for (const api of [trace, context, propagation]) api.disable();
    exporter.reset();
  };
});

const spans = (name: string): ReadableSpan[] => exporter.getFinishedSpans().filter((span) => span.name === name);
const span = (name: string, at = 0): ReadableSpan => nth(spans(name), at);
const idOf = (one: ReadableSpan): string => one.spanContext().spanId;
const parentOf = (one: ReadableSpan): string | undefined => one.parentSpanContext?.spanId;
const traceparent = (one: ReadableSpan): string => `00-${one.spanContext().traceId}-${idOf(one)}-01`;

async function metadataIn(streamId: string): Promise<string[]> {
  return (await client.readStream(streamId).toArray()).map(({ metadata }) => Buffer.from(metadata).toString('latin1'));
}

describe('an append', () => {
  it("is a child of the active span, and its events have its context but not the application's baggage", async () => {
    const baggage = propagation.createBaggage({ user: { value: 'ann' } });
    const withBaggage = propagation.setBaggage(context.active(), baggage);
    await trace.getTracer('shop').startActiveSpan('request', {}, withBaggage, async (request) => {
      await client.append('cart', [{ type: 'a' }, { type: 'b', metadata: { cause: { traceparent: 'ä' } } }]);
      request.end();
    });
    const append = span('append');
    expect(parentOf(append)).toBe(idOf(span('request')));
    expect(append.kind).toBe(SpanKind.PRODUCER);
    expect(append.attributes).toEqual({
      'messaging.system': 'graveyar',
      'messaging.operation.name': 'append',
      'messaging.operation.type': 'send',
      'messaging.destination.name': 'cart',
      'messaging.batch.message_count': 2,
    });
    expect((await client.readStream('cart').toArray()).map((event) => event.metadataJson())).toEqual([
      { traceparent: traceparent(append) },
      { cause: { traceparent: 'ä' }, traceparent: traceparent(append) },
    ]);
  });

  it('is traced in a transaction too', async () => {
    await client.transaction(['a', 'b'].map((streamId) => ({ streamId, events: [{ type: 'a', metadata: {} }] })));
    expect(await metadataIn('b')).toEqual([`{"traceparent":"${traceparent(span('transaction'))}"}`]);
  });

  it('is traced in a session too', async () => {
    await using session = client.session();
    await session.append('cart', [{ type: 'a' }]);
    expect(await metadataIn('cart')).toEqual([`{"traceparent":"${traceparent(span('append'))}"}`]);
  });

  it('keeps metadata that is no object, is bytes, or has a context', async () => {
    const given = [Buffer.from('{}'), Buffer.from([0xff]), Buffer.alloc(0), 'text', [1], null, { traceparent: 'own' }];
    await client.append(
      'cart',
      given.map((metadata) => ({ type: 'a', metadata })),
    );
    expect(await metadataIn('cart')).toEqual(['{}', '\xff', '', '"text"', '[1]', 'null', '{"traceparent":"own"}']);
  });

  it('leaves the context out only where it would exceed a limit', async () => {
    const added = ',"traceparent":""'.length + 55;
    const filled = (bytes: number): NewEvent => ({ type: 'a', metadata: { a: 'x'.repeat(bytes - '{"a":""}'.length) } });
    const large = { type: 'a', data: Buffer.alloc(limits.eventBytes - added) };
    await client.append('cart', [
      filled(limits.metadataBytes - added),
      filled(limits.metadataBytes - added + 1),
      large,
    ]);
    expect((await metadataIn('cart')).map((text) => text.includes('traceparent'))).toEqual([true, false, false]);
  });

  it('is stored once when it is repeated in another trace', async () => {
    const events = [{ type: 'a', id: randomUUID() }];
    await client.append('cart', events, { expectedVersion: 'no-stream' });
    expect(await client.append('cart', events, { expectedVersion: 'no-stream' })).toMatchObject({ duplicate: true });
    expect(await metadataIn('cart')).toEqual([`{"traceparent":"${traceparent(span('append', 0))}"}`]);
  });

  it('shows its error', async () => {
    await expect(client.append('cart', [{ type: 'a' }], { expectedVersion: 3 })).rejects.toMatchObject({
      code: 'WRONG_EXPECTED_VERSION',
    });
    expect(span('append').status.code).toBe(SpanStatusCode.ERROR);
    expect(span('append').attributes['error.type']).toBe('WRONG_EXPECTED_VERSION');
  });

  it('is not traced with the option off, or without OpenTelemetry', async () => {
    using quiet = new GraveyarClient(store.address, { traces: false });
    await quiet.append('cart', [{ type: 'a' }]);
    trace.disable();
    await client.append('cart', [{ type: 'a' }]);
    expect(await metadataIn('cart')).toEqual(['', '']);
    expect(await client.traceEvent(nth(await client.readAll().toArray(), 0), () => 7)).toBe(7);
    expect(exporter.getFinishedSpans()).toEqual([]);
  });
});

it('a read is one span, also when it is left early; a missing stream is no error', async () => {
  await client.append('cart', [{ type: 'a' }, { type: 'b' }]);
  for await (const event of client.readStream('cart')) if (event.type === 'a') break;
  await expect(client.readStream('none').toArray()).rejects.toThrow(StreamNotFoundError);
  await expect(client.readAll({ from: 99 }).toArray()).rejects.toMatchObject({ name: 'BeyondEndError' });
  expect(span('read').attributes).toMatchObject({
    'messaging.destination.name': 'cart',
    'messaging.batch.message_count': 2,
  });
  expect(spans('read').map(({ attributes }) => attributes['error.type'])).toEqual([undefined, undefined, 'BEYOND_END']);
});

describe("the producer's trace continues", () => {
  beforeEach(async () => {
    await client.groups.create('mail', { stream: 'cart' });
    await client.append('cart', [{ type: 'a' }]);
  });
  const react = (): Promise<unknown> => client.append('mails', [{ type: 'sent' }]);

  it("in each attempt of a consumer's handler, and in what that appends", async () => {
    const done = Promise.withResolvers<unknown>();
    const onError = () => ({ action: 'retry', delayMillis: 0 }) as const;
    const worker = client.consume(
      'mail',
      async (_, { attempt }) => {
        if (attempt === 1) throw new RangeError('no');
        done.resolve(await react());
      },
      { onError },
    );
    await done.promise;
    await worker.stop();
    expect(spans('process').map(parentOf)).toEqual([idOf(span('append')), idOf(span('append'))]);
    expect(span('process').links.map((link) => link.context.spanId)).toEqual([idOf(span('append'))]);
    expect(span('process').kind).toBe(SpanKind.CONSUMER);
    expect(span('process').attributes).toMatchObject({
      'error.type': 'RangeError',
      'messaging.consumer.group.name': 'mail',
    });
    expect(parentOf(span('append', 1))).toBe(idOf(span('process', 1)));
  });

  it('in the loop of a typed subscription', async () => {
    for await (const event of client.typed<{ type: 'a' }>().subscribe({ stream: 'cart' })) {
      await client.traceEvent(event, react);
      break;
    }
    expect(spans('process').map(parentOf)).toEqual([idOf(span('append'))]);
    expect(parentOf(span('append', 1))).toBe(idOf(span('process')));
  });

  it('in loops that do not ask for it', async () => {
    for await (const event of client.subscribe({ stream: 'cart' })) if (event.type === 'a') break;
    for await (const { event } of client.deliveries('mail')) if (event.type === 'a') break;
    expect(spans('process').map(parentOf)).toEqual([idOf(span('append')), idOf(span('append'))]);
  });

  it('for an event that was read, unless its metadata has no valid context', async () => {
    const others = [Buffer.from('{broken'), { traceparent: 5 }, { traceparent: 'wrong' }];
    await client.append(
      'cart',
      others.map((metadata) => ({ type: 'a', metadata })),
    );
    for (const event of await client.readStream('cart').toArray()) await client.traceEvent(event, () => undefined);
    expect(spans('process').map(parentOf)).toEqual([idOf(span('append')), undefined, undefined, undefined]);
  });
});
