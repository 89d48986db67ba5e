/**
 * Answers subscriptions: a confirmation, the events that exist, a message that these are complete,
 * then new events. Clients with a filter also get checkpoints, from which they can resume.
 */
import { isStoreError } from '../../../domain/errors.ts';
import type { ServedCall } from '../../calls/identified-call.ts';
import type { SubscriptionMessage } from '../../../pipeline/event-pipeline.ts';
import type { ReadResp, ReadResp_CaughtUp as CaughtUp } from '../../../wire/gen/bigint/kurrent/v1/streams.ts';
import { lastBatch } from '../append/run-append.ts';
import { positionsOf } from '../parts.ts';
import type { StoreParts } from '../parts.ts';
import { wirePosition } from '../values/position.ts';
import type { Positions } from '../values/position.ts';
import { timestampOf } from '../values/ticks.ts';
import { answer, EventAnswers } from './event-answers.ts';
import type { Answers } from './event-answers.ts';
import { followField, indexFilter } from './indexes.ts';
import { reportLostFirstEvent } from './lost-checkpoints.ts';
import type { LostCheckpoints } from './lost-checkpoints.ts';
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
  const answers = new SubscriptionAnswers(parts, request, new EventAnswers(pipeline, request, signal), signal);
  const { kind, start: named } = request.target;
  const start = kind === 'all' && named.kind === 'after' ? { ...named, value: positions.seen(named.value) } : named;
  // Clients expect to receive their own appends before the caught-up message.
  const target = { ...request.target, start, linearizable: true };
  const messages =
    asked.index?.field === undefined || target.kind !== 'all'
      ? pipeline.subscribe(target, signal)
      : followField(asked.index.field, parts.indexes, signal, (search, until) =>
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

  constructor(parts: StoreParts, request: SubscriptionRequest, events: EventAnswers, signal: AbortSignal) {
    this.#parts = parts;
    this.#request = request;
    this.#events = events;
    this.#signal = signal;
  }

  async *encode(message: SubscriptionMessage): Answers {
    switch (message.kind) {
      case 'confirmed':
        this.#reported = message.nextPosition - 1;
        yield answer({ $case: 'confirmation', confirmation: { subscriptionId: message.subscriptionId } });
        return;
      case 'events': {
        const { batch } = message;
        this.#revision =
          this.#request.derived === null ? batch.lastRevision : this.#request.positions.write(batch.lastPosition);
        const preceding = (position: number): ReadResp['content'][] => this.#checkpointsUpTo(position - 1);
        yield* this.#events.encode(batch, this.#interval === undefined ? undefined : preceding);
        yield* this.#checkpoint(batch.lastPosition);
        return;
      }
      case 'checkpoint':
        yield* this.#checkpoint(message.position);
        return;
      case 'caught-up':
        yield* this.#checkpoint(message.position);
        yield* this.#finalCheckpoint(message.position);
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

  #checkpoint(position: number | null): Uint8Array[] {
    const contents = position === null ? [] : this.#checkpointsUpTo(position);
    return contents.length === 0 ? [] : [Buffer.concat(contents.map(answer))];
  }

  /** Without this checkpoint, a client of a quiet store would never save the store's end. */
  #finalCheckpoint(position: number | null): Uint8Array[] {
    if (this.#interval === undefined || position === null || position <= this.#reported) return [];
    this.#reported = position;
    return [answer(this.#reportedCheckpoint(this.#now))];
  }

  #reportedCheckpoint(timestamp: CaughtUp['timestamp']): ReadResp['content'] {
    const place = wirePosition(this.#request.positions.write(this.#reported));
    return { $case: 'checkpoint', checkpoint: { ...place, timestamp } };
  }

  /**
   * Returns a checkpoint for each interval that ends at or before `position`, which was examined.
   */
  #checkpointsUpTo(position: number): ReadResp['content'][] {
    const every = this.#interval;
    if (every === undefined || position - this.#reported < every) return [];
    const due = Math.floor((position - this.#reported) / every);
    if (due > CHECKPOINTS_MAX) this.#reported += (due - 1) * every;
    const timestamp = this.#now;
    const contents: ReadResp['content'][] = [];
    while (position - this.#reported >= every) {
      this.#reported += every;
      contents.push(this.#reportedCheckpoint(timestamp));
    }
    return contents;
  }

  async #caughtUp(position: number | null): Promise<Uint8Array[]> {
    if (this.#isLive) return [];
    this.#isLive = true;
    const caughtUp: CaughtUp = { timestamp: this.#now, streamRevision: undefined, position: undefined };
    const { target, derived, positions } = this.#request;
    if (derived !== null) {
      caughtUp.streamRevision = this.#revision === null ? undefined : BigInt(this.#revision);
    } else if (target.kind === 'all') {
      caughtUp.position = position === null ? undefined : wirePosition(positions.write(position));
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
