/**
 * Creates, changes and observes consumer groups.
 */
import { DEFAULT_WEBHOOK } from '../../domain/consumer-group.ts';
import { dueAtConflict } from '../../domain/due-at.ts';
import { declaredSettings } from '../../domain/parked-policy.ts';
import type { GroupSettings, LastCheckpoint, ParkedFilter, SeekOutcome } from '../../domain/consumer-group.ts';
import { ConsumerGroupsService as SERVICE } from '../../wire/gen/graveyar/v1/consumer_groups.ts';
import type {
  ImportedGroup,
  SearchParkedResponse,
  UnparkResponse,
} from '../../wire/gen/graveyar/v1/consumer_groups.ts';
import { callOf, checkText, invalid } from '../arguments.ts';
import type { RpcCaller } from '../connection/caller.ts';
import type { CallOptions } from '../client-options.ts';
import { GraveyarError, GroupExistsError, GroupNotFoundError } from '../errors.ts';
import { timeLeft } from '../connection/time-left.ts';
import { creationMessage, groupOf, hasDelay, relationOf, seekMessage, settingsMessage } from './group-messages.ts';
import type { ConsumerGroup, GroupSeek, NewGroup } from './group-messages.ts';
import { PARKED_FILTER_KEYS, parkedEventOf, parkedFilterOf, selectionMessage } from './parked-events.ts';
import type { ParkedCount, ParkedEvent, ParkedSelection } from './parked-events.ts';
import { webhookMessage } from './webhook-messages.ts';
import type { QueryWarnings } from '../read/query-warnings.ts';
import type { WebhookSettings } from './webhook-messages.ts';

export class GroupsClient {
  readonly #caller: RpcCaller;
  readonly #warn: (message: string) => void;
  readonly #queries: QueryWarnings;

  constructor(caller: RpcCaller, warn: (message: string) => void, queries: QueryWarnings) {
    this.#caller = caller;
    this.#warn = warn;
    this.#queries = queries;
  }

  /**
   * Creates a consumer group. Rejects with GroupExistsError when its name is taken.
   * @example
   * const filter = { kind: 'stream-prefix', prefix: 'cart-' } as const;
   * await client.groups.create('mailer', { filter });
   */
  async create(name: string, group: NewGroup = {}, options: CallOptions = {}): Promise<void> {
    const request = creationMessage(name, group);
    this.#queries.ofFilter(group);
    const { sourceWarning, startWarning } =
      request.webhook === undefined
        ? await this.#caller.call(SERVICE.createGroup, request.group, options, 'append')
        : await this.#caller.call(SERVICE.createWebhook, request, options, 'append');
    this.#warnOf(sourceWarning, startWarning);
  }

  /**
   * Takes over a persistent subscription of KurrentDB. Rejects like {@link create}.
   * @internal
   */
  async importGroup(name: string, group: NewGroup, imported: ImportedGroup, options: CallOptions = {}): Promise<void> {
    // The server finds the look-aheads of an imported pattern by itself.
    const filter = 'filter' in group ? group.filter : undefined;
    const plain = filter ? { ...group, filter: { ...filter, moreLookAheads: undefined } } : group;
    await this.#caller.call(
      SERVICE.createGroup,
      { ...creationMessage(name, plain).group, imported },
      options,
      'append',
    );
  }

  /**
   * Creates a consumer group, or gives the existing one these settings, and the defaults for all
   * others. An existing group keeps its progress, so `after` counts only for a new one. Its filter
   * gains the types that it lacks, and stays as it is if only some of its types are named. Rejects
   * with GroupExistsError for any other change of the source, to gain or lose a delay, and for
   * another `dueAt`. Its webhook and its parked policy stay unless you name them. A stopped group
   * stays stopped.
   */
  async ensure(name: string, group: NewGroup = {}, options: CallOptions = {}): Promise<void> {
    const left = timeLeft(this.#caller.settings.clock, options, 'the set-up of the consumer group');
    const nextCall = (): CallOptions => ({ ...options, ...left() });
    // Invalid arguments are refused whether or not the group exists.
    const { source, delayedSource } = creationMessage(name, group).group;
    this.#queries.ofFilter(group);
    const existing = await this.#getOrCreate(name, group, nextCall);
    if (existing === null) return;
    const relation = relationOf(existing.source, group);
    if (relation === 'other') {
      const found = `consumer group "${name}" exists with the source ${JSON.stringify(existing.source)}`;
      throw new GroupExistsError(
        `${found}, and a source cannot be changed except by adding event types: use another name, or delete the group`,
        name,
      );
    }
    const { dueAt, ...settings } = group.settings ?? {};
    const conflict =
      hasDelay(existing.settings) === hasDelay(settings)
        ? dueAtConflict(existing.settings.dueAt, dueAt)
        : `cannot ${hasDelay(settings) ? 'gain a' : 'lose its'} delay`;
    if (conflict !== null) {
      const found = `consumer group "${name}" exists, and ${conflict}`;
      throw new GroupExistsError(`${found}: use another name, or delete the group`, name);
    }
    const { kind } = source ?? delayedSource ?? {};
    if ((relation === 'more' || relation === 'overlapping') && kind?.$case === 'all')
      await this.#caller.call(SERVICE.addGroupTypes, { name, filter: kind.all.filter }, nextCall(), 'append');
    this.#warnOf(existing.sourceWarning, existing.startWarning);
    const given = (values: object): object =>
      Object.fromEntries(Object.entries(values).filter(([, value]) => value !== undefined));
    await this.update(name, declaredSettings(given(settings), existing.settings.parkedPolicy), nextCall());
    if (group.webhook === undefined) return;
    await this.setWebhook(name, { ...DEFAULT_WEBHOOK, headers: {}, ...given(group.webhook) }, nextCall());
  }

  /**
   * Adds a webhook to a consumer group, or changes the given settings. The caller becomes its
   * owner, and a webhook that waits after a restore resumes.
   */
  async setWebhook(name: string, settings: Partial<WebhookSettings> = {}, options: CallOptions = {}): Promise<void> {
    const request = { name: checkText(name, 'name'), webhook: webhookMessage(settings) };
    await this.#caller.call(SERVICE.setWebhook, request, options, 'append');
  }

  /** Removes the webhook, if there is one. The consumer group keeps its progress. */
  async removeWebhook(name: string, options: CallOptions = {}): Promise<void> {
    await this.#caller.call(SERVICE.removeWebhook, { name: checkText(name, 'name') }, options, 'append');
  }

  /** Changes the given settings. If any of them changes, consumers connect again by themselves. */
  async update(name: string, settings: Partial<GroupSettings>, options: CallOptions = {}): Promise<void> {
    const request = { name: checkText(name, 'name'), settings: settingsMessage(settings) };
    // A server of 0.8.0 would ignore the setting.
    const conflict = settings.dueAt && dueAtConflict((await this.get(name, options)).settings.dueAt, settings.dueAt);
    if (conflict) throw invalid('settings.dueAt', `consumer group "${name}" ${conflict}`, 'a new consumer group');
    await this.#caller.call(SERVICE.updateGroup, request, options, 'append');
  }

  /**
   * Sets the progress. All later events are delivered, and the earlier ones that are not settled
   * are skipped. Earlier parked events stay parked. Consumers connect again by themselves.
   */
  async seek(name: string, seek: GroupSeek, options: CallOptions = {}): Promise<SeekOutcome> {
    const outcome = await this.#caller.call(SERVICE.seekGroup, seekMessage(name, seek), options, 'append');
    this.#warnOf(outcome.startWarning);
    return { ...outcome, after: outcome.after ?? null };
  }

  /** Stops the deliveries until {@link start}. Consumers stay, and may settle what they hold. */
  async stop(name: string, options: CallOptions = {}): Promise<void> {
    await this.#caller.call(SERVICE.stopGroup, { name: checkText(name, 'name') }, options, 'append');
  }

  /** Lets a stopped consumer group deliver again. */
  async start(name: string, options: CallOptions = {}): Promise<void> {
    await this.#caller.call(SERVICE.startGroup, { name: checkText(name, 'name') }, options, 'append');
  }

  /** Deletes a consumer group and its parked events. Succeeds when there is none. */
  async delete(name: string, options: CallOptions = {}): Promise<void> {
    await this.deleteWithCheckpoint(name, options);
  }

  /**
   * Like {@link delete}, and resolves to the last checkpoint. That is null if the consumer group
   * was gone already.
   */
  async deleteWithCheckpoint(name: string, options: CallOptions = {}): Promise<LastCheckpoint | null> {
    const request = { name: checkText(name, 'name') };
    const { settledUntil = null, startFlags } = await this.#caller.call(
      SERVICE.deleteGroup,
      request,
      options,
      'append',
    );
    return startFlags === undefined ? null : { settledUntil, startFlags };
  }

  /** A consumer group with its consumers and its lag. Rejects with GroupNotFoundError. */
  async get(name: string, options: CallOptions = {}): Promise<ConsumerGroup> {
    const { group } = await this.#caller.call(SERVICE.getGroup, { name: checkText(name, 'name') }, options, 'append');
    if (group === undefined) throw new GraveyarError('INTERNAL', 'the answer has no consumer group', false);
    return groupOf(group);
  }

  /** All consumer groups, sorted by name. Fetches the next page when it is needed. */
  async *list(options: CallOptions = {}): AsyncGenerator<ConsumerGroup, void, undefined> {
    const left = timeLeft(this.#caller.settings.clock, options, 'the listing');
    for (let after = '', more = true; more;) {
      const request = { pageSize: 0, after };
      const page = await this.#caller.call(SERVICE.listGroups, request, { ...options, ...left() }, 'append');
      yield* page.groups.map(groupOf);
      after = page.groups.at(-1)?.name ?? '';
      ({ more } = page);
    }
  }

  /**
   * Parked events, in the order in which they were parked. Fetches the next page when it is needed.
   */
  async *parked(group: string, options: CallOptions & ParkedFilter = {}): AsyncGenerator<ParkedEvent, void, undefined> {
    for await (const { events } of this.#searchParked(group, options, false)) yield* events.map(parkedEventOf);
  }

  /** Counts the parked events by their reasons. The most frequent reason is first. */
  async parkedSummary(group: string, options: CallOptions & ParkedFilter = {}): Promise<ParkedCount[]> {
    const counts = new Map<string, number>();
    for await (const { reasons } of this.#searchParked(group, options, true)) {
      for (const { reason, count } of reasons) counts.set(reason, (counts.get(reason) ?? 0) + count);
    }
    return Array.from(counts, ([reason, count]) => ({ reason, count })).sort((a, b) => b.count - a.count);
  }

  /**
   * Delivers parked events again, with the held events that this frees. Resolves to their number.
   */
  async replay(group: string, selection: ParkedSelection = {}, options: CallOptions = {}): Promise<number> {
    return (await this.unpark(false, group, selection, options)).replayed;
  }

  /**
   * Discards parked events: they count as handled. Resolves to their number. To discard all of
   * them, pass `{ all: true }`.
   */
  async discard(group: string, selection: ParkedSelection = {}, options: CallOptions = {}): Promise<number> {
    return (await this.unpark(true, group, selection, options)).discarded;
  }

  /**
   * Replays or discards, and resolves to both numbers.
   * @internal
   */
  async unpark(
    discard: boolean,
    group: string,
    selection: ParkedSelection,
    options: CallOptions,
  ): Promise<UnparkResponse> {
    const selected = selectionMessage(selection, discard);
    // The server cannot tell an empty list from a missing one, which does not narrow the selection.
    if (selection.ids?.length === 0) return { replayed: 0, discarded: 0 };
    const request = { ...selected, group: checkText(group, 'group') };
    const isUnsafeToRepeat = discard && (request.filter !== undefined || request.releaseHeld === true);
    return this.#caller.call(SERVICE.unpark, request, options, 'append', isUnsafeToRepeat ? giveUpDiscard : undefined);
  }

  /**
   * Returns the existing consumer group, or creates it and returns null. The look-up comes first,
   * because the start of an existing group may be invalid by now.
   */
  async #getOrCreate(name: string, group: NewGroup, nextCall: () => CallOptions): Promise<ConsumerGroup | null> {
    try {
      return await this.get(name, nextCall());
    } catch (error) {
      if (!(error instanceof GroupNotFoundError)) throw error;
    }
    try {
      await this.create(name, group, nextCall());
      return null;
    } catch (error) {
      if (!(error instanceof GroupExistsError)) throw error;
      return this.get(name, nextCall());
    }
  }

  async *#searchParked(
    group: string,
    options: CallOptions & ParkedFilter,
    summary: boolean,
  ): AsyncGenerator<SearchParkedResponse, void, undefined> {
    const call = callOf(options, PARKED_FILTER_KEYS);
    const left = timeLeft(this.#caller.settings.clock, call, 'the listing');
    const request = { group: checkText(group, 'group'), pageSize: 1000, filter: parkedFilterOf(options), summary };
    let after: number | undefined;
    do {
      const page = await this.#caller.call(
        SERVICE.searchParked,
        { ...request, after },
        { ...call, ...left() },
        'append',
      );
      yield page;
      after = page.next;
    } while (after !== undefined);
  }

  #warnOf(...warnings: readonly (string | undefined)[]): void {
    for (const warning of warnings) if (warning !== undefined) this.#warn(warning);
  }
}

/** A second attempt would also discard the released events that have failed since the first. */
function giveUpDiscard(): never {
  const message = 'the discard may have taken effect; list the parked events before you repeat it';
  throw new GraveyarError('OUTCOME_UNKNOWN', message, false);
}
