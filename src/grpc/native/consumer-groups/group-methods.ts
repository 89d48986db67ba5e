/**
 * The methods of the ConsumerGroups service. The leader answers all of them.
 */
import { isStoreError } from '../../../domain/errors.ts';
import type { ConsumerGroups } from '../../../jobs/consumer-groups/consumer-groups.ts';
import { streamOf } from '../../../jobs/consumer-groups/feed/wire-events.ts';
import type { GroupAction } from '../../../security/role.ts';
import {
  ConsumerGroupsService,
  DeleteGroupRequest,
  GetGroupRequest,
  RemoveWebhookRequest,
} from '../../../wire/gen/graveyar/v1/consumer_groups.ts';
import type { ServedCall } from '../../calls/identified-call.ts';
import { leaderCalls } from '../../calls/forwarded-method.ts';
import type { Forwarder } from '../../calls/forwarder.ts';
import { EventRelay } from '../append/session-relay.ts';
import type { CallFactory, UnaryMethod } from '../../calls/unary-call.ts';
import { ConsumeCall } from './consume-call.ts';
import { encodeFates, readListFates } from './fate-messages.ts';
import { readCreateGroup, readGroupName, readListGroups, readUpdateGroup } from './group-request.ts';
import { encodeGroup, encodeGroups } from './group-response.ts';
import { encodeCount, encodeParked, readListParked, readSelection } from './parked-messages.ts';
import { readCreateWebhook, readSetWebhook, webhookTarget } from './webhook-requests.ts';

const NO_FIELDS = new Uint8Array(0);
const EVERYTHING = { kind: 'all', filter: null, includeSystem: true } as const;

type Key = keyof typeof ConsumerGroupsService;
type Define = <Request, Response>(key: Key, definition: UnaryMethod<Request, Response>) => CallFactory;
/** Rejects unless the caller may do this to the consumer group with this name. */
type Check = (call: ServedCall, action: GroupAction, name: string) => Promise<void>;

/** Creates the calls of each method. Without a forwarder, this server runs all consumer groups. */
export function groupMethods(groups: ConsumerGroups, forwarder: Forwarder | null): Record<Key, CallFactory> {
  const atLeader: Define = (key, definition) =>
    leaderCalls(definition, ConsumerGroupsService[key].path, forwarder, true);
  const check: Check = async ({ admitted }, action, name) => {
    if (admitted !== null) await admitted.groups.check(action, name, await groups.source(name));
  };
  const { path } = ConsumerGroupsService.consume;
  return {
    ...changes(groups, atLeader, check),
    ...webhooks(groups, atLeader, check),
    ...lists(groups, atLeader, check),
    ...parkedEvents(groups, atLeader, check),
    consume: (base, context, name) =>
      forwarder === null || forwarder.leads
        ? new ConsumeCall(base, context, name, groups)
        : new EventRelay(base, context, name, path, forwarder),
  };
}

function changes(
  groups: ConsumerGroups,
  atLeader: Define,
  check: Check,
): Record<'createGroup' | 'updateGroup' | 'deleteGroup', CallFactory> {
  const encode = (): Uint8Array => NO_FIELDS;
  return {
    createGroup: atLeader('createGroup', {
      read: readCreateGroup,
      target: ({ name }) => name,
      run: async (group, signal, { admitted }) => {
        // An import may park any event, and replace a consumer group with another source.
        if (group.imported !== undefined) await admitted?.groups.check('group-admin', group.name, EVERYTHING);
        await groups.create(admitted === null ? group : await admitted.groups.toCreate(group), signal);
      },
      encode,
    }),
    updateGroup: atLeader('updateGroup', {
      read: readUpdateGroup,
      target: ({ name }) => name,
      run: async ({ name, change }, _, call) => {
        await check(call, 'group-admin', name);
        await groups.redefine(name, change);
      },
      encode,
    }),
    deleteGroup: atLeader('deleteGroup', {
      read: (message) => readGroupName(DeleteGroupRequest, message),
      target: String,
      run: async (name, _, call) => {
        try {
          await check(call, 'group-admin', name);
        } catch (error) {
          // The request may be a retry.
          if (!isStoreError(error) || !error.is('GROUP_NOT_FOUND')) throw error;
        }
        await groups.delete(name);
      },
      encode,
    }),
  };
}

function webhooks(
  groups: ConsumerGroups,
  atLeader: Define,
  check: Check,
): Record<'createWebhook' | 'setWebhook' | 'removeWebhook', CallFactory> {
  const encode = (): Uint8Array => NO_FIELDS;
  return {
    createWebhook: atLeader('createWebhook', {
      read: readCreateWebhook,
      target: webhookTarget,
      run: async ({ group, change }, signal, { admitted }) => {
        await admitted?.groups.check('group-push', group.name, group.source);
        const allowed = admitted === null ? group : await admitted.groups.toCreate(group);
        const webhook = groups.webhookAfter(change, group, admitted?.caller ?? null);
        await groups.create({ ...allowed, webhook }, signal);
      },
      encode,
    }),
    setWebhook: atLeader('setWebhook', {
      read: readSetWebhook,
      target: webhookTarget,
      run: async ({ name, change }, _, call) => {
        await check(call, 'group-admin', name);
        await check(call, 'group-push', name);
        await groups.redefine(name, (definition) => ({
          settings: definition.settings,
          webhook: groups.webhookAfter(change, definition, call.admitted?.caller ?? null),
        }));
      },
      encode,
    }),
    removeWebhook: atLeader('removeWebhook', {
      read: (message) => readGroupName(RemoveWebhookRequest, message),
      target: String,
      run: async (name, _, call) => {
        await check(call, 'group-admin', name);
        await groups.redefine(name, ({ settings, webhook }) => ({
          settings,
          ...(webhook !== undefined && { webhook: null }),
        }));
      },
      encode,
    }),
  };
}

function lists(
  groups: ConsumerGroups,
  atLeader: Define,
  check: Check,
): Record<'getGroup' | 'listGroups' | 'listFates', CallFactory> {
  return {
    getGroup: atLeader('getGroup', {
      read: (message) => ({
        name: readGroupName(GetGroupRequest, message),
        includeHistory: GetGroupRequest.decode(message).includeHistory,
      }),
      run: async ({ name, includeHistory }, signal, call) => {
        await check(call, 'group-consume', name);
        const status = await groups.status(name, signal);
        return { status, history: includeHistory === true ? groups.history.of(status) : undefined };
      },
      encode: encodeGroup,
    }),
    listGroups: atLeader('listGroups', {
      read: readListGroups,
      run: ({ after, limit }, signal, { admitted }) => {
        if (admitted === null) return groups.list(after, limit, signal);
        return groups.list(after, limit, signal, (source) => admitted.groups.may('group-consume', source));
      },
      encode: encodeGroups,
    }),
    listFates: atLeader('listFates', {
      read: readListFates,
      run: async (query, signal, { admitted }) => {
        await admitted?.groups.checkStream(query.streamId);
        return groups.fates(query, signal, async (source) => admitted?.groups.may('group-consume', source) ?? true);
      },
      encode: encodeFates,
    }),
  };
}

function parkedEvents(
  groups: ConsumerGroups,
  atLeader: Define,
  check: Check,
): Record<'listParked' | 'replayParked' | 'discardParked', CallFactory> {
  return {
    listParked: atLeader('listParked', {
      read: readListParked,
      run: async ({ group, after, limit }, signal, call) => {
        await check(call, 'group-consume', group);
        const page = await groups.parked(group, after, limit, signal);
        const contents = page.events.flatMap(({ content }) => content ?? []);
        await call.admitted?.groups.checkEvents(group, () => new Set(contents.map(streamOf)));
        return page;
      },
      encode: encodeParked,
    }),
    replayParked: atLeader('replayParked', {
      read: readSelection,
      target: ({ group }) => group,
      run: async ({ group, isSelected }, _, call) => {
        await check(call, 'group-admin', group);
        return groups.unpark(group, isSelected, 'replayed');
      },
      encode: encodeCount,
    }),
    discardParked: atLeader('discardParked', {
      read: readSelection,
      target: ({ group }) => group,
      run: async ({ group, isSelected }, _, call) => {
        await check(call, 'group-admin', group);
        return groups.unpark(group, isSelected, 'discarded');
      },
      encode: encodeCount,
    }),
  };
}
