/**
 * The client that applications use. The other files of this folder are its parts.
 */
import type { AppendResult } from '../domain/append.ts';
import { EventStoreService } from '../wire/gen/graveyar/v1/event_store.ts';
import type { GetStreamMetadataRequest, ListStreamsRequest, StreamInfo } from '../wire/gen/graveyar/v1/event_store.ts';
import { systemClock } from '../lib/clock.ts';
import { AccessClient } from './access-client.ts';
import { CHANGE_KEYS } from './append/append-options.ts';
import type { AppendOptions, ChangeOptions } from './append/append-options.ts';
import { Appender } from './append/appender.ts';
import { AppendSession } from './append/append-session.ts';
import type { SessionOptions } from './append/append-session.ts';
import { isConnectionDirectory, readConnectionDirectory } from './connection/connection-directory.ts';
import { readDestination } from './connection/connection-string.ts';
import {
  asNumber,
  callOf,
  checkBoolean,
  checkKeys,
  checkMillis,
  checkObject,
  checkText,
  checkWhole,
  invalid,
} from './arguments.ts';
import { Authorization } from './connection/authorization.ts';
import { RpcCaller } from './connection/caller.ts';
import type { UnaryMethodDefinition } from './connection/caller.ts';
import { ClientRemovals } from './commands/removals.ts';
import { ClusterClient } from './cluster-client.ts';
import type { ErasureProgress } from './cluster-client.ts';
import type { CallOptions, ClientOptions, ConnectionDirectory } from './client-options.ts';
import { Endpoints } from './connection/endpoints.ts';
import { ERASE_MATCHING_KEYS, erasePages } from './erase-matching.ts';
import type { ErasedMatches, EraseMatchingOptions, EraseSelector } from './erase-matching.ts';
import {
  checkReach,
  ERASE_KEYS,
  eraseEventsRequest,
  eraseStreamRequest,
  untilErased,
  warningsAfter,
} from './erasure.ts';
import type { EraseEventsOptions, EraseStreamOptions, Revisions, UntilErasedOptions } from './erasure.ts';
import { StreamNotFoundError } from './errors.ts';
import { openTls } from './connection/open-tls.ts';
import { EventStream } from './read/event-stream.ts';
import { Deliveries } from './consumer-groups/deliveries.ts';
import type { DeliveriesOptions } from './consumer-groups/deliveries.ts';
import { GroupsClient } from './consumer-groups/groups-client.ts';
import { IndexesClient } from './indexes-client.ts';
import { ServerProjectionsClient } from './server-projections.ts';
import { Worker } from './consumer-groups/worker.ts';
import type { ConsumeOptions, Handler } from './consumer-groups/worker.ts';
import type { NewEvent } from './new-event.ts';
import { consistencyMessage, allRead, streamRead } from './read/read-requests.ts';
import type { Consistency, ReadAllOptions, ReadStreamOptions } from './read/read-requests.ts';
import { withinSilence } from './read/read-limits.ts';
import type { ReadLimits } from './read/read-limits.ts';
import type { RecordedEvent } from './read/recorded-event.ts';
import { QueryWarnings } from './read/query-warnings.ts';
import { countEvents, listEventTypes } from './read/summaries.ts';
import type { SummaryOptions } from './read/summaries.ts';
import { metadataStateOf, deleteStreamRequest, setMetadataRequest } from './stream-metadata.ts';
import type { DeleteOptions, StreamMetadata, StreamMetadataState } from './stream-metadata.ts';
import { Subscription } from './read/subscription.ts';
import type { SubscribeOptions } from './read/subscription.ts';
import type { SubscriptionTarget } from './read/subscription-requests.ts';
import { timeLeft } from './connection/time-left.ts';
import type { TransactionOptions, TransactionPart } from './append/transaction.ts';
import { Traces } from './traces/traces.ts';
import type { TracedEvent } from './traces/traces.ts';
import { explainOlderServer } from './erased-fields.ts';
import { EventCodec } from './typed/event-codec.ts';
import { TypedClient } from './typed/typed-client.ts';
import type { DomainEvent, EventsOf, InputsOf, JsonEvent, Schema, TypedOptions } from './typed/typed-event.ts';

/** Options of {@link GraveyarClient.listStreams}. */
export interface ListStreamsOptions extends ReadLimits {
  /** Only streams whose id begins with this. */
  readonly prefix?: string;
  /** Streams per call, 1 to 1,000. Default 100. */
  readonly pageSize?: number;
  readonly consistency?: Consistency;
}

/** Options of {@link GraveyarClient.streamMetadata}. */
export interface MetadataOptions extends ReadLimits {
  /** Default: linearizable. */
  readonly consistency?: Consistency;
}

/** Options of {@link GraveyarClient.setStreamMetadata}. */
export interface SetMetadataOptions extends ChangeOptions {
  /** A UUID that makes a repeated call set the metadata once. Default: a new one for each call. */
  readonly id?: string;
  /** For imports: takes the time of the newest event. */
  readonly backdated?: boolean;
}

/** A page of streams. */
export interface StreamPage {
  readonly streams: readonly StreamInfo[];
  /** The `pageToken` of the next page; empty after the last page. */
  readonly nextPageToken: string;
}

/** Names a method that only imports use. */
export const FIND_FORGETTING = Symbol('findForgetting');
/** Names the method by which an import asks whether it can set metadata with an old time. */
export const BACKDATES = Symbol('backdates');

const DURATIONS = ['deadlineMillis', 'connectMillis', 'firstBackoffMillis', 'longestBackoffMillis'] as const;
const SWITCHES = ['insecure', 'discover', 'useProxy', 'traces'] as const;
const LISTING_KEYS = ['prefix', 'pageSize', 'consistency', 'silenceMillis'] as const;

/** A client remembers this many kinds of warnings, because keys may come from its users. */
const WARNING_KINDS_MAX = 100;

/**
 * Appends to, reads from and subscribes to a store. Connects on first use and allows any number of
 * concurrent calls. Every method rejects with a {@link GraveyarError}, or with the reason of the
 * signal it was given.
 */
export class GraveyarClient {
  /** Cluster administration. */
  readonly cluster: ClusterClient;
  /** Consumer groups. */
  readonly groups: GroupsClient;
  /** Scripts that run in the server. */
  readonly serverProjections: ServerProjectionsClient;
  /** Manages the indexes that make reads and searches fast. */
  readonly indexes: IndexesClient;
  /** Users, roles and tokens. */
  readonly access: AccessClient;
  readonly #endpoints: Endpoints;
  readonly #caller: RpcCaller;
  readonly #appender: Appender;
  readonly #removals = new ClientRemovals();
  readonly #warn: (message: string) => void;
  readonly #searchWarnings = new Set<string>();
  readonly #queries = new QueryWarnings((warning) => this.#warnOnce(warning));
  #refusalsQuietUntil = -Infinity;

  /**
   * `addresses` is the `host:port` of one or more members, in an array or separated by commas; a
   * connection string such as `graveyar://user:password@a,b,c?tls=true`; or `{ connectionDirectory
   * }`. `overrides` take precedence over the last two.
   * @example using client = new GraveyarClient('127.0.0.1:4000');
   */
  constructor(addresses: string | readonly string[] | ConnectionDirectory, overrides: ClientOptions = {}) {
    const { addresses: list, options } = isConnectionDirectory(addresses)
      ? readConnectionDirectory(addresses, overrides, emitWarning)
      : readDestination(addresses, overrides);
    checkKeys(options, [...DURATIONS, ...SWITCHES, 'tls', 'credentials', 'onWarning', 'clock'], 'options');
    for (const key of DURATIONS) checkMillis(options[key] ?? undefined, `options.${key}`);
    for (const key of SWITCHES) checkBoolean(options[key] ?? false, `options.${key}`);
    const clock = options.clock ?? systemClock;
    const connectMillis = options.connectMillis ?? Infinity;
    const { discover = true, useProxy = true, onWarning: warn = emitWarning } = options;
    const tls = options.tls === undefined ? null : openTls(options.tls, { clock, warn });
    this.#endpoints = new Endpoints(list, { tls, clock, connectMillis, discover, useProxy });
    this.#caller = new RpcCaller(this.#endpoints, {
      authorization: new Authorization(options),
      deadlineMillis: options.deadlineMillis ?? 30_000,
      backoff: { first: options.firstBackoffMillis ?? 50, longest: options.longestBackoffMillis ?? 500 },
      clock,
      traces: new Traces(options.traces ?? true),
    });
    this.#warn = warn;
    this.#appender = new Appender(this.#caller, this.#queries);
    this.cluster = new ClusterClient(this.#caller);
    this.groups = new GroupsClient(this.#caller, warn, this.#queries);
    this.indexes = new IndexesClient(this.#caller);
    this.serverProjections = new ServerProjectionsClient(this.#caller);
    this.access = new AccessClient(this.#caller);
  }

  /**
   * A view of this client whose events are of the union `E`, and narrow on `type`. `Old` are the
   * events that `upcast` converts. Throws InvalidArgumentError for invalid options.
   * @example const carts = client.typed<{ type: 'item-added'; data: { sku: string } }>();
   */
  typed<E extends JsonEvent<E>, Old extends DomainEvent = never>(
    options: NoInfer<TypedOptions<E, Old>> = {},
  ): TypedClient<E> {
    const { clock, deadlineMillis, traces } = this.#caller.settings;
    return new TypedClient(
      {
        client: this,
        clock,
        deadlineMillis,
        traces,
        warn: this.#warn,
        removals: this.#removals,
        queries: this.#queries,
      },
      new EventCodec<E>(options),
    );
  }

  /**
   * Like {@link typed}, for events that all have a schema. Their types are inferred: appends take
   * the input of a schema, and reads return its output.
   * @example const carts = client.typedBy({ 'item-added': z.object({ sku: z.string() }) });
   */
  typedBy<Schemas extends Readonly<Record<keyof Schemas, Schema>>, Old extends DomainEvent = never>(
    schemas: Schemas,
    options: NoInfer<Pick<TypedOptions<InputsOf<Schemas>, Old>, 'formerly' | 'upcast' | 'erasedAs'>> = {},
  ): TypedClient<EventsOf<Schemas>, InputsOf<Schemas>> {
    checkObject(schemas, 'schemas');
    checkKeys(options, ['formerly', 'upcast', 'erasedAs'], 'options');
    const stray = Object.keys(options.formerly ?? {}).find((type) => !Object.hasOwn(schemas, type));
    if (stray !== undefined) throw invalid(`options.formerly.${stray}`, 'has no schema', 'the current name of a type');
    const given: object = { ...options, schemas };
    const view: unknown = this.typed<DomainEvent>(given);
    return view as TypedClient<EventsOf<Schemas>, InputsOf<Schemas>>;
  }

  /**
   * Appends events to one stream, atomically and durably. Retries automatically where that is safe.
   * Missing event ids are generated before the first attempt, so retries never duplicate events.
   * Concurrent appends are independent of each other, although they share a call to the server.
   * @example await client.append('cart-1', [{ type: 'item-added', data: { sku: 'tea' } }]);
   */
  append(streamId: string, events: readonly NewEvent[], options: AppendOptions = {}): Promise<AppendResult> {
    return this.#appender.append(streamId, events, options);
  }

  /**
   * Appends to several streams atomically. Returns one result for each part, in order.
   * @example
   * const debit = { streamId: 'account-1', events: [{ type: 'debited' }] };
   * await client.transaction([debit, { streamId: 'account-2', events: [{ type: 'credited' }] }]);
   */
  transaction(parts: readonly TransactionPart[], options: TransactionOptions = {}): Promise<readonly AppendResult[]> {
    return this.#appender.transaction(parts, options);
  }

  /** Opens a session: many appends in flight, in order. */
  session(options: SessionOptions = {}): AppendSession {
    return new AppendSession(this.#caller, options);
  }

  /**
   * Reads one stream. The iteration rejects with {@link StreamNotFoundError} when the stream has no
   * events. Concurrent reads are independent of each other, although short ones share a call.
   * @example for await (const event of client.readStream('cart-1')) console.log(event.json());
   */
  readStream(streamId: string, options: ReadStreamOptions = {}): EventStream {
    return new EventStream(this.#caller, streamRead(streamId, options), options, streamId);
  }

  /**
   * Reads the whole store, with an optional filter.
   * @example const newest = await client.readAll({ direction: 'backwards', limit: 10 }).toArray();
   */
  readAll(options: ReadAllOptions = {}): EventStream {
    this.#queries.ofFilter(options);
    return new EventStream(this.#caller, allRead(options, this.#warnOnce), options);
  }

  /** Counts the events that {@link readAll} would return, without fetching them. */
  countEvents(options: SummaryOptions = {}): Promise<number> {
    this.#queries.ofFilter(options);
    return countEvents(this.#caller, options, this.#warnOnce);
  }

  /** Yields the newest event of each type that the caller may read, newest first. It scans. */
  listEventTypes(options: SummaryOptions = {}): AsyncGenerator<RecordedEvent> {
    this.#queries.ofFilter(options);
    return listEventTypes(this.#caller, options, this.#warnOnce);
  }

  /**
   * Yields existing events, then new ones as they are appended, until the signal is aborted or the
   * iteration ends.
   * @example for await (const event of client.subscribe({ stream: 'cart-1' })) console.log(event);
   */
  subscribe(target: SubscriptionTarget, options: SubscribeOptions = {}): Subscription {
    this.#queries.ofFilter(target);
    return new Subscription(this.#caller, this.#warnOfRefusal, target, this.#revisionAt, options);
  }

  /**
   * Handles the events of a consumer group, as one of its consumers. Each event is handled at least
   * once. Await `finished` of the result.
   * @example await client.consume('mailer', (event) => console.log(event.type)).finished;
   */
  consume(group: string, handler: Handler, options: ConsumeOptions = {}): Worker {
    return new Worker(this.#caller, group, handler, options);
  }

  /** Like {@link consume}, but yields the events. Settle each of them. */
  deliveries(group: string, options: DeliveriesOptions = {}): Deliveries {
    return new Deliveries(this.#caller, group, options);
  }

  /**
   * Runs `handler` in the OpenTelemetry span of an event that a loop has received, so that its own
   * spans and appends continue the producer's trace. Without OpenTelemetry it only runs `handler`.
   */
  async traceEvent<T>(event: TracedEvent, handler: () => T | Promise<T>): Promise<T> {
    return this.#caller.settings.traces.continue(event, handler);
  }

  /** All streams, sorted by the bytes of their ids. Fetches the next page when it is needed. */
  async *listStreams(options: ListStreamsOptions = {}): AsyncGenerator<StreamInfo, void, undefined> {
    const left = timeLeft(this.#caller.settings.clock, callOf(options, LISTING_KEYS), 'the listing');
    let page = await this.listStreamsPage(options);
    yield* page.streams;
    while (page.nextPageToken !== '') {
      page = await this.listStreamsPage({ ...options, ...left(), pageToken: page.nextPageToken });
      yield* page.streams;
    }
  }

  /**
   * One page of streams. `pageToken` comes from the previous page; empty or missing for the first
   * page. A page may be short or empty: only an empty `nextPageToken` ends the listing.
   */
  async listStreamsPage(options: ListStreamsOptions & { readonly pageToken?: string } = {}): Promise<StreamPage> {
    const call = withinSilence(callOf(options, [...LISTING_KEYS, 'pageToken']), options);
    const request: ListStreamsRequest = {
      prefix: checkText(options.prefix ?? '', 'prefix'),
      pageSize: checkWhole(asNumber(options.pageSize ?? 0), 'pageSize'),
      pageToken: checkText(options.pageToken ?? '', 'pageToken'),
      consistency: consistencyMessage(options.consistency),
    };
    return this.#caller.call(EventStoreService.listStreams, request, call);
  }

  /** A stream's retention settings and custom metadata. */
  async streamMetadata(streamId: string, options: MetadataOptions = {}): Promise<StreamMetadataState> {
    const call = withinSilence(callOf(options, ['consistency', 'silenceMillis']), options);
    const request: GetStreamMetadataRequest = {
      consistency: consistencyMessage(options.consistency),
      streamId: checkText(streamId, 'streamId'),
    };
    return metadataStateOf(await this.#caller.call(EventStoreService.getStreamMetadata, request, call));
  }

  /** Whether `backdated` metadata leaves room for older events. Undefined before release 0.8.0. */
  async [BACKDATES](): Promise<boolean | undefined> {
    return (await this.#caller.call(EventStoreService.findForgetting, { streamIds: [] }, {})).backdates;
  }

  /** Returns those of up to 1,000 streams that have `forgetRemovedIds`. */
  async [FIND_FORGETTING](streamIds: string[]): Promise<readonly string[]> {
    return (await this.#caller.call(EventStoreService.findForgetting, { streamIds }, {})).streamIds;
  }

  /**
   * Replaces a stream's metadata. Events that it removes become invisible at once and never come
   * back. `expectedVersion` refers to the metadata: pass the `revision` from
   * {@link streamMetadata}. Resolves with the new revision.
   * @example await client.setStreamMetadata('sensor-8', { maxCount: 1000 });
   */
  async setStreamMetadata(
    streamId: string,
    metadata: StreamMetadata,
    options: SetMetadataOptions = {},
  ): Promise<number> {
    const call = callOf(options, [...CHANGE_KEYS, 'id', 'backdated']);
    const request = setMetadataRequest(streamId, metadata, options);
    return (await this.#remove(EventStoreService.setStreamMetadata, request, call, streamId)).revision;
  }

  /**
   * Deletes a stream. Its next append creates it again; with `tombstone`, it is gone permanently.
   * Deleting a deleted stream succeeds. Resolves with the position from which reads no longer see
   * the stream.
   * @example await client.deleteStream('cart-1', { expectedVersion: 3 });
   */
  async deleteStream(streamId: string, options: DeleteOptions = {}): Promise<number> {
    const call = callOf(options, [...CHANGE_KEYS, 'tombstone', 'deletionId', 'metadataEventId']);
    const request = deleteStreamRequest(streamId, options);
    return (await this.#caller.call(EventStoreService.deleteStream, request, call, 'append')).position;
  }

  /**
   * Erases the content of events for good: these revisions, or all events that the stream has now.
   * Data, metadata, content type and tags are gone for every reader once it resolves; id, type,
   * place and time stay. With `fields`, only those are gone. Resolves with the position of the
   * erasure: {@link untilErased} waits until the content is also gone from every disk.
   * @example await client.eraseEvents('person-8', [0, 2], { reason: 'request 13' });
   */
  async eraseEvents(
    streamId: string,
    revisions: readonly Revisions[] | 'all',
    options: EraseEventsOptions,
  ): Promise<number> {
    const call = callOf(options, [...ERASE_KEYS, 'fields']);
    const request = eraseEventsRequest(streamId, revisions, options);
    const erased = this.#remove(EventStoreService.eraseEvents, request, call, streamId);
    return (await erased.catch(explainOlderServer(request))).position;
  }

  /** Deletes a stream and erases all its events, atomically. Otherwise like {@link eraseEvents}. */
  async eraseStream(streamId: string, options: EraseStreamOptions): Promise<number> {
    const call = callOf(options, [...ERASE_KEYS, 'tombstone']);
    const request = eraseStreamRequest(streamId, options);
    return (await this.#remove(EventStoreService.eraseStream, request, call, streamId)).position;
  }

  /**
   * Erases the events with a tag or a value, removed ones too. A prefix erases whole streams,
   * deleted ones too. The call is not atomic: if it fails, repeat it.
   * @example await client.eraseMatching({ tag: 'person:8' }, { reason: 'request 15', wait: true });
   */
  async eraseMatching(selector: EraseSelector, options: EraseMatchingOptions): Promise<ErasedMatches> {
    const call = callOf(options, ERASE_MATCHING_KEYS);
    const left = timeLeft(this.#caller.settings.clock, call, 'the erasure');
    const nextCall = (): CallOptions => ({ ...call, ...left() });
    const erased = await erasePages({ caller: this.#caller, removals: this.#removals, nextCall }, selector, options);
    if (options.wait !== true) return erased;
    if (options.dryRun !== true) checkReach(erased);
    const waiting = { ...nextCall(), accept: options.accept };
    const erasure = await untilErased(this.cluster, erased.position, this.#caller.settings.clock, waiting);
    for (const warning of warningsAfter(erasure, erased.position, erased)) this.#warn(warning);
    return { ...erased, erasure };
  }

  /**
   * Resolves when the content of an erasure is in no file of any member's data directory. Waits for
   * members that are down. `position` is what {@link eraseEvents} returned. With null, it resolves
   * at once. Rejects with {@link ErasureIncompleteError} if the store may keep data that you do not
   * `accept`. `Result` lets a program use the wait as a `Promise<void>`.
   */
  // oxlint-disable-next-line typescript/no-invalid-void-type -- Released programs expect void.
  async untilErased<Result extends ErasureProgress | void = ErasureProgress | undefined>(
    position: number | null,
    options: UntilErasedOptions = {},
  ): Promise<Result> {
    const progress = await untilErased(this.cluster, position, this.#caller.settings.clock, options);
    for (const warning of warningsAfter(progress, position)) this.#warn(warning);
    return progress as Result;
  }

  /** Closes the connections. Open calls fail, and writes in doubt with an UnavailableError. */
  close(): void {
    this.#endpoints.close();
  }

  [Symbol.dispose](): void {
    this.close();
  }

  /** Thousands of subscriptions may be refused together, so this warns once a minute. */
  readonly #warnOfRefusal = (warning: string): void => {
    const now = this.#caller.settings.clock.monotonicMillis();
    if (now < this.#refusalsQuietUntil) return;
    this.#refusalsQuietUntil = now + 60_000;
    this.#warn(warning);
  };

  /** Warnings that differ only in their numbers are of one kind. */
  readonly #warnOnce = (warning: string): void => {
    const kind = warning.replace(/\d[\d,]*(?: values?)?/gu, '');
    if (this.#searchWarnings.has(kind)) return;
    if (this.#searchWarnings.size === WARNING_KINDS_MAX) this.#searchWarnings.clear();
    this.#searchWarnings.add(kind);
    this.#warn(warning);
  };

  /** Makes a call that can remove events without changing the version that an append expects. */
  async #remove<Request extends object, Response>(
    method: UnaryMethodDefinition<Request, Response>,
    request: NoInfer<Request>,
    options: CallOptions,
    streamId: string,
  ): Promise<Response> {
    // A call that failed may have taken effect too.
    return this.#caller.call(method, request, options, 'append').finally(() => this.#removals.record(streamId));
  }

  readonly #revisionAt = async (
    streamId: string,
    position: number,
    signal: AbortSignal | undefined,
  ): Promise<number | null> => {
    const options = { direction: 'backwards', ...(signal === undefined ? {} : { signal }) } as const;
    try {
      for await (const event of this.readStream(streamId, options)) {
        if (event.position <= position) return event.revision;
      }
    } catch (error) {
      if (!(error instanceof StreamNotFoundError)) throw error;
    }
    return null;
  };
}

function emitWarning(message: string): void {
  process.emitWarning(message, 'GraveyarWarning');
}
