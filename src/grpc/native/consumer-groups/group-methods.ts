/**
 * The methods of the ConsumerGroups service. The leader answers all of them.
 */
import { sourceWarning } from '../../../domain/consumer-group.ts';
import type { GroupsOf } from '../../access/groups-for-calls.ts';
import {
  ConsumerGroupsService,
  CreateGroupResponse,
  CreateWebhookResponse,
  DeleteGroupRequest,
  GetGroupRequest,
  RemoveWebhookRequest,
  StartGroupRequest,
  StopGroupRequest,
} from '../../../wire/gen/graveyar/v1/consumer_groups.ts';
import { bindService } from '../../calls/bind-service.ts';
import type { Binder } from '../../calls/bind-service.ts';
import type { Forwarder } from '../../calls/forwarder.ts';
import { EventRelay } from '../append/session-relay.ts';
import type { CallFactory } from '../../calls/unary-call.ts';
import { ConsumeCall } from './consume-call.ts';
import { encodeFates, readListFates } from './fate-messages.ts';
import {
  readAddGroupTypes,
  readCreateGroup,
  readGroupName,
  readListGroups,
  readSeekGroup,
  readUpdateGroup,
} from './group-request.ts';
import { encodeGroup, encodeGroups } from './group-response.ts';
import { encodeMatches, encodeParked, toParkedQuery, toSelection } from './parked-messages.ts';
import { readCreateWebhook, readSetWebhook, webhookTarget } from './webhook-requests.ts';

type Key = keyof typeof ConsumerGroupsService;
type Define = Binder<typeof ConsumerGroupsService>;

/** Creates the calls of each method. Without a forwarder, this server runs all consumer groups. */
export function groupMethods(groupsOf: GroupsOf, forwarder: Forwarder | null): Record<Key, CallFactory> {
  const atLeader = bindService(ConsumerGroupsService, forwarder);
  const { path } = ConsumerGroupsService.consume;
  return {
    ...changes(groupsOf, atLeader),
    ...webhooks(groupsOf, atLeader),
    ...lists(groupsOf, atLeader),
    ...parkedEvents(groupsOf, atLeader),
    addGroupTypes: atLeader('addGroupTypes', {
      read: readAddGroupTypes,
      target: ({ name }) => name,
      run: ({ name, filter }, _, call) => groupsOf(call).addTypes(name, filter),
    }),
    consume: (base, context, name) =>
      forwarder === null || forwarder.leads
        ? new ConsumeCall(base, context, name, groupsOf)
        : new EventRelay(base, context, name, path, forwarder),
  };
}

function changes(
  groupsOf: GroupsOf,
  atLeader: Define,
): Record<'createGroup' | 'updateGroup' | 'deleteGroup' | 'seekGroup' | 'stopGroup' | 'startGroup', CallFactory> {
  return {
    createGroup: atLeader('createGroup', {
      read: readCreateGroup,
      target: ({ name }) => name,
      run: async (group, signal, call) => {
        await groupsOf(call).create(group, signal);
        return { sourceWarning: sourceWarning(group.source), startWarning: groupsOf(call).startWarning(group.start) };
      },
      encode: (response) => CreateGroupResponse.encode(response).finish(),
    }),
    updateGroup: atLeader('updateGroup', {
      read: readUpdateGroup,
      target: ({ name }) => name,
      run: ({ name, change }, _, call) => groupsOf(call).redefine(name, change),
    }),
    deleteGroup: atLeader('deleteGroup', {
      read: (message) => readGroupName(DeleteGroupRequest, message),
      target: String,
      run: async (name, _, call) => {
        const last = await groupsOf(call).delete(name);
        return { ...last, settledUntil: last?.settledUntil ?? undefined };
      },
    }),
    seekGroup: atLeader('seekGroup', {
      read: readSeekGroup,
      target: ({ name, isDryRun }) => (isDryRun === true ? `${name} (dry run)` : name),
      run: async (request, _, call) => {
        const outcome = await groupsOf(call).seek(request);
        return { ...outcome, after: outcome.after ?? undefined };
      },
    }),
    stopGroup: atLeader('stopGroup', {
      read: (message) => readGroupName(StopGroupRequest, message),
      target: String,
      run: (name, _, call) => groupsOf(call).setStopped(name, true),
    }),
    startGroup: atLeader('startGroup', {
      read: (message) => readGroupName(StartGroupRequest, message),
      target: String,
      run: (name, _, call) => groupsOf(call).setStopped(name, false),
    }),
  };
}

function webhooks(
  groupsOf: GroupsOf,
  atLeader: Define,
): Record<'createWebhook' | 'setWebhook' | 'removeWebhook', CallFactory> {
  return {
    createWebhook: atLeader('createWebhook', {
      read: readCreateWebhook,
      target: webhookTarget,
      run: async ({ group, change }, signal, call) => {
        await groupsOf(call).create(group, signal, change);
        return { sourceWarning: sourceWarning(group.source), startWarning: groupsOf(call).startWarning(group.start) };
      },
      encode: (response) => CreateWebhookResponse.encode(response).finish(),
    }),
    setWebhook: atLeader('setWebhook', {
      read: readSetWebhook,
      target: webhookTarget,
      run: ({ name, change }, _, call) => groupsOf(call).setWebhook(name, change),
    }),
    removeWebhook: atLeader('removeWebhook', {
      read: (message) => readGroupName(RemoveWebhookRequest, message),
      target: String,
      run: (name, _, call) =>
        groupsOf(call).redefine(name, ({ settings, webhook }) => ({
          settings,
          ...(webhook !== undefined && { webhook: null }),
        })),
    }),
  };
}

function lists(groupsOf: GroupsOf, atLeader: Define): Record<'getGroup' | 'listGroups' | 'listFates', CallFactory> {
  return {
    getGroup: atLeader('getGroup', {
      read: (message) => ({
        name: readGroupName(GetGroupRequest, message),
        includeHistory: GetGroupRequest.decode(message).includeHistory,
      }),
      run: async ({ name, includeHistory }, signal, call) => {
        const groups = groupsOf(call);
        const status = await groups.status(name, signal);
        return { status, history: includeHistory === true ? groups.history(status) : undefined };
      },
      encode: encodeGroup,
    }),
    listGroups: atLeader('listGroups', {
      read: readListGroups,
      run: ({ after, limit }, signal, call) => groupsOf(call).list(after, limit, signal),
      encode: encodeGroups,
    }),
    listFates: atLeader('listFates', {
      read: readListFates,
      run: (query, signal, call) => groupsOf(call).fates(query, signal),
      encode: encodeFates,
    }),
  };
}

function parkedEvents(
  groupsOf: GroupsOf,
  atLeader: Define,
): Record<'listParked' | 'searchParked' | 'replayParked' | 'discardParked' | 'unpark', CallFactory> {
  return {
    listParked: atLeader('listParked', {
      check: toParkedQuery,
      run: async (query, signal, call) => {
        let page = await groupsOf(call).parked(query.group, query, signal);
        // Clients go on after the last event of a page, whose events may just have been taken out.
        while (page.events.length === 0 && page.next !== null) {
          page = await groupsOf(call).parked(query.group, { ...query, after: page.next }, signal);
        }
        return page;
      },
      encode: encodeParked,
    }),
    searchParked: atLeader('searchParked', {
      check: toParkedQuery,
      run: (query, signal, call) => groupsOf(call).parked(query.group, query, signal),
      encode: encodeMatches,
    }),
    replayParked: atLeader('replayParked', {
      check: toSelection,
      target: ({ group }) => group,
      run: async (request, _, call) => ({ count: (await groupsOf(call).unpark(request.group, request)).replayed }),
    }),
    discardParked: atLeader('discardParked', {
      check: (request) => toSelection({ ...request, discard: true }),
      target: ({ group }) => group,
      run: async (request, _, call) => ({ count: (await groupsOf(call).unpark(request.group, request)).discarded }),
    }),
    unpark: atLeader('unpark', {
      repeatable: false,
      check: toSelection,
      target: ({ group, reason }) => `${group} (${reason})`,
      run: ({ group, filter, ...request }, signal, call) =>
        filter === undefined
          ? groupsOf(call).unpark(group, request)
          : groupsOf(call).unparkMatching(group, request, filter, signal),
    }),
  };
}
