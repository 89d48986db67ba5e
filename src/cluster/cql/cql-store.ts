/**
 * The store of a node over a CQL database. The database has everything; the node has nothing on
 * disk. One node at a time leads and commits appends. All nodes read and serve subscriptions: they
 * follow the log up to the position to which the leader has written all indexes.
 *
 * Must not know the driver of the database, or gRPC.
 */
import type { DecisionFacts, DecisionNeed } from '../../domain/append.ts';
import { notLeader, notServing, StoreError } from '../../domain/errors.ts';
import type { StoreIdentity } from '../../domain/store-identity.ts';
import { assert } from '../../lib/assert.ts';
import { delay } from '../../lib/clock.ts';
import { unlessAborted, withAnySignal, withDeadline } from '../../lib/deadline.ts';
import { newestTail } from '../../storage/cql/buckets.ts';
import type { CqlTables } from '../../storage/cql/control-table.ts';
import type { FollowedState } from '../../storage/cql/followed-state.ts';
import type { LogPages } from '../../storage/cql/log-pages.ts';
import type { Ask, Retries } from '../../storage/cql/until-answered.ts';
import type { EncodedGroup } from '../../storage/group.ts';
import { StateReads } from '../../storage/state-reads.ts';
import type { AppliedListener, CommitOutcome, DecisionGrant, Store } from '../../storage/store.ts';
import type { StoredAppend } from '../../storage/stored-append.ts';
import type { Logger } from '../../telemetry/logger.ts';
import type { LeaderHint } from '../cluster-admin.ts';
import type { Election } from './election.ts';
import { LeaderTerm } from './leader-term.ts';
import type { TermParts } from './leader-term.ts';
import { LogFollower } from './log-follower.ts';

const CLOSED = 'the store is closed';

export interface CqlStoreParts extends Omit<TermParts, 'show' | 'showUpTo'> {
  readonly tables: CqlTables;
  readonly pages: LogPages;
  readonly retries: Retries;
  readonly followed: FollowedState;
  readonly election: Election;
  readonly ask: Ask;
  readonly logger: Logger;
  /** Between two looks at the log by a node that does not lead. */
  readonly followMillis: number;
  /** Between two looks at who leads. */
  readonly lookMillis: number;
  /** How long a grant waits for a leader. */
  readonly leaderWaitMillis: number;
  /** Closes the connection to the database. Called once, at the end. */
  readonly disconnect: () => Promise<void>;
}

export class CqlStore extends StateReads<FollowedState> implements Store {
  readonly failed: Promise<never>;
  readonly #parts: CqlStoreParts;
  readonly #follower: LogFollower;
  /** Aborted when closing begins: this node does not begin to lead any more. */
  readonly #closing = new AbortController();
  readonly #closed = new AbortController();
  #rejectFailed!: (error: unknown) => void;
  #close: Promise<void> | null = null;
  /** The newest term of this node, which may be over. */
  #term: LeaderTerm | null = null;
  #leading: Promise<void> | null = null;
  #caughtUp = false;
  readonly #loops: Promise<unknown>;

  constructor(parts: CqlStoreParts) {
    super(parts.followed);
    this.#parts = parts;
    this.#follower = new LogFollower(parts);
    this.failed = new Promise((_, reject) => {
      this.#rejectFailed = reject;
    });
    // The rejection must not count as unhandled when there is no listener.
    this.failed.catch(() => undefined);
    const follow = async (): Promise<void> => {
      if (!this.leads) await this.#follower.follow();
    };
    this.#loops = Promise.all([
      this.#every(parts.lookMillis, () => this.#look()),
      this.#every(parts.followMillis, follow),
    ]);
  }

  get identity(): StoreIdentity {
    const { clusterId, lineage } = this.#parts.election.record;
    return { clusterId, lineage };
  }

  get appliedEnd(): number {
    return this.state.end;
  }

  /** When the newest visible event was created, in microseconds; null: there is none. */
  get newestEventAt(): number | null {
    return this.state.newestEventAt;
  }

  /** Whether this node may decide appends. */
  get leads(): boolean {
    return this.#term?.isOver === false;
  }

  async grant(signal: AbortSignal): Promise<DecisionGrant> {
    this.#assertServing();
    const { election, leaderWaitMillis, retries } = this.#parts;
    const expired = notServing('no leader is known: the database does not answer, or a new leader is starting');
    const known = await withAnySignal([signal, this.#closing.signal], (either) => {
      return withDeadline(
        retries.clock,
        leaderWaitMillis,
        either,
        () => expired,
        (own) => {
          return election.until(() => (this.leads ? this.#term : this.#otherLeader()), own);
        },
      );
    });
    this.#assertServing();
    if (!(known instanceof LeaderTerm)) throw notLeader(known);
    return { ...known.tail, epoch: known.epoch };
  }

  async confirm(epoch: number): Promise<CommitOutcome> {
    this.#assertServing();
    const term = this.#term;
    if (term?.epoch !== epoch || term.isOver) return 'lost-race';
    try {
      const newest = await this.#parts.ask(() => newestTail(this.#parts.tables.log, this.#follower.known));
      if (newest?.epoch === epoch) return 'committed';
    } catch {
      this.#assertServing();
    }
    return 'lost-race';
  }

  refusalAtLevel(): null {
    return null;
  }

  async loadForDecision(need: DecisionNeed): Promise<DecisionFacts> {
    this.#assertServing();
    const term = this.#term;
    if (term === null) throw notLeader(this.#parts.election.hint);
    return term.state.loadForDecision(need);
  }

  /** The disks are the database's. */
  refuseAppend(): null {
    return null;
  }

  refuseErasure(): StoreError {
    const message = 'events cannot be erased in a store on a CQL database yet: delete the stream instead';
    return new StoreError('INVALID_ARGUMENT', message, { field: 'ranges' });
  }

  async commit(group: EncodedGroup, epoch: number): Promise<CommitOutcome> {
    this.#assertServing();
    const term = this.#term;
    const first = group.appends[0];
    assert(first !== undefined, 'a group has at least one append');
    if (term?.epoch !== epoch || term.isOver || first.firstPosition !== term.tail.nextPosition) {
      term?.end(null);
      return 'lost-race';
    }
    return term.commit(group);
  }

  async awaitLinearizable(signal: AbortSignal): Promise<void> {
    signal.throwIfAborted();
    this.#assertServing();
    const end = await unlessAborted(signal, () => this.#follower.readEnd());
    await this.state.waitFor(end, signal);
    this.#caughtUp = true;
  }

  get caughtUp(): boolean {
    return this.#caughtUp;
  }

  waitForApplied(end: number, signal: AbortSignal): Promise<void> {
    return this.state.waitFor(end, signal);
  }

  onApplied(listener: AppliedListener): () => void {
    return this.#follower.onApplied(listener);
  }

  gauges(): Promise<ReadonlyMap<string, number>> {
    const { record, nodes, isInContact } = this.#parts.election;
    return Promise.resolve(
      new Map([
        ['applied_events', this.appliedEnd],
        ['cql_epoch', record.epoch],
        ['cql_leading', this.leads ? 1 : 0],
        ['cql_nodes', nodes.length],
        ['cql_in_contact', isInContact ? 1 : 0],
      ]),
    );
  }

  close(): Promise<void> {
    this.#close ??= this.#end();
    return this.#close;
  }

  async #end(): Promise<void> {
    const { election, retries, leaderWaitMillis } = this.#parts;
    this.#closing.abort(notServing(CLOSED));
    await this.#leading;
    if (this.#term !== null) {
      await this.#term.close();
      const expired = (): Error => new Error('the database does not answer');
      const { signal } = new AbortController();
      await withDeadline(retries.clock, leaderWaitMillis, signal, expired, (own) => election.resign(own)).catch(
        () => undefined,
      );
    }
    const reason = notServing(CLOSED);
    this.#closed.abort(reason);
    this.state.fail(reason);
    await this.#loops;
    await this.#parts.disconnect();
  }

  /** Looks up the leader, and takes over if there is none. */
  async #look(): Promise<void> {
    const { election } = this.#parts;
    await election.look(this.#closed.signal);
    if (this.leads && election.record.epoch > (this.#term?.epoch ?? 0)) this.#term?.end(null);
    if (!this.leads && election.isLeaderless && !this.#closing.signal.aborted) this.#leading ??= this.#lead();
  }

  async #lead(): Promise<void> {
    const { election, logger } = this.#parts;
    const { signal } = this.#closing;
    try {
      const epoch = await election.claim(signal);
      if (epoch === null) return;
      const parts = {
        ...this.#parts,
        showUpTo: (end: number) => this.#follower.showUpTo(end),
        show: (appends: readonly StoredAppend[]) => {
          this.#follower.show(appends);
        },
      };
      const term = await LeaderTerm.begin(parts, epoch, this.#follower.known, signal);
      if (term === null) return;
      this.#term = term;
      logger.info('this node leads', { epoch, events: term.tail.nextPosition });
      term.over.addEventListener('abort', () => {
        logger.info('this node no longer leads', { epoch, reason: String(term.over.reason) });
        election.changed();
        // It leads again at once if no other node does.
        if (!signal.aborted) void this.#look().catch(() => undefined);
      });
    } catch (error) {
      if (error instanceof StoreError && error.is('STORAGE_CORRUPT')) this.#rejectFailed(error);
      if (!signal.aborted) logger.warn('this node could not begin to lead', { error });
    } finally {
      this.#leading = null;
      election.changed();
    }
  }

  /** Null: none is known, or this node is about to lead. */
  #otherLeader(): LeaderHint | null {
    const { hint } = this.#parts.election;
    return hint.leaderId === null || hint.self ? null : hint;
  }

  /** Runs `work` again and again until the store is closed. A failure only delays it. */
  async #every(millis: number, work: () => Promise<void>): Promise<void> {
    const { signal } = this.#closed;
    while (!signal.aborted) {
      await work().catch((error: unknown) => {
        if (!signal.aborted) this.#parts.logger.debug('a look at the database failed', { error });
      });
      await delay(this.#parts.retries.clock, millis, signal).catch(() => undefined);
    }
  }

  #assertServing(): void {
    if (this.#closing.signal.aborted) throw notServing(CLOSED);
  }
}
