/**
 * What clients of this protocol see of a consumer group.
 */
import type { GroupStatus } from '../../../jobs/consumer-groups/group-status.ts';
import type { GroupDefinition } from '../../../jobs/consumer-groups/state/records.ts';
import type { SubscriptionInfo } from '../../../wire/gen/bigint/kurrent/v1/persistentsubscriptions.ts';
import { printPosition, twice } from '../values/position.ts';
import type { NamedPlace, Positions } from '../values/position.ts';
import { derivedFilter } from '../../../domain/query/derived-stream.ts';
import { annotatedStart, givenSettings } from './group-settings.ts';
import { ALL, targetOf } from '../../../wire/kurrent/group-target.ts';

/** The percentiles of the extra statistics, by the names that clients look up. */
const PERCENTILES = {
  Fastest: 0,
  Median: 50,
  Highest: 100,
  'Quintile 1': 0,
  'Quintile 2': 20,
  'Quintile 3': 40,
  'Quintile 4': 60,
  'Quintile 5': 80,
  '90%': 90,
  '95%': 95,
  '99%': 99,
  '99.5%': 99.5,
  '99.9%': 99.9,
};

/**
 * Describes a consumer group as a persistent subscription. `lastPlace` is the place of the last
 * event of its source, or null if the source has no events.
 */
export async function subscriptionInfo(
  status: GroupStatus,
  lastPlace: number | null,
  positions: Positions,
): Promise<SubscriptionInfo> {
  const { definition, consumers, inFlight, delayed, parked, lagEvents, stall } = status;
  const { stream, group } = targetOf(definition.name, definition.source);
  const settings = givenSettings(definition);
  const running = definition.isStopped === true ? 'Stopped' : 'Live';
  const place = async (at: number | null): Promise<string> => (at === null ? '' : printPlace(stream, at, positions));
  return {
    eventSource: stream,
    groupName: group,
    status: stall === null ? running : `Stalled (${stall.reason}): ${stall.message}`,
    connections: consumers.map((consumer) => ({
      from: '',
      username: consumer.user,
      averageItemsPerSecond: 0,
      totalItems: BigInt(consumer.delivered),
      countSinceLastMeasurement: 0n,
      observedMeasurements: measurements(consumer.settleMillis),
      availableSlots: consumer.credits,
      inFlightMessages: consumer.inFlight,
      connectionName: consumer.name,
    })),
    averagePerSecond: 0,
    totalItems: BigInt(status.delivered),
    countSinceLastMeasurement: 0n,
    lastCheckpointedEventPosition: await place(checkpointOf(status, stream, lastPlace)),
    lastKnownEventPosition: await place(lastPlace),
    resolveLinkTos: settings.resolveLinks,
    startFrom: annotatedStart(definition, 'givenStart') ?? startInEffect(definition, positions),
    messageTimeoutMilliseconds: settings.messageTimeoutMillis,
    extraStatistics: settings.extraStatistics,
    maxRetryCount: settings.maxRetryCount,
    liveBufferSize: settings.liveBufferSize,
    bufferSize: settings.historyBufferSize,
    readBatchSize: settings.readBatchSize,
    checkPointAfterMilliseconds: settings.checkpointAfterMillis,
    minCheckPointCount: settings.minCheckpointCount,
    maxCheckPointCount: settings.maxCheckpointCount,
    readBufferCount: 0,
    liveBufferCount: BigInt(Math.max(0, lagEvents - inFlight - delayed)),
    retryBufferCount: delayed,
    totalInFlightMessages: inFlight,
    outstandingMessagesCount: inFlight,
    namedConsumerStrategy: settings.strategy,
    maxSubscriberCount: settings.maxSubscriberCount,
    parkedMessageCount: BigInt(parked),
  };
}

/** The extra statistics of a connection. There are none until it has settled an event. */
function measurements(millis: readonly number[]): { key: string; value: bigint }[] {
  if (millis.length === 0) return [];
  const sorted = millis.toSorted((a, b) => a - b);
  const percentiles = Object.entries(PERCENTILES).map(([key, percent]) => {
    const at = Math.min(sorted.length - 1, Math.floor((sorted.length * percent) / 100));
    return { key, value: BigInt(sorted[at] ?? 0) };
  });
  const mean = Math.round(sorted.reduce((a, b) => a + b) / sorted.length);
  return [{ key: 'Mean', value: BigInt(mean) }, ...percentiles];
}

/**
 * Clients compute the lag as the distance from this place to the last event. So the place passes
 * over events that were removed, or that the filter does not match. Progress counts only once it is
 * stored, except in a view, where the gaps between a few revisions would look like a large lag.
 */
function checkpointOf(status: GroupStatus, stream: string, lastPlace: number | null): number | null {
  const { waiting, settledUntil, checkpointedUntil } = status;
  if (checkpointedUntil !== undefined && derivedFilter(stream) === null) return checkpointedUntil;
  const place = Math.max(settledUntil ?? -1, waiting === null ? (lastPlace ?? -1) : waiting.first - 1);
  return place === -1 ? null : place;
}

/** Where the consumer group began, as clients read it. */
export function startInEffect(definition: GroupDefinition, positions: Positions): string {
  const { name, source, startsAfter = null } = definition;
  const { stream } = targetOf(name, source);
  const first = startsAfter === null ? 'start' : ownNumber(stream, startsAfter + 1, positions);
  return annotatedStart(definition, 'startFrom') ?? printFirst(stream, first);
}

/** Where a consumer group begins, inclusive and as clients number it. A number is a revision. */
export type FirstPlace = NamedPlace | number | 'start' | 'end';

/** The numbers that stand for both ends. */
const ENDS = { start: 0, end: -1 } as const;

/** The beginning of a consumer group, as clients parse it. */
export function printFirst(stream: string, first: FirstPlace): string {
  const { commit, prepare } =
    typeof first === 'object' ? first : twice(typeof first === 'number' ? first : ENDS[first]);
  return stream === ALL ? printPosition({ commit, prepare: prepare === 0 ? commit : prepare }) : String(commit);
}

/** A revision or position of this store, as clients parse it. */
export async function printPlace(stream: string, place: number, positions: Positions): Promise<string> {
  return stream === ALL ? printPosition(await positions.upTo(place)) : String(ownNumber(stream, place, positions));
}

/** Returns the client's number for our revision or position, which is never one of a source. */
export function ownNumber(stream: string, place: number, positions: Positions): number {
  if (stream === ALL) return positions.write(place);
  return derivedFilter(stream) === null ? place : positions.numbering(stream).write(place);
}
