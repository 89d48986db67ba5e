/**
 * The consumer of a webhook: takes events from the consumer group, posts them, and settles them.
 *
 * Invariant: an event is sent at once or given back, so no content waits here and misses an erasure
 * or a change of rights.
 */
import { createSecretKey } from 'node:crypto';
import type { KeyObject } from 'node:crypto';
import type { RecordedEvent } from '../../domain/event.ts';
import type { CancelTimer } from '../../lib/clock.ts';
import { KiB, MiB } from '../../lib/sizes.ts';
import { describeDuration } from '../../lib/text/quantities.ts';
import { countFailures } from '../../runtime/telemetry/keep-trying.ts';
import type { Dispatched } from '../consumer-groups/dispatch/delivery.ts';
import { messageEvent } from '../../storage/record/wire-events.ts';
import type { GroupConsumer } from '../consumer-groups/group-consumer.ts';
import type { GroupParts } from '../consumer-groups/group-runner.ts';
import type { Stalls } from '../consumer-groups/stalls.ts';
import { settingsInEffect } from '../consumer-groups/state/tuning.ts';
import type { StoredWebhook } from '../consumer-groups/state/webhook-record.ts';
import { signedRequest } from './cloud-events.ts';
import type { Network } from './connect.ts';
import { outcomeOf, ReceiverHealth, retryAfterMillis } from './receiver-health.ts';
import type { PushOutcome } from './receiver-health.ts';
import { Receiver } from './receiver.ts';
import type { ReceiverResponse } from './receiver.ts';
import { sealAnswer } from './secrets.ts';
import type { Keys, Secrets } from './secrets.ts';

export interface PusherParts extends GroupParts {
  readonly consumer: GroupConsumer;
  readonly stalls: Stalls;
  readonly webhook: StoredWebhook;
  readonly secrets: Secrets;
  readonly keys: Keys;
  readonly network: Network;
  /** Returns the streams that the owner may not read. Rejects if the owner may no longer push. */
  readonly hidden: (events: readonly { readonly streamId: string }[]) => Promise<ReadonlySet<string>>;
  readonly observe: (outcome: PushOutcome, millis: number) => void;
}

interface Taken {
  readonly dispatched: Dispatched;
  readonly event: RecordedEvent;
}

/** The requests of one webhook may hold this much memory, and at most an eighth of the budget. */
const HELD_BYTES_MAX = 8 * MiB;
/** The estimated memory of a request besides its events. */
const REQUEST_BYTES = 16 * KiB;
const HIDDEN_RETRY_MILLIS = 1_000;
const TASK = 'push to a receiver';

export class Pusher {
  readonly #parts: PusherParts;
  readonly #receiver: Receiver;
  readonly #health: ReceiverHealth;
  readonly #signing: readonly KeyObject[];
  readonly #ended = new AbortController();
  #requests = 0;
  #heldBytes = 0;
  /** This many events of failed batches come back, and each needs a request of its own. */
  #splitting = 0;
  #hiddenStream: string | null = null;
  #cancelResume: CancelTimer | null = null;
  #failure: unknown = null;

  constructor(parts: PusherParts) {
    const { consumer, webhook, secrets, network } = parts;
    this.#parts = parts;
    this.#receiver = new Receiver(webhook.authority, secrets, consumer.acknowledgeMillis, network);
    this.#health = new ReceiverHealth(settingsInEffect(consumer.definition), webhook.requestsMax);
    countFailures(TASK, 0);
    this.#signing = secrets.signing.map((key) => createSecretKey(key, 'base64'));
  }

  /** Pushes until the consumer group ends or the owner loses a right. Rejects with the cause. */
  async run(): Promise<never> {
    const { consumer, removals, hidden } = this.#parts;
    try {
      for (;;) {
        this.#ask();
        const part = await consumer.next();
        const { version } = removals;
        const hiddenStreams = await hidden(part);
        this.#take(part, hiddenStreams, version === removals.version ? this.#freeRequests() : 0);
      }
    } catch (error) {
      throw this.#failure ?? error;
    } finally {
      this.#ended.abort();
      this.#cancelResume?.();
      this.#receiver.close();
    }
  }

  /** Returns how many requests may begin now. */
  #freeRequests(now = this.#parts.clock.monotonicMillis()): number {
    const { consumer, webhook, memory } = this.#parts;
    const isFull = memory.used >= memory.limit || this.#heldBytes >= Math.min(HELD_BYTES_MAX, memory.limit / 8);
    if (now < this.#health.resumeAt || (isFull && this.#requests > 0)) return 0;
    const most = consumer.definition.settings.strategy === 'single' ? 1 : webhook.requestsMax;
    return Math.min(most - this.#requests, this.#health.isDown ? 1 : Infinity);
  }

  /** Asks for as many events as could be sent now. */
  #ask(): void {
    if (this.#ended.signal.aborted) return;
    const { consumer, webhook, clock } = this.#parts;
    const now = clock.monotonicMillis();
    // A receiver that seems down may only be too slow for a whole batch.
    const size = this.#splitting > 0 || this.#health.isDown ? 1 : webhook.batchMax;
    consumer.requestOnly(this.#freeRequests(now) * size, this.#health.slowMax(now));
    this.#cancelResume?.();
    const { resumeAt, slowResumeAt } = this.#health;
    const wait = (resumeAt > now ? resumeAt : slowResumeAt) - now;
    this.#cancelResume = wait > 0 ? clock.setTimer(wait, () => this.#ask()) : null;
  }

  #take(part: readonly Dispatched[], hiddenStreams: ReadonlySet<string>, free: number): void {
    const { consumer, webhook, stalls } = this.#parts;
    const batches: Taken[][] = [];
    let room = 0;
    for (const dispatched of part) {
      const event = messageEvent(dispatched.content);
      if (event.erased === true) {
        consumer.acknowledge([dispatched.delivery]);
      } else if (hiddenStreams.has(event.streamId)) {
        this.#hiddenStream = event.streamId;
        stalls.set('hidden-stream', `an ACL hides events from "${webhook.owner.user}", who owns the webhook`);
        this.#defer(dispatched, HIDDEN_RETRY_MILLIS);
      } else {
        if (event.streamId === this.#hiddenStream) consumer.mayRead();
        if (this.#health.isSlow(event.position)) {
          // An event of the slow lane goes first, because full batches would otherwise starve it.
          batches.unshift([{ dispatched, event }]);
          continue;
        }
        const isAlone = this.#health.isAlone(event.position);
        if (isAlone || room === 0) {
          batches.push([]);
          room = isAlone ? 1 : webhook.batchMax;
        }
        batches.at(-1)?.push({ dispatched, event });
        room -= 1;
      }
    }
    for (const { dispatched } of batches.splice(free).flat()) this.#defer(dispatched, 0);
    this.#splitting = Math.max(0, this.#splitting - batches.length);
    for (const batch of batches) void this.#send(batch);
  }

  #defer({ delivery }: Dispatched, delayMillis: number): void {
    this.#parts.consumer.refuse(delivery, { kind: 'defer', delayMillis }, '');
  }

  async #send(batch: readonly Taken[]): Promise<void> {
    const { consumer, memory } = this.#parts;
    // Both the content and the body stay in memory, and the body may be in base64.
    const bytes = batch.reduce((sum, { dispatched }) => sum + 3 * dispatched.content.length, REQUEST_BYTES);
    this.#requests += 1;
    this.#heldBytes += bytes;
    memory.charge(bytes);
    try {
      const { answer, outcome } = await this.#post(batch.map(({ event }) => event));
      if (outcome === 'accepted') this.#accepted(batch);
      else this.#notAccepted(batch, answer, outcome);
    } catch (error) {
      this.#failure ??= error;
      consumer.leave(true);
    } finally {
      this.#requests -= 1;
      this.#heldBytes -= bytes;
      memory.release(bytes);
      this.#ask();
    }
  }

  async #post(events: readonly RecordedEvent[]): Promise<{ answer: ReceiverResponse; outcome: PushOutcome }> {
    const { webhook, clock, stalls, observe } = this.#parts;
    const keys = clock.nowMicros() < webhook.overlapUntil ? this.#signing : this.#signing.slice(0, 1);
    const { body, headers } = signedRequest(events, webhook.batchMax > 1, keys, clock.nowMicros());
    const position = events[0]?.position ?? 0;
    const request = this.#health.begin(position, clock.monotonicMillis());
    const answer = await this.#receiver.post(body, headers);
    this.#ended.signal.throwIfAborted();
    const now = clock.monotonicMillis();
    const outcome = outcomeOf(answer.status, webhook.refusals);
    observe(outcome, now - request.startedAt);
    if (answer.isStale === true) return { answer, outcome };
    const askedMillis = outcome === 'accepted' ? 0 : retryAfterMillis(answer, clock.nowMicros() / 1000);
    this.#health.ended(request, answer.status, outcome, askedMillis, now);
    if (askedMillis > 0 || outcome === 'unavailable') {
      const pause = Math.round(this.#health.resumeAt - now);
      const how = pause > 0 ? `after a pause of ${describeDuration(pause)}` : `the event at position ${position}`;
      this.#stall(`cannot push to ${webhook.url}: ${answer.summary}; retrying ${how}`);
    } else if (outcome !== 'failed' && !this.#health.isDown && now >= this.#health.resumeAt) {
      stalls.set('receiver', null);
    }
    return { answer, outcome };
  }

  #stall(message: string): void {
    countFailures(TASK, 1);
    this.#parts.stalls.set('receiver', message);
  }

  #accepted(batch: readonly Taken[]): void {
    this.#parts.consumer.acknowledge(batch.map(({ dispatched }) => dispatched.delivery));
    for (const { event } of batch) this.#health.accepted(event.position);
  }

  #notAccepted(batch: readonly Taken[], answer: ReceiverResponse, outcome: PushOutcome): void {
    const { consumer, webhook, secrets, keys } = this.#parts;
    const wasAlone = batch.length === 1;
    const how = { wasAlone, isStale: answer.isStale === true };
    for (const { dispatched, event } of batch) {
      const { refusal, isInDoubt } = this.#health.judge(event.position, dispatched.attempt, outcome, how);
      if (!wasAlone && this.#health.isAlone(event.position)) this.#splitting += 1;
      const text = refusal.kind === 'park' ? Buffer.concat(answer.body ?? []).toString() : '';
      const reason = text === '' ? answer.summary : `${answer.summary}: ${sealAnswer(text, event, secrets, keys)}`;
      consumer.refuse(dispatched.delivery, refusal, reason);
      if (!isInDoubt) continue;
      this.#stall(
        `${webhook.url} answers ${answer.summary}, most recently to the event at position ${event.position}, and has accepted no other event meanwhile, so the receiver may be at fault; ` +
          `retrying; to park such events anyway, add ${answer.status} to the webhook's refusals`,
      );
    }
  }
}
