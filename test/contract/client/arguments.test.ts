// Invalid arguments of SDK calls: every promise rejects with an error that names the argument, and
// nothing is sent.
import { afterEach, beforeEach, describe, expect, it } from 'vitest';
import { GraveyarClient, GraveyarError, InvalidArgumentError } from '../../../src/client/index.ts';
import type { Refusal } from '../../../src/client/index.ts';
import { startService } from '../../support/grpc/grpc-service.ts';
import type { GrpcService } from '../../support/grpc/grpc-service.ts';

let service: GrpcService;
beforeEach(async () => {
  service = await startService();
});
afterEach(() => service.stop());

const cyclic: Record<string, unknown> = {};
cyclic['self'] = cyclic;
const HALF = 'ab\ud83d';
const event = { type: 't' };
const query = { items: [{ types: ['t'], tags: [] }] };

type Method = 'append' | 'transaction' | 'readStream' | 'readAll' | 'subscribe' | 'listStreams';
type Calls<Name extends string> = Record<Name, (...args: unknown[]) => Promise<unknown>>;
/** The client without types, as plain JavaScript sees it. */
interface Untyped extends Calls<Method | 'setStreamMetadata' | 'deleteStream' | 'untilErased' | 'deliveries'> {
  readonly groups: Calls<'create' | 'update' | 'discard' | 'list'>;
  readonly access: Calls<'setUser' | 'setRole'>;
  consume(...args: unknown[]): { readonly finished: Promise<void> };
}

async function first(items: unknown): Promise<unknown> {
  for await (const item of items as AsyncIterable<unknown>) return item;
  return undefined;
}

describe('an invalid argument', () => {
  it.each<[string, (client: Untyped) => Promise<unknown>]>([
    ['streamId', (client) => client.append(undefined, [event])],
    ['streamId', (client) => client.append(HALF, [event])],
    ['events', (client) => client.append('s', event)],
    ['events[0]', (client) => client.append('s', ['t'])],
    ['events[1].type', (client) => client.append('s', [event, { type: 5 }])],
    ['events[0].data', (client) => client.append('s', [{ ...event, data: { n: 1n } }])],
    ['events[0].data', (client) => client.append('s', [{ ...event, data: cyclic }])],
    ['events[0].data', (client) => client.append('s', [{ ...event, data: NaN }])],
    ['events[0].data', (client) => client.append('s', [{ ...event, data: () => 1 }])],
    ['events[0].data', (client) => client.append('s', [{ ...event, data: HALF }])],
    ['events[0].metadata', (client) => client.append('s', [{ ...event, metadata: cyclic }])],
    ['events[0].tags[1]', (client) => client.append('s', [{ ...event, tags: ['a', HALF] }])],
    ['expectedVersion', (client) => client.append('s', [event], { expectedVersion: -1 })],
    ['expectedVersion', (client) => client.append('s', [event], { expectedVersion: 1.5 })],
    ['expectedVersion', (client) => client.append('s', [event], { expectedVersion: 'no_stream' })],
    ['deadlineMillis', (client) => client.append('s', [event], { deadlineMillis: NaN })],
    ['deadlineMillis', (client) => client.append('s', [event], { deadlineMillis: -1 })],
    ['parts', (client) => client.transaction({})],
    ['parts[0].streamId', (client) => client.transaction([{ events: [event] }])],
    ['condition.query', (client) => client.transaction([], { condition: {} })],
    ['condition.afterPosition', (client) => client.transaction([], { condition: { query, afterPosition: -1 } })],
    ['streamId', (client) => first(client.readStream(5))],
    ['from', (client) => first(client.readStream('s', { from: -1 }))],
    ['limit', (client) => first(client.readStream('s', { limit: NaN }))],
    ['direction', (client) => first(client.readStream('s', { direction: 'backward' }))],
    ['from', (client) => first(client.readAll({ from: 5n }))],
    ['from', (client) => first(client.readAll({ from: new Date('x') }))],
    ['silenceMillis', (client) => first(client.readAll({ silenceMillis: 'long' }))],
    ['filter.kind', (client) => first(client.readAll({ filter: { streamPrefix: 'a' } }))],
    ['filter.prefix', (client) => first(client.readAll({ filter: { kind: 'type-prefix' } }))],
    ['filter.query.items', (client) => first(client.readAll({ filter: { kind: 'query', query: {} } }))],
    ['consistency', (client) => first(client.readAll({ consistency: 'strong' }))],
    ['consistency.atLeast', (client) => first(client.readAll({ consistency: { atLeast: 5 } }))],
    ['target', (client) => first(client.subscribe())],
    ['after', (client) => first(client.subscribe({ after: -1 }))],
    ['after', (client) => first(client.subscribe({ stream: 's', after: 'End' }))],
    ['store.lineage', (client) => first(client.subscribe({ after: 1 }, { store: { clusterId: 'x' } }))],
    ['prefix', (client) => first(client.listStreams({ prefix: HALF }))],
    ['pageSize', (client) => first(client.listStreams({ pageSize: -1 }))],
    ['options', (client) => client.append('s', [event], 'no-stream')],
    ['options.expectedRevision', (client) => client.append('s', [event], { expectedRevision: 0 })],
    ['options.streamState', (client) => client.append('s', [event], { streamState: 'no_stream' })],
    ['includeSystem', (client) => first(client.readAll({ includeSystem: 'false' }))],
    ['consistency', (client) => first(client.readAll({ consistency: null }))],
    [
      'condition.query.items[0].tag',
      (client) => client.transaction([], { condition: { query: { items: [{ tag: 'a' }] } } }),
    ],
    ['target.streamId', (client) => first(client.subscribe({ streamId: 's', after: 9 }))],
    ['filter', (client) => first(client.subscribe({ stream: 's', after: 9, filter: { kind: 'query', query } }))],
    ['metadata.maxAge', (client) => client.setStreamMetadata('s', { maxAge: 60 })],
    ['metadata.acl.readRoles', (client) => client.setStreamMetadata('s', { acl: { readRoles: ['ann'] } })],
    ['metadata.acl.read', (client) => client.setStreamMetadata('s', { acl: { read: 'ann' } })],
    ['metadata.acl.read[0]', (client) => client.setStreamMetadata('s', { acl: { read: [HALF] } })],
    ['group.streamId', (client) => client.groups.create('g', { streamId: 's' })],
    ['settings.retries', (client) => client.groups.update('g', { retries: 3 })],
    ['selection.id', (client) => client.groups.discard('g', { id: 7 })],
    ['selection.ids', (client) => client.groups.discard('g', { ids: undefined })],
    ['selection', (client) => client.groups.discard('g', new Set([7]))],
    ['selection', (client) => client.groups.discard('g', new Date(0))],
    ['handler', (client) => client.consume('g', { concurrency: 1 }).finished],
    ['options.signal', (client) => client.append('s', [event], { signal: new AbortController() })],
    ['options.signal', (client) => first(client.readAll({ signal: new AbortController() }))],
    ['options.signal', (client) => first(client.subscribe({}, { signal: 'stop' }))],
    ['options.signal', (client) => client.consume('g', String, { signal: {} }).finished],
    ['options', (client) => first(client.readStream('s', null))],
    ['options', (client) => first(client.subscribe({}, null))],
    ['options', (client) => first(client.listStreams(null))],
    ['options', (client) => client.setStreamMetadata('s', {}, null)],
    ['options', (client) => client.deleteStream('s', null)],
    ['options', (client) => client.untilErased(0, null)],
    ['options', (client) => client.consume('g', String, null).finished],
    ['options', (client) => first(client.deliveries('g', null))],
    ['options', (client) => first(client.groups.list(null))],
    ['options', (client) => client.access.setUser('ann', null)],
    ['concurrency', (client) => client.consume('g', String, { concurrency: 500_001 }).finished],
    ['concurrency', (client) => client.consume('g', String, { concurrency: null }).finished],
    ['onError', (client) => client.consume('g', String, { onError: 'park' }).finished],
    ['window', (client) => first(client.deliveries('g', { window: 1_000_001 }))],
    ['roles', (client) => client.access.setUser('ann', { roles: 'admin' })],
    ['grants[0].streams', (client) => client.access.setRole('r', [{ actions: ['read'], streams: HALF }])],
  ])('is named: %s (%#)', async (field, call) => {
    const client = service.client() as unknown as Untyped;
    const error: unknown = await call(client).catch((reason: unknown) => reason);
    expect(error).toBeInstanceOf(InvalidArgumentError);
    expect(error).toBeInstanceOf(GraveyarError);
    expect(error).toMatchObject({ field });
    expect((error as Error).message).toMatch(new RegExp(`^${field.replace(/[[\]]/g, '\\$&')}: .*; allowed: `));
    expect(await first(service.client().listStreams())).toBeUndefined();
  });

  it.each(['insecure', 'discover', 'useProxy'])('is rejected as the option %s', (name) => {
    expect(() => new GraveyarClient('db', { [name]: 'false' })).toThrow(`options.${name}: is "false"`);
  });

  it.each(['', 'a b', '::1:4000', 'db:0', 'http://db:4000', 5])('is rejected as an address: %s', (address) => {
    expect(() => new GraveyarClient([address as string])).toThrow(InvalidArgumentError);
  });

  it('is redacted in the error if it may contain a password', () => {
    expect(() => new GraveyarClient('ann:se@cret@db:4000')).toThrow('addresses: "…@db:4000" is not an address');
  });
});

describe('a consumer', () => {
  async function withOneEvent(): Promise<GraveyarClient> {
    const client = service.client();
    await client.append('s', [event]);
    await client.groups.create('g', { stream: 's', settings: { firstRetryMillis: 0 } });
    return client;
  }

  it.each<[string, unknown]>([
    ['refusal', undefined],
    ['refusal.action', { action: 'Park' }],
    ['refusal.reason', { action: 'park', reason: new Error('why') }],
    ['refusal.delayMillis', { action: 'retry', delayMillis: '5s' }],
  ])('is told of an invalid %s, and still holds the event', async (field, refusal) => {
    const client = await withOneEvent();
    for await (const delivery of client.deliveries('g')) {
      expect(() => delivery.refuse(refusal as Refusal)).toThrow(`${field}: is `);
      delivery.refuse({ action: 'park' });
      break;
    }
    await expect.poll(() => client.groups.get('g')).toMatchObject({ parked: 1 });
  });

  it.each<[string, unknown]>([
    ['throws a value that cannot be converted to a string', Object.create(null)],
    ['throws an error whose message is not a string', Object.assign(new Error(), { message: 5 })],
  ])('whose handler %s gets the event again', async (_, thrown) => {
    const client = await withOneEvent();
    const handler = (__: unknown, { attempt }: { attempt: number }): void => {
      if (attempt === 1) throw thrown;
    };
    const worker = client.consume('g', handler);
    await expect.poll(() => worker.metrics).toMatchObject({ failed: 1, handled: 1, running: 0 });
    await worker.stop();
  });
});

describe('an unusual but unambiguous argument', () => {
  it('is accepted: any buffer is bytes, a limit of 0 reads nothing, the port of an address has a default', async () => {
    const client = service.client();
    const bytes = Uint8Array.of(1, 2, 3, 4);
    const data = [bytes, bytes.buffer, new DataView(bytes.buffer, 1, 2), new Uint16Array(bytes.buffer)];
    await client.append(
      's',
      data.map((each) => ({ type: 't', data: each })),
    );
    const read = await client.readStream('s', { limit: Infinity }).toArray();
    expect(read.map((each) => [...each.data])).toEqual([
      [1, 2, 3, 4],
      [1, 2, 3, 4],
      [2, 3],
      [1, 2, 3, 4],
    ]);
    expect(await client.readStream('s', { limit: 0 }).toArray()).toEqual([]);
    expect(await client.readAll({ limit: 0 }).toArray()).toEqual([]);
    const elsewhere = new GraveyarClient('127.0.0.9', { connectMillis: 0 });
    await expect(elsewhere.append('s', [event])).rejects.toThrow('127.0.0.9:4000');
    elsewhere.close();
  });

  it('gives undefined for the JSON of an empty payload, and an error for text', async () => {
    const client = service.client();
    await client.append('s', [event, { ...event, data: 'text' }]);
    const [none, text] = await client.readStream('s').toArray();
    expect([none?.json(), none?.metadataJson()]).toEqual([undefined, undefined]);
    expect(() => text?.json()).toThrow('the data of event 1 of "s" is not JSON (text/plain)');
  });
});
