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
import type { StoreIdentity } from '../../domain/store-identity.ts';
import { checkBoolean, checkKeys } from '../arguments.ts';
import { StoreChangedError, WrongExpectedVersionError } from '../errors.ts';
import type { GraveyarClient } from '../graveyar-client.ts';
import type { Expected } from '../new-event.ts';
import { fromEmmett, toEmmett } from './emmett-events.ts';
import type { EmmettMetadata } from './emmett-events.ts';
import { readRange, versionOf } from './stream-range.ts';

/** Options of {@link emmettEventStore}. */
export interface EmmettOptions {
  /**
   * Leaves erased events out of reads. By default, an erased event makes the read throw
   * UnreadableEventError.
   */
  readonly skipErased?: boolean;
}

/** An event store for Emmett's command handlers. The caller closes the client. */
export function emmettEventStore(client: GraveyarClient, options: EmmettOptions = {}): EventStore<EmmettMetadata> {
  checkKeys(options, ['skipErased'], 'options');
  const store = new EmmettStore(client, checkBoolean(options.skipErased ?? false, 'options.skipErased'));
  // Emmett's own stores are plain objects, which applications spread and wrap in proxies.
  return {
    aggregateStream: store.aggregateStream.bind(store),
    readStream: store.readStream.bind(store),
    appendToStream: store.appendToStream.bind(store),
    streamExists: store.streamExists.bind(store),
  };
}

/**
 * The last reads of this many streams are kept. That is more than an application has commands under
 * way.
 */
const READS_MAX = 10_000;

/** The last event of a read. */
interface ReadEnd {
  readonly revision: number;
  readonly store: StoreIdentity | null;
}

class EmmettStore implements EventStore<EmmettMetadata> {
  readonly #client: GraveyarClient;
  readonly #skipErased: boolean;
  /** The last read of each stream, oldest first. Emmett's versions cannot carry their store. */
  readonly #reads = new Map<string, ReadEnd>();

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
    const read = this.#reads.get(streamName);
    const store = read?.revision === expectedVersion ? read.store : null;
    try {
      // With `missedEvents`, a deleted stream does not match its last revision.
      const options = { expectedVersion, store, missedEvents: typeof expectedVersion === 'number' };
      const { firstRevision, lastRevision } = await this.#client.append(streamName, encoded, options);
      const createdNewStream = firstRevision === 0 || expectedVersion === 'no-stream';
      return { nextExpectedStreamVersion: BigInt(lastRevision + 1), createdNewStream };
    } catch (error) {
      let actual;
      if (error instanceof WrongExpectedVersionError) actual = BigInt((error.actualRevision ?? -1) + 1);
      else if (error instanceof StoreChangedError) actual = await versionOf(this.#client, streamName);
      else throw error;
      throw Object.assign(new ExpectedVersionConflictError(actual, expected), { cause: error });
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
    let end: ReadEnd = { revision: -1, store: null };
    const versions = await readRange(this.#client, streamName, options, (event, store) => {
      end = { revision: event.revision, store };
      if (!event.erased || !this.#skipErased) each(toEmmett(event, options.schema?.versioning?.upcast));
    });
    this.#reads.delete(streamName);
    this.#reads.set(streamName, end);
    if (this.#reads.size > READS_MAX) this.#reads.delete(this.#reads.keys().next().value ?? '');
    assertExpectedVersionMatchesCurrent(versions.version, options.expectedStreamVersion, 0n);
    return versions;
  }
}

function expectedOf(expected: ExpectedStreamVersion): Expected {
  if (expected === NO_CONCURRENCY_CHECK) return 'any';
  if (expected === STREAM_EXISTS) return 'stream-exists';
  return expected === STREAM_DOES_NOT_EXIST || expected === 0n ? 'no-stream' : Number(expected) - 1;
}
