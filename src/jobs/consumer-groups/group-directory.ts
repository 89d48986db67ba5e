/**
 * The consumer groups of the store, as their leader knows them: the definitions in the stream
 * `$groups`, folded. Exists as long as this member leads.
 *
 * Changes are appended with the expected revision of `$groups`, so two leaders can never both
 * change the same state. After a failure that may have had an effect, and after a conflict, the
 * directory must be discarded: its state may be outdated.
 */
import { randomUUID } from 'node:crypto';
import { isDeepStrictEqual } from 'node:util';
import type { StreamAppend } from '../../domain/append.ts';
import { groupStreams, waitsUntilDue } from '../../domain/consumer-group.ts';
import type { GroupSettings, GroupSource, LastCheckpoint } from '../../domain/consumer-group.ts';
import { groupChanged, groupExists, groupNotFound, notServing, StoreError } from '../../domain/errors.ts';
import type { ProposedEvent } from '../../domain/event.ts';
import { SECOND_VERSION_LEVEL } from '../../domain/feature-level.ts';
import { keepNewest } from '../job-events.ts';
import type { JobInstance } from '../leader-job.ts';
import { assert } from '../../lib/assert.ts';
import type { EventPipeline } from '../../pipeline/event-pipeline.ts';
import type { Store } from '../../storage/ports/store.ts';
import { noneMissed } from './delay/missed-events.ts';
import type { GroupParts } from './group-runner.ts';
import { storeParkings } from './imported-parkings.ts';
import type { GroupImport } from './imported-parkings.ts';
import { checkOrderChange } from './order-change.ts';
import { continuationTime, planAddedTypes, planDueSeek } from './schedule/due-seek.ts';
import { newSchedule, StoredSchedule } from './schedule/schedule-state.ts';
import { importEvent, startEvent } from './state/checkpoint-event.ts';
import { CheckpointStream } from './state/checkpoint-stream.ts';
import { changeEvent, deletion, GROUPS_STREAM, levelOf, readChange } from './state/records.ts';
import type { GroupChange, GroupDefinition, UpdatedGroup } from './state/records.ts';
import type { StoredSeek } from './state/seek-record.ts';
import { fromTimeFlag, lastCheckpointOf, planSeek } from './seek.ts';
import type { SeekRequest } from './seek.ts';
import { ServedGroup } from './served-group.ts';
import type { GroupWebhooks } from './served-group.ts';
import { startPlace } from './feed/start-place.ts';
import type { GroupStart } from './feed/start-place.ts';
import { lastEvent, streamEvents } from '../../pipeline/read/stream-reads.ts';

/** Consumer groups in one store. */
export const GROUPS_MAX = 10_000;
/** {@link GROUPS_MAX} bounds the memory of definitions up to this size. */
const SMALL_DEFINITION_BYTES = 6 * 1024;

/** What an update sets. The consumer group keeps what is absent. */
export interface GroupUpdate extends Pick<GroupDefinition, 'webhook'> {
  readonly settings: GroupSettings;
  readonly annotation?: string;
  /** It must select all events of the current source. */
  readonly source?: GroupSource;
  /** This may be set only for a consumer group that has not begun. */
  readonly start?: GroupStart;
  /** Whether the update changes only what is shown, so that the consumers can stay. */
  readonly keepsConsumers?: boolean;
}

/**
 * Decides an update, or throws. It may be called twice. `hasBegun` is true if the consumer group
 * has delivered events, or recorded progress. It is also true with a webhook, because an earlier
 * start would push more than its owner has chosen.
 */
export type Redefinition = (definition: GroupDefinition, hasBegun: boolean) => GroupUpdate;

/** Rejects if an operation must not use the consumer group that it has found. */
export type GroupCheck = (definition: GroupDefinition) => Promise<void>;

/** `webhooks` is null if they are off. */
export type DirectoryParts = GroupParts & {
  readonly store: Pick<Store, 'refusalAtLevel'>;
  readonly webhooks: GroupWebhooks | null;
};

export class GroupDirectory implements JobInstance {
  /** Aborted when this directory is no longer current. */
  readonly signal: AbortSignal;
  readonly #parts: DirectoryParts;
  readonly #groupsMax: number;
  readonly #groups = new Map<string, ServedGroup>();
  /** Null: they have changed. */
  #sorted: readonly ServedGroup[] | null = null;
  /** Memory of the definitions, in the budget. */
  #charged = 0;
  /** Of `$groups`. -1: it has no event. */
  #revision = -1;
  #changes: Promise<unknown> = Promise.resolve();

  private constructor(parts: DirectoryParts, groupsMax: number, signal: AbortSignal) {
    this.#parts = parts;
    this.#groupsMax = groupsMax;
    this.signal = signal;
  }

  /** Reads the definitions. `signal` is aborted when this member no longer leads. */
  static async open(parts: DirectoryParts, groupsMax: number, signal: AbortSignal): Promise<GroupDirectory> {
    const directory = new GroupDirectory(parts, groupsMax, signal);
    try {
      for await (const event of streamEvents(parts.pipeline, GROUPS_STREAM, signal)) {
        directory.#revision = event.revision;
        const change = readChange(event);
        if (change !== null) directory.#apply(change);
      }
    } catch (error) {
      directory.end(notServing('the consumer groups cannot be read'));
      throw error;
    }
    for (const group of directory.#groups.values()) {
      group.schedule();
      group.push(parts.webhooks);
    }
    return directory;
  }

  /** All consumer groups, sorted by name. */
  get all(): readonly ServedGroup[] {
    this.#sorted ??= [...this.#groups.values()].sort((a, b) => (a.definition.name < b.definition.name ? -1 : 1));
    return this.#sorted;
  }

  /** Throws GROUP_NOT_FOUND. */
  get(name: string): ServedGroup {
    const group = this.#groups.get(name);
    if (group === undefined) throw groupNotFound(name);
    return group;
  }

  /** Like {@link get}, but also rejects if `check` does. */
  async find(name: string, check?: GroupCheck): Promise<ServedGroup> {
    const group = this.get(name);
    await check?.(group.definition);
    return group;
  }

  /**
   * Creates a consumer group that begins after a place. Does nothing when the same request created
   * it before. Rejects with GROUP_EXISTS.
   */
  create(definition: GroupDefinition, after: number | null): Promise<void> {
    return this.#exclusively(async () => {
      const { name, id } = definition;
      const existing = this.#groups.get(name);
      if (existing?.definition.id === id) return;
      if (existing !== undefined) throw groupExists(name);
      const { settings } = definition;
      const missed = waitsUntilDue(settings) ? await noneMissed(this.#parts, definition, this.signal) : undefined;
      if (missed === undefined || settings.dueAt === undefined) {
        await this.#create(definition, after, startEvent(after, missed));
        return;
      }
      await this.#create(definition, after, startEvent(null), newSchedule(name, after, missed));
      this.get(name).schedule();
    });
  }

  /**
   * Like {@link create}, with parked events. It replaces a consumer group that nobody has used.
   * That may be an incomplete earlier attempt, because the parked events take several appends.
   */
  import(definition: GroupDefinition, after: number | null, { parked }: GroupImport): Promise<void> {
    return this.#exclusively(async () => {
      const { name } = definition;
      const existing = this.#groups.get(name);
      if (existing !== undefined) {
        const { isUnused } = await CheckpointStream.open(this.#parts, existing.definition, this.signal);
        const isIdle = existing.runner === null && (existing.definition.webhook ?? null) === null;
        if (!isUnused || !isIdle || waitsUntilDue(existing.definition.settings)) throw groupExists(name);
        await this.#delete(name);
      }
      await this.#create({ ...definition, id: randomUUID() }, after, importEvent(after, 0));
      const reason = groupChanged(`consumer group "${name}" is being imported`);
      await this.get(name).pause(reason, () => storeParkings(this.#parts, definition, parked, this.signal));
    });
  }

  /**
   * Changes a definition. The consumers connect again, and get the events that they had not
   * settled, unless nothing changes or the update is refused. Rejects with INVALID_ARGUMENT if the
   * order of the events cannot change now.
   */
  update(name: string, redefine: Redefinition, check?: GroupCheck): Promise<void> {
    return this.#exclusively(async () => {
      const group = await this.find(name, check);
      const first = await this.#planUpdate(group, redefine);
      if (first === null) return;
      // The consumers stay if the change must be refused.
      const outdated = first.update.source && this.#parts.store.refusalAtLevel(SECOND_VERSION_LEVEL);
      if (outdated) throw outdated;
      if (first.keepsConsumers === true) return this.#append({ kind: 'updated', ...first.update }, []);
      const reason = groupChanged(`the settings of consumer group "${name}" have changed`);
      await group.pause(reason, async () => {
        // The consumer group may have made progress before it stopped.
        const plan = await this.#planUpdate(group, redefine);
        if (plan !== null) await this.#append({ kind: 'updated', ...plan.update }, plan.others);
      });
    });
  }

  /** Stops or starts the deliveries. The consumers and a webhook stay. */
  setStopped(name: string, isStopped: boolean, check?: GroupCheck): Promise<void> {
    return this.#exclusively(async () => {
      const { settings } = (await this.find(name, check)).definition;
      // Even without a change, only the append shows that this member still leads.
      await this.#append({ kind: 'updated', name, settings, isStopped }, []);
    });
  }

  /**
   * Sets the progress. The consumers connect again, unless it is a dry run or is refused.
   * `checkPush` is also called if a webhook would push events from before its start.
   */
  seek(request: SeekRequest, check?: GroupCheck, checkPush?: GroupCheck): Promise<StoredSeek['outcome']> {
    return this.#exclusively(async () => {
      const group = await this.find(request.name, check);
      const { seek, webhook = null } = group.definition;
      if (seek?.id === request.id) return seek.outcome;
      const planOf = group.scheduler === null ? planSeek : planDueSeek;
      let plan = await planOf(this.#parts, group, request, this.signal);
      const { outcome } = plan.update.seek;
      if (webhook !== null && plan.precedesStart) await checkPush?.(group.definition);
      if (request.isDryRun === true) return outcome;
      const reason = groupChanged(`the progress of consumer group "${request.name}" is being set`);
      await group.pause(reason, async () => {
        plan = await planOf(this.#parts, group, request, this.signal);
        await this.#append({ kind: 'updated', ...plan.update }, plan.others);
      });
      return plan.update.seek.outcome;
    });
  }

  /** Deletes a consumer group with its checkpoint and its parked events. Null: there was none. */
  delete(name: string, check?: GroupCheck): Promise<LastCheckpoint | null> {
    return this.#exclusively(async () => {
      if (this.#groups.has(name)) await this.find(name, check);
      return this.#delete(name);
    });
  }

  /** Ends all consumer groups after a last checkpoint of each. */
  async drain(reason: Error): Promise<void> {
    await Promise.all(this.all.map((group) => group.drain(reason)));
  }

  /** Ends all consumer groups at once. */
  end(reason: Error): void {
    for (const group of this.#groups.values()) group.end(reason);
    this.#charge(-this.#charged);
  }

  get #pipeline(): EventPipeline {
    return this.#parts.pipeline;
  }

  async #create(
    definition: GroupDefinition,
    after: number | null,
    first: ProposedEvent,
    others: readonly StreamAppend[] = [],
  ): Promise<void> {
    if (this.#groups.size >= this.#groupsMax) {
      const message = `the store has ${this.#groupsMax} consumer groups, the most allowed: delete one first`;
      throw new StoreError('OVERLOADED', message, { queue: 'consumer groups', limit: this.#groupsMax });
    }
    this.#checkMemory(bytesOf(definition));
    const { checkpoint: streamId } = groupStreams(definition.name);
    const checkpoint: StreamAppend = { streamId, events: [first], expectedVersion: { kind: 'no-stream' } };
    await this.#append({ kind: 'created', definition: { ...definition, startsAfter: after } }, [
      checkpoint,
      keepNewest(streamId),
      ...others,
    ]);
  }

  async #delete(name: string): Promise<LastCheckpoint | null> {
    let last: LastCheckpoint | null = null;
    const group = this.#groups.get(name);
    // The deletion may fail. After it, consumers that connect again get GROUP_NOT_FOUND.
    const reason = groupChanged(`consumer group "${name}" is being deleted`);
    await group?.pause(reason, async () => {
      const { checkpoint, parked } = groupStreams(name);
      const hasParked = (await lastEvent(this.#pipeline, parked, this.signal)) !== null;
      const deletions = hasParked ? [deletion(checkpoint), deletion(parked)] : [deletion(checkpoint)];
      const schedule = group.scheduler && (await StoredSchedule.open(this.#parts, name, this.signal));
      last = await this.#lastCheckpoint(group);
      await this.#append({ kind: 'deleted', name, ...last }, [...deletions, ...(schedule?.deletions() ?? [])]);
    });
    return last;
  }

  async #lastCheckpoint(group: ServedGroup): Promise<LastCheckpoint> {
    const { definition, scheduler } = group;
    if (scheduler === null)
      return lastCheckpointOf(definition, await CheckpointStream.open(this.#parts, definition, this.signal));
    return { settledUntil: null, startFlags: fromTimeFlag(await continuationTime(this.#parts, group, this.signal)) };
  }

  /** Returns what to append for an update, or null if the update changes nothing. */
  async #planUpdate(
    group: ServedGroup,
    redefine: Redefinition,
  ): Promise<{
    readonly update: UpdatedGroup;
    readonly others: readonly StreamAppend[];
    readonly keepsConsumers?: boolean;
  } | null> {
    const { definition } = group;
    const checkpoints = await CheckpointStream.open(this.#parts, definition, this.signal);
    const running = group.runner?.isEnding === false ? group.runner.dispatcher : null;
    const hasWebhook = Boolean(definition.webhook);
    const hasBegun = !checkpoints.isAtStart || (running !== null && running.changes + running.counts.inFlight > 0);
    const {
      start,
      keepsConsumers = false,
      ...changed
    } = redefine(definition, hasBegun || hasWebhook || group.scheduler !== null);
    if (start === undefined && isDeepStrictEqual({ ...definition, ...changed }, definition)) return null;
    checkOrderChange(definition.settings, changed.settings, running?.progress(0).checkpoint ?? checkpoints.checkpoint);
    this.#checkMemory(bytesOf({ ...definition, ...changed }) - bytesOf(definition));
    const { source: first = definition.source } = definition.typesAdded ?? {};
    const typesAdded = changed.source && { typesAdded: { source: first, after: checkpoints.checkpoint.after } };
    const update = { name: definition.name, ...changed, ...typesAdded };
    if (typesAdded && group.scheduler) return planAddedTypes(this.#parts, group, update, this.signal);
    if (start === undefined) return { update, others: [], keepsConsumers: keepsConsumers && !hasWebhook };
    assert(!hasBegun, 'the start of a consumer group changes only before it has begun');
    const startsAfter = await startPlace(this.#parts, definition, start, undefined, this.signal);
    const startsAt = start.kind === 'time' ? start.micros : 0;
    return { update: { ...update, startsAfter, startsAt }, others: [checkpoints.restartAfter(startsAfter)] };
  }

  /** Throws OVERLOADED when a large definition does not fit. All definitions stay in memory. */
  #checkMemory(bytes: number): void {
    const limit = Math.floor(this.#parts.memory.limit / 2);
    if (bytes <= SMALL_DEFINITION_BYTES || this.#charged + bytes <= limit) return;
    const message = `consumer group definitions would exceed their memory limit of ${limit} bytes: use a smaller filter, or delete consumer groups`;
    throw new StoreError('OVERLOADED', message, { queue: 'memory for definitions of consumer groups', limit });
  }

  /** Changes are made one after the other. */
  #exclusively<T>(change: () => Promise<T>): Promise<T> {
    const made = this.#changes.then(change);
    this.#changes = made.catch(() => undefined);
    return made;
  }

  async #append(change: GroupChange, others: readonly StreamAppend[]): Promise<void> {
    const expectedVersion =
      this.#revision === -1
        ? ({ kind: 'no-stream' } as const)
        : ({ kind: 'revision', revision: this.#revision } as const);
    const part: StreamAppend = { streamId: GROUPS_STREAM, events: [changeEvent(change)], expectedVersion };
    const changed: Pick<GroupDefinition, 'name'> & Partial<UpdatedGroup> =
      change.kind === 'created' ? change.definition : change;
    const { name } = changed;
    const before = this.#groups.get(name);
    const append = { streams: [part, ...others], condition: null, level: levelOf(change) };
    const [result] = await this.#pipeline.append(append, this.signal);
    this.#revision = result?.lastRevision ?? this.#revision;
    this.#apply(change);
    if (changed.isStopped === undefined) (before ?? this.get(name)).push(this.#parts.webhooks);
  }

  #apply(change: GroupChange): void {
    if (change.kind === 'created') {
      this.#add(change.definition);
      return;
    }
    const group = this.#groups.get(change.name);
    if (group === undefined) return;
    const { kind, ...changed } = change;
    if (kind === 'updated') {
      const definition = { ...group.definition, ...changed };
      this.#charge(bytesOf(definition) - bytesOf(group.definition));
      group.redefine(definition);
      return;
    }
    group.isDeleted = true;
    this.#groups.delete(change.name);
    this.#sorted = null;
    this.#charge(-bytesOf(group.definition));
  }

  #add(definition: GroupDefinition): void {
    this.#groups.set(definition.name, new ServedGroup(this.#parts, definition, this.signal));
    this.#sorted = null;
    this.#charge(bytesOf(definition));
  }

  /** Counts memory that is in use. */
  #charge(bytes: number): void {
    this.#charged += bytes;
    if (bytes > 0) this.#parts.memory.charge(bytes);
    else this.#parts.memory.release(-bytes);
  }
}

/** Estimated memory of a consumer group that does not run. */
function bytesOf({ name, source, annotation = '', aclNames, webhook, seek, typesAdded }: GroupDefinition): number {
  const json = JSON.stringify([source, aclNames, webhook, seek, ...(typesAdded ? [typesAdded] : [])]);
  return 1_500 + 2 * (name.length + annotation.length + json.length);
}
