/**
 * Answers reads of, and subscriptions to, the views of `group-view.ts`. Our own stream is read
 * without the caller's rights, which the view checks. Links are resolved with them.
 */
import type { RecordedEvent } from '../../../domain/event.ts';
import { wireEvents } from '../../../storage/record/wire-events.ts';
import { isNotFound, lastEvent } from '../../../pipeline/read/stream-reads.ts';
import type { EventBatch, StreamRead, SubscriptionStart } from '../../../pipeline/event-pipeline.ts';
import { positionsOf } from '../parts.ts';
import { answer } from '../read/event-answers.ts';
import type { Answers } from '../read/event-answers.ts';
import { EventMessages } from '../read/event-messages.ts';
import type { ListedEvent } from '../read/event-messages.ts';
import type { ReadRequest } from '../read/read-request.ts';
import { writeStreamName } from '../../../wire/kurrent/stream-name.ts';
import { timestampOf } from '../values/ticks.ts';
import { openView } from './group-view.ts';
import type { GroupView, ViewParts } from './group-view.ts';

/** Yields the messages of the events, in bounded chunks. */
type Encode = (events: AsyncIterable<ListedEvent>) => Answers;

/** Returns the messages for a request, or null if it names no view. */
export async function viewAnswers(parts: ViewParts, request: ReadRequest): Promise<Answers | null> {
  const { signal } = parts;
  const asked = request.kind === 'subscription' ? request.target : request.read;
  if (asked === null || !('streamId' in asked)) return null;
  const view = await openView(parts, asked.streamId);
  if (view === null) return null;
  const form = { ...request, positions: await positionsOf(parts, signal) };
  const pipeline = parts.pipelineOf(parts.call);
  const encode: Encode = async function* (events) {
    const out = new EventMessages({ pipeline, form, signal });
    for await (const event of events) {
      await out.addListed(event);
      if (out.isFull) yield out.take();
    }
    if (out.length > 0) yield out.take();
  };
  return 'start' in asked
    ? subscribed(parts, view, asked.start, encode)
    : read(parts, view, asked, request.wantsLastRevision, encode);
}

async function* read(
  { pipeline, signal }: ViewParts,
  view: GroupView,
  asked: StreamRead,
  wantsLastRevision: boolean,
  encode: Encode,
): Answers {
  const last = (await view.refresh()) ? await lastEvent(pipeline, view.entries, signal) : null;
  if (last === null || !view.existsWith(last)) {
    const streamIdentifier = writeStreamName(asked.streamId);
    yield answer({ $case: 'streamNotFound', streamNotFound: { streamIdentifier } });
    return;
  }
  let left = asked.limit ?? Infinity;
  // Entries that the view leaves out do not count for the limit.
  async function* withinLimit(batch: EventBatch): AsyncGenerator<ListedEvent> {
    for await (const event of view.events(entriesOf(batch))) {
      yield event;
      if (--left === 0) return;
    }
  }
  try {
    for await (const batch of pipeline.readStream({ ...asked, streamId: view.entries, limit: null }, signal)) {
      if (left === 0) break;
      yield* encode(withinLimit(batch));
    }
  } catch (error) {
    // The consumer group was deleted meanwhile, and has no more events.
    if (!isNotFound(error)) throw error;
  }
  if (wantsLastRevision) yield answer({ $case: 'lastStreamPosition', lastStreamPosition: BigInt(last.revision) });
}

async function* subscribed(parts: ViewParts, view: GroupView, start: SubscriptionStart, encode: Encode): Answers {
  const target = { kind: 'stream', streamId: view.entries, start, linearizable: true, awaitsFirstEvent: true } as const;
  let isLive = false;
  for await (const message of parts.pipeline.subscribe(target, parts.signal)) {
    if (message.kind === 'confirmed') {
      yield answer({ $case: 'confirmation', confirmation: { subscriptionId: message.subscriptionId } });
    } else if (message.kind === 'events') {
      yield* encode(view.events(entriesOf(message.batch)));
    } else if (message.kind === 'caught-up' && !isLive && !parts.omitsCaughtUp) {
      isLive = true;
      const caughtUp = {
        timestamp: timestampOf(parts.clock.nowMicros()),
        streamRevision: undefined,
        position: undefined,
      };
      yield answer({ $case: 'caughtUp', caughtUp });
    }
  }
}

function entriesOf({ wire }: EventBatch): readonly RecordedEvent[] {
  return Array.from(wireEvents(wire), ({ event }) => event);
}
