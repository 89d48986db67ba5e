/**
 * The methods of PersistentSubscriptions, over our consumer groups. The leader answers all of them;
 * other members redirect to it, and forward only a restart.
 */
import { isStoreError } from '../../../domain/errors.ts';
import { limits } from '../../../domain/limits.ts';
import type { GroupsOf } from '../../access/groups-for-calls.ts';
import type { GroupStatus } from '../../../jobs/consumer-groups/group-status.ts';
import type { GuardedGroups } from '../../../jobs/consumer-groups/guarded-groups.ts';
import { leaderCalls } from '../../calls/forwarded-method.ts';
import type { Forwarder } from '../../calls/forwarder.ts';
import type { ServedCall } from '../../calls/identified-call.ts';
import { unary } from '../../calls/unary-call.ts';
import type { CallFactory } from '../../calls/unary-call.ts';
import {
  DeleteReq,
  GetInfoReq,
  GetInfoResp,
  ListReq,
  ListResp,
  PersistentSubscriptionsService,
  ReplayParkedReq,
} from '../../../wire/gen/bigint/kurrent/v1/persistentsubscriptions.ts';
import { decodeRequest } from '../../../wire/request-reader.ts';
import { lastRevision } from '../append/run-append.ts';
import { listNotLeader } from '../error-status.ts';
import { positionsOf } from '../parts.ts';
import type { StoreParts } from '../parts.ts';
import { readStreamName } from '../../../wire/kurrent/stream-name.ts';
import { consumerMethod } from './consumer-call.ts';
import { groupName } from './find-group.ts';
import { groupNotFound } from './group-failures.ts';
import { subscriptionInfo } from './group-info.ts';
import { readCreate, readUpdate, redefinition, startAt } from './group-requests.ts';
import { ALL, nameOf, readTarget, targetOf } from '../../../wire/kurrent/group-target.ts';

const NO_FIELDS = new Uint8Array(0);
const noFields = (): Uint8Array => NO_FIELDS;
/** The most streams of deleted persistent subscriptions that a member remembers. */
const FORMER_STREAMS_MAX = 1000;

export function groupMethods(
  parts: StoreParts,
  groupsOf: GroupsOf,
  forwarder: Forwarder | null,
): Record<keyof typeof PersistentSubscriptionsService, CallFactory> {
  const formerStreams = new Set<string>();
  return {
    create: unary({
      read: readCreate,
      target: ({ name }) => name,
      run: async ({ first, ...group }, signal, call) => {
        // Callers who may not read system streams get `$all` without them, as in their reads.
        const source = await groupsOf(call).permittedSource(group.name, group.source);
        const start = await startAt(first, await positionsOf(parts, signal));
        return groupsOf(call).create({ ...group, source, start }, signal);
      },
      encode: noFields,
    }),
    update: unary({
      read: readUpdate,
      target: ({ target }) => nameOf(target),
      run: async (asked, signal, call) => {
        const name = await groupName(groupsOf(call), asked.target);
        const positions = await positionsOf(parts, signal);
        await groupsOf(call).redefine(name, await redefinition(asked, call.header('user-agent'), positions));
      },
      encode: noFields,
    }),
    delete: unary({
      read: (message) => {
        const { options } = decodeRequest(DeleteReq, message);
        return readTarget(options?.streamOption, options?.groupName ?? '');
      },
      target: nameOf,
      run: async (target, _, call) => {
        await groupsOf(call).delete(await groupName(groupsOf(call), target));
        if (formerStreams.size === FORMER_STREAMS_MAX) formerStreams.clear();
        formerStreams.add(target.stream);
      },
      encode: noFields,
    }),
    getInfo: unary({
      read: (message) => {
        const { options } = decodeRequest(GetInfoReq, message);
        return readTarget(options?.streamOption, options?.groupName ?? '');
      },
      run: async (target, signal, call) => {
        const name = await groupName(groupsOf(call), target);
        return infoOf(parts, await groupsOf(call).status(name, signal), signal);
      },
      encode: (subscription) => GetInfoResp.encode({ subscriptionInfo: subscription }).finish(),
    }),
    list: listMethod(parts, groupsOf, formerStreams),
    replayParked: unary({
      read: (message) => {
        const { options } = decodeRequest(ReplayParkedReq, message);
        const stop = options?.stopAtOption;
        const most = stop?.$case === 'stopAt' ? Number(stop.stopAt) : Infinity;
        return { target: readTarget(options?.streamOption, options?.groupName ?? ''), most };
      },
      target: ({ target }) => nameOf(target),
      run: async ({ target, most }, _, call) =>
        groupsOf(call).unpark(await groupName(groupsOf(call), target), { reason: 'replayed', most }),
      encode: noFields,
    }),
    restartSubsystem: restartMethod(groupsOf, PersistentSubscriptionsService.restartSubsystem.path, forwarder),
    read: consumerMethod(parts, groupsOf),
  };
}

/**
 * Creates the calls of the method at `path`, which restarts the persistent subscriptions that its
 * caller may administer. A follower forwards it, because clients call it on any member.
 */
export function restartMethod(groupsOf: GroupsOf | null, path: string, forwarder: Forwarder | null): CallFactory {
  const run = async (_: null, __: AbortSignal, call: ServedCall): Promise<void> => {
    await groupsOf?.(call).dropSubscribers();
  };
  return leaderCalls({ read: () => null, run, encode: noFields }, path, forwarder, true);
}

/**
 * Clients expect an error for a stream without a persistent subscription. But until it restarts,
 * KurrentDB gives an empty list for a stream that has had one. These are the `formerStreams`.
 */
function listMethod(parts: StoreParts, groupsOf: GroupsOf, formerStreams: ReadonlySet<string>): CallFactory {
  return unary({
    read: readListedStream,
    run: async (stream, signal, call) => {
      const found = await listed(parts, groupsOf(call), stream, signal).catch((error: unknown) => {
        throw isStoreError(error) && error.is('NOT_LEADER') ? listNotLeader(error) : error;
      });
      if (found.length > 0 || stream === null || formerStreams.has(stream)) return found;
      throw groupNotFound({ stream, group: '' });
    },
    encode: (subscriptions) => ListResp.encode({ subscriptions }).finish(),
  });
}

/** The stream whose consumer groups to list; null: those of all. */
function readListedStream(message: Uint8Array): string | null {
  const option = decodeRequest(ListReq, message).options?.listOption;
  if (option?.$case !== 'listForStream') return null;
  const stream = option.listForStream.streamOption;
  return stream?.$case === 'stream' ? readStreamName(stream.stream) : ALL;
}

type Info = Awaited<ReturnType<typeof subscriptionInfo>>;

async function listed(
  parts: StoreParts,
  groups: GuardedGroups,
  stream: string | null,
  signal: AbortSignal,
): Promise<Info[]> {
  const found: Info[] = [];
  let after: string | null = null;
  for (;;) {
    const page = await groups.list(
      after,
      limits.pageSize,
      signal,
      (source, name) => stream === null || targetOf(name, source).stream === stream,
    );
    for (const status of page.groups) {
      found.push(await infoOf(parts, status, signal));
      after = status.definition.name;
    }
    if (!page.more) return found;
  }
}

async function infoOf({ pipeline }: StoreParts, status: GroupStatus, signal: AbortSignal): Promise<Info> {
  const { source } = status.definition;
  const positions = await positionsOf({ pipeline }, signal);
  if (source.kind === 'all') return subscriptionInfo(status, status.waiting?.last ?? status.settledUntil, positions);
  const last = await lastRevision(pipeline, source.streamId, signal).catch((error: unknown) => {
    if (isStoreError(error) && error.is('STREAM_TOMBSTONED')) return null;
    throw error;
  });
  return subscriptionInfo(status, last, positions);
}
