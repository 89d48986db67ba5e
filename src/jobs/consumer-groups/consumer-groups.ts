/**
 * The consumer groups of the store, which the API layer uses through `guarded-groups.ts`. The
 * leader runs them all. Other members reject with NOT_LEADER, and the API layer forwards the call.
 */
import { startWarning } from '../../domain/consumer-group.ts';
import type { GroupSettings, GroupSource, LastCheckpoint, SeekOutcome } from '../../domain/consumer-group.ts';
import { groupChanged, groupNotFound, isStoreError, notServing } from '../../domain/errors.ts';
import type { ErrorCode } from '../../domain/errors.ts';
import type { RecordedEvent } from '../../domain/event.ts';
import type { StoreIdentity } from '../../domain/store-identity.ts';
import { invalidArgument } from '../../domain/validate/validate-text.ts';
import type { Caller } from '../../security/caller.ts';
import { LeaderJob } from '../leader-job.ts';
import type { Leadership } from '../leader-job.ts';
import { defined } from '../../lib/assert.ts';
import { ByteBudget } from '../../lib/flow/byte-budget.ts';
import { delay, systemClock, yieldToEventLoop } from '../../lib/clock.ts';
import type { CancelTimer, Clock } from '../../lib/clock.ts';
import { randomFraction } from '../../lib/random.ts';
import { describeDuration } from '../../lib/text/quantities.ts';
import { FailureLog } from '../../runtime/telemetry/keep-trying.ts';
import { silentLogger } from '../../runtime/telemetry/logger.ts';
import type { Logger } from '../../runtime/telemetry/logger.ts';
import { StoreClock } from './delay/store-clock.ts';
import { fateIn, readInspected } from './event-fate.ts';
import type { Fate } from './event-fate.ts';
import type { GroupCreators, SourcePipeline } from './feed/event-source.ts';
import type { GroupConsumer } from './group-consumer.ts';
import { GroupDirectory, GROUPS_MAX } from './group-directory.ts';
import type { DirectoryParts, GroupCheck, Redefinition } from './group-directory.ts';
import { groupStatuses } from './group-status.ts';
import type { GroupStatus } from './group-status.ts';
import type { GroupImport } from './imported-parkings.ts';
import { LAG_STEP_MILLIS, LagHistory } from './lag/lag-history.ts';
import { parkedPage, stillParked } from './parked-page.ts';
import type { ParkedPage, ParkedQuery, ParkedRecord } from './parked-page.ts';
import { ReasonClearing } from './reason-clearing.ts';
import type { ClearingParts, ReasonsReach } from './reason-clearing.ts';
import { ReplayPace } from './replay-pace.ts';
import type { SeekRequest } from './seek.ts';
import type { UnparkCounts, UnparkRequest } from './unparking.ts';
import { ParkedList } from './state/parked-list.ts';
import type { GroupDefinition } from './state/records.ts';
import { StoredGroup } from './state/stored-group.ts';
import { SourceRemovals } from './feed/removals.ts';
import type { StoredWebhook, WebhookChange } from './state/webhook-record.ts';
import { WEBHOOKS_OFF } from './served-group.ts';
import type { GroupWebhooks, ServedGroup } from './served-group.ts';
import { startPlace } from './feed/start-place.ts';
import type { GroupStart } from './feed/start-place.ts';

export type { GroupStart };

/** A consumer group to create. */
export interface GroupCreation extends Pick<GroupDefinition, 'webhook'> {
  readonly name: string;
  readonly source: GroupSource;
  readonly start: GroupStart;
  readonly settings: GroupSettings;
  /** UUID of the request, so that it can be repeated. */
  readonly id: string;
  /** Text that is kept with the definition. */
  readonly annotation?: string;
  /** Skips streams whose ACL has a reader list with none of these names. Absent: skips none. */
  readonly aclNames?: readonly string[];
  /** The store that the start belongs to. Absent: any store will do. */
  readonly store?: StoreIdentity | undefined;
  /** This is set for a persistent subscription that is taken over from KurrentDB. */
  readonly imported?: GroupImport;
}

/** The parts and settings of consumer groups. */
export interface ConsumerGroupsOptions {
  readonly pipeline: SourcePipeline;
  readonly store: ClearingParts['store'];
  /** Default: this process always leads. */
  readonly leadership?: Leadership;
  readonly clock?: Clock;
  /** The logger gets a warning when a consumer group stalls. */
  readonly logger?: Logger;
  /** Resolves in the next turn of the event loop, which a simulation replaces. */
  readonly nextTurn?: () => Promise<void>;
  /** Random numbers in [0, 1). A simulation replaces it. */
  readonly random?: () => number;
  /** Holds events that wait for consumers. Default: 64 MiB. */
  readonly memory?: ByteBudget;
  /** The maximum number of consumer groups. */
  readonly groupsMax?: number;
  /** By default, the store has no users. */
  readonly creators?: GroupCreators;
  /** By default, webhooks are off. */
  readonly webhooks?: GroupWebhooks | null;
}

/** For a store that is a single process. */
const alwaysLeading: Leadership = {
  leader: () => ({ leaderId: null, endpoint: null, self: true }),
  async *watch() {
    // Nothing changes.
  },
};

const MEASURED_MAX = 1_000;
const MEASURE_MILLIS = 500;
const MEMORY_BYTES = 64 * 1024 * 1024;

/** A part of the list of consumer groups. */
export interface GroupPage {
  readonly groups: readonly GroupStatus[];
  readonly more: boolean;
}

/** Asks for the fates of an event in up to `limit` consumer groups after a name. */
export interface FateQuery {
  readonly streamId: string;
  readonly revision: number;
  readonly after: string;
  readonly limit: number;
}

/** A part of the fates of an event, sorted by consumer group. */
export interface FatePage {
  readonly fates: readonly (Fate & { readonly group: string })[];
  readonly more: boolean;
}

/**
 * Errors after which the definitions that this process knows may be outdated. After all others,
 * nothing was done.
 */
const OUTDATED: ReadonlySet<ErrorCode> = new Set<ErrorCode>([
  'OUTCOME_UNKNOWN',
  'WRONG_EXPECTED_VERSION',
  'NOT_LEADER',
]);

export class ConsumerGroups {
  /** The recent lag of the consumer groups. It is empty unless {@link sampleLag} was called. */
  readonly history: LagHistory;
  #cancelSample: CancelTimer | null = null;
  readonly #leadership: Leadership;
  readonly #parts: DirectoryParts;
  readonly #job: LeaderJob<GroupDirectory>;
  readonly #clearing: LeaderJob<ReasonClearing>;
  readonly #measureFailures: FailureLog;
  #measured: readonly GroupStatus[] = [];
  /** Since when a measurement has been awaited in vain, on the monotonic clock. */
  #awaitedSince: number | null = null;
  #hasUnmeasured = false;
  #measuring: Promise<void> | null = null;

  constructor(options: ConsumerGroupsOptions) {
    const { pipeline, store, clock = systemClock, leadership = alwaysLeading } = options;
    const { nextTurn = yieldToEventLoop, random = randomFraction, logger = silentLogger, webhooks = null } = options;
    const memory = options.memory ?? new ByteBudget('consumer groups', MEMORY_BYTES);
    this.#leadership = leadership;
    this.history = new LagHistory(memory);
    const parkedList = new ParkedList(pipeline, memory);
    const removals = new SourceRemovals(store);
    const openReason = webhooks?.openReason.bind(webhooks) ?? ((reason: string): string => reason);
    const storeClock = new StoreClock(store, pipeline, clock);
    const reads = {
      pipeline,
      store,
      storeClock,
      removals,
      webhooks,
      creators: options.creators,
      pace: new ReplayPace(),
    };
    this.#parts = { ...reads, clock, logger, memory, nextTurn, random, parkedList, openReason };
    const start = (signal: AbortSignal): Promise<GroupDirectory> =>
      GroupDirectory.open(this.#parts, options.groupsMax ?? GROUPS_MAX, signal);
    const starts = webhooks === null ? 'on-demand' : 'at-once';
    this.#job = new LeaderJob({ name: 'the consumer groups', start, starts, leadership, clock, logger });
    const definitions = async (): Promise<GroupDefinition[]> =>
      (await this.#job.current()).all.map(({ definition }) => definition);
    this.#clearing = new LeaderJob({
      name: 'the erasure of parked reasons',
      start: (signal) => Promise.resolve(new ReasonClearing({ ...this.#parts, store, definitions }, signal)),
      starts: 'at-once',
      leadership,
      clock,
      logger,
    });
    this.#measureFailures = new FailureLog('measure the consumer groups', this.#parts);
  }

  /** Says how far the erasure at this position has reached the reasons of parked events. */
  async reachOf(position: number): Promise<ReasonsReach> {
    return (await this.#clearing.current()).reachOf(position);
  }

  /** Rejects with GROUP_EXISTS, and as a subscription to the same events does. */
  async create({ start, store, imported, ...definition }: GroupCreation, signal: AbortSignal): Promise<void> {
    const directory = await this.#job.current();
    // An event of any age may be due after the time.
    const isByDueTime = start.kind === 'time' && definition.settings.dueAt !== undefined;
    const after = await startPlace(this.#parts, definition, isByDueTime ? { kind: 'beginning' } : start, store, signal);
    const time = start.kind === 'time' ? { startsAt: start.micros } : {};
    const creation =
      imported === undefined
        ? directory.create({ ...definition, ...time }, after)
        : directory.import(definition, after, imported);
    await this.#changing(directory, creation);
  }

  /** Changes the definition. Rejects with GROUP_NOT_FOUND, or with what `redefine` throws. */
  async redefine(name: string, redefine: Redefinition, check?: GroupCheck): Promise<void> {
    const directory = await this.#job.current();
    await this.#changing(directory, directory.update(name, redefine, check));
  }

  /** Returns the webhook that a consumer group has after a change. Throws INVALID_ARGUMENT. */
  webhookAfter(
    change: WebhookChange,
    { settings, webhook = null }: Pick<GroupDefinition, 'settings' | 'webhook'>,
    caller: Caller | null,
  ): StoredWebhook {
    const { webhooks } = this.#parts;
    if (webhooks === null) throw invalidArgument('webhook', WEBHOOKS_OFF);
    const { batchMax = 1 } = change;
    if (batchMax > settings.inFlightMax) {
      const limit = `at most the consumer group's limit of events in flight, which is ${settings.inFlightMax}`;
      throw invalidArgument('webhook.batch_max', `is ${batchMax}`, limit);
    }
    return webhooks.configure(change, webhook, caller);
  }

  /** Stops or starts the deliveries. Rejects with GROUP_NOT_FOUND. */
  async setStopped(name: string, isStopped: boolean, check?: GroupCheck): Promise<void> {
    const directory = await this.#job.current();
    await this.#changing(directory, directory.setStopped(name, isStopped, check));
  }

  /** See {@link GroupDirectory.seek}. Rejects like {@link setStopped}, and with BEYOND_END. */
  async seek(request: SeekRequest, check?: GroupCheck, checkPush?: GroupCheck): Promise<SeekOutcome> {
    const directory = await this.#job.current();
    const { delayMillis = 0 } = directory.get(request.name).definition.settings;
    const outcome = await this.#changing(directory, directory.seek(request, check, checkPush));
    if (outcome.dueFrom !== undefined) return outcome;
    const advice = `to continue with the events that became due at that time, seek to ${describeDuration(delayMillis)} earlier`;
    const isDelayed = delayMillis > 0 && request.to.kind === 'time';
    const delayWarning = isDelayed
      ? `the time of a seek refers to when events were created, not to when they are due; ${advice}`
      : undefined;
    return { ...outcome, startWarning: this.startWarning(request.to) ?? delayWarning };
  }

  /** See {@link StoreClock.wake}. */
  wake(): void {
    this.#parts.storeClock.wake();
  }

  /** Returns a warning if the start is a time in the future. */
  startWarning(start: GroupStart): string | undefined {
    return start.kind === 'time' ? startWarning(start.micros, this.#parts.clock.nowMicros()) : undefined;
  }

  /** Resolves to null when there is no such consumer group, so that a request can be repeated. */
  async delete(name: string, check?: GroupCheck): Promise<LastCheckpoint | null> {
    const directory = await this.#job.current();
    return this.#changing(directory, directory.delete(name, check));
  }

  /** Rejects with GROUP_NOT_FOUND. */
  async status(name: string, signal: AbortSignal, check?: GroupCheck): Promise<GroupStatus> {
    const group = await (await this.#job.current()).find(name, check);
    const [status] = await groupStatuses(this.#parts, [group], signal);
    return defined(status, 'a status for the consumer group');
  }

  /** Which events a consumer group delivers. Rejects with GROUP_NOT_FOUND. */
  async source(name: string): Promise<GroupSource> {
    return (await this.#job.current()).get(name).definition.source;
  }

  /** Returns what reads the definition on any member. */
  stored(name: string): StoredGroup {
    return new StoredGroup(this.#parts.pipeline, name);
  }

  /** Records that a consumer was refused, or has left, with this error. Never rejects. */
  async refused(name: string, error: unknown): Promise<void> {
    try {
      (await this.#job.current()).get(name).refused(error);
    } catch {
      // This member serves no such consumer group.
    }
  }

  /**
   * Up to `limit` consumer groups after a name, sorted by name, and whether more follow. Only those
   * that are visible. Default: all.
   */
  async list(
    after: string | null,
    limit: number,
    signal: AbortSignal,
    isVisible: (source: GroupSource, name: string) => Promise<boolean> = () => Promise.resolve(true),
  ): Promise<GroupPage> {
    const directory = await this.#job.current();
    const found: ServedGroup[] = [];
    for (const group of directory.all) {
      const { name, source } = group.definition;
      if (found.length > limit) break;
      if ((after === null || name > after) && (await isVisible(source, name))) found.push(group);
    }
    const groups = await groupStatuses(this.#parts, found.slice(0, limit), signal);
    return { groups, more: found.length > limit };
  }

  /**
   * The first thousand consumer groups, for metrics. None when this member does not lead. Returns
   * the last result when a new one fails or takes too long. Its lags then go on ageing, so that
   * their alerts still fire.
   */
  async measure(): Promise<readonly GroupStatus[]> {
    const { clock } = this.#parts;
    if (!this.#leadership.leader().self) {
      this.#awaitedSince = null;
      return [];
    }
    this.#awaitedSince ??= clock.monotonicMillis();
    this.#measuring ??= this.list(null, MEASURED_MAX, this.#job.stopped)
      .then(({ groups, more }) => {
        if (more && !this.#hasUnmeasured) {
          const message = 'there are too many consumer groups: the last ones by name have no metrics and no alerts';
          this.#parts.logger.warn(message, { limit: MEASURED_MAX });
        }
        this.#hasUnmeasured = more;
        this.#measured = groups;
        this.#awaitedSince = null;
        this.#measureFailures.succeeded();
      })
      .catch((error: unknown) => {
        if (this.#job.stopped.aborted || !this.#leadership.leader().self) return;
        this.#measureFailures.failed(error);
      })
      .finally(() => {
        this.#measuring = null;
      });
    await Promise.race([this.#measuring, delay(clock, MEASURE_MILLIS)]);
    return this.#aged();
  }

  /** Adds to {@link history} whenever this member leads, until {@link stop}. */
  sampleLag(): void {
    const { clock } = this.#parts;
    const sample = async (): Promise<void> => {
      const before = this.#measured;
      await this.measure();
      await this.#measuring;
      if (this.#job.stopped.aborted) return;
      const measured = this.#leadership.leader().self ? this.#measured : [];
      // A measurement that has failed leaves the earlier one in place.
      if (measured !== before) this.history.add(measured, Math.round(clock.nowMicros() / 1e6));
      this.sampleLag();
    };
    this.#cancelSample = clock.setTimer(LAG_STEP_MILLIS, () => void sample());
  }

  /** Rejects with GROUP_NOT_FOUND, and with OVERLOADED when it has too many consumers. */
  async join(name: string, consumer: string, check?: GroupCheck): Promise<GroupConsumer> {
    const directory = await this.#job.current();
    return (await directory.find(name, check)).join(consumer);
  }

  /**
   * Drops the consumers that use KurrentDB's API from the selected consumer groups. They get
   * NOT_SERVING, and others get the events that they held.
   */
  async dropSubscribers(isSelected: (source: GroupSource) => Promise<boolean>): Promise<void> {
    const reason = groupChanged('the persistent subscriptions were restarted');
    for (const { runner, definition } of (await this.#job.current()).all) {
      if (runner === null || !(await isSelected(definition.source))) continue;
      for (const consumer of runner.consumers) if (consumer.isSubscriber) consumer.leave(true, reason);
    }
  }

  /**
   * Parked events after an id, with the events that they refer to. Rejects with GROUP_NOT_FOUND.
   */
  async parked(name: string, query: ParkedQuery, signal: AbortSignal, check?: GroupCheck): Promise<ParkedPage> {
    const group = await (await this.#job.current()).find(name, check);
    // The status counts an event as parked before that is durable.
    await group.runner?.flushParked();
    const page = await parkedPage(this.#parts, group.definition, query, signal);
    // The page could be that of a new consumer group with the same name.
    if (group.isDeleted) throw groupNotFound(name);
    return page;
  }

  /** Waits until the events that the status counts as parked are stored. Followers do not wait. */
  async flushParked(name: string): Promise<void> {
    if (!this.#leadership.leader().self) return;
    const { all } = await this.#job.current();
    await all.find(({ definition }) => definition.name === name)?.runner?.flushParked();
  }

  /** See {@link stillParked}. It works on every member. */
  stillParked(
    definition: GroupDefinition,
    records: readonly RecordedEvent[],
    signal: AbortSignal,
  ): AsyncIterable<ParkedRecord> {
    return stillParked(this.#parts, definition, records, signal);
  }

  /** Returns the fates of an event in the visible consumer groups. Rejects like `readInspected`. */
  async fates(
    query: FateQuery,
    signal: AbortSignal,
    isVisible: (source: GroupSource) => Promise<boolean>,
  ): Promise<FatePage> {
    const directory = await this.#job.current();
    const event = await readInspected(this.#parts, query, signal);
    const fates: FatePage['fates'][number][] = [];
    for (const group of directory.all) {
      const { name, source } = group.definition;
      if (name <= query.after || !(await isVisible(source))) continue;
      if (fates.length === query.limit) return { fates, more: true };
      const fate = await group.betweenChanges(() => fateIn(this.#parts, group, event, signal), signal);
      if (!group.isDeleted) fates.push({ ...fate, group: name });
      // Compiling many filters in one turn would delay appends.
      await this.#parts.nextTurn();
    }
    return { fates, more: false };
  }

  /**
   * Delivers parked events again, or discards them. Resolves to their number. Rejects with
   * GROUP_NOT_FOUND.
   */
  async unpark(name: string, request: UnparkRequest, check?: GroupCheck): Promise<UnparkCounts> {
    const directory = await this.#job.current();
    return (await directory.find(name, check)).unpark(request);
  }

  /**
   * Ends all consumer groups, and rejects later calls. Consumers get a moment to settle what they
   * hold, so that the next leader delivers less again. To be called before leadership is
   * transferred. Idempotent.
   */
  async stop(): Promise<void> {
    await this.#clearing.stop();
    await this.#job.stop();
    this.#cancelSample?.();
    this.history.add([], 0);
    this.#parts.removals.close();
    this.#parts.parkedList.forget();
  }

  #aged(): readonly GroupStatus[] {
    if (this.#awaitedSince === null) return this.#measured;
    const millis = Math.round(this.#parts.clock.monotonicMillis() - this.#awaitedSince);
    return this.#measured.map((one) => (one.lagEvents === 0 ? one : { ...one, lagMillis: one.lagMillis + millis }));
  }

  /** Discards the directory if the change fails, and what it knows may be outdated. */
  async #changing<T>(directory: GroupDirectory, change: Promise<T>): Promise<T> {
    try {
      return await change;
    } catch (error) {
      if (isStoreError(error) && !OUTDATED.has(error.code)) throw error;
      const reason = notServing('the consumer groups were changed by another leader: try again');
      this.#job.discard(directory.signal, reason);
      throw isStoreError(error) && error.is('WRONG_EXPECTED_VERSION') ? reason : error;
    }
  }
}
