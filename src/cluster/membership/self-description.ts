/**
 * Keeps this member's name and addresses in the configuration up to date: they may have changed
 * with a restart. A leader proposes the change itself; any other member asks the leader until the
 * description is correct.
 */
import { delay } from '../../lib/clock.ts';
import type { Clock } from '../../lib/clock.ts';
import { confChange, ConfChangeTransition, ConfChangeType } from '../../raft/conf-change/conf-change.ts';
import { keepTrying } from '../../runtime/telemetry/keep-trying.ts';
import type { Logger } from '../../runtime/telemetry/logger.ts';
import type { RaftDriver } from '../driver/raft-driver.ts';
import { encodeContext } from './configuration.ts';
import type { Discovery } from './joining/discovery.ts';
import type { JoinRequests } from './joining/join-requests.ts';
import { isDescribedAs } from './member.ts';

const RETRY_MILLIS = 2000;

export interface SelfDescriptionParts {
  readonly discovery: Pick<Discovery, 'self'>;
  readonly driver: RaftDriver;
  readonly joins: Pick<JoinRequests, 'describeSelf'>;
  readonly clock: Clock;
  readonly logger: Logger;
  /** Ends the asking. */
  readonly signal: AbortSignal;
}

export class SelfDescription {
  readonly #parts: SelfDescriptionParts;
  /** Term and index of the change proposed last. */
  #proposed = { term: 0, index: 0 };
  #asking = false;

  constructor(parts: SelfDescriptionParts) {
    this.#parts = parts;
  }

  /**
   * Corrects the description if it is outdated and a leader is known. To be called after entries
   * were applied and after the leader changed.
   */
  check(): void {
    const { driver } = this.#parts;
    if (!this.#isOutdated) return;
    if (driver.leading) this.#propose();
    else if (driver.leaderId !== 0) void this.#ask();
  }

  get #isOutdated(): boolean {
    const { discovery, driver } = this.#parts;
    const { self } = discovery;
    const known = driver.configuration.members.find(({ id }) => id === self.id);
    return known !== undefined && !isDescribedAs(known, self);
  }

  #propose(): void {
    const { discovery, driver } = this.#parts;
    const { self } = discovery;
    if (!driver.deciding) return;
    // A change of an earlier term is applied by now, or lost: then its index may never be reached.
    if (driver.term === this.#proposed.term && driver.applier.appliedIndex < this.#proposed.index) return;
    const step = { type: ConfChangeType.UpdateNode, nodeId: self.id };
    const result = driver.proposeConfChange(
      confChange([step], ConfChangeTransition.Auto, encodeContext({ members: [self], invitations: null })),
    );
    if (result?.ok === true) this.#proposed = result;
  }

  async #ask(): Promise<void> {
    if (this.#asking) return;
    this.#asking = true;
    const { driver, joins, clock, logger, signal } = this.#parts;
    const task = 'tell the leader the name and addresses of this member';
    await keepTrying({ task, clock, logger, signal, pauseMillis: RETRY_MILLIS }, async () => {
      if (!this.#isOutdated || driver.leading || driver.leaderId === 0) return;
      await joins.describeSelf();
      // The change needs time to reach this member.
      await delay(clock, RETRY_MILLIS, signal);
    });
    this.#asking = false;
    if (!signal.aborted) this.check();
  }
}
