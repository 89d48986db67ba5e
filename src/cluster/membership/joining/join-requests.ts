/**
 * Handles requests of other processes that change the configuration: to be added with an
 * invitation, and to have a member's name and addresses updated. Only the leader carries them out;
 * other members answer a join request with the leader's address.
 */
import { StoreError } from '../../../domain/errors.ts';
import type { Clock } from '../../../lib/clock.ts';
import { withDeadline } from '../../../lib/flow/deadline.ts';
import type { MemberInfo } from '../../../storage/ports/cluster-admin.ts';
import type { RaftDriver } from '../../driver/raft-driver.ts';
import type { JoinService, Transport } from '../../transport.ts';
import { ANSWER_MILLIS } from '../../transport.ts';
import type { Discovery } from './discovery.ts';
import type { Introduction } from '../member.ts';
import type { RaftAdmin } from '../raft-admin.ts';

export interface JoinRequestsParts {
  readonly driver: RaftDriver;
  readonly discovery: Discovery;
  readonly admin: RaftAdmin;
  readonly transport: Transport | null;
  readonly clock: Clock;
  /** Ends all requests. */
  readonly signal: AbortSignal;
}

export class JoinRequests implements JoinService {
  readonly #parts: JoinRequestsParts;

  constructor(parts: JoinRequestsParts) {
    this.#parts = parts;
  }

  async join(joining: Introduction, token: string): Promise<string | null> {
    const { driver, discovery, admin, signal } = this.#parts;
    if (driver.leading) {
      await admin.joining.addInvited(joining, token, signal);
      return null;
    }
    const leader = discovery.addressOf(driver.leaderId);
    if (leader !== undefined) return leader;
    const reason = 'no leader is known here';
    throw new StoreError('NOT_SERVING', reason, { reason });
  }

  describe(member: MemberInfo, startId: string): Promise<void> {
    return this.#parts.admin.joining.describe(member, startId, this.#parts.signal);
  }

  /** Asks the leader to update this member's name and addresses. */
  async describeSelf(): Promise<void> {
    const { driver, transport, clock, signal } = this.#parts;
    const expired = (): Error => new Error('the leader did not answer in time');
    await withDeadline(clock, ANSWER_MILLIS, signal, expired, async (either) =>
      transport?.describe(driver.leaderId, either),
    );
  }
}
