/**
 * The methods of PersistentSubscriptions, over our consumer groups. The leader answers all of them;
 * other members redirect to it, and forward only a restart.
 */
import { isStoreError } from '../../../domain/errors.ts';
import { limits } from '../../../domain/limits.ts';
import type { ConsumerGroups, GroupCreation } from '../../../jobs/consumer-groups/consumer-groups.ts';
import type { GroupStatus } from '../../../jobs/consumer-groups/group-status.ts';
import type { StoredParkedEvent } from '../../../jobs/consumer-groups/state/parked-events.ts';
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
import { readStreamName } from '../values/stream-name.ts';
import { consumerMethod } from './consumer-call.ts';
import { findGroup } from './find-group.ts';
import { groupNotFound } from './group-failures.ts';
import { subscriptionInfo } from './group-info.ts';
import { readCreate, readUpdate, redefinition, startAt } from './group-requests.ts';
import { ALL, nameOf, readTarget, targetOf } from './group-target.ts';

const NO_FIELDS = new Uint8Array(0);
const noFields = (): Uint8Array => NO_FIELDS;

/** Creates the calls of each method. */
export function groupMethods(
  parts: StoreParts,
  groups: ConsumerGroups,
  forwarder: Forwarder | null,
): Record<keyof typeof PersistentSubscriptionsService, CallFactory> {
  return {
    create: unary({
      read: readCreate,
      target: ({ name }) => name,
      run: async ({ first, ...group }, signal, call) => {
        const allowed = await permitted(group, call);
        const start = await startAt(first, await positionsOf(parts, signal));
        return groups.create({ ...allowed, start }, signal);
      },
      encode: noFields,
    }),
    update: unary({
      read: readUpdate,
      target: ({ target }) => nameOf(target),
      run: async (asked, signal, call) => {
        const name = await findGroup(groups, asked.target, 'group-admin', call);
        const positions = await positionsOf(parts, signal);
        await groups.redefine(name, await redefinition(asked, call.header('user-agent'), positions));
      },
      encode: noFields,
    }),
    delete: unary({
      read: (message) => {
        const { options } = decodeRequest(DeleteReq, message);
        return readTarget(options?.streamOption, options?.groupName ?? '');
      },
      target: nameOf,
      run: async (target, _, call) => groups.delete(await findGroup(groups, target, 'group-admin', call)),
      encode: noFields,
    }),
    getInfo: unary({
      read: (message) => {
        const { options } = decodeRequest(GetInfoReq, message);
        return readTarget(options?.streamOption, options?.groupName ?? '');
      },
      run: async (target, signal, call) => {
        const name = await findGroup(groups, target, 'group-consume', call);
        return infoOf(parts, await groups.status(name, signal), signal);
      },
      encode: (subscription) => GetInfoResp.encode({ subscriptionInfo: subscription }).finish(),
    }),
    list: unary({
      read: readListedStream,
      run: (stream, signal, call) =>
        listed(parts, groups, stream, signal, call).catch((error: unknown) => {
          throw isStoreError(error) && error.is('NOT_LEADER') ? listNotLeader(error) : error;
        }),
      encode: (subscriptions) => ListResp.encode({ subscriptions }).finish(),
    }),
    replayParked: unary({
      read: (message) => {
        const { options } = decodeRequest(ReplayParkedReq, message);
        const stop = options?.stopAtOption;
        const most = stop?.$case === 'stopAt' ? Number(stop.stopAt) : Infinity;
        return { target: readTarget(options?.streamOption, options?.groupName ?? ''), most };
      },
      target: ({ target }) => nameOf(target),
      run: async ({ target, most }, _, call) =>
        groups.unpark(await findGroup(groups, target, 'group-admin', call), oldest(most), 'replayed'),
      encode: noFields,
    }),
    restartSubsystem: restartMethod(groups, PersistentSubscriptionsService.restartSubsystem.path, forwarder),
    read: consumerMethod(parts, groups),
  };
}

/**
 * Creates the calls of the method at `path`, which restarts the persistent subscriptions that its
 * caller may administer. A follower forwards it, because clients call it on any member.
 */
export function restartMethod(groups: ConsumerGroups | null, path: string, forwarder: Forwarder | null): CallFactory {
  const run = async (_: null, __: AbortSignal, { admitted }: ServedCall): Promise<void> => {
    await groups?.dropSubscribers(async (source) => admitted?.groups.may('group-admin', source) ?? true);
  };
  return leaderCalls({ read: () => null, run, encode: noFields }, path, forwarder, true);
}

/** Callers who may not read system streams get `$all` without them, as in their reads. */
async function permitted(
  group: Omit<GroupCreation, 'start'>,
  { admitted }: ServedCall,
): Promise<Omit<GroupCreation, 'start'>> {
  if (admitted === null) return group;
  const { source } = group;
  const isNarrowed = source.kind === 'all' && !(await admitted.groups.may('group-admin', source));
  return admitted.groups.toCreate(isNarrowed ? { ...group, source: { ...source, includeSystem: false } } : group);
}

/** Selects the oldest parked events, at most this many. May be asked again about the same event. */
function oldest(most: number): (event: StoredParkedEvent) => boolean {
  const selected = new Set<number>();
  return ({ id }) => {
    if (selected.size < most) selected.add(id);
    return selected.has(id);
  };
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
  groups: ConsumerGroups,
  stream: string | null,
  signal: AbortSignal,
  { admitted }: ServedCall,
): Promise<Info[]> {
  const found: Info[] = [];
  let after: string | null = null;
  for (;;) {
    const page = await groups.list(
      after,
      limits.pageSize,
      signal,
      async (source, name) =>
        (stream === null || targetOf(name, source).stream === stream) &&
        (admitted === null || admitted.groups.may('group-consume', source)),
    );
    for (const status of page.groups) {
      found.push(await infoOf(parts, status, signal));
      after = status.definition.name;
    }
    if (page.more) continue;
    // Clients expect an error instead of an empty list.
    if (found.length === 0 && stream !== null) throw groupNotFound({ stream, group: '' });
    return found;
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
