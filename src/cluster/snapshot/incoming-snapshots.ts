/**
 * Receives snapshots from other members: applies the records to the state ahead of the log, then
 * passes the message to the core.
 *
 * Invariants: one transfer at a time. A new transfer replaces the current one, whose sender may no
 * longer lead. A snapshot is admitted (`../checks`) before any of its records is applied. A
 * chunk is applied only when its checksum, its events and its positions are correct. The message
 * reaches the core only when every record below the snapshot's end is durable, so that the snapshot
 * may replace the log. The state may be inconsistent until this member has applied every entry that
 * the sender had; until then the store refuses reads. Records of a transfer that ends early stay:
 * they are committed data, and the next transfer resumes at the newest of them.
 */
import { notServing } from '../../domain/errors.ts';
import type { SnapshotProgress } from '../../domain/stuck-member.ts';
import type { Clock } from '../../lib/clock.ts';
import { Forecast, STILL_MILLIS } from '../../lib/flow/forecast.ts';
import type { Message } from '../../raft/messages.ts';
import { checksum } from '../../storage/record/checksum.ts';
import { corruption } from '../../storage/record/corruption.ts';
import type { EventState } from '../../storage/state/event-state.ts';
import { decodeItemGroup } from '../../storage/record/group.ts';
import { StoredRecord } from '../../storage/record/record.ts';
import { RemovedRange } from '../../storage/record/removed-records.ts';
import type { PageItem } from '../../storage/record/removed-records.ts';
import type { ClusterObserver } from '../../runtime/telemetry/cluster-observer.ts';
import type { Logger } from '../../runtime/telemetry/logger.ts';
import type { MemberDisk } from '../disk/member-disk.ts';
import type { Adoption } from '../membership/joining/adoption.ts';
import type { RaftDriver } from '../driver/raft-driver.ts';
import type { Quarantine } from '../quarantine.ts';
import type { SnapshotChunk, SnapshotReceiver, SnapshotTarget } from '../transport.ts';

export interface IncomingSnapshotsParts {
  readonly driver: RaftDriver;
  readonly adoption: Adoption;
  readonly state: EventState;
  readonly disk: MemberDisk;
  readonly quarantine: Quarantine;
  readonly observer: ClusterObserver;
  readonly clock: Clock;
  readonly logger: Logger;
}

export class IncomingSnapshots implements SnapshotTarget {
  readonly #driver: RaftDriver;
  readonly #parts: IncomingSnapshotsParts;
  #current: SnapshotReceiver | null = null;
  #end = 0;
  readonly #forecast: Forecast;
  /** The snapshot that is not complete yet. A transfer that is merely repeated is no advance. */
  #pending: { readonly events: number; readonly gains: boolean; advancedAt: number } | null = null;
  #completed = { events: 0, gains: false, at: -Infinity };

  constructor(parts: IncomingSnapshotsParts) {
    this.#driver = parts.driver;
    this.#parts = parts;
    this.#forecast = new Forecast(parts.clock);
  }

  /** The progress of the current transfer, or null if there is none. */
  get progress(): SnapshotProgress | null {
    if (this.#current === null) return null;
    return { received: this.#driver.applier.appliedEnd, total: this.#end, secondsLeft: this.#forecast.secondsLeft };
  }

  /**
   * Whether a snapshot brings this member closer to its leader. After the snapshot, that holds for
   * `graceMillis`, in which the member applies the log.
   */
  isAdvancing(graceMillis: number): boolean {
    if (this.#pending === null) return this.#completed.gains && this.#now - this.#completed.at < graceMillis;
    const limit = this.#current === null ? graceMillis : STILL_MILLIS;
    return this.#pending.gains && this.#now - this.#pending.advancedAt < limit;
  }

  get #now(): number {
    return this.#parts.clock.monotonicMillis();
  }

  async begin(message: Message, sender: number): Promise<SnapshotReceiver> {
    if (this.#driver.stopped) throw notServing('this member has stopped');
    this.#assertRoom();
    const clusterId = this.#parts.adoption.credentials?.clusterId ?? null;
    const { nextPosition } = this.#driver.inbox.checkSnapshot(message, sender, clusterId);
    return this.#receiverOf(message, nextPosition, await this.#newestRecord());
  }

  /**
   * This member's newest record. The sender sends its own record at that position: if they differ,
   * this member's history is not the cluster's. Null: there is none, or it was removed.
   */
  async #newestRecord(): Promise<StoredRecord | null> {
    const { state } = this.#parts;
    if (state.appliedEnd === 0) return null;
    for await (const [item] of state.records(state.appliedEnd - 1, 'backwards')) {
      return item instanceof StoredRecord ? item : null;
    }
    return null;
  }

  /**
   * Starts a transfer. `end` is the position after the snapshot's last event; for `newest`, see
   * {@link #newestRecord}.
   */
  #receiverOf(message: Message, end: number, newest: StoredRecord | null): SnapshotReceiver {
    const { applier } = this.#driver;
    this.#current?.abort('another transfer begins');
    const begin = applier.appliedEnd;
    this.#parts.logger.info('receiving a snapshot', { from: message.from, position: begin, endPosition: end });
    // A member that is slower than the writers needs one snapshot after the other, none smaller.
    const gains = this.#now - this.#completed.at >= STILL_MILLIS || end - begin < this.#completed.events;
    const pending = (this.#pending ??= { events: end - begin, gains, advancedAt: this.#now });
    this.#forecast.note(end - begin, message);
    const finish = (outcome: 'completed' | 'failed'): void => {
      if (this.#current !== receiver) return;
      this.#current = null;
      if (outcome === 'completed') {
        this.#completed = { ...pending, at: this.#now };
        this.#pending = null;
      }
      this.#parts.observer.snapshotTransferred('received', outcome, applier.appliedEnd - begin);
    };
    const receiver: SnapshotReceiver = {
      nextPosition: newest?.firstPosition ?? begin,
      take: async (chunk) => {
        this.#assertCurrent(receiver);
        this.#assertRoom();
        const next = await this.#take(chunk, newest);
        if (next > begin) pending.advancedAt = this.#now;
        this.#forecast.note(end - next, message);
        return next;
      },
      complete: async () => {
        this.#assertCurrent(receiver);
        if (applier.appliedEnd < end) {
          throw corruption('a snapshot', `it ends at position ${applier.appliedEnd} instead of ${end}`);
        }
        await this.#parts.state.flush();
        finish('completed');
        this.#driver.inbox.restore(message);
      },
      abort: () => {
        finish('failed');
      },
    };
    this.#current = receiver;
    this.#end = end;
    return receiver;
  }

  /**
   * A snapshot may use the reserve, as entries do, because it may bring the deletions that free the
   * disk. The leader tries again later, and the transfer then resumes where it has ended.
   */
  #assertRoom(): void {
    if (this.#parts.disk.level === 'exhausted') throw notServing('the disk of this member is full');
  }

  #assertCurrent(receiver: SnapshotReceiver): void {
    if (this.#current === receiver) return;
    throw notServing('the transfer has ended, or another one has begun');
  }

  async #take(
    { firstPosition, endPosition, bytes, crc, consistentFrom }: SnapshotChunk,
    newest: StoredRecord | null,
  ): Promise<number> {
    const { applier } = this.#driver;
    const what = `a snapshot's records ${firstPosition} to ${endPosition}`;
    if (checksum(bytes) !== crc) throw corruption(what, 'their checksum is wrong');
    const group = decodeItemGroup(bytes);
    const last = group.appends.at(-1);
    const end = last === undefined ? firstPosition : last.firstPosition + last.count;
    if (group.appends[0]?.firstPosition !== firstPosition || end !== endPosition) {
      throw corruption(what, `they are ${group.appends[0]?.firstPosition ?? 'none'} to ${end}`);
    }
    if (newest !== null && firstPosition <= newest.firstPosition) this.#assertSame(newest, group.appends[0]);
    if (firstPosition > applier.appliedEnd) {
      throw corruption(what, `they leave a hole after ${applier.appliedEnd}`);
    }
    if (end > applier.appliedEnd) await applier.applyRecords(group, consistentFrom);
    return applier.appliedEnd;
  }

  /** Quarantines this member and throws when the sender has another record in place of `own`. */
  #assertSame(own: StoredRecord, theirs: PageItem | undefined): void {
    if (theirs === undefined || theirs instanceof RemovedRange) return;
    const isSame =
      theirs.firstPosition === own.firstPosition &&
      theirs.count === own.count &&
      theirs.createdAt === own.createdAt &&
      theirs.streamId === own.streamId &&
      theirs.firstRevision === own.firstRevision;
    if (isSame) return;
    const finding = `events differ from those of the other members, from position ${own.firstPosition} or earlier`;
    this.#parts.quarantine.enter({ kind: 'diverged-log', finding });
    throw notServing(finding);
  }
}
