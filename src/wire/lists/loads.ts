/**
 * The answers of LoadUnordered, several in one message. Written by hand, so that events are copied
 * once and decoded only by their reader. Knows the field numbers of LoadResponse
 * (event_store.proto); a test compares the results with the generated code.
 */
import { AppendFailure } from '../gen/graveyar/v1/event_store.ts';
import { RequestReader, skip } from '../request-reader.ts';
import { encodeList } from './requests.ts';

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
const NO_BYTES = new Uint8Array(0);

/** An answer whose result is encoded. */
export interface EncodedAnswer {
  readonly correlationId: number;
  readonly tag: number;
  readonly content: Uint8Array;
}

/** Returns the answer with these events, or the advice to use another call. */
export function loadedAnswer(correlationId: number, loaded: LoadedResponse): EncodedAnswer {
  return { correlationId, tag: loaded === null ? TOO_LONG : EVENTS, content: loaded ?? NO_BYTES };
}

/** Returns the answer to a load that failed. */
export function failedAnswer(correlationId: number, failure: AppendFailure): EncodedAnswer {
  return { correlationId, tag: FAILURE, content: AppendFailure.encode(failure).finish() };
}

/** Returns the LoadResponse message with these answers. */
export function encodeLoadAnswers(answers: readonly EncodedAnswer[]): Buffer {
  // The answers have the layout of a list of requests.
  const items = answers.map(({ correlationId, content, tag }) => ({ correlationId, request: content, tag }));
  return encodeList(items, ANSWERS);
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
