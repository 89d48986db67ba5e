/**
 * A valid call of every method of the compatible API, as bytes.
 */
import { BinaryWriter, WireType } from '@bufbuild/protobuf/wire';
import type { Client, Metadata, StatusObject } from '@grpc/grpc-js';
import { eventId } from '../events.ts';

type Value = number | string | Fields;
/** A message, by field numbers. A list is a repeated field. */
export interface Fields {
  readonly [field: number]: Value | Value[];
}

/** Encodes a message without its definition. */
export function encodeFields(fields: Fields): Buffer {
  const writer = new BinaryWriter();
  for (const [field, values] of Object.entries(fields) as [string, Value | Value[]][]) {
    for (const value of Array.isArray(values) ? values : [values]) {
      if (typeof value === 'number') writer.tag(Number(field), WireType.Varint).uint64(value);
      else
        writer
          .tag(Number(field), WireType.LengthDelimited)
          .bytes(typeof value === 'string' ? Buffer.from(value) : encodeFields(value));
    }
  }
  return Buffer.from(writer.finish());
}

const PACKAGES: Readonly<Record<string, string>> = {
  Streams: 'event_store.client.streams',
  StreamsService: 'kurrentdb.protocol.v2.streams',
  PersistentSubscriptions: 'event_store.client.persistent_subscriptions',
  Users: 'event_store.client.users',
  Operations: 'event_store.client.operations',
  Projections: 'event_store.client.projections',
  Gossip: 'event_store.client.gossip',
  ServerFeatures: 'event_store.client.server_features',
};

/** The full path of `Service/Method`. */
export function pathOf(method: string): string {
  return `/${PACKAGES[method.split('/')[0] ?? ''] ?? ''}.${method}`;
}

/** The requests of each method, about this stream, in an order in which all calls succeed. */
export function sampleCalls(stream: string): Record<string, Fields[]> {
  const name = { 3: stream };
  const id = { 2: eventId(1) };
  const event = {
    1: id,
    2: [
      { 1: 'type', 2: 't' },
      { 1: 'content-type', 2: 'application/json' },
    ],
    3: '{}',
    4: '{}',
  };
  const record = { 2: { 1: 'by', 2: { 3: 'ann' } }, 3: { 1: 1, 2: 't' }, 4: '{}', 5: stream };
  const group = { 1: { 4: { 1: name, 3: {} }, 2: 'g', 3: { 5: 3, 11: 20, 12: 500, 13: 1, 14: 30_000 } } };
  return {
    'Streams/Append': [{ 1: { 1: name, 4: {} } }, { 2: event }],
    'Streams/BatchAppend': [
      { 1: id, 2: { 1: name, 4: {}, 7: { 1: 9 } }, 3: event },
      { 1: id, 4: 1 },
    ],
    'Streams/Read': [{ 1: { 1: { 1: name, 2: 0 }, 4: 1, 5: 9, 9: { 1: {} }, 10: { 1: 1 } } }],
    'StreamsService/AppendSession': [{ 1: stream, 2: record, 3: 3 }],
    'StreamsService/AppendRecords': [{ 1: [record, record], 2: { 1: { 1: stream, 2: 3 } } }],
    'PersistentSubscriptions/Create': [group],
    'PersistentSubscriptions/Update': [group],
    'PersistentSubscriptions/Read': [
      { 1: { 1: name, 2: 'g', 3: 5 } },
      { 2: { 2: id } },
      { 3: { 2: id, 3: 1, 4: 'why' } },
    ],
    'PersistentSubscriptions/GetInfo': [{ 1: { 1: name, 3: 'g' } }],
    'PersistentSubscriptions/List': [{ 1: { 2: { 1: name } } }],
    'PersistentSubscriptions/ReplayParked': [{ 1: { 1: 'g', 2: name, 4: 2 } }],
    'PersistentSubscriptions/RestartSubsystem': [{}],
    'PersistentSubscriptions/Delete': [{ 1: { 1: name, 2: 'g' } }],
    'Projections/Create': [{ 1: { 3: { 1: stream, 2: 1 }, 4: `fromStream('${stream}')` } }],
    'Projections/Update': [{ 1: { 1: stream, 2: `fromStream('${stream}').when({})`, 4: {} } }],
    'Projections/Enable': [{ 1: { 1: stream } }],
    'Projections/Statistics': [{ 1: { 1: stream } }],
    'Projections/State': [{ 1: { 1: stream, 2: 'p' } }],
    'Projections/Result': [{ 1: { 1: stream } }],
    'Projections/RestartSubsystem': [{}],
    'Projections/Disable': [{ 1: { 1: stream, 2: 1 } }],
    'Projections/Reset': [{ 1: { 1: stream } }],
    'Projections/Delete': [{ 1: { 1: stream, 2: 1 } }],
    'Streams/Delete': [{ 1: { 1: name, 4: {} } }],
    'Streams/Tombstone': [{ 1: { 1: name, 4: {} } }],
    'Users/Create': [{ 1: { 1: 'ann', 2: 'password 1', 3: 'Ann', 4: '$ops' } }],
    'Users/Update': [{ 1: { 1: 'ann', 4: ['reader', '$ops'] } }],
    'Users/ResetPassword': [{ 1: { 1: 'ann', 2: 'password 2' } }],
    'Users/ChangePassword': [{ 1: { 1: 'ann', 2: 'password 2', 3: 'password 3' } }],
    'Users/Disable': [{ 1: { 1: 'ann' } }],
    'Users/Enable': [{ 1: { 1: 'ann' } }],
    'Users/Details': [{ 1: { 1: 'ann' } }],
    'Users/Delete': [{ 1: { 1: 'ann' } }],
    'Operations/StartScavenge': [{ 1: { 1: 1 } }],
    'Operations/ResignNode': [{}],
    'Operations/SetNodePriority': [{}],
    'Operations/RestartPersistentSubscriptions': [{}],
    'Gossip/Read': [{}],
    'ServerFeatures/GetSupportedMethods': [{}],
  };
}

/** The status and the messages of a call. */
export type Called = StatusObject & { readonly answers: readonly Buffer[] };

/** Calls `Service/Method`, of any kind. Cancels the call once it has `answersMax` messages. */
export function callMethod(
  client: Client,
  method: string,
  requests: readonly Buffer[],
  headers: Metadata,
  answersMax = Infinity,
): Promise<Called> {
  return callPath(client, pathOf(method), requests, headers, answersMax);
}

/** Likewise, for a method of any API, by its full path. */
export function callPath(
  client: Client,
  path: string,
  requests: readonly Buffer[],
  headers: Metadata,
  answersMax = Infinity,
): Promise<Called> {
  const identity = (bytes: Buffer): Buffer => bytes;
  return new Promise((resolve) => {
    const answers: Buffer[] = [];
    const call = client.makeBidiStreamRequest(path, identity, identity, headers);
    call.on('data', (answer: Buffer) => {
      if (answers.push(answer) >= answersMax) call.cancel();
    });
    call.on('error', () => undefined);
    call.on('status', (status: StatusObject) => setImmediate(() => resolve({ ...status, answers })));
    for (const request of requests) call.write(request);
    call.end();
  });
}
