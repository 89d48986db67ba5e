/**
 * How applications load from our stores. Every client parses the data of all events.
 */
import { Client, credentials } from '@grpc/grpc-js';
import { GraveyarClient, WrongExpectedVersionError } from '../../../../src/client/index.ts';
import { ReadResp } from '../../../../src/wire/gen/bigint/kurrent/v1/streams.ts';
import { EventStoreService, ReadStreamRequest } from '../../../../src/wire/gen/graveyar/v1/event_store.ts';
import { encodeFields, pathOf } from '../../../support/kurrent/sample-calls.ts';
import { repeat, upTo } from '../../measure.ts';
import type { Load } from '../../measure.ts';
import { repeatCall } from '../clients.ts';
import { PAYLOAD } from '../prepared-requests.ts';
import { anyOrder, anyOrderOfCommands, checked, ORDER_EVENTS, shopEvent, tagsOf, WARM_SHARE } from './data.ts';
import type { ShopRead } from './data.ts';

type Call = () => Promise<unknown>;

function withSdk(prepare: (client: GraveyarClient) => Call | Promise<Call>): Load {
  return async (address, shape, window) => {
    using client = new GraveyarClient(address);
    return await repeatCall(await prepare(client), shape, window);
  };
}

/** A call for each read, as generated clients make it. */
function withGrpc(prepare: (client: Client) => Call): Load {
  return (address, shape, window) => {
    const client = new Client(address, credentials.createInsecure());
    return repeatCall(prepare(client), shape, window).finally(() => client.close());
  };
}

/** The decoded messages of a server-streaming call. */
function messagesOf<T>(client: Client, path: string, request: Uint8Array, decode: (bytes: Buffer) => T): Promise<T[]> {
  return new Promise((resolve, reject) => {
    const messages: T[] = [];
    const call = client.makeServerStreamRequest(path, (bytes: Buffer) => bytes, decode, Buffer.from(request));
    call
      .on('data', (message: T) => messages.push(message))
      .on('error', reject)
      .on('end', () => resolve(messages));
  });
}

/** Two commands meet on a stream now and then. */
function ignoreConflict(error: unknown): void {
  if (!(error instanceof WrongExpectedVersionError)) throw error;
}

/** Returns the revision of the last event. */
export async function read(
  client: GraveyarClient,
  { stream, isLastOnly, type, tags = [], count }: ShopRead,
): Promise<number> {
  const query = { items: [{ types: type === undefined ? [] : [type], tags }] };
  const reading =
    stream === undefined
      ? client.readAll({ filter: { kind: 'query', query } })
      : client.readStream(stream, isLastOnly === true ? { direction: 'backwards', limit: 1 } : {});
  const events = await reading.toArray();
  for (const event of events) event.json();
  return checked(events, count).revision;
}

export const load = (shape: () => ShopRead): Load => withSdk((client) => () => read(client, shape()));

export const loadAndAppend = withSdk((client) => async () => {
  const order = anyOrderOfCommands();
  const stream = `order-${order}`;
  const expectedVersion = await read(client, { stream, count: ORDER_EVENTS });
  const { type, tags, data, metadata } = shopEvent(stream, expectedVersion + 1, 'noted', tagsOf(order));
  await client.append(stream, [{ type, tags, data, metadata }], { expectedVersion }).catch(ignoreConflict);
});

const anyStream = (): string => `order-${anyOrder(WARM_SHARE)}`;
const decoder = new TextDecoder();
const parsed = (data?: Uint8Array): unknown => JSON.parse(decoder.decode(data));

/** The SDK keeps the state of these streams. They are others, because they grow long. */
const KEPT_STREAMS = 5_000;

export const commandWithKeptState = withSdk(async (client) => {
  const counter = client.typed<{ type: 'bench'; data: string }>().commandHandler(
    {
      initialState: () => 0,
      evolve: (count: number) => count + 1,
      decide: (data: string) => [{ type: 'bench', data } as const],
    },
    { cache: { streamsMax: KEPT_STREAMS } },
  );
  const data = PAYLOAD.toString().slice(2);
  let made = 0;
  const command: Call = () => counter.handle(`kept-${made++ % KEPT_STREAMS}`, data);
  // Each turn has a new client, and a slow machine would spend the whole turn filling its cache.
  await repeat(16, upTo(KEPT_STREAMS), command);
  return command;
});

export const readStream = withGrpc((client) => {
  const { path, responseDeserialize } = EventStoreService.readStream;
  const defaults = ReadStreamRequest.decode(Buffer.alloc(0));
  return async () => {
    const request = ReadStreamRequest.encode({ ...defaults, streamId: anyStream() }).finish();
    const messages = await messagesOf(client, path, request, responseDeserialize);
    checked(messages.flatMap(({ events }) => events.map(({ data }) => parsed(data))));
  };
});

export const readKurrent = withGrpc((client) => async () => {
  const request = encodeFields({ 1: { 1: { 1: { 3: anyStream() }, 3: {} }, 5: 4_096, 8: {}, 9: { 2: {} } } });
  const messages = await messagesOf(client, pathOf('Streams/Read'), request, (bytes) => ReadResp.decode(bytes));
  checked(messages.flatMap(({ content }) => (content?.$case === 'event' ? [parsed(content.event.event?.data)] : [])));
});
