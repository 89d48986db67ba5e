/**
 * Lets quarantined members that were started with `--heal rejoin` give up their data and join again
 * by themselves, and makes others do so when an administrator orders it. A member without disk
 * space may do so too, once a new copy would fit. Runs on every member; only the leader acts.
 *
 * The leader answers such a member with an invitation that names it. The member discards its data
 * and joins with the invitation, as a new learner. Once the learner has caught up, the leader gives
 * it the vote of the old member.
 *
 * Invariants: a member gets an invitation only while the other voters have a healthy majority, and
 * while no other member is being healed. The invitations are part of the configuration, so that
 * both hold across leader changes, and the next leader completes what was begun.
 */
import { membershipRefused } from '../../domain/errors.ts';
import { delay } from '../../lib/clock.ts';
import type { Clock } from '../../lib/clock.ts';
import type { ClusterObserver } from '../../runtime/telemetry/cluster-observer.ts';
import type { Logger } from '../../runtime/telemetry/logger.ts';
import type { ClusterAdmin, ClusterStatus } from '../../storage/ports/cluster-admin.ts';
import { keepTrying } from '../../runtime/telemetry/keep-trying.ts';
import type { CopySize } from '../disk/copy-size.ts';
import type { RaftDriver } from '../driver/raft-driver.ts';
import type { Leadership } from '../leadership/leadership.ts';
import type { Invitation } from './cluster-secrets.ts';
import type { MemberReports } from './member-report.ts';
import type { RaftAdmin } from './raft-admin.ts';

export interface HealingParts {
  readonly driver: RaftDriver;
  readonly admin: RaftAdmin & ClusterAdmin;
  readonly leadership: Pick<Leadership, 'assertLeading'>;
  readonly reports: MemberReports;
  readonly copySize: Pick<CopySize, 'dataBytes'>;
  readonly clock: Clock;
  readonly observer: ClusterObserver;
  readonly logger: Logger;
  /** Ends all work. */
  readonly signal: AbortSignal;
}

/**
 * Long enough for the copy of a large store: the invitation also marks the repair as unfinished.
 */
const VALID_MILLIS = 7 * 24 * 3600 * 1000;
/** Pause between attempts to give the learner its vote. */
const PAUSE_MILLIS = 1000;

/**
 * Why member `id` must not give up its data now. Null: it may. `status` is the leader's, `now` is
 * in microseconds. A healthy voter counts only if its log has reached `neededIndex`.
 */
export function refusalToHeal(
  { members, changing }: Pick<ClusterStatus, 'members' | 'changing'>,
  invitations: readonly Invitation[],
  id: number,
  now: number,
  neededIndex = 0,
): string | null {
  // An administrator has removed it: it must not rejoin by itself.
  if (!members.some((one) => one.id === id)) return 'it was removed from the cluster';
  // A member whose disk got space before it used its invitation is healthy again.
  const isUnhealed = (other: number | undefined): boolean => members.some((one) => one.id === other && !one.healthy);
  const other = invitations.find(
    ({ replaces, expiresAt }) => replaces !== id && expiresAt > now && isUnhealed(replaces),
  );
  if (other !== undefined) return `member ${other.replaces ?? 0} is already rejoining with a new copy of the data`;
  if (changing) return 'a membership change is in progress';
  const voters = members.filter(({ role }) => role !== 'learner');
  const healthy = voters.filter((one) => one.id !== id && one.healthy && (one.matchIndex ?? 0) >= neededIndex).length;
  if (healthy > voters.length / 2) return null;
  return `only ${healthy} of ${voters.length} voters are healthy without it`;
}

export class Healing {
  readonly #parts: HealingParts;
  /** Tokens that this leader has made, by the member that they are for. */
  readonly #tokens = new Map<number, string>();
  /** One for each call of {@link order} in progress. */
  readonly #orders = new Set<{ readonly id: number }>();
  #inviting = false;
  #completing = false;
  /** The last refusal, which is logged once. */
  #logged = '';

  constructor(parts: HealingParts) {
    this.#parts = parts;
  }

  /**
   * Offers member `id` an unsolicited invitation for as long as the call lasts. See
   * `ClusterAdmin.heal`.
   */
  async order(id: number, signal: AbortSignal): Promise<void> {
    const { driver, admin, leadership, clock } = this.#parts;
    const invitations = (): readonly Invitation[] =>
      driver.configuration.secrets.invitations.filter(({ replaces }) => replaces === id);
    leadership.assertLeading();
    // After an earlier order, the member may have discarded its data already.
    if (invitations().length === 0) {
      const status = admin.status();
      const isQuarantined = status.members.some((one) => one.id === id && one.quarantine !== null);
      const refusal = isQuarantined
        ? refusalToHeal(status, driver.configuration.secrets.invitations, id, clock.nowMicros())
        : 'the cluster has no quarantined member with this id';
      if (refusal !== null) throw membershipRefused(`member ${id} cannot rejoin: ${refusal}`);
    }
    const order = { id };
    this.#orders.add(order);
    try {
      while (!invitations().some(({ usedBy }) => usedBy !== null)) {
        await delay(clock, driver.electionMillis / 10, signal);
        leadership.assertLeading();
      }
    } finally {
      this.#orders.delete(order);
    }
  }

  /**
   * The invitation for member `id`, if it `asks` to be healed or an administrator ordered it. Null:
   * it may not rejoin, or the invitation is not committed yet; the member asks again.
   */
  tokenFor(id: number, asks: boolean): string | null {
    const { driver, admin, clock, reports, logger } = this.#parts;
    const isOrdered = [...this.#orders].some((order) => order.id === id);
    const room = asks || isOrdered ? undefined : reports.of(id)?.roomForCopy;
    if (!asks && !isOrdered && room === undefined) return null;
    if (!admin.leader().self || this.#inviting) return null;
    const { invitations } = driver.configuration.secrets;
    const now = clock.nowMicros();
    const isOpen = invitations.some((one) => one.replaces === id && one.usedBy === null && one.expiresAt > now);
    const token = this.#tokens.get(id);
    const refusal =
      this.#refusalOfCopy(id, room) ??
      (isOpen && token !== undefined ? null : refusalToHeal(admin.status(), invitations, id, now));
    if (refusal === null && token !== undefined && isOpen) return token;
    if (refusal === null) void this.#invite(id);
    else if (this.#logged !== `${id} ${refusal}`) {
      this.#logged = `${id} ${refusal}`;
      logger.info('a member needs a new copy of the data, but may not discard its own data yet', {
        memberId: id,
        reason: refusal,
      });
    }
    return null;
  }

  /** To be called after each configuration change, and when the leader has changed. */
  check(): void {
    if (!this.#completing && this.#unfinished().length > 0) void this.#complete();
  }

  /** Returns why a member with `room` for a new copy must keep its sound data now, or null. */
  #refusalOfCopy(id: number, room: number | undefined): string | null {
    const { driver, admin, clock, copySize } = this.#parts;
    if (room === undefined) return null;
    if ((copySize.dataBytes ?? Infinity) > room)
      return 'its disk is too small for the data; delete more streams, or enlarge the disk';
    const { invitations } = driver.configuration.secrets;
    return refusalToHeal(admin.status(), invitations, id, clock.nowMicros(), driver.commitIndex);
  }

  async #invite(id: number): Promise<void> {
    const { admin, observer, logger, signal } = this.#parts;
    this.#inviting = true;
    try {
      const { token } = await admin.invite(VALID_MILLIS, signal, id);
      this.#tokens.set(id, token);
      observer.healed('permitted');
      logger.info('allowed a member to discard its data and rejoin', { memberId: id });
    } catch (error) {
      if (!signal.aborted)
        logger.info('cannot yet invite a member to rejoin with a new copy of the data', { memberId: id, error });
    } finally {
      this.#inviting = false;
    }
  }

  /** Learners that have joined in place of a voter that is still in the configuration. */
  #unfinished(): { readonly from: number; readonly to: number }[] {
    const { driver } = this.#parts;
    const { confState, secrets } = driver.configuration;
    if (!driver.leading) return [];
    return secrets.invitations.flatMap(({ replaces, usedBy }) => {
      if (replaces === undefined || usedBy === null || !confState.voters.includes(replaces)) return [];
      return confState.learners.includes(usedBy) ? [{ from: replaces, to: usedBy }] : [];
    });
  }

  async #complete(): Promise<void> {
    const { admin, clock, observer, logger, signal } = this.#parts;
    this.#completing = true;
    const task = 'make a rejoined member a voter again';
    await keepTrying({ task, clock, logger, signal, pauseMillis: PAUSE_MILLIS }, async () => {
      for (let next = this.#unfinished()[0]; next !== undefined; next = this.#unfinished()[0]) {
        const { from, to } = next;
        // The leader refuses the replacement until the learner has caught up.
        await admin.replace(from, to, signal);
        this.#tokens.delete(from);
        observer.healed('completed');
        logger.info('a member has rejoined with a new copy of the data, and is a voter again', {
          memberId: to,
          replaced: from,
        });
        await delay(clock, PAUSE_MILLIS, signal);
      }
    });
    this.#completing = false;
  }
}
