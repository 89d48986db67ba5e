/**
 * The answers of LoadUnordered, several in one message. Written by hand, so that events are copied
 * once and decoded only by their reader. Knows the field numbers of LoadResponse
 * (event_store.proto); a test compares the results with the generated code.
 */
import { fieldLength, writeHead } from '../../lib/protobuf/write-fields.ts';
import { varintLength } from '../../lib/varint.ts';
import { AppendFailure } from '../gen/graveyar/v1/event_store.ts';
import { PREFIX_BYTES } from '../message-prefix.ts';
import { RequestReader, skip } from '../request-reader.ts';

/**
 * A serialized ReadResponse with all events of a read. Null means that the read needs a call of its
 * own.
 */
export type LoadedResponse = Uint8Array | null;

/** The outcome of a request in a list. */
export interface ListedAnswer<Result> {
  readonly correlationId: number;
  /** Undefined means that the answer is invalid. */
  readonly result:
    | { readonly $case: 'success'; readonly success: Result }
    | { readonly $case: 'failure'; readonly failure: AppendFailure }
    | undefined;
}

/** Tag bytes: field number << 3 | wire type. */
const ANSWERS = 0x0a;
const CORRELATION_ID = 0x08;
const EVENTS = 0x12;
const FAILURE = 0x1a;
const TOO_LONG = 0x22;

/** An answer whose result is encoded. */
export interface EncodedAnswer {
  readonly correlationId: number;
  readonly tag: number;
  /** The parts are joined only in the message, which saves a copy of the events. */
  readonly content: readonly Uint8Array[];
}

/** Returns the answer with these events, or the advice to use another call. */
export function loadedAnswer(correlationId: number, loaded: readonly Uint8Array[] | null): EncodedAnswer {
  return { correlationId, tag: loaded === null ? TOO_LONG : EVENTS, content: loaded ?? [] };
}

/** Returns the answer to a load that failed. */
export function failedAnswer(correlationId: number, failure: AppendFailure): EncodedAnswer {
  return { correlationId, tag: FAILURE, content: [AppendFailure.encode(failure).finish()] };
}

/** Returns the size of the answer's result. */
export function contentBytes({ content }: EncodedAnswer): number {
  return content.reduce((sum, { length }) => sum + length, 0);
}

/** Returns the LoadResponse message with these answers, after its gRPC prefix. */
export function encodeLoadAnswers(answers: readonly EncodedAnswer[]): Buffer {
  const lengthOf = (answer: EncodedAnswer): number =>
    1 + varintLength(answer.correlationId) + fieldLength(contentBytes(answer));
  const length = answers.reduce((sum, answer) => sum + fieldLength(lengthOf(answer)), 0);
  const framed = Buffer.allocUnsafe(PREFIX_BYTES + length);
  let at = framed.writeUInt32BE(length, framed.writeUInt8(0));
  for (const answer of answers) {
    at = writeHead(framed, at, ANSWERS, lengthOf(answer));
    at = writeHead(framed, at, CORRELATION_ID, answer.correlationId);
    at = writeHead(framed, at, answer.tag, contentBytes(answer));
    for (const part of answer.content) {
      framed.set(part, at);
      at += part.length;
    }
  }
  return framed;
}

/** Returns the answers of a LoadResponse message, with views into it. Throws when it is invalid. */
export function decodeLoadAnswers(message: Uint8Array): ListedAnswer<LoadedResponse>[] {
  const reader = new RequestReader(message);
  const answers: ListedAnswer<LoadedResponse>[] = [];
  while (reader.pos < reader.len) {
    const tag = reader.uint32();
    if (tag === ANSWERS) answers.push(readAnswer(reader, reader.nestedEnd(reader.len)));
    else skip(reader, tag);
  }
  return answers;
}

function readAnswer(reader: RequestReader, end: number): ListedAnswer<LoadedResponse> {
  let correlationId = 0;
  // A result of a later version sends the read to a call of its own, too.
  let result: ListedAnswer<LoadedResponse>['result'] = { $case: 'success', success: null };
  while (reader.pos < end) {
    const tag = reader.uint32();
    if (tag === CORRELATION_ID) correlationId = reader.safeInteger();
    else if (tag === EVENTS) result = { $case: 'success', success: reader.bytes() };
    else if (tag === FAILURE) result = { $case: 'failure', failure: AppendFailure.decode(reader, reader.uint32()) };
    else skip(reader, tag);
  }
  reader.expectEnd(end);
  return { correlationId, result };
}
