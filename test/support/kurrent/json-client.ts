/**
 * Calls KurrentDB's API without an SDK, so that nothing is retried, checked or translated. Requests
 * are written in the JSON form of Protobuf, and answers have the generated types.
 */
import { randomUUID } from 'node:crypto';
import { once } from 'node:events';
import { fromJsonString, toBinary } from '@bufbuild/protobuf';
import type { DescMessage } from '@bufbuild/protobuf';
import { Client, credentials, Metadata } from '@grpc/grpc-js';
import type { ClientDuplexStream } from '@grpc/grpc-js';
import { defined } from '../../../src/lib/assert.ts';
import { methodAt } from '../../../src/web/json/descriptors.ts';
import { StreamsService } from '../../../src/wire/gen/bigint/kurrent/v1/streams.ts';
import type { AppendResp, ReadResp_ReadEvent } from '../../../src/wire/gen/bigint/kurrent/v1/streams.ts';
import type { Endpoint } from './endpoint.ts';

/** A method of a generated service. */
export interface Method<Answer> {
  readonly path: string;
  readonly responseDeserialize: (bytes: Buffer) => Answer;
}

export type WireEvent = NonNullable<ReadResp_ReadEvent['event']>;

const CALL_MILLIS = 120_000;

/** Like `JSON.stringify`, but writes 64-bit numbers as strings. */
export function jsonText(value: unknown): string {
  return JSON.stringify(value, (_, member: unknown) => (typeof member === 'bigint' ? String(member) : member));
}

export function encodeJson(type: DescMessage, message: object): Buffer {
  return Buffer.from(toBinary(type, fromJsonString(type, jsonText(message))));
}

/** Returns the value of a field of bytes. Anything but a string is written as JSON. */
export function bytes(value: unknown = ''): string {
  return Buffer.from(typeof value === 'string' ? value : JSON.stringify(value)).toString('base64');
}

/** Returns the field with which a request names a stream or `$all`. */
export function target(stream: string): object {
  return stream === '$all' ? { all: {} } : { streamIdentifier: { streamName: bytes(stream) } };
}

/** Returns the field with which a request names a stream or `$all`, and where to start in it. */
export function source(stream: string, start: object = { start: {} }): object {
  return stream === '$all' ? { all: start } : { stream: { ...target(stream), ...start } };
}

export const streamOf = (event?: WireEvent): string => event?.streamIdentifier?.streamName.toString() ?? '';
export const idOf = (event?: WireEvent): string => (event?.id?.value?.$case === 'string' ? event.id.value.string : '');

export class JsonClient implements Disposable {
  readonly endpoint: Endpoint;
  readonly #client: Client;

  constructor(endpoint: Endpoint) {
    const { address, tls } = endpoint;
    const security = tls ? credentials.createSsl(tls.ca, tls.key, tls.cert) : credentials.createInsecure();
    this.endpoint = endpoint;
    this.#client = new Client(address, security, {
      'grpc.enable_http_proxy': 0,
      'grpc.max_receive_message_length': -1,
    });
  }

  /** Begins a call with these requests, and leaves it open for more. */
  open<Answer>(method: Method<Answer>, ...requests: object[]): ClientDuplexStream<object, Answer> {
    const call = this.#client.makeBidiStreamRequest(
      method.path,
      (request: object) => encodeJson(methodAt(method.path).input, request),
      method.responseDeserialize,
      Metadata.fromHttp2Headers(this.endpoint.headers),
      { deadline: Date.now() + CALL_MILLIS },
    );
    for (const request of requests) call.write(request);
    return call;
  }

  /** Resolves with all answers of a call, or rejects with its ServiceError. */
  async all<Answer>(method: Method<Answer>, ...requests: object[]): Promise<Answer[]> {
    const answers: Answer[] = [];
    const call = this.open(method, ...requests).on('data', (answer: Answer) => answers.push(answer));
    await once(call.end(), 'end');
    return answers;
  }

  /** Resolves with the only answer of a call whose first request has these options. */
  async one<Answer>(method: Method<Answer>, options: object, ...more: object[]): Promise<Answer> {
    const [answer] = await this.all(method, { options }, ...more);
    return defined(answer, `an answer of ${method.path}`);
  }

  /** Appends one event of JSON. */
  append(stream: string, type: string, data: unknown = {}, expected: object = { any: {} }): Promise<AppendResp> {
    const metadata = { type, 'content-type': 'application/json' };
    const proposedMessage = { id: { string: randomUUID() }, metadata, data: bytes(data) };
    return this.one(StreamsService.append, { ...target(stream), ...expected }, { proposedMessage });
  }

  /** Reads to the end. A missing stream has no events. Only the links of views are resolved. */
  async read(stream: string, start?: object): Promise<WireEvent[]> {
    const form = { resolveLinks: /^\$(ce|et)-/.test(stream), noFilter: {}, uuidOption: { string: {} } };
    const answers = await this.all(StreamsService.read, { options: { ...source(stream, start), ...form, count: 1e9 } });
    return answers.flatMap(({ content }) => (content?.$case === 'event' ? (content.event.event ?? []) : []));
  }

  [Symbol.dispose](): void {
    this.#client.close();
  }
}
