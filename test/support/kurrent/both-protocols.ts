/**
 * The same operations through our SDK and through a published SDK of the compatible API.
 */
import type { Expected, GraveyarClient } from '../../../src/client/index.ts';
import { eventsOf, expecting } from './node-sdk.ts';
import type { Sdk, SdkClient } from './node-sdk.ts';

/** An event, as both protocols can write it. Its data and its metadata contain `text`. */
export interface PlainEvent {
  readonly id: string;
  readonly isJson: boolean;
  readonly text: string;
}

export interface SeenEvent extends PlainEvent {
  readonly stream: string;
  readonly revision: number;
  readonly position: number;
  readonly millis: number;
  readonly metadata: unknown;
}

export interface Protocol {
  /** Resolves to the revision of the last event. */
  append(stream: string, events: readonly PlainEvent[], expected: Expected): Promise<number>;
  remove(stream: string, tombstone: boolean): Promise<unknown>;
  retain(stream: string, metadata: { maxCount?: number; truncateBefore?: number }): Promise<unknown>;
  /** Null: all streams but those of the system. */
  read(stream: string | null, direction: 'forwards' | 'backwards'): Promise<SeenEvent[]>;
}

const FAILURES: Readonly<Record<string, string>> = {
  ...{ WRONG_EXPECTED_VERSION: 'conflict', EVENT_ID_CONFLICT: 'conflict', 'wrong-expected-version': 'conflict' },
  ...{ STREAM_TOMBSTONED: 'tombstoned', 'stream-deleted': 'tombstoned', 'stream-tombstoned': 'tombstoned' },
  ...{ STREAM_NOT_FOUND: 'missing', 'stream-not-found': 'missing' },
};

/** The result, or the same word for the errors of both protocols. */
export function outcomeOf<T>(work: Promise<T>): Promise<T | string> {
  return work.catch((error: unknown) => {
    const { type, code } = error as { type?: string; code: string };
    return FAILURES[type ?? code] ?? String(error);
  });
}

function contentOf({ id, isJson, text }: PlainEvent) {
  return { id, type: 't', data: isJson ? [text] : Buffer.from(text), metadata: { text } };
}

function stateOf(expected: Expected): bigint | string {
  return typeof expected === 'number' ? BigInt(expected) : expected.replace('-', '_');
}

/** Appends through AppendSession, which adds fields to the metadata of events. */
export function sessionProtocol(sdk: Sdk, client: SdkClient): Protocol {
  return {
    ...compatibleProtocol(sdk, client, true),
    append: async (streamName, events, expected) => {
      const made = events.map((event) => sdk.jsonEvent(contentOf(event)));
      const { responses } = await client.multiStreamAppend([
        { streamName, expectedState: stateOf(expected), events: made },
      ]);
      return Number(responses[0]?.revision);
    },
  };
}

export function ownProtocol(client: GraveyarClient): Protocol {
  return {
    append: async (stream, events, expectedVersion) =>
      (await client.append(stream, events.map(contentOf), { expectedVersion })).lastRevision,
    remove: (stream, tombstone) => client.deleteStream(stream, { tombstone }),
    retain: (stream, metadata) => client.setStreamMetadata(stream, metadata),
    read: (stream, direction) =>
      Array.fromAsync(
        stream === null ? client.readAll({ direction }) : client.readStream(stream, { direction }),
        (event) => {
          const { id, streamId, revision, position } = event;
          const isJson = event.contentType === 'application/json';
          const text = isJson ? String(event.json()) : event.text();
          const metadata: unknown = JSON.parse(Buffer.from(event.metadata).toString());
          return { id, isJson, text, metadata, stream: streamId, revision, position, millis: event.created.getTime() };
        },
      ),
  };
}

/** `batches`: whether it uses BatchAppend. The SDK uses Append for calls with credentials. */
export function compatibleProtocol(sdk: Sdk, client: SdkClient, batches: boolean): Protocol {
  const options = batches ? {} : { credentials: { username: 'u', password: 'p' } };
  return {
    append: async (stream, events, expected) => {
      const state = expecting(stateOf(expected));
      const made = events.map((event) =>
        event.isJson ? sdk.jsonEvent(contentOf(event)) : sdk.binaryEvent(contentOf(event)),
      );
      return Number((await client.appendToStream(stream, made, { ...state, ...options })).nextExpectedRevision);
    },
    remove: (stream, tombstone) => (tombstone ? client.tombstoneStream(stream) : client.deleteStream(stream)),
    retain: (stream, metadata) => client.setStreamMetadata(stream, metadata),
    read: async (stream, direction) => {
      const from = direction === 'forwards' ? 'start' : 'end';
      const read = { direction, fromRevision: from, fromPosition: from };
      const events = await eventsOf(stream === null ? client.readAll(read) : client.readStream(stream, read));
      return events
        .filter(({ type }) => !type.startsWith('$'))
        .map(({ id, isJson, data, metadata, streamId, revision, position, created }) => ({
          ...{ id, isJson, metadata, text: isJson ? String(data) : Buffer.from(data as Uint8Array).toString() },
          ...{
            stream: streamId,
            revision: Number(revision),
            position: Number(position.commit) - 1,
            millis: created.getTime(),
          },
        }));
    },
  };
}
