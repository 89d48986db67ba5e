/**
 * Stands in for a KurrentDB that an import reads. As there, positions have gaps, and `$all` lists
 * removed events until a scavenge. It interprets no metadata: a test says what each stream shows.
 */
import { EventEmitter, once } from 'node:events';
import { promisify } from 'node:util';
import { Metadata, Server, ServerCredentials, status } from '@grpc/grpc-js';
import type { ServerWritableStream } from '@grpc/grpc-js';
import { onTestFinished } from 'vitest';
import {
  ReadReq_Options_ReadDirection as Direction,
  StreamsService,
} from '../../../src/wire/gen/bigint/kurrent/v1/streams.ts';
import type { ReadReq, ReadReq_Options as Options, ReadResp } from '../../../src/wire/gen/bigint/kurrent/v1/streams.ts';
import { eventId } from '../events.ts';

export interface Written {
  stream: string;
  revision: number;
  id: string;
  type: string;
  contentType: string;
  data: string;
  metadata: string;
  /** Microseconds since the epoch. */
  createdAt: number;
  commit: number;
  prepare: number;
}

/** The first revision that reads of a stream return, or why they return none. */
export type Shown = number | 'deleted' | 'tombstoned' | 'error';

type Call = ServerWritableStream<ReadReq, ReadResp>;

const NO_POSITION = 2n ** 64n - 1n;
export const DELETION = '{"$tb":9223372036854775807}';

export class SourceServer {
  all: Written[] = [];
  readonly streams = new Map<string, Written[]>();
  readonly shown = new Map<string, Shown>();
  /** Emits `read` with the name of the stream before each read, and `sent` after each event. */
  readonly calls = new EventEmitter();
  /** The number of events that reads of `$all` have returned. */
  sent = 0;
  /** Before 22.6, reads of streams have no positions. */
  isOld = false;
  #count = 0;

  append(stream: string, event: Partial<Written> = {}): Written {
    const own = this.streams.get(stream) ?? [];
    const at = ++this.#count;
    const written = {
      ...{ stream, revision: (own.at(-1)?.revision ?? -1) + 1, id: eventId(at), type: 't' },
      ...{ contentType: 'application/json', data: `{"n":${at}}`, metadata: '' },
      ...{ createdAt: 1e15 + at, commit: at * 150, prepare: at * 150, ...event },
    };
    own.push(written);
    this.streams.set(stream, own);
    this.all.push(written);
    this.calls.emit('appended');
    return written;
  }

  /** Appends to the stream, and links the event as the projection `$by_category` does. */
  appendLinked(stream: string): Written {
    const event = this.append(stream);
    const metadata = JSON.stringify({ $c: event.commit, $p: event.prepare });
    this.append(`$ce-${stream.split('-')[0]}`, { type: '$>', data: `${event.revision}@${stream}`, metadata });
    return event;
  }

  fill(stream: string, count: number): void {
    for (let at = 0; at < count; at++) this.append(stream);
  }

  setMetadata(stream: string, data: string, shown: Shown = 0): void {
    this.append(`$$${stream}`, { type: '$metadata', data });
    this.shown.set(stream, shown);
  }

  tombstone(stream: string): void {
    this.append(stream, { type: '$streamDeleted', revision: 2 ** 62 });
    this.shown.set(stream, 'tombstoned');
  }

  /**
   * Creates a disabled projection. The returned function appends an event of that projection, which
   * has handled its inputs up to the given revisions.
   */
  project(name: string, query: string, settings: object = {}) {
    const { revision: id } = this.append('$projections-$all', { type: '$ProjectionCreated', data: name });
    const definition = JSON.stringify({ query, emitEnabled: true, ...settings });
    this.append(`$projections-${name}`, { type: '$ProjectionUpdated', data: definition });
    return (stream: string, type: string, data: unknown, $s: Record<string, number>): Written =>
      this.append(stream, { type, data: JSON.stringify(data), metadata: JSON.stringify({ $v: `${id}:-1:0:4`, $s }) });
  }

  /** Drops these revisions of the stream. */
  scavenge(stream: string, ...revisions: number[]): void {
    const stays = (event: Written): boolean => event.stream !== stream || !revisions.includes(event.revision);
    this.all = this.all.filter(stays);
    this.streams.set(stream, this.streams.get(stream)?.filter(stays) ?? []);
  }

  /** Starts a member that serves these events until the test ends. */
  async listen(port?: number, credentials?: ServerCredentials): ReturnType<SourceServer['serve']> {
    const member = await this.serve(port, credentials);
    onTestFinished(member.stop);
    return member;
  }

  /** Starts a member that the caller must stop. */
  async serve(
    port = 0,
    credentials = ServerCredentials.createInsecure(),
  ): Promise<{ port: number; url: string; stop: () => void }> {
    const server = new Server();
    server.addService({ read: StreamsService.read }, { read: (call: Call) => void this.#read(call) });
    const bound = await promisify(server.bindAsync.bind(server))(`127.0.0.1:${port}`, credentials);
    const stop = (): void => server.forceShutdown();
    return { port: bound, url: `esdb://127.0.0.1:${bound}?tls=false`, stop };
  }

  async #read(call: Call): Promise<void> {
    const { streamOption, countOption, readDirection } = call.request.options ?? ({} as Options);
    const stream = streamOption?.$case === 'stream' ? streamOption.stream : null;
    const name = stream?.streamIdentifier?.streamName.toString() ?? '$all';
    this.calls.emit('read', name);
    const shown = this.shown.get(name) ?? (name === '$all' || this.streams.has(name) ? 0 : 'deleted');
    if (typeof shown === 'string') {
      refuse(call, shown);
      return;
    }
    const list = stream === null ? this.all : (this.streams.get(name) ?? []);
    if (countOption?.$case !== 'count') {
      subscribe(call, list, this.calls);
      return;
    }
    const isBackwards = readDirection === Direction.Backwards;
    const found = list.filter((event) => event.revision >= shown && isFrom(event, streamOption, isBackwards));
    if (isBackwards) found.reverse();
    for (const event of found.slice(0, Number(countOption.count))) {
      if (call.cancelled) return;
      if (!call.write(answerOf(event, this.isOld && stream !== null))) await once(call, 'drain');
      if (stream === null) this.calls.emit('sent', ++this.sent);
    }
    call.end();
  }
}

function isFrom({ revision, commit }: Written, option: Options['streamOption'], isBackwards: boolean): boolean {
  const start = option?.$case === 'stream' ? option.stream.revisionOption : option?.all.allOption;
  if (start?.$case === 'revision') return isBackwards ? revision <= start.revision : revision >= start.revision;
  return start?.$case !== 'position' || commit >= start.position.commitPosition;
}

/** Sends the list from its beginning, and then whatever it gets. */
function subscribe(call: Call, list: readonly Written[], calls: EventEmitter): void {
  let sent = 0;
  const send = (): void => {
    for (const event of list.slice(sent)) call.write(answerOf(event));
    sent = list.length;
  };
  calls.on('appended', send);
  call.on('cancelled', () => calls.off('appended', send));
  send();
}

function refuse(call: Call, why: Exclude<Shown, number>): void {
  if (why === 'error') call.emit('error', { code: status.UNKNOWN, details: 'the read failed' });
  else if (why === 'tombstoned') {
    const metadata = Metadata.fromHttp2Headers({ exception: 'stream-deleted' });
    call.emit('error', { code: status.FAILED_PRECONDITION, metadata });
  } else {
    call.write({ content: { $case: 'streamNotFound', streamNotFound: { streamIdentifier: undefined } } });
    call.end();
  }
}

function answerOf(written: Written, lacksPosition = false): ReadResp {
  const event = {
    id: { value: { $case: 'string', string: written.id } } as const,
    streamIdentifier: { streamName: Buffer.from(written.stream) },
    streamRevision: BigInt(written.revision),
    commitPosition: lacksPosition ? NO_POSITION : BigInt(written.commit),
    preparePosition: lacksPosition ? NO_POSITION : BigInt(written.prepare),
    metadata: { type: written.type, 'content-type': written.contentType, created: `${written.createdAt}0` },
    customMetadata: Buffer.from(written.metadata),
    data: Buffer.from(written.data),
  };
  return { content: { $case: 'event', event: { event, link: undefined, position: undefined } } };
}
