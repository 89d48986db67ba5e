/**
 * Reads all events of another store that speaks this protocol, for an import. Reads from the
 * leader, because a follower may lack the newest events. Continues after a lost connection.
 */
import { Metadata, status as Code } from '@grpc/grpc-js';
import type { ServiceError } from '@grpc/grpc-js';
import type { RecordedEvent } from '../../../domain/event.ts';
import { limits } from '../../../domain/limits.ts';
import { defined } from '../../../lib/assert.ts';
import { delay } from '../../../lib/clock.ts';
import type { Clock } from '../../../lib/clock.ts';
import { printHostPort } from '../../../net/host-port.ts';
import type { HostPort } from '../../../net/host-port.ts';
import { deadlineForGrpc } from '../../../wire/call-deadline.ts';
import { secureChannel } from '../../../wire/channel-tls.ts';
import type { ChannelTls } from '../../../wire/channel-tls.ts';
import {
  ReadReq_Options_ReadDirection as Direction,
  StreamsClient,
} from '../../../wire/gen/bigint/kurrent/v1/streams.ts';
import type {
  ReadReq,
  ReadReq_Options as Options,
  ReadResp,
  ReadResp_ReadEvent_RecordedEvent as EventMessage,
} from '../../../wire/gen/bigint/kurrent/v1/streams.ts';
import type { WirePosition } from '../values/position.ts';
import { readStreamName, writeStreamName } from '../values/stream-name.ts';
import { readUuid } from '../values/uuid.ts';
import type { SourceAddress } from './connection-string.ts';

/** The other store cannot be read. */
export class SourceError extends Error {
  override readonly name = 'SourceError';
}

/** Consecutive attempts that return no event. */
const ATTEMPTS_MAX = 10;
const PAUSE_MILLIS = 200;
/** A longer read continues with another call. */
const CALL_MILLIS = 60_000;
const ALL_EVENTS = 2n ** 63n - 1n;
const START = { $case: 'start', start: {} } as const;
const END = { $case: 'end', end: {} } as const;
const TEMPORARY = new Set([
  Code.UNAVAILABLE,
  Code.DEADLINE_EXCEEDED,
  Code.CANCELLED,
  Code.ABORTED,
  Code.INTERNAL,
  Code.RESOURCE_EXHAUSTED,
]);

export class SourceStore {
  readonly #address: SourceAddress;
  readonly #tls: ChannelTls | null;
  readonly #clock: Clock;
  readonly #signal: AbortSignal;
  #host: HostPort;

  /** `tls`: the content of the address's files. `signal` ends all reads. */
  constructor(address: SourceAddress, tls: ChannelTls | null, clock: Clock, signal: AbortSignal) {
    this.#address = address;
    this.#tls = tls;
    this.#clock = clock;
    this.#signal = signal;
    this.#host = defined(address.hosts[0], 'a host in the connection string');
  }

  /**
   * Rejects with {@link SourceError} unless the user may read system streams. From other users, a
   * store may silently hide streams and their ACLs.
   */
  async checkAdministrator(): Promise<void> {
    // This name is a system stream both in KurrentDB and in this store. `$settings` is not a system
    // stream here.
    const stream = { streamIdentifier: writeStreamName('$graveyar-import'), revisionOption: END };
    try {
      await Array.fromAsync(this.#events(() => request({ $case: 'stream', stream }, 'newest')));
    } catch (cause) {
      const status = cause instanceof SourceError ? (cause.cause as Partial<ServiceError>) : null;
      if (status?.code !== Code.PERMISSION_DENIED) throw cause;
      throw new SourceError('a complete import needs an administrator of the source', { cause });
    }
  }

  /** The position of the newest event, as that store numbers it; 0 if it has none. */
  async end(): Promise<number> {
    const newest = request({ $case: 'all', all: { allOption: END } }, 'newest');
    for await (const { position } of this.#events(() => newest)) return position;
    return 0;
  }

  /**
   * Returns the revision of the first event that a read of the stream returns; null if there is
   * none.
   */
  async firstRevision(streamId: string): Promise<number | null> {
    const stream = { streamIdentifier: writeStreamName(streamId), revisionOption: START };
    try {
      for await (const { revision } of this.#events(() => request({ $case: 'stream', stream }, 'oldest')))
        return revision;
    } catch (error) {
      const cause = (error as Error).cause as Partial<ServiceError> | undefined;
      if (cause?.metadata?.get('exception')[0] !== 'stream-deleted') throw error;
    }
    return null;
  }

  /** All events in order, system events too, not validated. Rejects with {@link SourceError}. */
  events(): AsyncIterable<RecordedEvent> {
    return this.#events((position) => {
      const allOption = position === null ? START : ({ $case: 'position', position } as const);
      return request({ $case: 'all', all: { allOption } }, 'all');
    });
  }

  async *#events(requestFrom: (last: WirePosition | null) => ReadReq): AsyncGenerator<RecordedEvent, void, undefined> {
    let last: WirePosition | null = null;
    for (let attempt = 1; ; attempt++) {
      try {
        for await (const event of this.#read(requestFrom(last))) {
          // A read includes the event at which it begins.
          if (event.commitPosition === last?.commitPosition && event.preparePosition <= last.preparePosition) continue;
          last = event;
          attempt = 1;
          yield toEvent(event);
        }
        return;
      } catch (error) {
        this.#signal.throwIfAborted();
        this.#host = this.#nextHost(error, attempt);
        await delay(this.#clock, (attempt - 1) * PAUSE_MILLIS, this.#signal);
      }
    }
  }

  /** Where to try again. Throws if that is useless. */
  #nextHost(error: unknown, attempt: number): HostPort {
    const { code = Code.UNKNOWN, metadata, message } = error as Partial<ServiceError> & Error;
    const { 'leader-endpoint-host': host, 'leader-endpoint-port': port } = metadata?.getMap() ?? {};
    const { hosts } = this.#address;
    if (attempt < ATTEMPTS_MAX) {
      if (typeof host === 'string') return { host, port: Number(port) };
      if (TEMPORARY.has(code)) return hosts[attempt % hosts.length] ?? this.#host;
    }
    throw new SourceError(`cannot read from ${printHostPort(this.#host)}: ${message}`, { cause: error });
  }

  async *#read(message: ReadReq): AsyncGenerator<EventMessage, void, undefined> {
    const { credentials, options } = secureChannel(this.#tls, this.#host.host);
    const own = { 'grpc.max_receive_message_length': limits.requestBytes, 'grpc.use_local_subchannel_pool': 1 };
    const client = new StreamsClient(printHostPort(this.#host), credentials, { ...options, ...own });
    const headers = new Metadata();
    headers.set('requires-leader', 'true');
    if (this.#address.authorization !== null) headers.set('authorization', this.#address.authorization);
    const call = client.read(message, headers, {
      deadline: deadlineForGrpc(this.#clock, this.#clock.monotonicMillis() + CALL_MILLIS),
    });
    // Cancelling makes the call emit an error, which may come after the loop.
    call.on('error', () => undefined);
    const cancel = (): void => {
      call.cancel();
    };
    this.#signal.addEventListener('abort', cancel);
    try {
      for await (const { content } of call as AsyncIterable<ReadResp>) {
        if (content?.$case === 'event' && content.event.event !== undefined) yield content.event.event;
      }
    } finally {
      this.#signal.removeEventListener('abort', cancel);
      cancel();
      client.close();
    }
  }
}

function request(streamOption: Options['streamOption'], which: 'all' | 'oldest' | 'newest'): ReadReq {
  return {
    options: {
      streamOption,
      readDirection: which === 'newest' ? Direction.Backwards : Direction.Forwards,
      resolveLinks: false,
      countOption: { $case: 'count', count: which === 'all' ? ALL_EVENTS : 1n },
      filterOption: { $case: 'noFilter', noFilter: {} },
      uuidOption: { content: { $case: 'string', string: {} } },
      // eslint-disable-next-line @typescript-eslint/no-deprecated -- older servers still read it
      controlOption: undefined,
    },
  };
}

function toEvent(message: EventMessage): RecordedEvent {
  const { type = '', 'content-type': contentType = '', created = '0' } = message.metadata;
  return {
    id: readUuid(message.id, 'id').toLowerCase(),
    type,
    contentType,
    data: message.data,
    metadata: message.customMetadata,
    tags: [],
    streamId: readStreamName(message.streamIdentifier),
    revision: Number(message.streamRevision),
    position: Number(message.commitPosition),
    createdAt: Number(BigInt(created) / 10n),
  };
}
