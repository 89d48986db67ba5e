/**
 * All methods of the compatible API. Names and paths come from the generated services, so a method
 * without an entry here does not compile.
 */
import { bindMethods } from '../calls/bind-methods.ts';
import type { DirectMethod } from '../calls/start-call.ts';
import type { CallContext } from '../calls/call-context.ts';
import type { ServedParts } from '../native/methods.ts';
import { pipelineForCalls } from '../native/methods.ts';
import { unary } from '../calls/unary-call.ts';
import { GossipService } from '../../wire/gen/bigint/kurrent/v1/gossip.ts';
import { OperationsService } from '../../wire/gen/bigint/kurrent/v1/operations.ts';
import { PersistentSubscriptionsService } from '../../wire/gen/bigint/kurrent/v1/persistentsubscriptions.ts';
import { ProjectionsService } from '../../wire/gen/bigint/kurrent/v1/projectionmanagement.ts';
import { ServerFeaturesService } from '../../wire/gen/bigint/kurrent/v1/serverfeatures.ts';
import { StreamsService } from '../../wire/gen/bigint/kurrent/v1/streams.ts';
import { UsersService } from '../../wire/gen/bigint/kurrent/v1/users.ts';
import { StreamsServiceService as SessionService } from '../../wire/gen/bigint/kurrent/v2/streams.ts';
import { appendMethod } from './append/append-method.ts';
import { batchAppendMethod } from './append/batch-append-call.ts';
import { deletionMethod } from './append/deletion-methods.ts';
import { errorStatus } from './error-status.ts';
import { clusterInfo } from './gossip.ts';
import { groupMethods } from './consumer-groups/group-methods.ts';
import { operationMethods } from './operations.ts';
import type { StoreParts } from './parts.ts';
import { projectionMethods } from './projections/projection-methods.ts';
import { readMethod } from './read/read-call.ts';
import { RULES } from './rules.ts';
import { supportedMethods } from './server-features.ts';
import { appendRecordsMethod } from './multi-stream/append-records.ts';
import { appendSessionMethod } from './multi-stream/append-session.ts';
import { multiStreamErrorStatus } from './multi-stream/multi-stream-errors.ts';
import { userMethods } from './users.ts';
import { forwardedWrites, leaderWrites, withLeaderStatus } from './write-relay.ts';

const identity = (message: Uint8Array): Uint8Array => message;
const nothing = (): null => null;

/** The methods, for `createGrpcServer`. */
export function kurrentMethods(
  served: ServedParts,
  context: CallContext,
  { omitsCaughtUp }: Pick<StoreParts, 'omitsCaughtUp'> = { omitsCaughtUp: false },
): DirectMethod[] {
  const { pipeline, groupsOf, projections, indexes, cluster, access, warnings } = served;
  const { clock } = context;
  const admin = cluster?.admin ?? null;
  const warn: StoreParts['warn'] = (message, fields) => warnings.warn(message, message, fields);
  const pipelineOf = pipelineForCalls(pipeline, context);
  const accounts = access?.accounts ?? null;
  const parts: StoreParts = { pipeline, pipelineOf, indexes, accounts, cluster: admin, clock, omitsCaughtUp, warn };
  const forwarder = cluster?.forwarder ?? null;
  const streams = {
    read: readMethod(parts, groupsOf),
    append: leaderWrites(appendMethod(parts), StreamsService.append, forwarder),
    batchAppend: leaderWrites(batchAppendMethod(parts), StreamsService.batchAppend, forwarder),
    delete: leaderWrites(deletionMethod(parts, false), StreamsService.delete, forwarder),
    tombstone: leaderWrites(deletionMethod(parts, true), StreamsService.tombstone, forwarder),
  };
  const getSupportedMethods = unary({ read: nothing, run: () => Promise.resolve(supportedMethods), encode: identity });
  const gossip = unary({
    read: nothing,
    run: (_, __, { host }) => Promise.resolve(clusterInfo(admin, host, clock)),
    encode: identity,
  });
  const ofGroups =
    groupsOf === null
      ? []
      : bindMethods(
          PersistentSubscriptionsService,
          groupMethods(parts, groupsOf, forwarder),
          RULES.groups,
          context,
          errorStatus,
        );
  const session = {
    appendSession: forwardedWrites(appendSessionMethod(parts), SessionService.appendSession, forwarder),
    appendRecords: forwardedWrites(appendRecordsMethod(parts), SessionService.appendRecords, forwarder),
  };
  return [
    ...bindMethods(StreamsService, streams, RULES.streams, context, withLeaderStatus(errorStatus)),
    ...ofGroups,
    ...(projections === null
      ? []
      : bindMethods(
          ProjectionsService,
          projectionMethods(parts, projections),
          RULES.projections,
          context,
          errorStatus,
        )),
    ...(access === null ? [] : bindMethods(UsersService, userMethods(access), RULES.users, context, errorStatus)),
    ...bindMethods(
      OperationsService,
      operationMethods(admin, forwarder, groupsOf),
      RULES.operations,
      context,
      errorStatus,
    ),
    ...bindMethods(SessionService, session, RULES.sessions, context, withLeaderStatus(multiStreamErrorStatus)),
    ...bindMethods(ServerFeaturesService, { getSupportedMethods }, RULES.serverFeatures, context, errorStatus),
    ...bindMethods(GossipService, { read: gossip }, RULES.gossip, context, errorStatus),
  ];
}
