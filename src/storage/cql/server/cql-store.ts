/**
 * The store of a node over a CQL database. The database has everything; the node has nothing on
 * disk. One node at a time leads and commits appends. All nodes read and serve subscriptions: they
 * follow the log up to the position to which the leader has written all indexes.
 */
import type { DecisionFacts, DecisionNeed } from '../../../domain/append.ts';
import { notLeader, notServing } from '../../../domain/errors.ts';
import type { StoreError } from '../../../domain/errors.ts';
import { memberOutdated } from '../../../domain/feature-level.ts';
import { tooManyErasures } from '../../../domain/removal/erasure-limit.ts';
import type { StoreIdentity } from '../../../domain/store-identity.ts';
import { assert } from '../../../lib/assert.ts';
import { onAbort } from '../../../lib/flow/abort.ts';
import { unlessAborted, withAnySignal, withDeadline } from '../../../lib/flow/deadline.ts';
import type { AppliedListener } from '../../ports/store-reads.ts';
import type { CqlTables } from '../control-table.ts';
import { failWithDatabaseAdvice, withDatabaseAdvice } from '../database-damage.ts';
import type { FollowedState } from '../followed-state.ts';
import type { LogPages } from '../log/log-pages.ts';
import { readErased } from '../removal/notes.ts';
import type { RemovalSettings } from '../removal/remover.ts';
import type { Ask, Retries } from '../until-answered.ts';
import type { EncodedGroup } from '../../record/group.ts';
import { StateReads } from '../../state/state-reads.ts';
import type { CommitOutcome, DecisionGrant, Store } from '../../ports/store.ts';
import type { Logger } from '../../../runtime/telemetry/logger.ts';
import type { LeaderHint } from '../../ports/cluster-admin.ts';
import { isDamage } from '../../record/corruption.ts';
import { keepRepeating } from '../../../runtime/telemetry/keep-trying.ts';
import { CqlLeadership } from './cql-leadership.ts';
import type { Election } from './election.ts';
import { Freshness } from './freshness.ts';
import { LeaderTerm } from './leader-term.ts';
import type { TermParts } from './leader-term.ts';
import { LogFollower } from './log-follower.ts';

/** The gauges that only this engine has. The reference of the metrics describes each. */
export type CqlGauge = 'cql_epoch' | 'cql_in_contact' | 'cql_leading' | 'cql_nodes';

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
  readonly leaseMillis: number;
  readonly name: string;
  readonly removal: RemovalSettings;
  /** Further erasures are refused when the pending erasures take this much memory. */
  readonly erasureBytesMax: number;
  /** How long a grant waits for a leader. */
  readonly leaderWaitMillis: number;
  /** Closes the connection to the database. Called once, at the end. */
  readonly disconnect: () => Promise<void>;
}

export class CqlStore extends StateReads<FollowedState> implements Store {
  readonly failed: Promise<never>;
  readonly #parts: CqlStoreParts;
  readonly #follower: LogFollower;
  /** Aborted when closing begins or the history is lost: this node no longer begins to lead. */
  readonly #closing = new AbortController();
  readonly #closed = new AbortController();
  #rejectFailed!: (error: unknown) => void;
  #close: Promise<void> | null = null;
  readonly #leadership: CqlLeadership;
  #caughtUp = false;
  readonly #freshness: Freshness;
  readonly #loops: Promise<unknown>;

  constructor(parts: CqlStoreParts) {
    super(parts.followed);
    this.#parts = parts;
    this.#follower = new LogFollower({ ...parts, verify: () => this.#verify() });
    this.failed = new Promise((_, reject) => {
      this.#rejectFailed = reject;
    });
    // The rejection must not count as unhandled when there is no listener.
    this.failed.catch(() => undefined);
    this.#leadership = new CqlLeadership({
      ...parts,
      follower: this.#follower,
      closing: this.#closing.signal,
      closed: this.#closed.signal,
      failed: this.#rejectFailed,
    });
    this.#freshness = new Freshness(parts.clock, parts.leaseMillis);
    const look = (): Promise<void> => this.#freshness.look(() => this.#leadership.look());
    const follow = async (): Promise<void> => {
      await this.#freshness.follow(() => (this.leads ? Promise.resolve() : this.#follower.follow()));
      await this.#follower.forgetErasures();
    };
    const { lost, replaced } = parts.election.history;
    onAbort(lost, () => this.#stopServing(lost.reason as StoreError));
    // The process ends with the failure, so this node first takes itself off the list of nodes.
    onAbort(
      replaced,
      () => void this.#leadership.resign(parts.leaseMillis).then(() => this.#rejectFailed(replaced.reason)),
    );
    this.#loops = Promise.all([
      this.#every(parts.lookMillis, 'check the end of the log', () => this.#readEnd()),
      this.#every(parts.lookMillis, 'look up the leader', look),
      this.#every(parts.followMillis, 'follow the log', follow),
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
    return this.#leadership.leads;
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
          return election.until(() => (this.leads ? this.#leadership.term : this.#otherLeader()), own);
        },
      );
    });
    this.#assertServing();
    if (!(known instanceof LeaderTerm)) throw notLeader(known);
    return { ...known.tail, epoch: known.epoch };
  }

  async confirm(epoch: number): Promise<CommitOutcome> {
    this.#assertServing();
    const { term } = this.#leadership;
    if (term?.epoch !== epoch || term.isOver) return 'lost-race';
    return (await this.#leadership.holds(epoch)) ? 'committed' : 'lost-race';
  }

  refusalAtLevel(level: number): StoreError | null {
    const behind = this.#parts.election.nodes.find((node) => node.level < level);
    return behind === undefined ? null : memberOutdated(behind.id, behind.name);
  }

  async loadForDecision(need: DecisionNeed): Promise<DecisionFacts> {
    this.#assertServing();
    const { term } = this.#leadership;
    // Readers on any node ask for the head of a deleted stream in this way.
    const needsNoIds = !this.leads && [...need.streams.values()].every((ids) => ids.length === 0);
    if (needsNoIds) return this.state.factsOf([...need.streams.keys()]).catch(failWithDatabaseAdvice);
    if (term === null) throw notLeader(this.#parts.election.hint);
    // After a pause of this process, another store may happen to meet the condition of a commit.
    if (!this.#parts.election.isInContact) await this.#verify();
    try {
      return await term.state.loadForDecision(need);
    } catch (error) {
      // A later leader deletes rows that this one looks for. That is not corruption.
      const isDeposed = term.isOver || (isDamage(error) && !(await this.#leadership.holds(term.epoch)));
      throw isDeposed ? notLeader(this.#parts.election.hint) : withDatabaseAdvice(error);
    }
  }

  /** The disks are the database's. */
  refuseAppend(): null {
    return null;
  }

  refuseErasure(share = 1): StoreError<'OVERLOADED'> | null {
    const { name, erasureBytesMax } = this.#parts;
    const bytes = this.#leadership.term?.state.erasureBytes ?? 0;
    const limit = Math.ceil(share * erasureBytesMax);
    return bytes < limit ? null : tooManyErasures(name, bytes, limit);
  }

  /** Returns the position below which no row has erased content. Only the leader may call this. */
  async erasedThrough(): Promise<number> {
    const { ask, tables } = this.#parts;
    return Math.max(await ask(() => readErased(tables.state)), this.#leadership.term?.state.erasedThrough ?? 0);
  }

  /** The reclaimer of the current term, or null unless this server leads. */
  get reclaimer(): CqlLeadership['reclaimer'] {
    return this.#leadership.reclaimer;
  }

  async commit(group: EncodedGroup, epoch: number): Promise<CommitOutcome> {
    this.#assertServing();
    const { term } = this.#leadership;
    const first = group.appends[0];
    assert(first !== undefined, 'a group has at least one append');
    if (term?.epoch !== epoch || term.isOver) return 'lost-race';
    if (first.firstPosition !== term.tail.nextPosition) {
      term.end(null);
      return 'lost-race';
    }
    return term.commit(group).catch(failWithDatabaseAdvice);
  }

  async awaitLinearizable(signal: AbortSignal): Promise<void> {
    signal.throwIfAborted();
    this.#assertServing();
    const end = await unlessAborted(signal, () => this.#readEnd()).catch(failWithDatabaseAdvice);
    await this.waitForApplied(end, signal);
    this.#caughtUp = true;
  }

  get caughtUp(): boolean {
    return this.#caughtUp && this.state.isConsistent;
  }

  waitForApplied(end: number, signal: AbortSignal): Promise<void> {
    // The next periodic poll reports failures.
    if (end > this.appliedEnd && !this.leads) this.#follower.follow().catch(() => undefined);
    return this.state.waitFor(end, signal);
  }

  onApplied(listener: AppliedListener): () => void {
    return this.#follower.onApplied(listener);
  }

  async gauges(): Promise<ReadonlyMap<string, number>> {
    const { record, nodes, isInContact } = this.#parts.election;
    const own: Record<CqlGauge, number> = {
      cql_epoch: record.epoch,
      cql_leading: this.leads ? 1 : 0,
      cql_nodes: nodes.length,
      cql_in_contact: isInContact ? 1 : 0,
    };
    const ofState = (await this.#leadership.term?.state.gauges()) ?? [];
    return new Map([
      ['applied_events', this.appliedEnd],
      ...Object.entries(own),
      ...ofState,
      ...this.#leadership.reclaimGauges(),
    ]);
  }

  close(): Promise<void> {
    this.#close ??= this.#end();
    return this.#close;
  }

  protected override assertReadable(): void {
    this.#parts.election.history.lost.throwIfAborted();
    this.#freshness.assertFresh();
  }

  protected override readFailed(error: unknown): unknown {
    return withDatabaseAdvice(error);
  }

  #verify(): Promise<unknown> {
    return this.#parts.ask(() => this.#parts.election.verify());
  }

  /** Reads the end of the log. Rejects if the log lacks events that this node has shown. */
  async #readEnd(): Promise<number> {
    const shown = this.appliedEnd;
    let end = await this.#follower.readEnd();
    if (end < shown) {
      await this.#parts.ask(async () => this.#parts.tables.followReplication?.());
      // The record tells whether the keyspace is empty, or has another store.
      await this.#verify();
      end = await this.#follower.readEnd();
    }
    this.#parts.election.history.checkEnd(shown, end);
    return end;
  }

  #stopServing(reason: StoreError): void {
    this.#parts.logger.error('this server no longer serves', { reason: reason.message });
    this.#closing.abort(reason);
    this.#leadership.term?.end(reason);
    // This ends the reads in progress, which would continue in the other history.
    this.state.consistentFrom = Infinity;
    this.state.fail(reason);
    this.#parts.election.changed();
  }

  async #end(): Promise<void> {
    this.#closing.abort(notServing(CLOSED));
    await this.#leadership.resign(this.#parts.leaderWaitMillis);
    const reason = notServing(CLOSED);
    this.#closed.abort(reason);
    this.state.fail(reason);
    await Promise.all([this.#loops, this.#parts.disconnect()]);
  }

  /** Null: none is known, or this node is about to lead. */
  #otherLeader(): LeaderHint | null {
    const { hint } = this.#parts.election;
    return hint.leaderId === null || hint.self ? null : hint;
  }

  /** Runs `work` again and again until the store is closed. A bug fails the store. */
  #every(pauseMillis: number, purpose: string, work: () => Promise<unknown>): Promise<void> {
    const { clock, logger } = this.#parts;
    const task = { task: `use the database to ${purpose}`, clock, logger, signal: this.#closed.signal, pauseMillis };
    return keepRepeating(task, () => work().catch(failWithDatabaseAdvice)).catch(this.#rejectFailed);
  }

  #assertServing(): void {
    this.#closing.signal.throwIfAborted();
  }
}
