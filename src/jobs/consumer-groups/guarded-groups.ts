/**
 * The consumer groups as one caller may use them. The handlers of all APIs get nothing else, so a
 * handler cannot use a new operation until this file says what the operation needs.
 *
 * Invariant: rights are checked on the very consumer group that an operation uses. A check by name
 * would not do, because a consumer group with another source may take over the name meanwhile.
 */
import type { GroupSource, LastCheckpoint, ParkedFilter, SeekOutcome } from '../../domain/consumer-group.ts';
import { isStoreError } from '../../domain/errors.ts';
import type { RecordedEvent } from '../../domain/event.ts';
import type { Filter } from '../../domain/query/filter.ts';
import type { Caller } from '../../security/caller.ts';
import type { ConsumerGroupGuard } from '../../security/consumer-group-guard.ts';
import type { GroupAction } from '../../domain/access/role.ts';
import { withTypes } from './added-types.ts';
import type { ConsumerGroups, FatePage, FateQuery, GroupCreation, GroupPage, GroupStart } from './consumer-groups.ts';
import type { Dispatched } from './dispatch/delivery.ts';
import { streamOf } from '../../storage/record/wire-events.ts';
import type { GroupConsumer } from './group-consumer.ts';
import type { GroupCheck, Redefinition } from './group-directory.ts';
import type { GroupStatus } from './group-status.ts';
import type { LagSamples } from './lag/lag-history.ts';
import type { ParkedPage, ParkedQuery, ParkedRecord } from './parked-page.ts';
import type { SeekRequest } from './seek.ts';
import type { UnparkCounts, UnparkRequest } from './unparking.ts';
import type { GroupDefinition } from './state/records.ts';
import type { StoredDefinition } from './state/stored-group.ts';
import type { WebhookChange } from './state/webhook-record.ts';

/** Ends a call with an error. */
type EndCall = (error: unknown) => void;

/** Selects consumer groups. */
type GroupTest = (source: GroupSource, name: string) => boolean;

/** An authenticated call. */
interface GroupCall {
  readonly caller: Caller | null;
  readonly groups: ConsumerGroupGuard;
  /** Checks the right now, and for as long as the call lasts. */
  usesGroup(action: 'group-consume' | 'read', group: GroupDefinition, end: EndCall): Promise<void>;
}

/** A consumer whose events are available only from {@link GuardedGroups.next}. */
export type GuardedConsumer = Omit<GroupConsumer, 'next'>;

/** Returns the current definition of a consumer group, or null if there is none. */
export type DefinitionReader = (signal: AbortSignal) => Promise<StoredDefinition | null>;

const EVERYTHING = { kind: 'all', filter: null, includeSystem: true } as const;

/** The methods reject with PERMISSION_DENIED, and otherwise act like those of `ConsumerGroups`. */
export class GuardedGroups {
  readonly #groups: ConsumerGroups;
  readonly #call: GroupCall | null;

  /** `call` is null without authentication, where everybody may do everything. */
  constructor(groups: ConsumerGroups, call: GroupCall | null) {
    this.#groups = groups;
    this.#call = call;
  }

  /** Creates a consumer group, which has a webhook if `push` is given. */
  async create(group: GroupCreation, signal: AbortSignal, push?: WebhookChange): Promise<void> {
    // An import may park any event, and replace a consumer group with another source.
    if (group.imported !== undefined) await this.#guard?.check('group-admin', group.name, EVERYTHING);
    if (push !== undefined) await this.#guard?.check('group-push', group.name, group.source);
    const allowed = (await this.#guard?.toCreate(group)) ?? group;
    if (push === undefined) return this.#groups.create(allowed, signal);
    const webhook = this.#groups.webhookAfter(push, group, this.#call?.caller ?? null);
    return this.#groups.create({ ...allowed, webhook }, signal);
  }

  /** Returns the source for a new consumer group, without system events if they are forbidden. */
  async permittedSource(name: string, source: GroupSource): Promise<GroupSource> {
    if (await this.#may('group-admin', source)) return source;
    const narrowed = source.kind === 'all' ? { ...source, includeSystem: false } : source;
    await this.#guard?.check('group-admin', name, narrowed);
    return narrowed;
  }

  redefine(name: string, redefine: Redefinition): Promise<void> {
    return this.#groups.redefine(name, redefine, this.#needs('group-admin'));
  }

  /** See {@link withTypes}. A webhook would push the new types, so that needs the right too. */
  addTypes(name: string, filter: Filter): Promise<void> {
    const check: GroupCheck = async (definition) => {
      await this.#needs('group-admin')(definition);
      if ((definition.webhook ?? null) !== null) await this.#needs('group-push')(definition);
    };
    return this.#groups.redefine(name, (definition) => withTypes(definition, filter), check);
  }

  /** Adds or changes the webhook, and makes the caller its owner. */
  setWebhook(name: string, change: WebhookChange): Promise<void> {
    const redefine: Redefinition = (definition) => ({
      settings: definition.settings,
      webhook: this.#groups.webhookAfter(change, definition, this.#call?.caller ?? null),
    });
    return this.#groups.redefine(name, redefine, this.#needs('group-admin', 'group-push'));
  }

  setStopped(name: string, isStopped: boolean): Promise<void> {
    return this.#groups.setStopped(name, isStopped, this.#needs('group-admin'));
  }

  seek(request: SeekRequest): Promise<SeekOutcome> {
    return this.#groups.seek(request, this.#needs('group-admin'), this.#needs('group-push'));
  }

  startWarning(start: GroupStart): string | undefined {
    return this.#groups.startWarning(start);
  }

  delete(name: string): Promise<LastCheckpoint | null> {
    return this.#groups.delete(name, this.#needs('group-admin'));
  }

  /** Whether such a consumer group exists. This needs no right, because a refusal tells as much. */
  async has(name: string, isMeant: GroupTest): Promise<boolean> {
    try {
      return isMeant(await this.#groups.source(name), name);
    } catch (error) {
      if (isStoreError(error) && error.is('GROUP_NOT_FOUND')) return false;
      throw error;
    }
  }

  async status(name: string, signal: AbortSignal): Promise<GroupStatus> {
    return this.#shown(await this.#groups.status(name, signal, this.#needs('group-consume')));
  }

  /** Returns the recent lag of a consumer group whose status the caller has got. */
  history(status: GroupStatus): LagSamples {
    return this.#groups.history.of(status);
  }

  async list(
    after: string | null,
    limit: number,
    signal: AbortSignal,
    isMeant: GroupTest = () => true,
  ): Promise<GroupPage> {
    const isVisible = async (source: GroupSource, name: string): Promise<boolean> =>
      isMeant(source, name) && this.#may('group-consume', source);
    const { groups, more } = await this.#groups.list(after, limit, signal, isVisible);
    return { groups: await Promise.all(groups.map((status) => this.#shown(status))), more };
  }

  async fates(query: FateQuery, signal: AbortSignal): Promise<FatePage> {
    await this.checkStream(query.streamId);
    return this.#groups.fates(query, signal, (source) => this.#may('group-consume', source));
  }

  /**
   * Calls `end` when the caller may no longer consume. A consumer group that is left without
   * consumers for lack of rights says so in its status.
   */
  join(name: string, consumer: string, end: EndCall): Promise<GuardedConsumer> {
    return this.#groups.join(name, consumer, async (definition) => {
      try {
        await this.#call?.usesGroup('group-consume', definition, (error) => {
          end(error);
          void this.#groups.refused(name, error);
        });
      } catch (error) {
        // A stranger must not be able to change the status, which raises an alert.
        if (this.#guard?.hasGrantFor(definition.source) === true) await this.#groups.refused(name, error);
        throw error;
      }
    });
  }

  /** Waits for deliveries. Rejects if the caller may not read one of them. Others get them then. */
  async next(consumer: GuardedConsumer): Promise<readonly Dispatched[]> {
    const dispatched = await (consumer as GroupConsumer).next();
    if (this.#guard === undefined || dispatched.length === 0) return dispatched;
    try {
      const streamIds = (): Set<string> => new Set(dispatched.map(({ streamId }) => streamId));
      await this.#guard.checkEvents(consumer.definition.name, streamIds);
      consumer.mayRead();
      return dispatched;
    } catch (error) {
      // The consumer has not seen them, so this does not count as an attempt.
      if (isStoreError(error) && error.is('PERMISSION_DENIED')) consumer.mayNotRead(error.message);
      else consumer.leave(true);
      throw error;
    }
  }

  /** Affects only the consumer groups that the caller may administer. */
  dropSubscribers(): Promise<void> {
    return this.#groups.dropSubscribers((source) => this.#may('group-admin', source));
  }

  /** Rejects if an ACL hides an examined event, whether or not that event matches the filter. */
  async parked(name: string, query: ParkedQuery, signal: AbortSignal): Promise<ParkedPage> {
    const page = await this.#groups.parked(name, query, signal, this.#needs('group-consume'));
    await this.#guard?.checkEvents(name, () => page.streamIds);
    return page;
  }

  unpark(name: string, request: UnparkRequest): Promise<UnparkCounts> {
    return this.#groups.unpark(name, request, this.#needs('group-admin'));
  }

  /** Takes out the parked events that match. It finds them with the rights of a listing. */
  async unparkMatching(
    name: string,
    request: UnparkRequest,
    filter: ParkedFilter,
    signal: AbortSignal,
  ): Promise<UnparkCounts> {
    const findIds = (): Promise<Set<number>> => this.#matchingIds(name, request, filter, signal);
    return this.#groups.unpark(name, { ...request, findIds }, this.#needs('group-admin', 'group-consume'));
  }

  async #matchingIds(name: string, request: UnparkRequest, filter: ParkedFilter, signal: AbortSignal) {
    const ids = new Set<number>();
    for (let after: number | null = -1; after !== null;) {
      const page = await this.parked(name, { after, limit: 0, filter }, signal);
      for (const id of [...page.reasons.values()].flat()) if (request.ids?.has(id) ?? true) ids.add(id);
      after = page.next;
    }
    return ids;
  }

  /**
   * Returns a reader that works on every member. The reader rejects unless the caller may read the
   * events of the consumer group, and `end` is called when the caller no longer may.
   */
  definitionReader(name: string, isMeant: GroupTest, end: EndCall): DefinitionReader {
    const stored = this.#groups.stored(name);
    let checkedPosition: number | null = null;
    return async (signal) => {
      const found = await stored.read(signal);
      if (found === null || !isMeant(found.source, name)) return null;
      if (found.position !== checkedPosition) {
        await this.#call?.usesGroup('read', found, end);
        await this.#groups.flushParked(name);
        checkedPosition = found.position;
      }
      return found;
    };
  }

  /** `definition` comes from a {@link definitionReader}. Rejects if an ACL hides a parked event. */
  async *stillParked(
    definition: StoredDefinition,
    records: readonly RecordedEvent[],
    signal: AbortSignal,
  ): AsyncGenerator<ParkedRecord> {
    for await (const parked of this.#groups.stillParked(definition, records, signal)) {
      const { content } = parked;
      if (content !== null) await this.#guard?.checkEvents(definition.name, () => [streamOf(content)]);
      yield parked;
    }
  }

  /** Rejects unless the caller may read the stream. */
  async checkStream(streamId: string): Promise<void> {
    await this.#guard?.checkStream(streamId);
  }

  /** The next due time is a part of an event, so it is shown only to those who may read that. */
  async #shown(status: GroupStatus): Promise<GroupStatus> {
    const { nextStreamId, definition } = status;
    try {
      if (nextStreamId !== undefined) await this.#guard?.checkEvents(definition.name, () => [nextStreamId]);
      return status;
    } catch (error) {
      if (isStoreError(error) && error.is('PERMISSION_DENIED')) return { ...status, nextDueAt: null };
      throw error;
    }
  }

  get #guard(): ConsumerGroupGuard | undefined {
    return this.#call?.groups;
  }

  async #may(action: GroupAction, source: GroupSource): Promise<boolean> {
    return this.#guard?.may(action, source) ?? true;
  }

  #needs(...actions: readonly GroupAction[]): GroupCheck {
    return async ({ name, source }) => {
      for (const action of actions) await this.#guard?.check(action, name, source);
    };
  }
}
