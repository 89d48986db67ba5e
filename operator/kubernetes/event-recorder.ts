/**
 * Records Events (core/v1), which `kubectl describe` and `kubectl get events` show.
 *
 * Best effort: calls return immediately, and failed writes are dropped. A repeated Event increases
 * the count of the existing one, at most every `repeatMillis`. Both the number of Events per object
 * and the memory are bounded.
 */
import type { Clock } from '../../src/lib/clock.ts';
import { dropOldest } from '../../src/lib/collections/drop-oldest.ts';
import type { Logger } from '../../src/runtime/telemetry/logger.ts';
import { isApiError } from './api-error.ts';
import { namespacedKind } from './kind.ts';
import type { KubernetesApi } from './kubernetes-api.ts';
import { time } from './micro-time.ts';
import type { KubernetesObject } from './object.ts';

/** The content of an Event. */
export interface EventText {
  readonly type: 'Normal' | 'Warning';
  /** One CamelCase word. */
  readonly reason: string;
  readonly message: string;
}

/** The fields of an Event that are used. */
export interface EventObject extends KubernetesObject {
  readonly involvedObject?: unknown;
  readonly type?: string;
  readonly reason?: string;
  readonly message?: string;
  readonly count?: number;
  readonly firstTimestamp?: string;
  readonly lastTimestamp?: string;
  readonly source?: { readonly component: string };
  readonly reportingComponent?: string;
  readonly reportingInstance?: string;
}

export const eventKind = namespacedKind<EventObject>('v1', 'Event', 'events');

export interface EventRecorderOptions {
  readonly api: KubernetesApi;
  readonly clock: Clock;
  readonly logger: Logger;
  /** The component that reports, such as `graveyar-db-operator`. */
  readonly component: string;
  /** The instance that reports, such as the name of its pod. */
  readonly instance: string;
  /** The minimum interval for updating the count of a repeated Event. Default 60 s. */
  readonly repeatMillis?: number;
}

/** An Event that was written. */
interface Recorded {
  readonly name: string;
  readonly namespace: string;
  count: number;
  /** When it was last written. */
  writtenAt: number;
}

const WAITING_MAX = 100;
const REMEMBERED_MAX = 1000;
/** The API server deletes Events after an hour. */
const FORGET_MILLIS = 50 * 60_000;
/** The limits of client-go: a burst of 25 per object, then one every five minutes. */
const BURST = 25;
const REFILL_MILLIS = 5 * 60_000;
const MESSAGE_LENGTH_MAX = 1024;

/** Writes Events one after the other. */
export class EventRecorder {
  readonly #options: EventRecorderOptions;
  readonly #recorded = new Map<string, Recorded>();
  readonly #tokenBuckets = new Map<string, { tokens: number; since: number }>();
  readonly #waiting: (() => Promise<void>)[] = [];
  readonly #ended: AbortSignal;
  #writing: Promise<void> | null = null;
  #names = 0;

  /** Aborting `ended` drops everything that is still waiting. */
  constructor(options: EventRecorderOptions, ended: AbortSignal) {
    this.#options = options;
    this.#ended = ended;
  }

  /** Records an Event about an object that the API server has returned. */
  record(about: KubernetesObject, text: EventText): void {
    const { clock } = this.#options;
    const { uid = '', namespace = 'default' } = about.metadata ?? {};
    const message =
      text.message.length <= MESSAGE_LENGTH_MAX ? text.message : `${text.message.slice(0, MESSAGE_LENGTH_MAX - 1)}…`;
    const key = JSON.stringify([uid, text.type, text.reason, message]);
    const now = clock.monotonicMillis();
    const before = this.#recorded.get(key);
    if (before !== undefined && now - before.writtenAt < FORGET_MILLIS) {
      before.count++;
      if (now - before.writtenAt < (this.#options.repeatMillis ?? 60_000)) return;
      before.writtenAt = now;
      this.#enqueue(() => this.#repeat(key, before));
      return;
    }
    if (!this.#isAllowed(uid, now)) return;
    const name = this.#nameFor(about);
    this.#remember(key, { name, namespace, count: 1, writtenAt: now });
    this.#enqueue(() => this.#create(about, name, { ...text, message }));
  }

  /** Resolves once everything recorded so far is written or dropped. */
  async flushed(): Promise<void> {
    while (this.#writing !== null) await this.#writing;
  }

  #enqueue(write: () => Promise<void>): void {
    if (this.#waiting.length >= WAITING_MAX || this.#ended.aborted) return;
    this.#waiting.push(write);
    this.#writing ??= this.#drain().finally(() => {
      this.#writing = null;
    });
  }

  async #drain(): Promise<void> {
    for (;;) {
      const write = this.#waiting.shift();
      if (write === undefined || this.#ended.aborted) return;
      try {
        await write();
      } catch (error) {
        // For example because the namespace is being deleted, or the operator has no right to write
        // Events.
        this.#options.logger.debug('cannot write an Event', { error });
      }
    }
  }

  async #create(about: KubernetesObject, name: string, text: EventText): Promise<void> {
    const { api, clock, component, instance } = this.#options;
    const { apiVersion, kind, metadata = {} } = about;
    const { name: aboutName = '', namespace = 'default', uid, resourceVersion } = metadata;
    const now = time(clock.nowMicros());
    const event: EventObject = {
      metadata: { name, namespace },
      involvedObject: { apiVersion, kind, name: aboutName, namespace, uid, resourceVersion },
      ...text,
      count: 1,
      firstTimestamp: now,
      lastTimestamp: now,
      source: { component },
      reportingComponent: component,
      reportingInstance: instance.slice(0, 128),
    };
    await api.create(eventKind, event, { signal: this.#ended });
  }

  async #repeat(key: string, { name, namespace, count }: Recorded): Promise<void> {
    const { api, clock } = this.#options;
    const patch = { count, lastTimestamp: time(clock.nowMicros()) };
    try {
      await api.patch(eventKind, { namespace, name }, patch, { signal: this.#ended, type: 'merge' });
    } catch (error) {
      // The next repetition creates it again.
      if (isApiError(error, 'NOT_FOUND')) this.#recorded.delete(key);
      throw error;
    }
  }

  #isAllowed(uid: string, now: number): boolean {
    const bucket = this.#tokenBuckets.get(uid) ?? { tokens: BURST, since: now };
    this.#tokenBuckets.delete(uid);
    this.#tokenBuckets.set(uid, bucket);
    const refill = Math.floor((now - bucket.since) / REFILL_MILLIS);
    bucket.tokens = Math.min(BURST, bucket.tokens + refill);
    bucket.since += refill * REFILL_MILLIS;
    dropOldest(this.#tokenBuckets, REMEMBERED_MAX);
    if (bucket.tokens === 0) return false;
    bucket.tokens--;
    return true;
  }

  #remember(key: string, recorded: Recorded): void {
    this.#recorded.delete(key);
    this.#recorded.set(key, recorded);
    dropOldest(this.#recorded, REMEMBERED_MAX);
  }

  /** Like client-go, the object's name and a timestamp, plus a counter for uniqueness. */
  #nameFor(about: KubernetesObject): string {
    const micros = this.#options.clock.nowMicros();
    return `${about.metadata?.name ?? 'object'}.${Math.floor(micros).toString(16)}${(this.#names++ % 4096).toString(16)}`;
  }
}
