/**
 * The part of a run that consumes events with a consumer group. Drawn from a stream of random
 * numbers of its own, so that it changes nothing else about a seed.
 */
import { DEFAULT_GROUP_SETTINGS } from '../../../../../src/domain/consumer-group.ts';
import type { GroupSettings } from '../../../../../src/domain/consumer-group.ts';
import { SeededRandom } from '../../../../support/seeded-random.ts';
import { FAULT_SEEDS } from '../profile.ts';

/** The key in the metadata under which events have their due time, if the group reads one. */
export const DUE_AT = 'dueAt';

/** Times in microseconds. */
export interface GroupProfile {
  readonly settings: GroupSettings;
  readonly consumers: number;
  /** Maximum time that a consumer needs for an event. */
  readonly handleMicros: number;
}

/** Null: the run has no consumer group. */
export function groupProfileOf(seed: number): GroupProfile | null {
  const random = new SeededRandom(seed, 'group profile');
  if (random.chance(0.5)) return null;
  const pick = (...values: readonly number[]): number => random.pick(values) ?? 0;
  const settings: GroupSettings = {
    ...DEFAULT_GROUP_SETTINGS,
    strategy: random.weighted({ ordered: 4, 'round-robin': 1, single: 1 }),
    inFlightMax: pick(1, 3, 100),
    acknowledgeMillis: pick(100, 300),
    // No event is parked, because the end of a run waits until all are handled.
    retriesMax: 1_000,
    firstRetryMillis: pick(0, 5),
    longestRetryMillis: 20,
    checkpointEvents: pick(1, 10, 1_000),
    checkpointMillis: pick(100, 500),
    bufferEvents: pick(2, 10, 1_000),
  };
  const profile = { settings, consumers: random.between(1, 4), handleMicros: pick(500, 5_000, 30_000) };
  if (seed <= FAULT_SEEDS || random.chance(0.6)) return profile;
  return { ...profile, settings: { ...settings, dueAt: { metadata: DUE_AT } } };
}
