/**
 * Finds out who leads a store in a CQL database, and when this node should. A node leads as long as
 * the others see its beat change; they measure that with their own clocks. This only decides who
 * appends, so that nodes do not hinder each other. Safety does not depend on it: see `FencedLog`.
 */
import { randomUUID } from 'node:crypto';
import { FEATURE_LEVEL, FEATURE_LEVEL_MIN } from '../../../domain/feature-level.ts';
import { ConditionWaiters } from '../../../lib/flow/condition-waiters.ts';
import type { ControlTable, NodeRecord, StoreRecord } from '../control-table.ts';
import { askWithin, untilAnswered } from '../until-answered.ts';
import type { Retries } from '../until-answered.ts';
import type { LeaderHint } from '../../ports/cluster-admin.ts';
import { HistoryWatch } from './history-watch.ts';

/** What a node claims to show when it no longer serves reads. */
export const LEFT = Number.MAX_SAFE_INTEGER;

export interface ElectionParts {
  readonly control: ControlTable;
  readonly retries: Retries;
  readonly node: Omit<NodeRecord, 'beat' | 'shown' | 'level'>;
  /** The number of events that this node shows. */
  readonly shown: () => number;
  /** A leader whose beat has not changed for so long is replaced. */
  readonly leaseMillis: number;
}

export class Election {
  readonly history = new HistoryWatch();
  readonly #parts: ElectionParts;
  readonly #waiters = new ConditionWaiters();
  readonly #listeners = new Set<() => void>();
  #record: StoreRecord;
  #nodes: readonly NodeRecord[] = [];
  /** When each listed node's heartbeat last changed. */
  #beats = new Map<number, { readonly beat: number; readonly at: number }>();
  #beat = 0;
  #hasLeft = false;
  /** When the database answered last. */
  #contactAt: number;
  /** The leader's last heartbeat, when its lease began, and whether the lease was extended. */
  #seen = { epoch: -1, beat: -1, at: 0, isExtended: false };

  /** @param record As it was read just now. */
  constructor(parts: ElectionParts, record: StoreRecord) {
    this.#parts = parts;
    this.#record = record;
    this.#contactAt = this.#now;
  }

  get record(): StoreRecord {
    return this.#record;
  }

  /** The nodes that were alive lately, without those that have stopped cleanly. */
  get nodes(): readonly NodeRecord[] {
    return this.#nodes;
  }

  /**
   * Returns whether the heartbeat of a listed node has changed within the last `leases` lease
   * periods.
   */
  isAlive(id: number, leases = 1): boolean {
    return this.#now - (this.#beats.get(id)?.at ?? -Infinity) < leases * this.#parts.leaseMillis;
  }

  /** Whether the database answers, and still has this node's store. */
  get isInContact(): boolean {
    return !this.history.lost.aborted && this.#now - this.#contactAt < this.#parts.leaseMillis;
  }

  /** The leader as the others see it; `self` does not tell whether it may decide yet. */
  get hint(): LeaderHint {
    const { leader } = this.#record;
    if (leader === 0 || !this.isInContact || this.isLeaderless) return { leaderId: null, endpoint: null, self: false };
    const endpoint = this.#nodes.find(({ id }) => id === leader)?.endpoint ?? '';
    return { leaderId: leader, endpoint: endpoint === '' ? null : endpoint, self: leader === this.#parts.node.id };
  }

  /** Whether no other node leads, so that this one should. */
  get isLeaderless(): boolean {
    const { leader } = this.#record;
    if (leader === 0 || leader === this.#parts.node.id) return true;
    // A release that is too old would misread the store, so its lease does not count.
    if (this.#nodes.some(({ id, level }) => id === leader && level < FEATURE_LEVEL_MIN)) return true;
    return this.#now - this.#seen.at >= this.#parts.leaseMillis;
  }

  /** Tells the others that this node lives, and looks who leads. Rejects with NOT_SERVING. */
  async look(signal: AbortSignal): Promise<void> {
    const { control, retries, leaseMillis } = this.#parts;
    const ask = askWithin(retries, signal, leaseMillis);
    const own = this.#nextBeat();
    const [record, nodes] = await Promise.all([
      ask(() => this.verify()),
      ask(() => control.nodes()),
      ask(() => control.beat(own)),
    ]);
    // While this process did not look, the leader could not show that it lives.
    const wasBlind = this.#now - this.#contactAt > leaseMillis / 2;
    this.#contactAt = this.#now;
    this.#nodes = nodes.filter(({ shown }) => shown !== LEFT);
    this.#beats = new Map(
      nodes.map(({ id, beat }) => {
        const known = this.#beats.get(id);
        return [id, known?.beat === beat ? known : { beat, at: this.#now }];
      }),
    );
    this.#adopt(record);
    const { epoch, leader } = this.#record;
    const beat = nodes.find(({ id }) => id === leader)?.beat ?? -1;
    const isNews = epoch !== this.#seen.epoch || beat !== this.#seen.beat;
    // Extend only once. Otherwise a dead leader keeps its lease while the database is slow.
    if (isNews || (wasBlind && !this.#seen.isExtended)) {
      this.#seen = { epoch, beat, at: this.#now, isExtended: !isNews };
    }
    this.changed();
  }

  /** Reads the record of the store. Rejects like the table, and like `HistoryWatch.checkRecord`. */
  async verify(): Promise<StoreRecord> {
    const known = this.#record;
    return this.history.checkRecord(known, await this.#parts.control.read());
  }

  /** Begins an epoch with this node as its leader. Null if another node was faster. */
  async claim(signal: AbortSignal): Promise<number | null> {
    return this.#claim(this.#parts.node.id, signal);
  }

  /** Lets another node lead at once, if this node leads. No node waits for this node afterwards. */
  async resign(signal: AbortSignal): Promise<void> {
    const { control, retries, node } = this.#parts;
    if (this.#record.leader === node.id) {
      try {
        // The condition of a claim is only the epoch, which another store may have too.
        await untilAnswered(retries, signal, () => this.verify());
        await this.#claim(0, signal);
      } catch (error) {
        if (error !== this.history.lost.reason) throw error;
      }
    }
    this.#hasLeft = true;
    const own = this.#nextBeat();
    await untilAnswered(retries, signal, () => control.beat(own));
  }

  /** Calls `listener` at each change. Returns a function that stops this. */
  onChange(listener: () => void): () => void {
    this.#listeners.add(listener);
    return () => {
      this.#listeners.delete(listener);
    };
  }

  /** See `ConditionWaiters.until`. */
  until<T>(check: () => T | null, signal: AbortSignal): Promise<T> {
    return this.#waiters.until(check, signal);
  }

  /** Something that others wait for has changed. */
  changed(): void {
    for (const listener of [...this.#listeners]) listener();
    this.#waiters.changed();
  }

  #nextBeat(): NodeRecord {
    this.#beat += 1;
    const shown = this.#hasLeft ? LEFT : this.#parts.shown();
    return { ...this.#parts.node, beat: this.#beat, shown, level: FEATURE_LEVEL };
  }

  async #claim(leader: number, signal: AbortSignal): Promise<number | null> {
    const { control, retries } = this.#parts;
    const expected = this.#record.epoch;
    const claim = { epoch: expected + 1, claim: randomUUID(), leader };
    const swapped = await untilAnswered(retries, signal, () => control.claim(expected, claim));
    this.#contactAt = this.#now;
    if (!swapped.applied) {
      // An attempt without an answer may have been the one that took effect.
      const record = await untilAnswered(retries, signal, () => this.verify());
      if (record.claim !== claim.claim) {
        this.#adopt(record);
        this.changed();
        return null;
      }
    }
    this.#adopt({ ...this.#record, ...claim });
    this.changed();
    return claim.epoch;
  }

  /** Reads may overlap: an older record never replaces a newer one. */
  #adopt(record: StoreRecord): void {
    if (record.epoch < this.#record.epoch) return;
    // A new leader has a whole lease to show that it lives.
    if (record.epoch > this.#record.epoch) {
      this.#seen = { epoch: record.epoch, beat: -1, at: this.#now, isExtended: false };
    }
    this.#record = record;
  }

  get #now(): number {
    return this.#parts.retries.clock.monotonicMillis();
  }
}
