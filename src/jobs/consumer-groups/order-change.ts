/**
 * Decides whether the order of a consumer group's events may change. Pure.
 *
 * Postponed and held events are recorded by their keys, which mean nothing in another order. The
 * consumer group would deliver settled events again, or let events overtake parked ones.
 */
import type { GroupSettings } from '../../domain/consumer-group.ts';
import { countText, invalidArgument } from '../../domain/validate/validate-text.ts';
import type { GroupCheckpoint } from './dispatch/checkpoint.ts';
import { orderOf } from './state/checkpoint-event.ts';

/** Throws INVALID_ARGUMENT if the last checkpoint is not valid with the new settings. */
export function checkOrderChange(before: GroupSettings, after: GroupSettings, checkpoint: GroupCheckpoint): void {
  if (orderOf(before) === orderOf(after)) return;
  const field = before.strategy === after.strategy ? 'settings.tag_prefix' : 'settings.strategy';
  if (checkpoint.postponed.length > 0) {
    const problem = `cannot change while streams or tags wait behind a slow event (currently ${countText(checkpoint.postponed.length)})`;
    throw invalidArgument(field, problem, 'a change after their events are settled or parked');
  }
  if (after.parkedPolicy === 'hold' && checkpoint.parked > 0) {
    const problem = `cannot change while parked events hold back later ones (${countText(checkpoint.parked)} are parked)`;
    throw invalidArgument(field, problem, 'a change after they are replayed or discarded');
  }
}
