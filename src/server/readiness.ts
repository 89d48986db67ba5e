/**
 * Decides whether a member is ready: it belongs to a cluster, has caught up with it, can follow its
 * rights, is not stuck, and has known a leader recently. A normal election does not make it
 * unready, because clients need not go elsewhere then. The callers report the result to gRPC health
 * checks and /readyz.
 */
import { describeSnapshot, describeStuck, faultOf } from '../domain/stuck-member.ts';
import { delay } from '../lib/clock.ts';
import type { Clock } from '../lib/clock.ts';
import type { ReplicatedNode } from '../storage/ports/replicated-node.ts';
import type { ClusterAdmin, ClusterStatus } from '../storage/ports/cluster-admin.ts';
import type { Store } from '../storage/ports/store.ts';
import type { AccessControl } from '../security/access-control.ts';
import { isBug } from '../runtime/telemetry/keep-trying.ts';
import type { Logger } from '../runtime/telemetry/logger.ts';
import type { LeaderContact } from './leader-contact.ts';

const NO_LEADER = 'no leader is known';
const CATCHING_UP = 'catching up with the cluster';
/** The least time between two log lines about why the member is not ready. */
const LOG_MILLIS = 2_000;
/** After its start, a member waits this long for the other members without a warning. */
export const START_MILLIS = 30_000;

/** The member whose readiness is tracked. */
export interface FollowedMember extends Pick<ReplicatedNode, 'whyNoLeader'> {
  readonly admin: ClusterAdmin;
  readonly store: Pick<Store, 'awaitLinearizable' | 'caughtUp'>;
}

/** The users, roles and tokens of the member. */
type FollowedRights = Pick<AccessControl, 'problem' | 'onProblem'>;

/** Tracks the readiness of one member. */
export class Readiness {
  readonly #contact: LeaderContact;
  readonly #onChange: (ready: boolean) => void;
  readonly #stop = new AbortController();
  readonly #stopLooking: () => void;
  #rights: FollowedRights | undefined;
  #leaderKnown = false;
  #role: ClusterStatus['role'] = 'waiting';
  #quarantine: string | null = null;
  #isDiskFull = false;
  /** The progress of the snapshot that the member receives. */
  #copying: string | null = null;
  #member: FollowedMember | null = null;
  #catchingUp = false;
  #caughtUp = false;
  #reason: string | null = 'starting';

  /**
   * Keeps `contact` informed about known leaders. `onChange` is called whenever readiness changes;
   * the first call is with `true`.
   */
  constructor(contact: LeaderContact, onChange: (ready: boolean) => void) {
    this.#contact = contact;
    this.#onChange = onChange;
    this.#stopLooking = contact.onChange(() => {
      this.#judge();
    });
  }

  /** Null when the member is ready, otherwise the reason. */
  get notReady(): string | null {
    return this.#leaderless ?? this.#reason;
  }

  /** The reason with its cause, once the member has had no leader for longer than an election. */
  get #leaderless(): string | null {
    const isLost = this.#reason === NO_LEADER && this.#contact.state === 'lost';
    const cause = isLost ? this.#member?.whyNoLeader?.() : undefined;
    return cause === undefined ? null : `${NO_LEADER}: ${cause}`;
  }

  /** A limitation of a ready member, in a few words; null: none. */
  get limitation(): string | null {
    return this.#isDiskFull
      ? 'the disk of this member is full: appends succeed only while a majority of the voters has free space'
      : null;
  }

  /** Whether {@link stop} was called. */
  get stopped(): boolean {
    return this.#stop.signal.aborted;
  }

  /** Checks the member now, and after every status change until {@link stop}. Never rejects. */
  async follow(member: FollowedMember, rights?: FollowedRights): Promise<void> {
    const { admin, store } = member;
    const { signal } = this.#stop;
    this.#member = member;
    this.#rights = rights;
    rights?.onProblem(() => this.#judge());
    const look = (status: ClusterStatus): void => {
      this.#caughtUp &&= store.caughtUp;
      this.#look(status);
      if (!this.#caughtUp && !this.#catchingUp && status.leaderId !== null) void this.#catchUp(store, signal);
    };
    try {
      look(admin.status());
      for await (const status of admin.watch(signal)) look(status);
    } catch (error) {
      if (!signal.aborted) this.#set(`cannot watch the cluster status: ${String(error)}`);
    }
  }

  /** Logs each new cause of a lost contact, and a snapshot's progress. Never rejects. */
  async logCauses(logger: Logger, clock: Clock): Promise<void> {
    const startedAt = clock.monotonicMillis();
    let logged: string | null = null;
    while (!this.stopped) {
      const reason = (faultOf(this.#contact.stuck) ?? this.#copying) === null ? this.#leaderless : this.notReady;
      const level = this.#caughtUp || clock.monotonicMillis() - startedAt >= START_MILLIS ? 'warn' : 'info';
      const line = `${level} ${reason ?? ''}`;
      if (reason !== null && line !== logged) {
        if (reason !== this.#copying) logger[level]('this member cannot serve', { reason });
        else logger.info(reason);
      }
      logged = line;
      await delay(clock, LOG_MILLIS, this.#stop.signal).catch(() => undefined);
    }
  }

  /** Reports what startup is waiting for; null: nothing. Call it before {@link follow}. */
  startWaitsFor(what: string | null): void {
    this.#set(what === null ? 'starting' : `waiting for ${what}`);
  }

  /** Makes the member unready for good, for this reason. */
  stop(reason: string): void {
    this.#stop.abort(new Error(reason));
    this.#stopLooking();
    this.#contact.stop();
    this.#set(reason);
  }

  #look({ role, leaderId, quarantine, memberId, members, stuck, snapshot = null }: ClusterStatus): void {
    const disk = members.find(({ id }) => id === memberId)?.disk ?? null;
    this.#isDiskFull = disk !== null && disk.level !== 'ample';
    this.#quarantine = quarantine?.kind ?? null;
    this.#role = role;
    this.#leaderKnown = leaderId !== null;
    this.#copying = snapshot && `receiving a snapshot: ${describeSnapshot(snapshot)}`;
    this.#contact.look(this.#leaderKnown, stuck);
    this.#judge();
  }

  /**
   * Waits until the member has caught up. After a failure, the next status change tries again; each
   * applied entry causes one.
   */
  async #catchUp(store: FollowedMember['store'], signal: AbortSignal): Promise<void> {
    this.#catchingUp = true;
    try {
      await store.awaitLinearizable(signal);
      this.#caughtUp = true;
    } catch (error) {
      // Otherwise the leader changed, or too many reads are waiting.
      if (isBug(error)) throw error;
    } finally {
      this.#catchingUp = false;
    }
    this.#judge();
  }

  #judge(): void {
    if (this.#stop.signal.aborted || this.#member === null) return;
    const { stuck } = this.#contact;
    const fault = faultOf(stuck);
    const cause = fault === undefined ? CATCHING_UP : `stuck: ${describeStuck(fault)}`;
    if (this.#quarantine !== null) this.#set(`quarantined: ${this.#quarantine}`);
    else if (this.#copying !== null && (stuck !== null || !this.#caughtUp))
      this.#set(fault === undefined ? this.#copying : `${this.#copying}; ${cause}`);
    else if (this.#role === 'waiting') this.#set('waiting to be a member of a cluster');
    else if (this.#role === 'removed') this.#set('removed from the cluster');
    else if (stuck !== null) this.#set(cause);
    else if (this.#contact.state === 'lost' || !(this.#leaderKnown || this.#caughtUp)) this.#set(NO_LEADER);
    else if (!this.#caughtUp) this.#set(CATCHING_UP);
    else this.#set(this.#rights?.problem ?? null);
  }

  #set(reason: string | null): void {
    const changed = (this.#reason === null) !== (reason === null);
    this.#reason = reason;
    if (changed) this.#onChange(reason === null);
  }
}
