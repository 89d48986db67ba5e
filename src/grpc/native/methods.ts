/**
 * All methods of the server: which function of the pipeline each one calls, and how its messages
 * are decoded and encoded. Names and paths come from the generated services, so a method without an
 * entry here does not compile.
 */
import type { Append, AppendResult } from '../../domain/append.ts';
import { subjectOfPart } from '../../domain/removal/decide-metadata.ts';
import { limits } from '../../domain/limits.ts';
import type { CallerPipeline, EventPipeline } from '../../pipeline/event-pipeline.ts';
import { countEvents, listEventTypes } from '../../pipeline/search/summaries.ts';
import type { IndexCatalog } from '../../pipeline/system/index-catalog.ts';
import { eraseEvents, eraseStream, setMetadata } from '../../pipeline/system/stream-changes.ts';
import type { StreamChange } from '../../pipeline/system/stream-changes.ts';
import type { AccessControl } from '../../security/access-control.ts';
import { NEEDS } from '../../domain/access/decide.ts';
import type { RepeatedWarnings } from '../../runtime/telemetry/repeated-warnings.ts';
import { bindService } from '../calls/bind-service.ts';
import type { Binder } from '../calls/bind-service.ts';
import { accessMethods } from './access-methods.ts';
import { METHOD_RULES } from '../access/method-rules.ts';
import { encodeAppendResponse, encodeTransactionResponse } from './append/append-response.ts';
import { isSequence, readAppendEvent, readAppendTransaction, readLargeAppendEvent } from './append/append-request.ts';
import type { AppendRequest } from './append/append-request.ts';
import { bindMethods as bind } from '../calls/bind-methods.ts';
import type { CallContext } from '../calls/call-context.ts';
import { clusterMethods } from './cluster-methods.ts';
import type { ServedCluster } from './cluster-methods.ts';
import type { DirectMethod } from '../calls/start-call.ts';
import type { Forwarder } from '../calls/forwarder.ts';
import { defined } from '../../lib/assert.ts';
import { AccessService } from '../../wire/gen/graveyar/v1/access.ts';
import { ClusterService } from '../../wire/gen/graveyar/v1/cluster.ts';
import { EventStoreService } from '../../wire/gen/graveyar/v1/event_store.ts';
import { ConsumerGroupsService } from '../../wire/gen/graveyar/v1/consumer_groups.ts';
import { HealthService } from '../../wire/gen/grpc/health/v1/health.ts';
import { ServerReflectionService } from '../../wire/gen/grpc/reflection/v1/reflection.ts';
import type { GroupsOf } from '../access/groups-for-calls.ts';
import type { Projections } from '../../jobs/projections/projections.ts';
import { ProjectionsService } from '../../wire/gen/graveyar/v1/projections.ts';
import { IndexesService } from '../../wire/gen/graveyar/v1/indexes.ts';
import { indexMethods } from './index-methods.ts';
import { projectionMethods } from './projection-methods.ts';
import { groupMethods } from './consumer-groups/group-methods.ts';
import { eraseMatchingMethod } from './erase-matching.ts';
import { checkedAppend, encodeErased, readEraseEvents, readEraseStream } from './erasure-request.ts';
import { encodeHealth, readHealthRequest } from '../health.ts';
import type { Health } from '../health.ts';
import { encodeStreamPage, readListStreamsRequest } from './list-streams-request.ts';
import {
  encodeDeleteStream,
  encodeGetMetadata,
  encodeSetMetadata,
  readDeleteStream,
  readGetMetadata,
  readSetMetadata,
} from './metadata-request.ts';
import { findForgetting } from './find-forgetting.ts';
import { LoadCall } from './load-call.ts';
import { MISSED_BYTES_MAX, withMissedEvents } from './append/missed-events.ts';
import { EVENT_PATHS, prepareEvents } from './append/prepared-events.ts';
import { readAllRequest, readStreamRequest } from './read-request.ts';
import { ReflectionCall } from '../reflection/reflection-call.ts';
import type { ServedCall } from '../calls/identified-call.ts';
import { SessionCall } from './append/session-call.ts';
import type { SessionBounds } from './append/session-call.ts';
import { SessionRelay } from './append/session-relay.ts';
import { StreamingCall } from '../calls/streaming-call.ts';
import type { StreamingMethod } from '../calls/streaming-call.ts';
import { encodeSubscriptionMessage, readSubscribeRequest } from './subscribe-request.ts';
import { unary } from '../calls/unary-call.ts';
import type { CallFactory } from '../calls/unary-call.ts';
import { readResponses } from './store-identity.ts';

/** How much one session may have in flight. Beyond that, flow control holds its client back. */
const sessionBounds: SessionBounds = { appends: 1024, bytes: limits.appendBytes };

function streaming<Request, Message>(definition: StreamingMethod<Request, Message>): CallFactory {
  return (base, context, name) => new StreamingCall(base, context, name, definition);
}

/** The pipeline with the caller's rights. */
export type PipelineOf = (call: ServedCall) => CallerPipeline;

/**
 * Gives each call the pipeline that it was admitted to, or `pipeline` if callers need not
 * authenticate.
 */
export function pipelineForCalls(pipeline: EventPipeline, { gate }: CallContext): PipelineOf {
  return ({ admitted }) => (gate === null ? pipeline : defined(admitted, 'a call that was admitted').pipeline);
}

type Appends = Pick<
  Record<keyof typeof EventStoreService, CallFactory>,
  'appendEvent' | 'appendSession' | 'appendUnordered' | 'appendTransaction'
>;

/** Without a forwarder, this server decides all appends itself. */
function appends(pipelineOf: PipelineOf, forwarder: Forwarder | null): Appends {
  const runWith =
    (bytesMax: number) =>
    (append: AppendRequest, signal: AbortSignal, call: ServedCall): Promise<readonly AppendResult[]> => {
      const pipeline = pipelineOf(call);
      if (isSequence(append)) return pipeline.appendSequence(append, signal);
      const results = pipeline.append(append, signal);
      const part = append.streams[0];
      if (part?.missedEvents !== true) return results;
      return results.catch(async (error: unknown) => {
        throw await withMissedEvents(error, part, pipeline, { bytesMax, signal });
      });
    };
  const run = runWith(MISSED_BYTES_MAX.inTrailers);
  const appendEvent = {
    read: readAppendEvent,
    readLarge: readLargeAppendEvent,
    run,
    encode: encodeAppendResponse,
  };
  const appendTransaction = {
    read: (message: Uint8Array) => readAppendTransaction(message),
    readLarge: async (message: Uint8Array) =>
      readAppendTransaction(message, await prepareEvents(message, EVENT_PATHS.transaction)),
    run: async (append: AppendRequest, signal: AbortSignal, call: ServedCall) => ({
      append,
      results: await run(append, signal, call),
    }),
    encode: encodeTransactionResponse,
  };
  const session = (ordered: boolean, path: string): CallFactory => {
    const definition = { run: runWith(MISSED_BYTES_MAX.inAnswer), bounds: sessionBounds, ordered };
    return (base, context, name) =>
      forwarder === null || forwarder.takesAppends
        ? new SessionCall(base, context, name, definition)
        : new SessionRelay(base, context, name, path, forwarder);
  };
  const atLeader = bindService(EventStoreService, forwarder);
  return {
    appendSession: session(true, EventStoreService.appendSession.path),
    appendUnordered: session(false, EventStoreService.appendUnordered.path),
    appendEvent: atLeader('appendEvent', appendEvent),
    appendTransaction: atLeader('appendTransaction', appendTransaction),
  };
}

type MetadataCalls = Pick<
  Record<keyof typeof EventStoreService, CallFactory>,
  'getStreamMetadata' | 'findForgetting' | 'setStreamMetadata' | 'deleteStream' | 'eraseEvents' | 'eraseStream'
>;

function metadataMethods(
  pipeline: EventPipeline,
  pipelineOf: PipelineOf,
  atLeader: Binder<typeof EventStoreService>,
): MetadataCalls {
  const run = (append: Append, signal: AbortSignal, call: ServedCall): Promise<readonly AppendResult[]> =>
    pipelineOf(call).append(append, signal);
  const making =
    (make: StreamChange): typeof run =>
    (append, signal, call) =>
      make(append, { caller: pipelineOf(call), system: pipeline }, signal);
  const here = bindService(EventStoreService, null);
  const target = ({ streams }: Append): string => streams.map(subjectOfPart).join(' ');
  return {
    getStreamMetadata: unary({
      read: readGetMetadata,
      run: ({ streamId, consistency }, signal, call) => pipelineOf(call).metadata(streamId, consistency, signal),
      encode: encodeGetMetadata,
    }),
    findForgetting: here('findForgetting', {
      run: async ({ streamIds }, signal, call) => ({
        ...(await findForgetting(streamIds, { caller: pipelineOf(call), system: pipeline }, signal)),
        backdates: call.admitted === null || (await pipeline.awaitsImport()),
      }),
    }),
    setStreamMetadata: atLeader('setStreamMetadata', {
      read: readSetMetadata,
      // A change of the snapshots would get the current time. The import's last step makes it.
      run: (append, signal, call) =>
        (append.streams[0]?.createdAt === undefined ? making(setMetadata) : run)(append, signal, call),
      encode: encodeSetMetadata,
      target,
    }),
    deleteStream: atLeader('deleteStream', { read: readDeleteStream, run, encode: encodeDeleteStream, target }),
    eraseEvents: atLeader('eraseEvents', {
      read: readEraseEvents,
      run: async ({ named, ...append }, signal, call) => {
        if (named === undefined) return making(eraseEvents)(append, signal, call);
        // The check would tell any caller which fields the events have.
        await call.admitted?.checkStream(NEEDS.erase, target(append));
        return making(eraseEvents)(await checkedAppend(append, named, pipeline, signal), signal, call);
      },
      encode: encodeErased,
      target,
    }),
    eraseStream: atLeader('eraseStream', {
      read: readEraseStream,
      run: making(eraseStream),
      encode: encodeErased,
      target,
    }),
  };
}

function eventStore(
  pipeline: EventPipeline,
  pipelineOf: PipelineOf,
  cluster: ServedCluster | null,
  { clock }: CallContext,
): Record<keyof typeof EventStoreService, CallFactory> {
  const forwarder = cluster?.forwarder ?? null;
  const atLeader = bindService(EventStoreService, forwarder);
  const acrossStreams = (run: typeof countEvents): CallFactory =>
    streaming({
      read: readAllRequest,
      filter: ({ filter }) => filter,
      run: (request, signal, call) => readResponses(run(pipelineOf(call), request, signal), pipeline),
      encode: (message) => message,
      endless: false,
    });
  return {
    ...appends(pipelineOf, forwarder),
    readStream: streaming({
      read: readStreamRequest,
      run: (request, signal, call) => readResponses(pipelineOf(call).readStream(request, signal), pipeline),
      encode: (message) => message,
      endless: false,
    }),
    readAll: acrossStreams((own, request, signal) => own.readAll(request, signal)),
    countEvents: acrossStreams(countEvents),
    listEventTypes: acrossStreams(listEventTypes),
    loadUnordered: (base, context, name) => new LoadCall(base, context, name, pipelineOf),
    subscribe: streaming({
      read: readSubscribeRequest,
      filter: (target) => (target.kind === 'all' ? target.filter : null),
      run: (request, signal, call) => pipelineOf(call).subscribe(request, signal),
      encode: (message) => encodeSubscriptionMessage(message, pipeline.identity),
      framed: true,
      endless: true,
    }),
    ...metadataMethods(pipeline, pipelineOf, atLeader),
    // A repetition would not report what the first attempt has erased, so the client makes it.
    eraseMatching: atLeader('eraseMatching', {
      ...eraseMatchingMethod(pipeline, clock, cluster?.backups),
      repeatable: false,
    }),
    listStreams: unary({
      read: readListStreamsRequest,
      run: (request, signal, call) => pipelineOf(call).listStreams(request, signal),
      encode: encodeStreamPage,
    }),
  };
}

function healthChecks(health: Health): Record<keyof typeof HealthService, CallFactory> {
  return {
    check: unary({
      read: readHealthRequest,
      run: (service) => Promise.resolve(health.check(service)),
      encode: encodeHealth,
    }),
    list: unary({ read: () => null, run: () => Promise.resolve(health.list()), encode: (message) => message }),
    watch: streaming({
      read: readHealthRequest,
      run: (service, signal) => health.watch(service, signal),
      encode: encodeHealth,
      endless: true,
    }),
  };
}

/** What the methods of a server work with. */
export interface ServedParts {
  readonly pipeline: EventPipeline;
  /** Null: there is no ConsumerGroups service. */
  readonly groupsOf: GroupsOf | null;
  /** Null: there is no Projections service. */
  readonly projections: Projections | null;
  /** If this is null, the server has no Indexes service. */
  readonly indexes: IndexCatalog | null;
  /** Null: there is no Cluster service. */
  readonly cluster: ServedCluster | null;
  /** Null: there is no Access service. */
  readonly access: AccessControl | null;
  readonly health: Health;
  readonly warnings: RepeatedWarnings;
}

/** Methods of other services, which work with the same parts. */
export type MoreMethods = (parts: ServedParts, context: CallContext) => readonly DirectMethod[];

/** All methods of the server, with those of `more` services. */
export function directMethods(parts: ServedParts, context: CallContext, more: MoreMethods): DirectMethod[] {
  const { pipeline, groupsOf, projections, indexes, cluster, access, health } = parts;
  const forwarder = cluster?.forwarder ?? null;
  const pipelineOf = pipelineForCalls(pipeline, context);
  const { eventStore: storeRules, cluster: clusterRules, access: accessRules, health: healthRules } = METHOD_RULES;
  const methods = [
    ...bind(EventStoreService, eventStore(pipeline, pipelineOf, cluster, context), storeRules, context),
    ...(groupsOf === null
      ? []
      : bind(ConsumerGroupsService, groupMethods(groupsOf, forwarder), METHOD_RULES.groups, context)),
    ...(projections === null
      ? []
      : bind(ProjectionsService, projectionMethods(projections, forwarder), METHOD_RULES.projections, context)),
    ...(indexes === null ? [] : bind(IndexesService, indexMethods(indexes, cluster), METHOD_RULES.indexes, context)),
    ...bind(HealthService, healthChecks(health), healthRules, context),
    ...(cluster === null
      ? []
      : bind(ClusterService, clusterMethods(cluster, pipeline, projections, context), clusterRules, context)),
    ...(access === null ? [] : bind(AccessService, accessMethods(access, forwarder), accessRules, context)),
    ...more(parts, context),
  ];
  return [...methods, ...reflection(servicesOf(methods), context)];
}

/** The full names of the methods' services. The path of a method is `/service/method`. */
function servicesOf(methods: readonly DirectMethod[]): string[] {
  return [...new Set(methods.map(({ path }) => path.split('/')[1] ?? ''))];
}

function reflection(services: readonly string[], context: CallContext): DirectMethod[] {
  const create: CallFactory = (base, own, name) => new ReflectionCall(base, own, name, services);
  const { serverReflectionInfo } = ServerReflectionService;
  const rule = METHOD_RULES.reflection.serverReflectionInfo;
  const older = { ...serverReflectionInfo, path: serverReflectionInfo.path.replace('.v1.', '.v1alpha.') };
  return [serverReflectionInfo, older].flatMap((shape) =>
    bind({ info: shape }, { info: create }, { info: rule }, context),
  );
}
