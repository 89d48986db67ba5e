/**
 * Begins and ends the terms in which this node leads a store in a CQL database. It takes over when
 * no other node leads, and steps down when another one does or the database stops answering.
 */
import { FEATURE_LEVEL_MIN, memberTooOld } from '../../../domain/feature-level.ts';
import { withDeadline } from '../../../lib/flow/deadline.ts';
import { newestTail } from '../log/buckets.ts';
import { withDatabaseAdvice } from '../database-damage.ts';
import { giveUpAfter } from '../until-answered.ts';
import type { Ask } from '../until-answered.ts';
import type { StoredRecord } from '../../record/record.ts';
import type { Reclaimer } from '../../reclaim/reclaimer.ts';
import { Remover } from '../removal/remover.ts';
import type { RemovalSettings } from '../removal/remover.ts';
import type { Logger } from '../../../runtime/telemetry/logger.ts';
import { isDamage } from '../../record/corruption.ts';
import { isBug } from '../../../runtime/telemetry/keep-trying.ts';
import type { Election } from './election.ts';
import { LeaderTerm } from './leader-term.ts';
import type { TermParts } from './leader-term.ts';
import type { LogFollower } from './log-follower.ts';

export interface LeadershipParts extends Omit<TermParts, 'show' | 'showUpTo'> {
  readonly election: Election;
  readonly follower: LogFollower;
  readonly ask: Ask;
  readonly logger: Logger;
  readonly removal: RemovalSettings;
  /** Aborted when closing begins: this node no longer takes over. */
  readonly closing: AbortSignal;
  /** Aborted when closing is complete. */
  readonly closed: AbortSignal;
  /** Called after a bug, or if the data is damaged so that this node can never lead. */
  readonly failed: (error: unknown) => void;
}

export class CqlLeadership {
  readonly #parts: LeadershipParts;
  #term: LeaderTerm | null = null;
  #reclaimer: Reclaimer | null = null;
  #takingOver: Promise<void> | null = null;
  /** The servers with too old a release that the last look has listed. */
  #oldIds = new Set<number>();

  constructor(parts: LeadershipParts) {
    this.#parts = parts;
  }

  /** The newest term of this node, which may be over. */
  get term(): LeaderTerm | null {
    return this.#term;
  }

  /** Whether this node may decide appends. */
  get leads(): boolean {
    return this.#term?.isOver === false;
  }

  /** The reclaimer of the current term, or null unless this server leads. */
  get reclaimer(): Pick<Reclaimer, 'remaining' | 'erasureProgress' | 'request'> | null {
    return this.leads ? this.#reclaimer : null;
  }

  /** The metrics of the newest term's reclaimer. After the term, only its counters are left. */
  reclaimGauges(): (readonly [string, number])[] {
    const gauges = [...(this.#reclaimer?.gauges() ?? [])];
    return gauges.map(([name, value]) => [name, this.leads || name.endsWith('_total') ? value : 0]);
  }

  /** Looks up the leader, and takes over if there is none. Rejects like `Election.look`. */
  async look(): Promise<void> {
    const { election, closed } = this.#parts;
    try {
      await election.look(closed);
    } catch (error) {
      // Otherwise this node would stay ready, and accept appends that it cannot commit.
      if (!election.isInContact) this.#term?.end(error);
      throw error;
    }
    this.#logOldServers();
    if (election.record.epoch > (this.#term?.epoch ?? 0)) this.#term?.end(null);
    if (election.isLeaderless && !this.leads && !this.#parts.closing.aborted) this.#takingOver ??= this.#takeOver();
  }

  /** Whether the log still has this epoch. False also if the database does not answer. */
  async holds(epoch: number): Promise<boolean> {
    const { ask, tables, follower } = this.#parts;
    const term = this.#term?.epoch === epoch ? this.#term : null;
    try {
      if ((await ask(() => newestTail(tables.log, follower.known)))?.epoch === epoch) return true;
      term?.end(null);
    } catch (error) {
      term?.end(error);
    }
    return false;
  }

  /** Completes the term, and lets another node lead at once. `closing` must be aborted. */
  async resign(millis: number): Promise<void> {
    const { election, clock, closed } = this.#parts;
    await this.#takingOver;
    await this.#term?.close().catch(() => undefined);
    // Without contact the lease has expired, and waiting for an answer would only delay shutdown.
    if (!election.isInContact && !election.history.lost.aborted) return;
    const expired = (): Error => new Error('the database does not answer');
    await withDeadline(clock, millis, closed, expired, (own) => election.resign(own)).catch(() => undefined);
  }

  /** Such a server never keeps the lead, but nothing can keep it from reading the database. */
  #logOldServers(): void {
    const { election, logger } = this.#parts;
    const old = election.nodes.filter(({ level }) => level < FEATURE_LEVEL_MIN);
    for (const { id, name } of old) if (!this.#oldIds.has(id)) logger.warn(memberTooOld(id, name).message);
    this.#oldIds = new Set(old.map(({ id }) => id));
  }

  async #takeOver(): Promise<void> {
    const { election, logger, closing, failed, clock, answerMillis } = this.#parts;
    let epoch: number | null = null;
    try {
      epoch = await giveUpAfter(clock, answerMillis, closing, (own) => election.claim(own));
      if (epoch !== null) await this.#begin(epoch);
    } catch (cause) {
      const error = withDatabaseAdvice(cause);
      // A later leader deletes rows that this one looks for. That is not corruption.
      if ((isDamage(error) || isBug(error)) && epoch !== null && (await this.holds(epoch))) failed(error);
      if (!closing.aborted) logger.warn('leader takeover failed', { error });
    } finally {
      this.#takingOver = null;
      election.changed();
    }
  }

  async #begin(epoch: number): Promise<void> {
    const { election, follower, logger, closing, clock } = this.#parts;
    const parts = {
      ...this.#parts,
      showUpTo: (end: number) => follower.showUpTo(end),
      show: (appends: readonly StoredRecord[]) => {
        follower.show(appends);
      },
    };
    const began = clock.monotonicMillis();
    const term = await LeaderTerm.begin(parts, epoch, follower.known, closing);
    if (term === null) return;
    this.#term = term;
    const remover = new Remover({ ...this.#parts, term });
    this.#reclaimer = remover.reclaimer;
    remover.run().catch(this.#parts.failed);
    const recoveryMillis = Math.round(clock.monotonicMillis() - began);
    logger.info('this node leads', { epoch, events: term.tail.nextPosition, recoveryMillis });
    term.over.addEventListener('abort', () => {
      logger.info('this node no longer leads', { epoch, reason: String(withDatabaseAdvice(term.over.reason)) });
      election.changed();
      // It leads again at once if no other node does.
      if (!closing.aborted) void this.look().catch(() => undefined);
    });
  }
}
