/**
 * What typed views and command handlers need of `GraveyarClient`, which imports them.
 */
import type { AppendResult } from '../../domain/append.ts';
import type { StreamInfo } from '../../wire/gen/graveyar/v1/event_store.ts';
import type { AppendOptions } from '../append/append-options.ts';
import type { TransactionOptions, TransactionPart } from '../append/transaction.ts';
import type { CallOptions, ClientSettings } from '../client-options.ts';
import type { ClientRemovals } from '../commands/removals.ts';
import type { GroupsClient } from '../consumer-groups/groups-client.ts';
import type { ConsumeOptions, Handler, Worker } from '../consumer-groups/worker.ts';
import type { ErasedMatches, EraseMatchingOptions, EraseSelector } from '../erase-matching.ts';
import type { EraseEventsOptions, Revisions } from '../erasure.ts';
import type { NewEvent } from '../new-event.ts';
import type { EventStream } from '../read/event-stream.ts';
import type { QueryWarnings } from '../read/query-warnings.ts';
import type { ReadAllOptions, ReadStreamOptions } from '../read/read-requests.ts';
import type { SubscriptionTarget } from '../read/subscription-requests.ts';
import type { SubscribeOptions, Subscription } from '../read/subscription.ts';
import type { StreamMetadata, StreamMetadataState } from '../stream-metadata.ts';

/** These methods have the contracts of `GraveyarClient`. */
export interface UntypedClient {
  readonly groups: Pick<GroupsClient, 'create' | 'ensure' | 'get'>;
  append(streamId: string, events: readonly NewEvent[], options: AppendOptions): Promise<AppendResult>;
  transaction(parts: readonly TransactionPart[], options: TransactionOptions): Promise<readonly AppendResult[]>;
  readStream(streamId: string, options: ReadStreamOptions): EventStream;
  readAll(options: ReadAllOptions): EventStream;
  listStreamsPage(
    options: CallOptions & { readonly prefix: string; readonly pageSize: number; readonly pageToken: string },
  ): Promise<{ readonly streams: readonly StreamInfo[]; readonly nextPageToken: string }>;
  subscribe(target: SubscriptionTarget, options: SubscribeOptions): Subscription;
  consume(group: string, handler: Handler, options: ConsumeOptions): Worker;
  streamMetadata(streamId: string, options: CallOptions): Promise<StreamMetadataState>;
  setStreamMetadata(streamId: string, metadata: StreamMetadata, options: CallOptions): Promise<number>;
  eraseEvents(streamId: string, revisions: readonly Revisions[] | 'all', options: EraseEventsOptions): Promise<number>;
  eraseMatching(selector: EraseSelector, options: EraseMatchingOptions): Promise<ErasedMatches>;
}

/** A client with its settings. */
export interface ClientParts extends Pick<ClientSettings, 'clock' | 'deadlineMillis' | 'traces'> {
  readonly client: UntypedClient;
  readonly removals: ClientRemovals;
  readonly queries: QueryWarnings;
  /** Reports a problem that fails no call. */
  readonly warn: (message: string) => void;
}
