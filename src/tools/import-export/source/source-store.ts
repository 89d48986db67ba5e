/**
 * Reads another store that speaks this protocol, for an import. It never writes there. Events are
 * not validated, and links are not resolved. All methods reject with `SourceError`.
 */
import type { RecordedEvent, SourcePosition } from '../../../domain/event.ts';
import { comparePositions } from '../../../domain/move/source-places.ts';
import { PersistentSubscriptionsService } from '../../../wire/gen/bigint/kurrent/v1/persistentsubscriptions.ts';
import type { SubscriptionInfo } from '../../../wire/gen/bigint/kurrent/v1/persistentsubscriptions.ts';
import { ProjectionsService } from '../../../wire/gen/bigint/kurrent/v1/projectionmanagement.ts';
import {
  ReadReq_Options_ReadDirection as Direction,
  StreamsService,
} from '../../../wire/gen/bigint/kurrent/v1/streams.ts';
import type { ReadReq, ReadReq_Options as Options, ReadResp } from '../../../wire/gen/bigint/kurrent/v1/streams.ts';
import { readStreamName, writeStreamName } from '../../../wire/kurrent/stream-name.ts';
import { readUuid } from '../../../wire/kurrent/uuid.ts';
import { SourceError } from './source-calls.ts';
import type { SourceCalls } from './source-calls.ts';

/** An event of the other store. Its `position` is the commit position there. */
export interface SourceEvent extends RecordedEvent {
  readonly sourcePosition: SourcePosition;
}

/** What a read of a stream's last event tells. */
export interface StreamEnd {
  /** A deleted stream is `missing`. At an `unreadable` one, the store answers with an error. */
  readonly state: 'found' | 'missing' | 'tombstoned' | 'unreadable';
  readonly last: SourceEvent | null;
  /** The last revision, which a store may also tell for a stream whose events are all removed. */
  readonly lastRevision: number | null;
}

/** By default, the whole stream is read forwards. */
export interface StreamRange {
  readonly backwards?: boolean;
  readonly from?: number;
  readonly count?: number;
}

const START = { $case: 'start', start: {} } as const;
const END = { $case: 'end', end: {} } as const;

/** Whether the first position comes later in `$all`. Null is before all positions. */
export function isAfter(one: SourcePosition, other: SourcePosition | null): boolean {
  return other === null || comparePositions(one, other) > 0;
}

/**
 * Whether the store has told the position. Reads of streams have 2^64 - 1 instead: before 22.6 for
 * all events, and since then for the events of explicit transactions.
 */
export function isKnown({ commit }: SourcePosition): boolean {
  return Number.isSafeInteger(commit);
}

export class SourceStore {
  readonly #calls: SourceCalls;

  constructor(calls: SourceCalls) {
    this.#calls = calls;
  }

  /** Rejects unless the user is an administrator. A store may hide streams from other users. */
  async checkAdministrator(): Promise<void> {
    // Unlike `$settings`, this name is a system stream both in KurrentDB and in graveyar_db.
    await this.last('$graveyar-import');
  }

  /** Returns the newest event of `$all`, or null if the store is empty. */
  async newest(): Promise<SourceEvent | null> {
    const answers = await this.#answers(request({ $case: 'all', all: { allOption: END } }, true, 1));
    return answers.map(eventIn).find((event) => event !== null) ?? null;
  }

  /** Yields the events of `$all`, beginning with the one at `from` if the store still has it. */
  events(from: SourcePosition | null): AsyncIterable<SourceEvent> {
    let last: SourcePosition | null = null;
    return this.#calls.run(StreamsService.read, {
      request: () => {
        const start = last ?? from;
        const position = start && { commitPosition: BigInt(start.commit), preparePosition: BigInt(start.prepare) };
        const allOption = position === null ? START : ({ $case: 'position', position } as const);
        return request({ $case: 'all', all: { allOption } }, false, Infinity);
      },
      take: (answer) => {
        const event = eventIn(answer);
        if (event === null || !isAfter(event.sourcePosition, last)) return null;
        last = event.sourcePosition;
        return event;
      },
    });
  }

  /** Yields events of a stream. A missing, deleted or tombstoned stream has none. */
  async *read(streamId: string, range: StreamRange = {}): AsyncGenerator<SourceEvent, void, undefined> {
    const { backwards = false } = range;
    let { from, count = Infinity } = range;
    try {
      yield* this.#calls.run(StreamsService.read, {
        request: () => (count === 0 || from === -1 ? null : streamRequest(streamId, backwards, from, count)),
        take: (answer) => {
          const event = eventIn(answer);
          if (event === null) return null;
          from = event.revision + (backwards ? -1 : 1);
          count -= 1;
          return event;
        },
      });
    } catch (error) {
      if (!(error instanceof SourceError) || error.reason !== 'tombstoned') throw error;
    }
  }

  /** Returns the first event that a read from this revision gets, or null. */
  async first(streamId: string, from = 0): Promise<SourceEvent | null> {
    return (await Array.fromAsync(this.read(streamId, { from, count: 1 })))[0] ?? null;
  }

  /** Returns the last event that a read gets, or null. */
  async last(streamId: string): Promise<SourceEvent | null> {
    return (await Array.fromAsync(this.read(streamId, { backwards: true, count: 1 })))[0] ?? null;
  }

  /** Like {@link last}, but tells why a stream has no events. */
  async endOf(streamId: string): Promise<StreamEnd> {
    let end: StreamEnd = { state: 'found', last: null, lastRevision: null };
    try {
      for (const answer of await this.#answers(streamRequest(streamId, true, undefined, 1))) {
        const { content } = answer;
        const last = eventIn(answer);
        if (last !== null) return { ...end, last, lastRevision: last.revision };
        if (content?.$case === 'streamNotFound') end = { ...end, state: 'missing' };
        if (content?.$case === 'lastStreamPosition') end = { ...end, lastRevision: Number(content.lastStreamPosition) };
      }
      return end;
    } catch (error) {
      if (!(error instanceof SourceError) || error.reason === 'other') throw error;
      return { ...end, state: error.reason };
    }
  }

  /** Returns the live status of a persistent subscription, or null if the store cannot tell it. */
  subscription(stream: string, groupName: string): Promise<SubscriptionInfo | null> {
    const streamOption =
      stream === '$all'
        ? ({ $case: 'all', all: {} } as const)
        : ({ $case: 'streamIdentifier', streamIdentifier: writeStreamName(stream) } as const);
    const answers = this.#calls.run(PersistentSubscriptionsService.getInfo, {
      request: () => ({ options: { streamOption, groupName } }),
      take: ({ subscriptionInfo }) => subscriptionInfo ?? null,
    });
    return firstIfReadable(answers);
  }

  /** Returns a status such as `Aborted/Stopped`, or null if the store cannot tell it. */
  projectionStatus(name: string): Promise<string | null> {
    const answers = this.#calls.run(ProjectionsService.statistics, {
      request: () => ({ options: { mode: { $case: 'name', name } as const } }),
      take: ({ details }) => details?.status ?? null,
    });
    return firstIfReadable(answers);
  }

  #answers(message: ReadReq): Promise<ReadResp[]> {
    return Array.fromAsync(this.#calls.run(StreamsService.read, { request: () => message, take: (answer) => answer }));
  }
}

async function firstIfReadable<T>(answers: AsyncIterable<T>): Promise<T | null> {
  try {
    return (await Array.fromAsync(answers))[0] ?? null;
  } catch (error) {
    if (error instanceof SourceError && error.reason === 'unreadable') return null;
    throw error;
  }
}

function streamRequest(streamId: string, backwards: boolean, from: number | undefined, count: number): ReadReq {
  const edge = backwards ? END : START;
  const revisionOption = from === undefined ? edge : ({ $case: 'revision', revision: BigInt(from) } as const);
  const stream = { streamIdentifier: writeStreamName(streamId), revisionOption };
  return request({ $case: 'stream', stream }, backwards, count);
}

function request(streamOption: Options['streamOption'], backwards: boolean, count: number): ReadReq {
  return {
    options: {
      streamOption,
      readDirection: backwards ? Direction.Backwards : Direction.Forwards,
      resolveLinks: false,
      countOption: { $case: 'count', count: BigInt(Math.min(count, Number.MAX_SAFE_INTEGER)) },
      filterOption: { $case: 'noFilter', noFilter: {} },
      uuidOption: { content: { $case: 'string', string: {} } },
      // eslint-disable-next-line @typescript-eslint/no-deprecated -- it asks for a stream's last revision
      controlOption: { compatibility: 1 },
    },
  };
}

function eventIn({ content }: ReadResp): SourceEvent | null {
  const message = content?.$case === 'event' ? content.event.event : undefined;
  if (message === undefined) return null;
  const { type = '', 'content-type': contentType = '', created = '0' } = message.metadata;
  const commit = Number(message.commitPosition);
  return {
    id: readUuid(message.id, 'id').toLowerCase(),
    type,
    contentType,
    data: message.data,
    metadata: message.customMetadata,
    tags: [],
    streamId: readStreamName(message.streamIdentifier),
    revision: Number(message.streamRevision),
    position: commit,
    sourcePosition: { commit, prepare: Number(message.preparePosition) },
    createdAt: Number(BigInt(created) / 10n),
  };
}
