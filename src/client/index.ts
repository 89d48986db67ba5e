/**
 * The public API of the package `graveyar_db`. Only re-exports.
 */
export { GraveyarClient } from './graveyar-client.ts';
export type { AppendOptions, Condition } from './append/append-options.ts';
export type { ListStreamsOptions, SetMetadataOptions, StreamPage } from './graveyar-client.ts';
export type { TransactionPart } from './append/transaction.ts';
export type { AddLearnerOptions, ClusterClient, ErasureProgress, Invitation, InviteOptions } from './cluster-client.ts';
export type { ArchiveState, ClusterMember, ClusterState, MemberDisk, Moments } from './cluster-state.ts';
export type { CallOptions, ClientOptions as ClientOptionsInput, Credentials } from './client-options.ts';
export type {
  AccessClient,
  DefaultAclList,
  Grant,
  NewToken,
  Role,
  SetUserOptions,
  VersionOptions,
  Token,
  TokenOptions,
  User,
} from './access-client.ts';
export type { Bytes, Expected, JsonInput, JsonValue, NewEvent } from './new-event.ts';
export type {
  DeleteOptions,
  StreamAcl,
  StreamDeletion,
  StreamMetadata,
  StreamMetadataState,
} from './stream-metadata.ts';
export type { ErasedMatches, EraseMatchingOptions, EraseSelector } from './erase-matching.ts';
export type { FieldsToErase } from './erased-fields.ts';
export type { EraseEventsOptions, EraseOptions, EraseStreamOptions, Revisions, UntilErasedOptions } from './erasure.ts';
export type { SourcePosition } from '../domain/event.ts';
export type { RecordedEvent } from './read/recorded-event.ts';
export type { EventStream } from './read/event-stream.ts';
export type { ReadLimits } from './read/read-limits.ts';
export type { Consistency, ReadOptions, ReadStreamOptions } from './read/read-requests.ts';
export type { FilterInput, MetadataMatch, QueryInput, ReadTime } from './read/request-fields.ts';
export type { FieldCondition, SearchProgress } from './read/search.ts';
export type { SummaryOptions } from './read/summaries.ts';
export type {
  ClientOptions,
  ClientTls,
  ClientTlsFiles,
  ConnectionDirectory,
  NewGroup,
  ReadAllOptions,
  ReadFilter,
  ReadModelOptions,
  Search,
  SubscribeOptions,
  SubscriptionTarget,
  TransactionOptions,
} from './released-types.ts';
export type { AppendSession, SessionAppendOptions, SessionOptions } from './append/append-session.ts';
export type { Subscription } from './read/subscription.ts';
export type { ConsumerGroup, GroupSource } from './consumer-groups/group-messages.ts';
export type { Webhook, WebhookSettings } from './consumer-groups/webhook-messages.ts';
export type { GroupsClient } from './consumer-groups/groups-client.ts';
export type { Deliveries, DeliveriesOptions } from './consumer-groups/deliveries.ts';
export type { GroupSeek } from './consumer-groups/group-messages.ts';
export type { ParkedCount, ParkedEvent, ParkedSelection } from './consumer-groups/parked-events.ts';
export type { Delivery, Refusal } from './consumer-groups/delivery.ts';
export type { ConsumeOptions, Handler, Worker, WorkerMetrics } from './consumer-groups/worker.ts';
export type { SubscriptionCheckpoint, SubscriptionMessage } from './read/subscription-requests.ts';
export {
  AppendConditionFailedError,
  DeadlineExceededError,
  DiskFullError,
  ErasureIncompleteError,
  EventIdConflictError,
  GraveyarError,
  GroupExistsError,
  GroupNotFoundError,
  InvalidArgumentError,
  MemberOutdatedError,
  NotLeaderError,
  OverloadedError,
  PermissionDeniedError,
  StoreChangedError,
  StreamNotFoundError,
  BeyondEndError,
  StreamTombstonedError,
  UnauthenticatedError,
  UnavailableError,
  WrongExpectedVersionError,
} from './errors.ts';
export type { AppendResult } from '../domain/append.ts';
export type { DueAt } from '../domain/due-at.ts';
export type {
  GroupSettings,
  GroupStall,
  GroupStrategy,
  LastCheckpoint,
  ParkedFilter,
  ParkedPolicy,
  SeekOutcome,
  StallReason,
} from '../domain/consumer-group.ts';
export type { Filter } from '../domain/query/filter.ts';
export type { Query, QueryItem } from '../domain/query/query.ts';
export type { StoreIdentity } from '../domain/store-identity.ts';
export { limits } from '../domain/limits.ts';
export type { TracedEvent } from './traces/traces.ts';
export type { TypedClient, TypedPart } from './typed/typed-client.ts';
export type {
  DomainEvent,
  EventsOf,
  FormerNames,
  InputsOf,
  NewTypedEvent,
  TypedEvent,
  TypedOptions,
} from './typed/typed-event.ts';
export type { TypedEventStream, TypedMessage, TypedSubscription } from './typed/typed-reads.ts';
export { eventId } from './typed/event-id.ts';
export { UnreadableEventError } from './typed/unreadable-event.ts';
export type { CommandHandler, CommandHandlerOptions, CommandOptions } from './commands/command-handler.ts';
export type { CommandResult } from './commands/command-execution.ts';
export type { Decider } from './commands/decider.ts';
export type { QueryTarget } from './commands/query-boundary.ts';
export type { ReadModel, ReadModelLag, ReadModelMetrics } from './read-models/read-model.ts';
export type { BatchReadModelOptions, Removal } from './read-models/definition.ts';
export type { Checkpoint, ReadModelDatabase } from './read-models/database.ts';
export { memoryDatabase } from './read-models/database.ts';
export { postgresDatabase } from './read-models/postgres-database.ts';
export { sqliteDatabase } from './read-models/sqlite-database.ts';
export type {
  NewServerProjection,
  ServerProjectionChange,
  ServerProjectionEdit,
  ServerProjectionsClient,
  ServerProjectionState,
  ServerProjectionStateOptions,
  ServerProjectionTrialOptions,
} from './server-projections.ts';
export type { ServerProjectionStep, ServerProjectionTrial } from '../domain/projection-trial.ts';
export type { ServerProjection, ServerProjectionFault, ServerProjectionStatus } from '../domain/server-projection.ts';
export type { IndexedField, IndexesClient } from './indexes-client.ts';
export type { IndexList, IndexStatus } from '../domain/query/index-definition.ts';
export type { Remainder } from '../domain/removal/erasure-remainders.ts';
export type { ErasedFields } from '../domain/removal/erased-fields.ts';
export type { TypeFields } from '../domain/removal/type-fields.ts';
export type { ErasureWork } from '../domain/removal/erasure-work.ts';
export type { ClientList, ConnectedClient } from '../domain/connected-client.ts';
