/**
 * Finds places in a stream with reads of single events, which the caller must be allowed to make.
 */
import { status as Code } from '@grpc/grpc-js';
import { invalidArgument } from '../../domain/validate/validate-text.ts';
import type { RecordedEvent } from '../../wire/gen/graveyar/v1/event_store.ts';
import { PassedOnFailure } from '../../wire/status.ts';
import { readText, readTime } from '../json/scalars.ts';
import { sendJson } from '../refusal.ts';
import { readEvents } from './read-events.ts';
import type { ServedRequest } from './served-request.ts';

/** Answers with the revision of the first event at or after `time`. Times never decrease. */
export async function answerRevision(served: ServedRequest): Promise<void> {
  const given = served.parameters.get('time');
  if (given === undefined) throw invalidArgument('time', 'is missing');
  const time = readTime(given, 'time');
  const last = await readOne(served, null);
  let found = last !== undefined && last.createdAt >= time ? last.revision : undefined;
  for (let [low, high] = [0, found ?? 0]; low < high;) {
    const middle = Math.floor((low + high) / 2);
    // The event has a later revision if the one asked for was removed.
    const event = await readOne(served, middle);
    if (event !== undefined && event.createdAt < time) low = event.revision + 1;
    else {
      found = event?.revision;
      high = middle;
    }
  }
  sendJson(served.response, JSON.stringify({ revision: found }));
}

/** Returns the revision of the last event of the request's stream; -1 if it has none. */
export async function lastRevision(served: ServedRequest): Promise<number> {
  try {
    return (await readOne(served, null))?.revision ?? -1;
  } catch (error) {
    if (error instanceof PassedOnFailure && error.failure.code === Code.NOT_FOUND) return -1;
    throw error;
  }
}

/**
 * Reads the first event from a revision on, or the last event if `from` is null. The read of the
 * last event brings this member up to date, so it must come first.
 */
async function readOne(served: ServedRequest, from: number | null): Promise<RecordedEvent | undefined> {
  const streamId = readText(served.parameters.get('streamId') ?? '', 'streamId');
  let found: RecordedEvent | undefined;
  await readEvents(served, { streamId, from, limit: 1, isCurrent: from !== null }, (event) => (found = event));
  return found;
}
