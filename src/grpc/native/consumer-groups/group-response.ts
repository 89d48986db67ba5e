/**
 * Encodes what clients see of consumer groups.
 */
import { hash } from 'node:crypto';
import { GROUP_NUMBERS, sourceWarning } from '../../../domain/consumer-group.ts';
import type { GroupNumbers, GroupSettings, GroupSource } from '../../../domain/consumer-group.ts';
import type { GroupStatus } from '../../../jobs/consumer-groups/group-status.ts';
import type { LagSamples } from '../../../jobs/consumer-groups/lag/lag-history.ts';
import { settingsInEffect } from '../../../jobs/consumer-groups/state/tuning.ts';
import { messageOfFilter } from '../../../wire/filter.ts';
import { GetGroupResponse, ListGroupsResponse } from '../../../wire/gen/graveyar/v1/consumer_groups.ts';
import type {
  ConsumerGroup,
  GroupSettings as SettingsMessage,
  GroupSource as SourceMessage,
} from '../../../wire/gen/graveyar/v1/consumer_groups.ts';
import { PARKED_POLICIES, STRATEGIES } from '../../../wire/consumer-group-words.ts';

/** The GetGroupResponse message. */
export function encodeGroup({ status, history }: { status: GroupStatus; history: LagSamples | undefined }): Uint8Array {
  return GetGroupResponse.encode({ group: groupMessage(status), history }).finish();
}

/** The ListGroupsResponse message. */
export function encodeGroups({ groups, more }: { groups: readonly GroupStatus[]; more: boolean }): Uint8Array {
  return ListGroupsResponse.encode({ groups: groups.map(groupMessage), more }).finish();
}

function groupMessage({ definition, consumers, settledUntil, stall, ...counts }: GroupStatus): ConsumerGroup {
  const { startsAt = 0 } = definition;
  const { nextDueAt = null } = counts;
  return {
    ...counts,
    name: definition.name,
    id: definition.id,
    source: sourceMessage(definition.source),
    sourceWarning: sourceWarning(definition.source),
    settings: settingsMessage(settingsInEffect(definition)),
    consumers: consumers.map((consumer) => ({ ...consumer })),
    settledUntil: settledUntil ?? undefined,
    fromTime: startsAt > 0 ? timeMessage(startsAt) : undefined,
    nextDueTime: nextDueAt === null ? undefined : timeMessage(nextDueAt),
    stall: stall ?? undefined,
    webhook: webhookMessage(definition, counts),
  };
}

function timeMessage(micros: number): ConsumerGroup['fromTime'] {
  return { seconds: Math.floor(micros / 1e6), nanos: (micros % 1e6) * 1000 };
}

function webhookMessage(
  { webhook = null }: GroupStatus['definition'],
  { overlapMillis, accepted }: Pick<GroupStatus, 'overlapMillis' | 'accepted'>,
): ConsumerGroup['webhook'] {
  if (webhook === null) return undefined;
  // The secrets are hashed in encrypted form, so nobody can guess them without the server's key.
  const version = hash('sha256', webhook.sealed + webhook.authority).slice(0, 16);
  return {
    ...webhook,
    version,
    owner: webhook.owner.user,
    hasAuthority: webhook.authority !== '',
    overlapMillis,
    hasAccepted: accepted !== null,
    acceptedRequests: accepted?.requests,
    lastAcceptedAt: accepted === null ? undefined : new Date(accepted.lastMicros / 1000).toISOString(),
  };
}

function settingsMessage(settings: GroupSettings): SettingsMessage {
  return {
    ...(Object.fromEntries(GROUP_NUMBERS.map((name) => [name, settings[name]])) as unknown as GroupNumbers),
    strategy: STRATEGIES[settings.strategy],
    parkedPolicy: PARKED_POLICIES[settings.parkedPolicy],
    tagPrefix: settings.tagPrefix,
    delayMillis: settings.delayMillis,
    dueAt: settings.dueAt,
  };
}

function sourceMessage(source: GroupSource): SourceMessage {
  if (source.kind === 'stream') return { kind: { $case: 'streamId', streamId: source.streamId } };
  const { filter, includeSystem } = source;
  const all = { filter: filter === null ? undefined : messageOfFilter(filter), includeSystem };
  return { kind: { $case: 'all', all } };
}
