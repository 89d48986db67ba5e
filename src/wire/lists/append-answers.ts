/**
 * The answers of a session, several in one message. Written by hand,
 * because these messages carry most of what a busy store does, and the generated code converts each
 * number through bigint and text. Knows the field numbers of
 * AppendSessionResponse (event_store.proto); a test compares the results with the generated code. A
 * server sends lists only to a client that has sent one. The SDK sends nothing but lists.
 */
import type { AppendResult } from '../../domain/append.ts';
import { fieldLength, writeNumber } from '../../lib/protobuf/write-fields.ts';
import { writeVarint } from '../../lib/varint.ts';
import { AppendFailure, AppendTransactionResponse, SessionAnswer } from '../gen/graveyar/v1/event_store.ts';
import { RequestReader, skip } from '../request-reader.ts';

/** Tag bytes: field number << 3 | wire type. */
const ANSWERS = 0x22;
const CORRELATION_ID = 0x08;
const SUCCESS = 0x12;
const FAILURE = 0x1a;
const TRANSACTION = 0x22;
/** Fields 1 to 5 of AppendEventResponse, as varints. */
const FIRST_REVISION = 0x08;
const LAST_REVISION = 0x10;
const FIRST_POSITION = 0x18;
const LAST_POSITION = 0x20;
const DUPLICATE = 0x28;

/** The most bytes of a successful answer: each number has at most 8 bytes and a tag. */
const SUCCESS_BYTES_MAX = 2 + 9 + 2 + 4 * 9 + 2;
const NO_BYTES = new Uint8Array(0);

/** The AppendSessionResponse message with these answers. */
export function encodeAnswers(answers: readonly SessionAnswer[]): Buffer {
  // Failures and transactions are rarer, so the generated code encodes them.
  const others = answers.map((answer) => {
    return answer.result?.$case === 'success' ? null : SessionAnswer.encode(answer).finish();
  });
  let most = 0;
  for (const other of others) {
    most += other === null ? SUCCESS_BYTES_MAX : fieldLength(other.length);
  }
  const target = Buffer.allocUnsafe(most);
  let at = 0;
  for (const [i, { correlationId, result }] of answers.entries()) {
    target[at++] = ANSWERS;
    const other = others[i] ?? NO_BYTES;
    if (result?.$case === 'success') {
      at = writeSuccess(target, at, correlationId, result.success);
    } else {
      at = writeVarint(target, at, other.length);
      target.set(other, at);
      at += other.length;
    }
  }
  return target.subarray(0, at);
}

/** Both lengths are below 128, so each has one byte, written once it is known. */
function writeSuccess(target: Buffer, start: number, correlationId: number, result: AppendResult): number {
  const content = writeNumber(target, start + 1, CORRELATION_ID, correlationId);
  target[content] = SUCCESS;
  let at = content + 2;
  at = writeNumber(target, at, FIRST_REVISION, result.firstRevision);
  at = writeNumber(target, at, LAST_REVISION, result.lastRevision);
  at = writeNumber(target, at, FIRST_POSITION, result.firstPosition);
  at = writeNumber(target, at, LAST_POSITION, result.lastPosition);
  at = writeNumber(target, at, DUPLICATE, Number(result.duplicate));
  target[content + 1] = at - content - 2;
  target[start] = at - start - 1;
  return at;
}

/** The list of answers in an AppendSessionResponse message. Throws when it is invalid. */
export function decodeAnswers(message: Buffer): SessionAnswer[] {
  const reader = new RequestReader(message);
  const answers: SessionAnswer[] = [];
  while (reader.pos < reader.len) {
    const tag = reader.uint32();
    if (tag === ANSWERS) answers.push(readAnswer(reader, reader.nestedEnd(reader.len)));
    else skip(reader, tag);
  }
  return answers;
}

function readAnswer(reader: RequestReader, end: number): SessionAnswer {
  let correlationId = 0;
  let result: SessionAnswer['result'];
  while (reader.pos < end) {
    const tag = reader.uint32();
    if (tag === CORRELATION_ID) correlationId = reader.safeInteger();
    else if (tag === SUCCESS) result = { $case: 'success', success: readSuccess(reader, reader.nestedEnd(end)) };
    else if (tag === FAILURE) {
      result = { $case: 'failure', failure: AppendFailure.decode(reader, reader.uint32()) };
    } else if (tag === TRANSACTION) {
      result = { $case: 'transaction', transaction: AppendTransactionResponse.decode(reader, reader.uint32()) };
    } else skip(reader, tag);
  }
  reader.expectEnd(end);
  return { correlationId, result };
}

function readSuccess(reader: RequestReader, end: number): AppendResult {
  const result = { firstRevision: 0, lastRevision: 0, firstPosition: 0, lastPosition: 0, duplicate: false };
  while (reader.pos < end) {
    const tag = reader.uint32();
    if (tag === FIRST_REVISION) result.firstRevision = reader.safeInteger();
    else if (tag === LAST_REVISION) result.lastRevision = reader.safeInteger();
    else if (tag === FIRST_POSITION) result.firstPosition = reader.safeInteger();
    else if (tag === LAST_POSITION) result.lastPosition = reader.safeInteger();
    else if (tag === DUPLICATE) result.duplicate = reader.safeInteger() !== 0;
    else skip(reader, tag);
  }
  reader.expectEnd(end);
  return result;
}
