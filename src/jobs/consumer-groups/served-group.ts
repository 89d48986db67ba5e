/**
 * A consumer group on the leader. It runs only while it has consumers: without them, it costs
 * nothing but the memory of its definition, and the work on its schedule if it has due times.
 */
import { groupNotFound, isStoreError } from '../../domain/errors.ts';
import type { StoreError } from '../../domain/errors.ts';
import { invalidArgument } from '../../domain/validate/validate-text.ts';
import type { Caller } from '../../security/caller.ts';
import { DueStatus } from './delay/due-status.ts';
import type { GroupConsumer } from './group-consumer.ts';
import { GroupRunner } from './group-runner.ts';
import type { GroupParts } from './group-runner.ts';
import { GroupLag } from './lag/group-lag.ts';
import type { GroupDefinition } from './state/records.ts';
import type { StoredWebhook, WebhookChange } from './state/webhook-record.ts';
import { readIdleGroup } from './idle-group.ts';
import type { IdleGroup } from './idle-group.ts';
import { Scheduler } from './schedule/scheduler.ts';
import { Stalls } from './stalls.ts';
import type { UnparkCounts, UnparkRequest } from './unparking.ts';

/** What consumer groups need from `src/jobs/webhooks`. */
export interface GroupWebhooks extends Pick<GroupParts, 'openReason'>, NonNullable<GroupParts['webhooks']> {
  /** Returns the changed webhook, with the caller as its owner. Throws INVALID_ARGUMENT. */
  configure(change: WebhookChange, before: StoredWebhook | null, caller: Caller | null): StoredWebhook;
  /** Consumes from the group, and joins it again until the signal is aborted. Never rejects. */
  push(group: ServedGroup, webhook: StoredWebhook, parts: GroupParts, signal: AbortSignal): Promise<void>;
}

export const WEBHOOKS_OFF = 'webhooks are off: start all servers with --webhook-allow and --webhook-key-file';

const nothing = (): void => undefined;

export class ServedGroup {
  definition: GroupDefinition;
  /** Its streams may then belong to a new consumer group with the same name. */
  isDeleted = false;
  /** Whether the consumer group is paused for a change of its definition. */
  isChanging = false;
  /** The requests that the receiver has accepted since the webhook was last started, if any. */
  accepted: { readonly requests: number; readonly lastMicros: number } | null = null;
  lag: GroupLag;
  due: DueStatus;
  /** It is null without due times. */
  readonly scheduler: Scheduler | null;
  readonly stalls: Stalls;
  readonly #parts: GroupParts;
  readonly #signal: AbortSignal;
  #opening: Promise<GroupRunner> | null = null;
  /** Null while it has no consumers. */
  runner: GroupRunner | null = null;
  /** Null: unknown, or it runs. */
  #idle: Promise<IdleGroup> | null = null;
  /** Whether this leader may have written a checkpoint. */
  #hasWritten = false;
  /** The deliveries of the runners that have ended. */
  #delivered = 0;
  #pushing: AbortController | null = null;
  /** Resolves when the last change of the definition is in effect. */
  #changing: Promise<void> = Promise.resolve();

  /** `signal` ends everything when this member no longer leads. */
  constructor(parts: GroupParts, definition: GroupDefinition, signal: AbortSignal) {
    this.#parts = parts;
    this.definition = definition;
    this.#signal = signal;
    this.lag = new GroupLag(parts);
    this.due = new DueStatus(parts);
    this.scheduler = definition.settings.dueAt === undefined ? null : new Scheduler(parts, signal);
    this.stalls = new Stalls(definition.name, parts.logger);
  }

  /** How many deliveries this leader has made, including repeated ones. */
  get delivered(): number {
    return this.#delivered + (this.runner?.delivered ?? 0);
  }

  /** Replaces the definition. A runner follows only a stop or a start: see {@link pause}. */
  redefine(definition: GroupDefinition): void {
    if (definition.startsAt !== this.definition.startsAt || definition.source !== this.definition.source) {
      // Both remember which places have no events.
      this.lag = new GroupLag(this.#parts);
      this.due = new DueStatus(this.#parts);
    }
    this.definition = definition;
    if (this.runner === null) return;
    this.runner.dispatcher.isStopped = definition.isStopped === true;
    this.runner.changed();
  }

  /** Starts the work on the schedule, unless it goes on already. */
  schedule(): void {
    if (!this.isDeleted) this.scheduler?.start(this.definition);
  }

  /** Starts the webhook of the current definition, if there is one, in place of an earlier one. */
  push(webhooks: GroupWebhooks | null): void {
    const { webhook = null } = this.definition;
    if (this.#pushing !== null) {
      this.#pushing.abort();
      this.accepted = null;
      for (const reason of ['receiver', 'webhook', 'rights', 'hidden-stream'] as const) this.stalls.set(reason, null);
    }
    if (webhook === null || this.isDeleted || this.#signal.aborted) return;
    this.#pushing = new AbortController();
    if (webhooks === null) this.stalls.set('webhook', WEBHOOKS_OFF);
    else void webhooks.push(this, webhook, this.#parts, this.#pushing.signal);
  }

  /**
   * Adds a consumer. Rejects with OVERLOADED when the consumer group has too many. A consumer group
   * with a webhook accepts only that webhook, because other consumers would take events from it.
   */
  async join(name: string, webhook: StoredWebhook | null = null): Promise<GroupConsumer> {
    for (;;) {
      const change = this.#changing;
      await change;
      this.#signal.throwIfAborted();
      // Nothing may run during a change: it may be the deletion.
      if (change !== this.#changing) continue;
      if (this.isDeleted) throw groupNotFound(this.definition.name);
      if ((this.definition.webhook ?? null) !== webhook) {
        throw invalidArgument('group', `"${this.definition.name}" pushes to a webhook, and takes no other consumers`);
      }
      const runner = await (this.#opening ??= this.#open());
      const consumer = runner.join(name);
      if (consumer !== null) return consumer;
      await runner.ended;
    }
  }

  /** Records that a consumer was refused, or has left, with this error. */
  refused(error: unknown): void {
    const isDeserted = (this.runner?.consumers.length ?? 0) === 0;
    if (isDeserted && isStoreError(error) && error.is('PERMISSION_DENIED')) this.stalls.set('rights', error.message);
  }

  /**
   * Delivers the parked events that are selected again, or discards them. Resolves to their number,
   * when that is durable.
   */
  async unpark(request: UnparkRequest): Promise<UnparkCounts> {
    const unparked = this.#changing.then(async () => {
      if (this.isDeleted) throw groupNotFound(this.definition.name);
      return (await this.#running()).unpark(request);
    });
    this.#changing = unparked.then(nothing, nothing);
    return unparked;
  }

  /**
   * Pauses the consumer group, runs `change`, and lets it run again. Its consumers get `reason`.
   * Its progress is durable before `change`, unless the store does not accept it.
   */
  async pause(reason: StoreError, change: () => Promise<void>): Promise<void> {
    const paused = this.#changing.then(async () => {
      const runner = await this.#opening?.catch(() => null);
      this.isChanging = true;
      await runner?.drain(reason);
      await this.scheduler?.stop();
      this.#idle = null;
      this.#hasWritten = true;
      await change().finally(() => {
        this.isChanging = false;
        this.schedule();
      });
      this.#idle = null;
    });
    this.#changing = paused.catch(nothing);
    await paused;
  }

  /** Runs `read`, and again if a replay, a discard or a change of the definition overlapped it. */
  async betweenChanges<T>(read: () => Promise<T>, signal: AbortSignal): Promise<T> {
    for (;;) {
      const change = this.#changing;
      await change;
      signal.throwIfAborted();
      const result = await read();
      this.#signal.throwIfAborted();
      if (change === this.#changing) return result;
    }
  }

  /** What is known while it does not run. Concurrent callers share one read. */
  idleProgress(): Promise<IdleGroup> {
    if (this.#idle !== null) return this.#idle;
    const idle = readIdleGroup(this.#parts, this.definition, this.#hasWritten, this.#signal);
    if (this.#opening === null) this.#idle = idle;
    idle.catch(() => {
      if (this.#idle === idle) this.#idle = null;
    });
    return idle;
  }

  /** Ends the consumer group after a last checkpoint, if it runs. */
  async drain(reason: Error): Promise<void> {
    this.#pushing?.abort();
    await this.runner?.drain(reason);
  }

  /** Ends the consumer group at once. */
  end(reason: Error): void {
    this.#pushing?.abort();
    this.runner?.end(reason);
  }

  /**
   * The runner. Begins one when there is none, or when it is ending. Only for changes, which are
   * made one after the other.
   */
  async #running(): Promise<GroupRunner> {
    for (;;) {
      const runner = await (this.#opening ??= this.#open());
      if (!runner.isEnding) return runner;
      await runner.ended;
    }
  }

  async #open(): Promise<GroupRunner> {
    try {
      this.#idle = null;
      this.#hasWritten = true;
      const runner = await GroupRunner.open(this.#parts, this.definition, this.stalls, this.#signal);
      this.runner = runner;
      runner.dispatcher.isStopped = this.definition.isStopped === true;
      void runner.ended.then(() => {
        this.#delivered += runner.delivered;
        this.#opening = null;
        this.runner = null;
      });
      // This member may have lost leadership meanwhile.
      if (this.#signal.aborted) runner.end(this.#signal.reason as Error);
      return runner;
    } catch (error) {
      this.#opening = null;
      throw error;
    }
  }
}
