/**
 * The entry point `…/emmett`: a client as an event store of Emmett. No other entry point loads
 * Emmett.
 *
 * Versions count events, as in Emmett's own stores: a missing stream is at 0, and a stream whose
 * last revision is n is at n + 1.
 */
import {
  assertExpectedVersionMatchesCurrent,
  ExpectedVersionConflictError,
  NO_CONCURRENCY_CHECK,
  STREAM_DOES_NOT_EXIST,
  STREAM_EXISTS,
} from '@event-driven-io/emmett';
import type {
  AggregateStreamOptions,
  AggregateStreamResult,
  AppendToStreamOptions,
  AppendToStreamResult,
  Event,
  EventStore,
  ExpectedStreamVersion,
  ReadEvent,
  ReadStreamOptions,
  ReadStreamResult,
} from '@event-driven-io/emmett';
import { checkBoolean, checkKeys } from '../arguments.ts';
import { WrongExpectedVersionError } from '../errors.ts';
import type { GraveyarClient } from '../graveyar-client.ts';
import type { Expected } from '../new-event.ts';
import { fromEmmett, toEmmett } from './emmett-events.ts';
import type { EmmettMetadata } from './emmett-events.ts';
import { readRange, versionOf } from './stream-range.ts';

/** Options of {@link emmettEventStore}. */
export interface EmmettOptions {
  /** Leaves erased events out of reads. Default: false, and they throw UnreadableEventError. */
  readonly skipErased?: boolean;
}

/** An event store for Emmett's command handlers. The caller closes the client. */
export function emmettEventStore(client: GraveyarClient, options: EmmettOptions = {}): EventStore<EmmettMetadata> {
  checkKeys(options, ['skipErased'], 'options');
  return new EmmettStore(client, checkBoolean(options.skipErased ?? false, 'options.skipErased'));
}

class EmmettStore implements EventStore<EmmettMetadata> {
  readonly #client: GraveyarClient;
  readonly #skipErased: boolean;

  constructor(client: GraveyarClient, skipErased: boolean) {
    this.#client = client;
    this.#skipErased = skipErased;
  }

  async aggregateStream<State, E extends Event, Stored extends Event = E>(
    streamName: string,
    { evolve, initialState, read = {} }: AggregateStreamOptions<State, E, EmmettMetadata, Stored>,
  ): Promise<AggregateStreamResult<State>> {
    let state = initialState();
    const { version, reached } = await this.#read(streamName, read, (event) => {
      state = evolve(state, event);
    });
    // An append on the state of a part of the stream must conflict.
    return { state, currentStreamVersion: reached, streamExists: version > 0n };
  }

  async readStream<E extends Event, Stored extends Event = E>(
    streamName: string,
    options: ReadStreamOptions<bigint, E, Stored> = {},
  ): Promise<ReadStreamResult<E, EmmettMetadata>> {
    const events: ReadEvent<E, EmmettMetadata>[] = [];
    const { version } = await this.#read(streamName, options, (event) => events.push(event));
    return { events, currentStreamVersion: version, streamExists: version > 0n };
  }

  async appendToStream<E extends Event, Stored extends Event = E>(
    streamName: string,
    events: E[],
    { expectedStreamVersion: expected = NO_CONCURRENCY_CHECK, schema }: AppendToStreamOptions<bigint, E, Stored> = {},
  ): Promise<AppendToStreamResult> {
    if (events.length === 0) {
      const version = await versionOf(this.#client, streamName);
      assertExpectedVersionMatchesCurrent(version, expected, 0n);
      return { nextExpectedStreamVersion: version, createdNewStream: false };
    }
    const encoded = events.map((event) => fromEmmett(event, schema?.versioning?.downcast));
    const expectedVersion = expectedOf(expected);
    try {
      // With `missedEvents`, a deleted stream does not match its last revision.
      const options = { expectedVersion, missedEvents: typeof expectedVersion === 'number' };
      const { firstRevision, lastRevision } = await this.#client.append(streamName, encoded, options);
      const createdNewStream = firstRevision === 0 || expectedVersion === 'no-stream';
      return { nextExpectedStreamVersion: BigInt(lastRevision + 1), createdNewStream };
    } catch (error) {
      if (!(error instanceof WrongExpectedVersionError)) throw error;
      const conflict = new ExpectedVersionConflictError(BigInt((error.actualRevision ?? -1) + 1), expected);
      throw Object.assign(conflict, { cause: error });
    }
  }

  async streamExists(streamName: string): Promise<boolean> {
    return (await versionOf(this.#client, streamName)) > 0n;
  }

  async #read<E extends Event, Stored extends Event>(
    streamName: string,
    options: ReadStreamOptions<bigint, E, Stored>,
    each: (event: ReadEvent<E, EmmettMetadata>) => unknown,
  ): Promise<{ version: bigint; reached: bigint }> {
    const versions = await readRange(this.#client, streamName, options, (event) => {
      if (!event.erased || !this.#skipErased) each(toEmmett(event, options.schema?.versioning?.upcast));
    });
    assertExpectedVersionMatchesCurrent(versions.version, options.expectedStreamVersion, 0n);
    return versions;
  }
}

function expectedOf(expected: ExpectedStreamVersion): Expected {
  if (expected === NO_CONCURRENCY_CHECK) return 'any';
  if (expected === STREAM_EXISTS) return 'stream-exists';
  return expected === STREAM_DOES_NOT_EXIST || expected === 0n ? 'no-stream' : Number(expected) - 1;
}
