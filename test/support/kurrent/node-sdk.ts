/**
 * The published SDKs of other event stores, as the tests use them. Both have the same functions;
 * the newer one has renamed some options.
 */
import { onTestFinished } from 'vitest';
import { loadNodePackage } from '../../tooling/kurrent/node-packages.ts';
import type { NodePackage } from '../../tooling/kurrent/node-packages.ts';

export interface SdkPosition {
  readonly commit: bigint;
  readonly prepare: bigint;
}

/** An event as the SDKs return it. */
export interface SdkEvent {
  readonly streamId: string;
  readonly id: string;
  readonly revision: bigint;
  readonly type: string;
  readonly data: unknown;
  readonly metadata: unknown;
  readonly isJson: boolean;
  readonly created: Date;
  readonly position: SdkPosition;
}

export interface SdkResolved {
  readonly event?: SdkEvent;
  readonly link?: SdkEvent;
  readonly commitPosition?: bigint;
}

export interface SdkAppended {
  readonly success: boolean;
  readonly nextExpectedRevision: bigint;
  readonly position?: SdkPosition;
}

export interface SdkSubscription extends AsyncIterable<SdkResolved> {
  on(event: string, listener: (...args: never[]) => void): this;
  unsubscribe(): Promise<void>;
}

type Options = Readonly<Record<string, unknown>>;

/** The part of a client that the tests use. */
export interface SdkClient {
  appendToStream(stream: string, events: unknown, options?: Options): Promise<SdkAppended>;
  /** Only in the newer package. */
  appendRecords(records: readonly unknown[], checks?: readonly unknown[]): Promise<unknown>;
  /** Only in the newer package. */
  multiStreamAppend(
    parts: readonly unknown[],
  ): Promise<{ readonly responses: readonly { readonly revision: bigint }[] }>;
  readStream(stream: string, options?: Options): AsyncIterable<SdkResolved>;
  readAll(options?: Options): AsyncIterable<SdkResolved>;
  deleteStream(stream: string, options?: Options): Promise<{ readonly position?: SdkPosition }>;
  tombstoneStream(stream: string, options?: Options): Promise<{ readonly position?: SdkPosition }>;
  setStreamMetadata(stream: string, metadata: Options, options?: Options): Promise<SdkAppended>;
  getStreamMetadata(stream: string): Promise<{ readonly metadata?: Options }>;
  subscribeToStream(stream: string, options?: Options): SdkSubscription;
  subscribeToAll(options?: Options): SdkSubscription;
  dispose(): Promise<void>;
}

interface ClientClass {
  connectionString(url: string): SdkClient;
}

/** The functions of a package. */
export interface Sdk {
  readonly KurrentDBClient?: ClientClass;
  readonly EventStoreDBClient?: ClientClass;
  jsonEvent(event: Options): SdkEvent;
  binaryEvent(event: Options): SdkEvent;
  streamNameFilter(filter: Options): unknown;
  eventTypeFilter(filter: Options): unknown;
}

export async function loadSdk(name: NodePackage): Promise<Sdk> {
  return (await loadNodePackage(name)) as Sdk;
}

/** A client for the server at `address`, which closes with the test. */
export function sdkClient(sdk: Sdk, address: string, options = 'tls=false'): SdkClient {
  const [scheme, client] =
    sdk.KurrentDBClient === undefined ? ['esdb', sdk.EventStoreDBClient] : ['kurrentdb', sdk.KurrentDBClient];
  if (client === undefined) throw new Error('the package has no client');
  const made = client.connectionString(`${scheme}://${address}?${options}`);
  onTestFinished(() => made.dispose());
  return made;
}

/** An expected state of the stream, under the names of both packages. */
export function expecting(state: string | bigint): Options {
  return { streamState: state, expectedRevision: state };
}

/** All events of a read. */
export async function eventsOf(read: AsyncIterable<SdkResolved>): Promise<SdkEvent[]> {
  const events: SdkEvent[] = [];
  for await (const { event } of read) if (event !== undefined) events.push(event);
  return events;
}
