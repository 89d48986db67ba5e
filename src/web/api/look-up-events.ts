/**
 * Tells a client which of the events that it holds still exist, and which were erased. It reads
 * each event as the caller, so it also notices retention by age, which sends no removal notice.
 */
import { fromBinary } from '@bufbuild/protobuf';
import { invalidArgument } from '../../domain/validate/validate-text.ts';
import { RecordedEvent } from '../../wire/gen/graveyar/v1/event_store.ts';
import { PassedOnFailure } from '../../wire/status.ts';
import { messageType } from '../json/descriptors.ts';
import { writeMessage } from '../json/write-message.ts';
import { sendJson } from '../refusal.ts';
import { toHttpRefusal } from './failures.ts';
import { readOne } from './find-revision.ts';
import { LOOKUP_EVENTS_MAX } from './parameters.ts';
import type { ServedRequest } from './served-request.ts';

const EVENT = messageType('RecordedEvent');
const NO_PAYLOADS = { data: Buffer.alloc(0), metadata: Buffer.alloc(0) };
const STREAM_IS_GONE = ['STREAM_NOT_FOUND', 'STREAM_TOMBSTONED'];

/** Answers with the named events that exist, without their data and metadata. */
export async function answerLookup(served: ServedRequest): Promise<void> {
  const names = served.parameters.get('event')?.values ?? [];
  if (names.length === 0 || names.length > LOOKUP_EVENTS_MAX) {
    throw invalidArgument('event', `is given ${names.length} times`, `1 to ${LOOKUP_EVENTS_MAX} times`);
  }
  const found: string[] = [];
  for (const [at, { streamId, revision }] of names.map(parseName).entries()) {
    // The first read brings this member up to date.
    const event = await readOne(served, revision, streamId, at > 0).catch(unlessGone);
    if (event?.revision !== revision) continue;
    const bytes = RecordedEvent.encode({ ...event, ...NO_PAYLOADS }).finish();
    found.push(writeMessage(EVENT, fromBinary(EVENT, bytes), served));
  }
  sendJson(served.response, `{"events":[${found.join(',\n')}]}`);
}

function parseName(name: string): { streamId: string; revision: number } {
  const [, digits, streamId = ''] = /^(\d+)@(.+)$/s.exec(name) ?? [];
  const revision = Number(digits);
  if (Number.isSafeInteger(revision)) return { streamId, revision };
  throw invalidArgument('event', `is ${JSON.stringify(name)}`, 'a revision and a stream, such as 0@orders-1');
}

function unlessGone(error: unknown): undefined {
  if (error instanceof PassedOnFailure && STREAM_IS_GONE.includes(toHttpRefusal(error.failure, false).code)) return;
  throw error;
}
