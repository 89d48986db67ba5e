/**
 * Calls of the compatible API without an SDK, for what no SDK sends.
 */
/* eslint-disable @typescript-eslint/no-deprecated -- clients still send these fields */
import { credentials, Metadata } from '@grpc/grpc-js';
import type { ServiceError } from '@grpc/grpc-js';
import { onTestFinished } from 'vitest';
import { StreamsClient } from '../../../src/wire/gen/bigint/kurrent/v1/streams.ts';
import type {
  AppendReq,
  AppendReq_ProposedMessage as ProposedMessage,
  AppendResp,
  BatchAppendReq,
  BatchAppendResp,
  ReadReq_Options as ReadOptions,
  ReadResp,
} from '../../../src/wire/gen/bigint/kurrent/v1/streams.ts';

/** How a call failed. */
export interface KurrentFailure {
  readonly code: number;
  readonly details: string;
  readonly trailers: Readonly<Record<string, unknown>>;
}

function failureOf({ code, details, metadata }: ServiceError): KurrentFailure {
  return { code, details, trailers: metadata.getMap() };
}

/** A client, which closes with the test. */
export function streamsClient(address: string): StreamsClient {
  const client = new StreamsClient(address, credentials.createInsecure(), { 'grpc.enable_retries': 0 });
  onTestFinished(() => client.close());
  return client;
}

export function headers(values: Readonly<Record<string, string>>): Metadata {
  const metadata = new Metadata();
  for (const [name, value] of Object.entries(values)) metadata.set(name, value);
  return metadata;
}

/** Sends the messages of one Append call. */
export function append(
  client: StreamsClient,
  contents: readonly AppendReq['content'][],
  metadata = new Metadata(),
): Promise<AppendResp | KurrentFailure> {
  return new Promise((resolve) => {
    const call = client.append(metadata, (error, response) => {
      resolve(error === null ? response : failureOf(error));
    });
    for (const content of contents) call.write({ content });
    call.end();
  });
}

/** All answers of one BatchAppend call, which is half-closed after the messages. */
export function batchAppend(
  client: StreamsClient,
  messages: readonly BatchAppendReq[],
): Promise<{ readonly answers: readonly BatchAppendResp[]; readonly failure: KurrentFailure | null }> {
  return new Promise((resolve) => {
    const answers: BatchAppendResp[] = [];
    const call = client.batchAppend();
    call.on('data', (answer: BatchAppendResp) => answers.push(answer));
    call.on('error', (error: ServiceError) => {
      resolve({ answers, failure: failureOf(error) });
    });
    call.on('end', () => {
      resolve({ answers, failure: null });
    });
    for (const message of messages) call.write(message);
    call.end();
  });
}

/** The messages of a finite read. */
export function read(
  client: StreamsClient,
  options: Partial<ReadOptions>,
  metadata = new Metadata(),
): Promise<readonly ReadResp['content'][] | KurrentFailure> {
  const complete: ReadOptions = {
    streamOption: undefined,
    readDirection: 0,
    resolveLinks: false,
    countOption: { $case: 'count', count: 2n ** 64n - 1n },
    filterOption: { $case: 'noFilter', noFilter: {} },
    uuidOption: { content: { $case: 'string', string: {} } },
    controlOption: undefined,
    ...options,
  };
  return new Promise((resolve) => {
    const contents: ReadResp['content'][] = [];
    const call = client.read({ options: complete }, metadata);
    call.on('data', ({ content }: ReadResp) => contents.push(content));
    call.on('error', (error: ServiceError) => {
      resolve(failureOf(error));
    });
    call.on('end', () => {
      resolve(contents);
    });
  });
}

/** An event to append. */
export function proposed(id: string, parts: Partial<ProposedMessage> = {}): ProposedMessage {
  return {
    id: { value: { $case: 'string', string: id } },
    metadata: { type: 'Placed', 'content-type': 'application/json' },
    customMetadata: Buffer.alloc(0),
    data: Buffer.from('{}'),
    ...parts,
  };
}

/** The headers of a user. */
export function login({ username, password }: { readonly username: string; readonly password: string }): Metadata {
  return headers({ authorization: `Basic ${Buffer.from(`${username}:${password}`).toString('base64')}` });
}
