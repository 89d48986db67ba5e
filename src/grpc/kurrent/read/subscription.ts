/**
 * Answers subscriptions: a confirmation, the events that exist, a message that these are complete,
 * then new events. Clients with a filter also get checkpoints, from which they can resume.
 */
import { isStoreError } from '../../../domain/errors.ts';
import { comparePositions } from '../../../domain/move/source-places.ts';
import type { ServedCall } from '../../calls/identified-call.ts';
import type { CallerPipeline, SubscriptionMessage, SubscriptionStart } from '../../../pipeline/event-pipeline.ts';
import type { ReadResp, ReadResp_CaughtUp as CaughtUp } from '../../../wire/gen/bigint/kurrent/v1/streams.ts';
import { lastBatch } from '../append/run-append.ts';
import { positionsOf } from '../parts.ts';
import type { StoreParts } from '../parts.ts';
import { twice, wirePosition } from '../values/position.ts';
import type { ClientPosition, Positions } from '../values/position.ts';
import { timestampOf } from '../values/ticks.ts';
import { answer, EventAnswers } from './event-answers.ts';
import type { Answers } from './event-answers.ts';
import { followField, indexFilter } from './indexes.ts';
import { reportLostFirstEvent } from './lost-checkpoints.ts';
import type { LostCheckpoints } from './lost-checkpoints.ts';
import { namedStart } from './named-start.ts';
import type { ReadRequest } from './read-request.ts';

type AskedSubscription = Extract<ReadRequest, { kind: 'subscription' }>;
type SubscriptionRequest = AskedSubscription & { readonly positions: Positions };

/**
 * If more intervals than this pass at once, they were skipped rather than searched. They then share
 * one checkpoint.
 */
const CHECKPOINTS_MAX = 1024;

/** The messages of a subscription, those of a batch together. Ends only with an error. */
export async function* subscriptionAnswers(
  parts: StoreParts,
  lost: LostCheckpoints,
  asked: AskedSubscription,
  signal: AbortSignal,
  call: ServedCall,
): Answers {
  const pipeline = parts.pipelineOf(call);
  const positions = await positionsOf(parts, signal);
  const request = { ...asked, positions };
  const events = new EventAnswers(pipeline, request, signal, asked.target.kind === 'all' && asked.derived === null);
  const answers = new SubscriptionAnswers(parts, request, events, signal);
  const start = await startOf(request, pipeline, signal);
  // Clients expect to receive their own appends before the caught-up message.
  const target = { ...request.target, start, linearizable: true };
  const messages =
    asked.index?.field === undefined || target.kind !== 'all'
      ? pipeline.subscribe(target, signal)
      : followField(asked.index.field, parts, signal, (search, until) =>
          pipeline.subscribe({ ...target, filter: search }, until),
        );
  const filter = asked.index === null ? null : indexFilter(asked.index);
  try {
    for await (const message of messages) {
      // This check waits for the confirmation, because the pipeline must check the caller's rights
      // first.
      if (message.kind === 'confirmed' && target.kind !== 'all') {
        lost.admit(target.streamId, start);
        if (positions.isForked) await reportLostFirstEvent(parts, target.streamId, start, signal);
      }
      if (filter === null || message.kind !== 'events') {
        yield* answers.encode(message);
        continue;
      }
      // Filtering empties a batch, which other subscriptions may share.
      const batch = await filter.matching({ ...message.batch });
      if (batch !== null) yield* answers.encode({ kind: 'events', batch });
      yield* answers.encode({ kind: 'checkpoint', position: message.batch.lastPosition });
    }
  } catch (error) {
    if (isStoreError(error) && error.is('BEYOND_END') && positions.isForked && error.details.streamId !== null) {
      lost.add(error.details.streamId, error.details.requested);
    }
    throw error;
  }
}

async function startOf(
  { named, target, positions }: SubscriptionRequest,
  pipeline: CallerPipeline,
  signal: AbortSignal,
): Promise<SubscriptionStart> {
  if (named === null || target.kind !== 'all') return target.start;
  const first = await namedStart({ pipeline, positions, filter: target.filter, signal }, named, 'after');
  return first === 0 ? { kind: 'beginning' } : { kind: 'after', value: first - 1 };
}

/** What the client of one subscription knows. */
class SubscriptionAnswers {
  readonly #parts: StoreParts;
  readonly #request: SubscriptionRequest;
  readonly #events: EventAnswers;
  readonly #signal: AbortSignal;
  /** The position of the last checkpoint, or the one before the start. */
  #reported = -1;
  /** The last revision that was sent. */
  #revision: number | null = null;
  #isLive = false;
  /** The client's position in the last checkpoint, and our position when it was first sent. */
  #repeated: { readonly place: ClientPosition; readonly since: number } | null = null;

  constructor(parts: StoreParts, request: SubscriptionRequest, events: EventAnswers, signal: AbortSignal) {
    this.#parts = parts;
    this.#request = request;
    this.#events = events;
    this.#signal = signal;
  }

  async *encode(message: SubscriptionMessage): Answers {
    const { derived, positions } = this.#request;
    positions.checkStart();
    switch (message.kind) {
      case 'confirmed':
        this.#reported = message.nextPosition - 1;
        yield answer({ $case: 'confirmation', confirmation: { subscriptionId: message.subscriptionId } });
        return;
      case 'events': {
        const { batch } = message;
        this.#revision = derived === null ? batch.lastRevision : positions.numbering(derived).write(batch.lastPosition);
        const preceding = (position: number): ReadResp['content'][] => this.#checkpointsUpTo(position - 1);
        yield* this.#events.encode(batch, this.#interval === undefined ? {} : { preceding });
        yield* await this.#checkpoint(batch.lastPosition);
        return;
      }
      case 'checkpoint':
        yield* await this.#checkpoint(message.position);
        return;
      case 'caught-up':
        yield* await this.#checkpoint(message.position);
        // Without this checkpoint, a client of a quiet store would never save the store's end.
        yield* await this.#checkpointAt(message.position);
        if (!this.#parts.omitsCaughtUp) yield* await this.#caughtUp(message.position);
        return;
      case 'fell-behind':
        // Clients are told only once that they have caught up, and need not know about this.
        return;
    }
  }

  get #interval(): number | undefined {
    const { target } = this.#request;
    return target.kind === 'all' ? target.checkpointEvery : undefined;
  }

  /** Among imported events, a checkpoint needs a read. So the intervals of a batch share one. */
  async #checkpoint(position: number | null): Promise<Uint8Array[]> {
    if (position === null || position - this.#reported < (this.#interval ?? Infinity)) return [];
    if (position >= this.#request.positions.importedEnd)
      return [Buffer.concat(this.#checkpointsUpTo(position).map(answer))];
    // A move from KurrentDB can store a long series of projection states, which have no position in
    // the source. A checkpoint in that series must search backwards for the last imported event,
    // and always finds the same event. To save these reads, the distance to the next checkpoint
    // doubles for as long as the client's position stays the same.
    const repeatedFor = this.#reported - (this.#repeated?.since ?? Infinity);
    return position - this.#reported < repeatedFor ? [] : this.#checkpointAt(position);
  }

  async #checkpointAt(position: number | null): Promise<Uint8Array[]> {
    if (this.#interval === undefined || position === null || position <= this.#reported) return [];
    this.#reported = position;
    const place = await this.#upTo(position);
    if (this.#repeated === null || comparePositions(place, this.#repeated.place) !== 0)
      this.#repeated = { place, since: position };
    return [answer(checkpointOf(place, this.#now))];
  }

  /** The client's start may lie behind the last imported event, and the client must not go back. */
  async #upTo(position: number): Promise<ClientPosition> {
    const { named, positions } = this.#request;
    const reached = await positions.upTo(position);
    return named !== null && comparePositions(named, reached) > 0 ? named : reached;
  }

  /**
   * Returns a checkpoint for each interval that ends at or before `position`, which was examined.
   */
  #checkpointsUpTo(position: number): ReadResp['content'][] {
    const every = this.#interval;
    const { positions } = this.#request;
    if (every === undefined || position - this.#reported < every || position < positions.importedEnd) return [];
    this.#reported = Math.max(this.#reported, positions.importedEnd - every);
    const due = Math.floor((position - this.#reported) / every);
    if (due > CHECKPOINTS_MAX) this.#reported += (due - 1) * every;
    const timestamp = this.#now;
    const contents: ReadResp['content'][] = [];
    while (position - this.#reported >= every) {
      this.#reported += every;
      contents.push(checkpointOf(twice(positions.write(this.#reported)), timestamp));
    }
    return contents;
  }

  async #caughtUp(position: number | null): Promise<Uint8Array[]> {
    if (this.#isLive) return [];
    this.#isLive = true;
    const caughtUp: CaughtUp = { timestamp: this.#now, streamRevision: undefined, position: undefined };
    const { target, derived } = this.#request;
    if (derived !== null) {
      caughtUp.streamRevision = this.#revision === null ? undefined : BigInt(this.#revision);
    } else if (target.kind === 'all') {
      caughtUp.position = position === null ? undefined : wirePosition(await this.#upTo(position));
    } else {
      const revision = this.#revision ?? (await this.#revisionAt(target.streamId, position));
      caughtUp.streamRevision = revision === null ? undefined : BigInt(revision);
    }
    return [answer({ $case: 'caughtUp', caughtUp })];
  }

  /** Null if the stream has grown since: a client that resumed from its end would lose events. */
  async #revisionAt(streamId: string, position: number | null): Promise<number | null> {
    const last = await lastBatch(this.#parts.pipeline, streamId, null, this.#signal);
    return last !== null && last.lastPosition <= (position ?? -1) ? last.lastRevision : null;
  }

  get #now(): NonNullable<CaughtUp['timestamp']> {
    return timestampOf(this.#parts.clock.nowMicros());
  }
}

function checkpointOf(position: ClientPosition, timestamp: CaughtUp['timestamp']): ReadResp['content'] {
  return { $case: 'checkpoint', checkpoint: { ...wirePosition(position), timestamp } };
}
