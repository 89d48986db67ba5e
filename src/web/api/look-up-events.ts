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
import { LOOKUP_EVENTS_MAX } from './parameters.ts';
import { readEvents } from './read-events.ts';
import type { ServedRequest } from './served-request.ts';

interface EventName {
  readonly streamId: string;
  readonly revision: number;
}

/** Consecutive revisions of a stream. */
interface Run {
  readonly streamId: string;
  readonly from: number;
  limit: number;
}

const EVENT = messageType('RecordedEvent');
const NO_PAYLOADS = { data: Buffer.alloc(0), metadata: Buffer.alloc(0) };
const STREAM_IS_GONE = ['STREAM_NOT_FOUND', 'STREAM_TOMBSTONED'];

/** Answers with the named events that exist, without their data and metadata. */
export async function answerLookup(served: ServedRequest): Promise<void> {
  const names = served.parameters.get('event')?.values ?? [];
  if (names.length === 0 || names.length > LOOKUP_EVENTS_MAX) {
    throw invalidArgument('event', `is given ${names.length} times`, `1 to ${LOOKUP_EVENTS_MAX} times`);
  }
  const wanted = names.map(parseName);
  const found = new Map<string, string>();
  for (const [at, run] of runsOf(wanted).entries()) {
    // The first read brings this member up to date.
    await readEvents(served, { ...run, isCurrent: at > 0 }, (event) => {
      const bytes = RecordedEvent.encode({ ...event, ...NO_PAYLOADS }).finish();
      found.set(`${event.revision}@${run.streamId}`, writeMessage(EVENT, fromBinary(EVENT, bytes), served));
    }).catch(unlessGone);
  }
  const events = wanted.flatMap(({ streamId, revision }) => found.get(`${revision}@${streamId}`) ?? []);
  sendJson(served.response, `{"events":[${events.join(',\n')}]}`);
}

/** Joins consecutive revisions, because each read fetches the whole append of an event. */
function runsOf(wanted: readonly EventName[]): Run[] {
  const runs: Run[] = [];
  for (const { streamId, revision } of wanted.toSorted((a, b) => a.revision - b.revision)) {
    const run = runs.findLast((one) => one.streamId === streamId);
    if (run !== undefined && revision <= run.from + run.limit) run.limit = revision - run.from + 1;
    else runs.push({ streamId, from: revision, limit: 1 });
  }
  return runs;
}

function parseName(name: string): EventName {
  const [, digits, streamId = ''] = /^(\d+)@(.+)$/s.exec(name) ?? [];
  const revision = Number(digits);
  if (Number.isSafeInteger(revision)) return { streamId, revision };
  throw invalidArgument('event', `is ${JSON.stringify(name)}`, 'a revision and a stream, such as 0@orders-1');
}

function unlessGone(error: unknown): undefined {
  if (error instanceof PassedOnFailure && STREAM_IS_GONE.includes(toHttpRefusal(error.failure, false).code)) return;
  throw error;
}
