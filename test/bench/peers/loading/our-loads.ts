/**
 * How applications load from our stores. Every client decodes all events.
 */
import { Client, credentials } from '@grpc/grpc-js';
import { GraveyarClient, WrongExpectedVersionError } from '../../../../src/client/index.ts';
import { ReadResp } from '../../../../src/wire/gen/bigint/kurrent/v1/streams.ts';
import { EventStoreService, ReadStreamRequest } from '../../../../src/wire/gen/graveyar/v1/event_store.ts';
import { encodeFields, pathOf } from '../../../support/kurrent/sample-calls.ts';
import { repeatCall } from '../clients.ts';
import type { Load } from '../measure.ts';
import { PAYLOAD } from '../prepared-requests.ts';
import { anyStream, checked, HOT_STREAMS } from './data.ts';

function withSdk(prepare: (client: GraveyarClient) => () => Promise<unknown>): Load {
  return async (address, shape, window) => {
    using client = new GraveyarClient(address);
    return await repeatCall(prepare(client), shape, window);
  };
}

/** A call for each read, as generated clients make it. */
function withGrpc(prepare: (client: Client) => () => Promise<unknown>): Load {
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

const newEvents = (stream: string) => [{ type: 'bench', data: PAYLOAD, tags: [stream] }];

export const load = withSdk((client) => async () => checked(await client.readStream(anyStream()).toArray()));

export const loadHot = withSdk(
  (client) => async () => checked(await client.readStream(anyStream(HOT_STREAMS)).toArray()),
);

export const loadAndAppend = withSdk((client) => async () => {
  const stream = anyStream();
  const { revision } = checked(await client.readStream(stream).toArray());
  await client.append(stream, newEvents(stream), { expectedVersion: revision }).catch(ignoreConflict);
});

/** The SDK keeps the state of these streams. They are others, because they grow long. */
const KEPT_STREAMS = 5_000;

export const commandWithKeptState = withSdk((client) => {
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
  return () => counter.handle(`kept-${made++ % KEPT_STREAMS}`, data);
});

export const readStream = withGrpc((client) => {
  const { path, responseDeserialize } = EventStoreService.readStream;
  const defaults = ReadStreamRequest.decode(Buffer.alloc(0));
  return async () => {
    const request = ReadStreamRequest.encode({ ...defaults, streamId: anyStream() }).finish();
    checked((await messagesOf(client, path, request, responseDeserialize)).flatMap(({ events }) => events));
  };
});

export const readKurrent = withGrpc((client) => async () => {
  const request = encodeFields({ 1: { 1: { 1: { 3: anyStream() }, 3: {} }, 5: 4_096, 8: {}, 9: { 2: {} } } });
  checked(await messagesOf(client, pathOf('Streams/Read'), request, (bytes) => ReadResp.decode(bytes)));
});
