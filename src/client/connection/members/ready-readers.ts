/**
 * Keeps reads away from a member that is not ready, because they would wait there until it has
 * caught up. A member gets a health check on each new connection, and after each failure.
 *
 * Invariants: a read leaves its member only for one that has passed a check. It waits for checks
 * only while no member is known to be ready, and for at most half of its time.
 */
import type { Client } from '@grpc/grpc-js';
import type { Clock } from '../../../lib/clock.ts';
import { unlessAborted, waitAtMost } from '../../../lib/flow/deadline.ts';
import { deadlineForGrpc } from '../../../wire/call-deadline.ts';
import type { Connection } from '../../../wire/connection.ts';
import { isServing } from '../../../wire/health-check.ts';
import type { Endpoints } from '../endpoints.ts';

/** The time limit of a check, and of a read's wait for checks. */
const CHECK_MILLIS = 2_000;
/** For so long, a member that was not ready is not checked again. */
const RECHECK_MILLIS = 500;

/** Chooses the members for the reads of one client. */
export class ReadyReaders {
  readonly #endpoints: Endpoints;
  readonly #clock: Clock;
  readonly #open: (connection: Connection) => Promise<Client>;
  readonly #ready = new WeakSet<Client>();
  readonly #refusedAt = new WeakMap<Client, number>();
  readonly #checks = new Map<Connection, Promise<boolean>>();

  /** `open` connects. If it rejects, it has told `endpoints` why. */
  constructor(endpoints: Endpoints, clock: Clock, open: (connection: Connection) => Promise<Client>) {
    this.#endpoints = endpoints;
    this.#clock = clock;
    this.#open = open;
  }

  /** Returns the member in turn, unless only another member is known to be ready. */
  choose(inTurn: Connection): Connection {
    if (this.#isReady(inTurn)) return inTurn;
    const ready = this.#others(inTurn).find((other) => this.#isReady(other));
    if (ready !== undefined) void this.#check(inTurn);
    return ready ?? inTurn;
  }

  /** Whether the member may not be ready, and a read has a choice. */
  isDoubtful(member: Connection): boolean {
    return !this.#isReady(member) && this.#endpoints.otherReaders(member, true).length > 0;
  }

  /**
   * Checks a connected member, and if necessary the others, and then works like {@link choose}.
   * Rejects with the signal's reason.
   */
  async find(member: Connection, deadline: number, signal: AbortSignal | undefined): Promise<Connection> {
    const search = async (): Promise<unknown> => {
      if (await this.#check(member)) return null;
      const checks = this.#others(member).map((other) => this.#check(other));
      const all = Promise.all(checks);
      return Promise.race([all, ...checks.map(async (check) => (await check) || all)]);
    };
    const millis = Math.min(CHECK_MILLIS, Math.max(0, deadline - this.#clock.monotonicMillis()) / 2);
    await unlessAborted(signal, () => waitAtMost(this.#clock, millis, search()));
    return this.choose(member);
  }

  /** The member has failed a call, so it needs a new check. */
  doubt({ ready }: Connection): void {
    if (ready !== null) this.#ready.delete(ready);
  }

  /** A member that has failed lately is a better choice only than one that has refused a check. */
  #others(member: Connection): Connection[] {
    return this.#endpoints.otherReaders(member, member.ready !== null && this.#refusedAt.has(member.ready));
  }

  #isReady({ ready }: Connection): boolean {
    return ready !== null && this.#ready.has(ready);
  }

  #check(member: Connection): Promise<boolean> {
    return this.#checks.getOrInsertComputed(member, () => this.#ask(member).finally(() => this.#checks.delete(member)));
  }

  async #ask(member: Connection): Promise<boolean> {
    const client = await this.#open(member).catch(() => null);
    const now = this.#clock.monotonicMillis();
    if (client === null || now < (this.#refusedAt.get(client) ?? -Infinity) + RECHECK_MILLIS) return false;
    const deadline = deadlineForGrpc(this.#clock, now + CHECK_MILLIS);
    // Only a clear refusal counts, because a proxy may not pass on health checks.
    if (await isServing(client, '', deadline).catch(() => true)) this.#ready.add(client);
    else this.#refusedAt.set(client, this.#clock.monotonicMillis());
    if (member.ready !== client) this.#endpoints.avoid(member);
    return this.#isReady(member);
  }
}
