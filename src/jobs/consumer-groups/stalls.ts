/**
 * Tracks why a consumer group cannot go on, as far as its leader has seen. It logs once when a
 * reason arises, and once when it ends.
 */
import type { GroupStall, StallReason } from '../../domain/consumer-group.ts';
import { countText } from '../../domain/validate/validate-text.ts';
import type { Logger } from '../../runtime/telemetry/logger.ts';
import { PARKED_MAX } from './dispatch/parking-lot.ts';

const PARKED_LIMIT = `${countText(PARKED_MAX)} events are parked, the most allowed, so further failing events are retried instead of parked: replay or discard parked events`;
const POSTPONED_LIMIT =
  'too many streams or tags wait behind an event that is not settled, so no more events are read: settle or park these events';

export class Stalls {
  readonly #group: string;
  readonly #logger: Logger;
  #stalls: readonly GroupStall[] = [];

  constructor(group: string, logger: Logger) {
    this.#group = group;
    this.#logger = logger;
  }

  /** The newest reason, or null if the consumer group is not stalled. */
  get current(): GroupStall | null {
    return this.#stalls.at(-1) ?? null;
  }

  /**
   * Records a reason. `message` says what happened and what to do, or is null once that is over.
   */
  set(reason: StallReason, message: string | null): void {
    if (message === null && this.#stalls.length === 0) return;
    const others = this.#stalls.filter((stall) => stall.reason !== reason);
    const wasStalled = others.length < this.#stalls.length;
    this.#stalls = message === null ? others : [...others, { reason, message }];
    const fields = { group: this.#group, reason };
    if (message !== null && !wasStalled) this.#logger.warn('a consumer group is stalled', { ...fields, why: message });
    if (message === null && wasStalled) this.#logger.info('the stall of a consumer group has ended', fields);
  }

  /** Records how many events are parked, and whether a slow stream could not be postponed. */
  setLimits(parked: number, cannotPostpone: boolean): void {
    this.set('postponed-limit', cannotPostpone ? POSTPONED_LIMIT : null);
    this.set('parked-limit', parked >= PARKED_MAX ? PARKED_LIMIT : null);
  }
}
