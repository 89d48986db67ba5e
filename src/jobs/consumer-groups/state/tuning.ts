/**
 * The settings that only persistent subscriptions have. Every release stores them in the annotation
 * of the consumer group, under their names in that protocol. Pure.
 */
import { GROUP_RANGES } from '../../../domain/consumer-group.ts';
import { parseObject } from '../../../lib/text/raw-members.ts';
import { isCount } from './records.ts';
import type { GroupDefinition } from './records.ts';

/** All are numbers of events. */
export interface GroupTuning {
  /** Replaces `bufferEvents` once the consumer group has caught up. */
  readonly liveBufferSize: number;
  /** The most stored events that it takes at once while it catches up. 0: only bytes limit them. */
  readonly readBatchSize: number;
  /** Time causes a checkpoint only after this many settled events or failed deliveries. */
  readonly minCheckpointCount: number;
}

/** What is in effect. Total: a value that is missing or 0 has its default. */
export function tuningOf({ annotation = '', settings }: GroupDefinition): GroupTuning {
  const kept = parseObject(annotation) ?? {};
  const given = (name: keyof GroupTuning): number => (isCount(kept[name]) ? kept[name] : 0);
  return {
    liveBufferSize: Math.min(given('liveBufferSize') || settings.bufferEvents, GROUP_RANGES.bufferEvents.max),
    // The other API may have lowered these settings since.
    readBatchSize: Math.min(given('readBatchSize'), settings.bufferEvents - 1),
    minCheckpointCount: Math.min(given('minCheckpointCount') || 1, settings.checkpointEvents),
  };
}
