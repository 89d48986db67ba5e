/**
 * One connection to KurrentDB's API. Answers are counted and not decoded, so that the client leaves
 * the processors to the server.
 */
import assert from 'node:assert/strict';
import { randomUUID } from 'node:crypto';
import { once } from 'node:events';
import { connect } from 'node:http2';
import type { ClientHttp2Session } from 'node:http2';
import { MiB } from '../../../src/lib/sizes.ts';
import { PREFIX_BYTES } from '../../../src/wire/message-prefix.ts';
import { framed } from '../../support/grpc/framed.ts';
import { RawStream } from '../../support/grpc/raw-stream.ts';
import type { Endpoint } from '../../support/kurrent/endpoint.ts';
import { encodeFields, pathOf } from '../../support/kurrent/sample-calls.ts';
import type { Fields } from '../../support/kurrent/sample-calls.ts';

/** The tag of field 1, which is an event or the success of an append. */
const SUCCESS_TAG = 10;

export class CountingClient implements Disposable {
  readonly session: ClientHttp2Session;
  readonly headers: Endpoint['headers'];

  private constructor({ address, tls, headers }: Endpoint) {
    const options = { ...tls, settings: { initialWindowSize: 4 * MiB }, maxSessionMemory: 4_000 };
    this.session = connect(`${tls ? 'https' : 'http'}://${address}`, options);
    this.headers = headers;
  }

  static async connect(endpoint: Endpoint): Promise<CountingClient> {
    const client = new CountingClient(endpoint);
    await once(client.session, 'connect');
    client.session.setLocalWindowSize(16 * MiB);
    return client;
  }

  /** Appends an event for each of `contents`. With `isNew`, the stream must not exist. */
  append(stream: string, type: string, contents: readonly string[], { isNew = false } = {}): Promise<void> {
    const contentType = type === '$>' ? 'application/octet-stream' : 'application/json';
    const metadata = Object.entries({ type, 'content-type': contentType }).map(([key, value]) => ({
      1: key,
      2: value,
    }));
    const events = contents.map((content) => ({ 2: { 1: { 2: randomUUID() }, 2: metadata, 4: content } }));
    return this.#call('Streams/Append', [{ 1: { 1: { 3: stream }, [isNew ? 3 : 4]: {} } }, ...events], 1);
  }

  /** Reads a whole stream of `count` events, or with a count of 1 its last event. */
  read(stream: string, count: number): Promise<void> {
    const name = { 3: stream };
    const range = count === 1 ? { 1: { 1: name, 4: {} }, 3: 1, 5: 1 } : { 1: { 1: name, 3: {} }, 3: 0, 5: 2 ** 30 };
    return this.#call('Streams/Read', [{ 1: { ...range, 4: 1, 8: {}, 9: { 1: {} }, 10: { 1: 1 } } }], count);
  }

  [Symbol.dispose](): void {
    this.session.destroy();
  }

  async #call(method: string, requests: Fields[], wanted: number): Promise<void> {
    const { stream, status } = new RawStream(this.session, pathOf(method).slice(1), this.headers);
    const chunks: Buffer[] = [];
    stream.on('data', (chunk: Buffer) => chunks.push(chunk));
    stream.end(Buffer.concat(requests.map((request) => framed(encodeFields(request)))));
    const { code, message } = await status;
    assert.equal(code, 0, message);
    const answers = Buffer.concat(chunks);
    let found = 0;
    for (let at = 0; at < answers.length; at += PREFIX_BYTES + answers.readUInt32BE(at + 1)) {
      if (answers[at + PREFIX_BYTES] === SUCCESS_TAG) found += 1;
    }
    if (found !== wanted) throw new Error(`${method} had ${found} results, not ${wanted}; the server must begin empty`);
  }
}
