/**
 * Creates, changes and observes consumer groups.
 */
import { DEFAULT_GROUP_SETTINGS, DEFAULT_WEBHOOK } from '../../domain/consumer-group.ts';
import type { GroupSettings } from '../../domain/consumer-group.ts';
import { ConsumerGroupsService as SERVICE } from '../../wire/gen/graveyar/v1/consumer_groups.ts';
import type { ImportedGroup } from '../../wire/gen/graveyar/v1/consumer_groups.ts';
import { checkText, invalid } from '../arguments.ts';
import type { RpcCaller } from '../connection/caller.ts';
import type { CallOptions } from '../client-options.ts';
import { GraveyarError, GroupExistsError, GroupNotFoundError, InvalidArgumentError } from '../errors.ts';
import { timeLeft } from '../connection/time-left.ts';
import { creationMessage, groupOf, hasDelay, isSameSource, settingsMessage } from './group-messages.ts';
import type { ConsumerGroup, NewGroup } from './group-messages.ts';
import { parkedEventOf, selectionMessage } from './parked-events.ts';
import type { ParkedEvent, ParkedSelection } from './parked-events.ts';
import { webhookMessage } from './webhook-messages.ts';
import type { WebhookSettings } from './webhook-messages.ts';

export class GroupsClient {
  readonly #caller: RpcCaller;
  readonly #warn: (message: string) => void;

  constructor(caller: RpcCaller, warn: (message: string) => void) {
    this.#caller = caller;
    this.#warn = warn;
  }

  /** Creates a consumer group. Rejects with GroupExistsError when its name is taken. */
  async create(name: string, group: NewGroup = {}, options: CallOptions = {}): Promise<void> {
    const request = creationMessage(name, group);
    try {
      const { sourceWarning } =
        request.webhook === undefined
          ? await this.#caller.call(SERVICE.createGroup, request.group, options, 'append')
          : await this.#caller.call(SERVICE.createWebhook, request, options, 'append');
      if (sourceWarning !== undefined) this.#warn(sourceWarning);
    } catch (error) {
      // An older server does not know the field that has the source of a delayed consumer group.
      const isOlder = error instanceof InvalidArgumentError && error.field === 'source' && hasDelay(group.settings);
      if (!isOlder) throw error;
      const message = `consumer group "${name}" was not created: a delay needs servers of version 0.5.0 or later`;
      throw new GraveyarError('UNIMPLEMENTED', message, false, { cause: error });
    }
  }

  /**
   * Takes over a persistent subscription of KurrentDB. Rejects like {@link create}.
   * @internal
   */
  async importGroup(name: string, group: NewGroup, imported: ImportedGroup, options: CallOptions = {}): Promise<void> {
    await this.#caller.call(
      SERVICE.createGroup,
      { ...creationMessage(name, group).group, imported },
      options,
      'append',
    );
  }

  /**
   * Creates a consumer group, or gives the existing one these settings, and the defaults for all
   * others. An existing group keeps its progress, so `after` counts only for a new one. Rejects
   * with GroupExistsError if the existing group has another source, or would gain or lose a delay.
   * Without `webhook`, an existing webhook stays.
   */
  async ensure(name: string, group: NewGroup = {}, options: CallOptions = {}): Promise<void> {
    const left = timeLeft(this.#caller.settings.clock, options, 'the set-up of the consumer group');
    const nextCall = (): CallOptions => ({ ...options, ...left() });
    // Invalid arguments are refused whether or not the group exists.
    creationMessage(name, group);
    const existing = await this.#getOrCreate(name, group, nextCall);
    if (existing === null) return;
    if (!isSameSource(existing.source, group)) {
      const found = `consumer group "${name}" exists with the source ${JSON.stringify(existing.source)}`;
      throw new GroupExistsError(`${found}, which cannot be changed: use another name, or delete the group`, name);
    }
    if (hasDelay(existing.settings) !== hasDelay(group.settings)) {
      const found = `consumer group "${name}" exists, and cannot ${hasDelay(group.settings) ? 'gain a' : 'lose its'} delay`;
      throw new GroupExistsError(`${found}: use another name, or delete the group`, name);
    }
    if (existing.sourceWarning !== undefined) this.#warn(existing.sourceWarning);
    const given = (settings: object): object =>
      Object.fromEntries(Object.entries(settings).filter(([, value]) => value !== undefined));
    await this.update(name, { ...DEFAULT_GROUP_SETTINGS, ...given(group.settings ?? {}) }, nextCall());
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
    const left = timeLeft(this.#caller.settings.clock, options, 'the update of the consumer group');
    // An older server would ignore the delay, and report success.
    if (hasDelay(settings) && !hasDelay((await this.get(name, options)).settings)) {
      throw invalid('settings.delayMillis', `cannot be added to consumer group "${name}"`, 'a new consumer group');
    }
    await this.#caller.call(SERVICE.updateGroup, request, { ...options, ...left() }, 'append');
  }

  /** Deletes a consumer group and its parked events. Succeeds when there is none. */
  async delete(name: string, options: CallOptions = {}): Promise<void> {
    await this.#caller.call(SERVICE.deleteGroup, { name: checkText(name, 'name') }, options, 'append');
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
  async *parked(group: string, options: CallOptions = {}): AsyncGenerator<ParkedEvent, void, undefined> {
    const left = timeLeft(this.#caller.settings.clock, options, 'the listing');
    let after: number | undefined;
    for (let more = true; more;) {
      const request = { group: checkText(group, 'group'), pageSize: 0, after };
      const page = await this.#caller.call(SERVICE.listParked, request, { ...options, ...left() }, 'append');
      yield* page.events.map(parkedEventOf);
      after = page.events.at(-1)?.id;
      ({ more } = page);
    }
  }

  /** Delivers parked events again. Resolves to their number. */
  replay(group: string, selection: ParkedSelection = {}, options: CallOptions = {}): Promise<number> {
    return this.#unpark('replayParked', group, selection, options);
  }

  /** Discards parked events: they count as handled. Resolves to their number. */
  discard(group: string, selection: ParkedSelection = {}, options: CallOptions = {}): Promise<number> {
    return this.#unpark('discardParked', group, selection, options);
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

  /** The requests to replay and to discard are alike. */
  async #unpark(
    method: 'replayParked' | 'discardParked',
    group: string,
    selection: ParkedSelection,
    options: CallOptions,
  ): Promise<number> {
    const selected = selectionMessage(selection);
    // The server cannot tell an empty list from a missing one, and would select all.
    if (selection.ids?.length === 0) return 0;
    const request = { group: checkText(group, 'group'), selection: selected };
    return (await this.#caller.call(SERVICE[method], request, options, 'append')).count;
  }
}
