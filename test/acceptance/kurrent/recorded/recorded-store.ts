/**
 * Answers an import as a real EventStoreDB 24.10 did, which held the invented data of a ferry line.
 * It interprets no metadata: the recording says what each stream showed.
 */
import assert from 'node:assert/strict';
import { promisify } from 'node:util';
import { gunzipSync } from 'node:zlib';
import { Metadata, Server, ServerCredentials } from '@grpc/grpc-js';
import type { ServerWritableStream } from '@grpc/grpc-js';
import { onTestFinished } from 'vitest';
import { defined } from '../../../../src/lib/assert.ts';
import { methodAt } from '../../../../src/web/json/descriptors.ts';
import { PersistentSubscriptionsService as Groups } from '../../../../src/wire/gen/bigint/kurrent/v1/persistentsubscriptions.ts';
import { ProjectionsService as Projections } from '../../../../src/wire/gen/bigint/kurrent/v1/projectionmanagement.ts';
import {
  ReadReq_Options_ReadDirection as Direction,
  StreamsService as Streams,
} from '../../../../src/wire/gen/bigint/kurrent/v1/streams.ts';
import type { ReadReq } from '../../../../src/wire/gen/bigint/kurrent/v1/streams.ts';
import { bytes, encodeJson, target } from '../../../support/kurrent/json-client.ts';
import { readData } from './data-files.ts';

type ByName<Value> = Readonly<Record<string, Value>>;
type Content = string | { readonly base64: string };

/** Numbers of 64 bits are strings. `created` counts ticks of 100 ns since 1970. */
export type RecordedEvent = Readonly<
  Record<'stream' | 'revision' | 'commit' | 'prepare' | 'id' | 'type' | 'contentType' | 'created', string> &
    Record<'data' | 'metadata', Content>
>;

interface RecordedStream {
  /** Indexes into the recording's events. A stream that was not found has no list. */
  readonly events?: readonly number[];
  readonly error?: { readonly code: number; readonly trailers: ByName<string> };
  /** What a refused append reported. */
  readonly currentRevision?: string | null;
}

export interface Moment {
  readonly all: readonly number[];
  readonly streams: ByName<RecordedStream>;
  /** By `STREAM::GROUP`. */
  readonly groupInfo: ByName<{ readonly parkedMessageCount: string }>;
  readonly statuses: ByName<string>;
  /** By projection and partition. */
  readonly states: ByName<ByName<{ state: { structValue: { fields: ByName<{ numberValue: number }> } } }>>;
  /** By user and stream. */
  readonly mayRead: ByName<ByName<boolean>>;
}

interface Recording {
  readonly passwords: ByName<string>;
  readonly events: readonly RecordedEvent[];
  /** The store is in use, gets 217 more events, has its projections disabled, and is scavenged. */
  readonly moments: Readonly<Record<'early' | 'final' | 'stopped' | 'scavenged', Moment>>;
}

export const RECORDING = JSON.parse(gunzipSync(readData('ferry.json.gz')).toString()) as Recording;

const TICKS_A_MILLI = 10_000;
/** All times are shifted, so that the newest event is an hour old whenever the test runs. */
const SHIFT = BigInt(
  (Date.now() - 3_600_000) * TICKS_A_MILLI - Math.max(...RECORDING.events.map(({ created }) => Number(created))),
);

export const eventAt = (index: number): RecordedEvent => defined(RECORDING.events[index], `the event ${index}`);
export const base64Of = (content: Content): string => (typeof content === 'string' ? bytes(content) : content.base64);

export class RecordedStore {
  moment: Moment;
  /** The number of events that reads have returned. */
  sent = 0;
  readonly #hidden: RegExp;

  /** The store lacks the streams whose names match `hidden`. */
  constructor(moment: Moment, hidden: RegExp) {
    this.moment = moment;
    this.#hidden = hidden;
  }

  /** Serves until the test ends. Resolves with the connection string. */
  async listen(): Promise<string> {
    const server = new Server();
    serve(server, Streams.read, (request) => this.#read(request));
    serve(server, Groups.getInfo, ({ options }) => {
      const option = options?.streamOption;
      const stream = option?.$case === 'streamIdentifier' ? option.streamIdentifier.streamName.toString() : '$all';
      return [{ subscriptionInfo: this.moment.groupInfo[`${stream}::${options?.groupName}`] }];
    });
    serve(server, Projections.statistics, ({ options }) => {
      assert(options?.mode?.$case === 'name', 'the recording has only the status of each projection');
      return [{ details: { status: this.moment.statuses[options.mode.name] } }];
    });
    const port = await promisify(server.bindAsync.bind(server))('127.0.0.1:0', ServerCredentials.createInsecure());
    onTestFinished(() => server.forceShutdown());
    return `esdb://127.0.0.1:${port}?tls=false`;
  }

  #read({ options }: ReadReq): object[] {
    const { streamOption, countOption, filterOption, resolveLinks, readDirection } = defined(options, 'the options');
    assert(
      countOption?.$case === 'count' && filterOption?.$case !== 'filter' && !resolveLinks,
      'only plain reads are replayed',
    );
    const isAll = streamOption?.$case === 'all';
    const name = isAll ? '$all' : String(streamOption?.stream.streamIdentifier?.streamName);
    const stream = this.#hidden.test(name) ? undefined : this.moment.streams[name];
    if (stream?.error !== undefined) {
      const { code, trailers } = stream.error;
      throw Object.assign(new Error('a recorded error'), { code, metadata: Metadata.fromHttp2Headers(trailers) });
    }
    const indexes = isAll ? this.moment.all : stream?.events;
    if (indexes === undefined) return [{ streamNotFound: target(name) }];

    const start = isAll ? streamOption.all.allOption : streamOption?.stream.revisionOption;
    const isBackwards = readDirection === Direction.Backwards;
    const isInRange = (event: RecordedEvent): boolean => {
      const [revision, commit] = [BigInt(event.revision), BigInt(event.commit)];
      if (start?.$case === 'revision') return isBackwards ? revision <= start.revision : revision >= start.revision;
      if (start?.$case !== 'position') return start?.$case === (isBackwards ? 'end' : 'start');
      return isBackwards ? commit < start.position.commitPosition : commit >= start.position.commitPosition;
    };
    const found = indexes.map(eventAt).filter((event) => isInRange(event) && !this.#hidden.test(event.stream));
    const answers = (isBackwards ? found.reverse() : found).slice(0, Number(countOption.count)).map(answerOf);
    this.sent += answers.length;
    return answers;
  }
}

/** Serves a method whose answers are given in the JSON form of Protobuf. */
function serve<Request>(
  server: Server,
  { path, requestDeserialize }: { path: string; requestDeserialize: (bytes: Buffer) => Request },
  answersTo: (request: Request) => object[],
): void {
  const handle = (call: ServerWritableStream<Request, object>): void => {
    try {
      for (const answer of answersTo(call.request)) call.write(answer);
      call.end();
    } catch (error) {
      call.emit('error', error);
    }
  };
  const encode = (answer: object): Buffer => encodeJson(methodAt(path).output, answer);
  server.register(path, handle, encode, requestDeserialize, 'serverStream');
}

function answerOf(recorded: RecordedEvent): object {
  const created = BigInt(recorded.created) + SHIFT;
  const event = {
    ...target(recorded.stream),
    id: { string: recorded.id },
    streamRevision: recorded.revision,
    commitPosition: recorded.commit,
    preparePosition: recorded.prepare,
    metadata: { type: recorded.type, 'content-type': recorded.contentType, created },
    data: base64Of(recorded.data),
    customMetadata: base64Of(recorded.metadata),
  };
  return { event: { event, commitPosition: recorded.commit } };
}
