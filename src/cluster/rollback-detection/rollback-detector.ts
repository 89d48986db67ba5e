/**
 * Has the other members attest this one. After a start, it asks each of them what it remembers of
 * this member until enough have answered, and then every few seconds. From the answers it judges
 * whether this member must be quarantined; `start-review.ts` decides when it may take part.
 *
 * The README.md in this folder explains why this is safe.
 */
import { isStoreError, StoreError } from '../../domain/errors.ts';
import { memberTooOld } from '../../domain/feature-level.ts';
import { subcodeOf } from '../../domain/subcode.ts';
import { delay } from '../../lib/clock.ts';
import { errorMessage } from '../../lib/error-message.ts';
import { waitAtMost, withAnySignal, withDeadline } from '../../lib/flow/deadline.ts';
import { describeDuration } from '../../lib/text/quantities.ts';
import { isOutOfSpace } from '../../storage/files/out-of-space.ts';
import type { RaftLogStore } from '../../storage/log/raft-log/raft-log-store.ts';
import type { Failure } from '../driver/failure.ts';
import { memberIds } from '../membership/configuration.ts';
import type { Transport } from '../transport.ts';
import { ANSWER_MILLIS } from '../transport.ts';
import type { Attestation, EntryId, MemberStart } from './attestation.ts';
import { decodeAttestation, encodeAttestation } from './attestation.ts';
import { HistoryReview } from './history-review.ts';
import type { HistoryReviewParts } from './history-review.ts';
import { contradiction } from './judge-start.ts';
import { ROUND_MILLIS } from './member-contacts.ts';
import type { MemberContacts } from './member-contacts.ts';
import type { CheckedClock } from '../../lib/checked-clock.ts';
import type { MemberReports } from '../membership/member-report.ts';
import type { PeerRecords } from './peer-records.ts';
import type { SelfRepair } from '../self-repair.ts';
import { StartReview } from './start-review.ts';
import type { StartReviewParts } from './start-review.ts';

/**
 * How long a conflict must last before it ends this member. Other members need less time to notice
 * that a process has ended whose connections still look open.
 */
const CONFLICT_MILLIS = 10_000;

/** Gives invitations to members that ask to join again, or are ordered to. */
export interface Inviter {
  /** Null: member `id` may not join again, or not yet. */
  tokenFor(id: number, asks: boolean): string | null;
}

export interface RollbackDetectorParts extends StartReviewParts, HistoryReviewParts {
  readonly clock: CheckedClock;
  readonly start: MemberStart;
  readonly records: PeerRecords;
  readonly reports: MemberReports;
  readonly contacts: MemberContacts;
  /** Null: there are no other members. */
  readonly transport: Transport | null;
  readonly failure: Failure;
  readonly selfRepair: SelfRepair;
  /** Ends the rounds. */
  readonly signal: AbortSignal;
}

export class RollbackDetector {
  readonly #parts: RollbackDetectorParts;
  readonly #review: StartReview;
  readonly #histories: HistoryReview;
  /** Members that have found nothing wrong with this start. */
  readonly #attestedBy = new Set<number>();
  /** Members that are asked in rounds. */
  readonly #asked = new Set<number>();
  /** Exchanges of {@link refresh} that are under way. */
  readonly #refreshing = new Map<number, Promise<void>>();
  /** Aborted to end the pauses between rounds. */
  #pauses = new AbortController();
  /** The members of the last configuration in force. */
  #members: ReadonlySet<number> = new Set();
  #hasRecovered = false;
  #hasTakenPart = false;
  /** Since when other members report another process with this member's id. Null: they do not. */
  #conflictSince: number | null = null;

  constructor(parts: RollbackDetectorParts) {
    this.#parts = parts;
    this.#review = new StartReview(parts);
    this.#histories = new HistoryReview(parts);
  }

  /**
   * Starts to ask all members of the configuration. To be called at the start and after each
   * configuration change.
   */
  configured(): void {
    const { driver, records, reports, clock } = this.#parts;
    const ids = memberIds(driver.configuration.confState);
    // This configuration may be outdated and lack members that this one already knows. So forget
    // only members that a configuration change removes.
    const removed = [...this.#members].filter((id) => !ids.has(id));
    records.forget(removed);
    clock.forget(removed);
    this.#members = ids;
    reports.keepOnly(ids);
    this.#parts.contacts.keepOnly(ids);
    this.#histories.keepOnly(ids);
    this.#decide();
    this.#askAll();
  }

  /** To be called when entries were applied. */
  applied(): void {
    if (this.#hasRecovered || !this.#review.isRecovered) return;
    this.#hasRecovered = true;
    if (this.#decide()) this.#parts.driver.leadIfAlone();
  }

  /** Reports to the other members now, instead of in the next round. */
  reportNow(): void {
    const pauses = this.#pauses;
    this.#pauses = new AbortController();
    pauses.abort(new Error('a report is due'));
  }

  /** See `AttestationService`. A member that asks to rejoin gets its invitation from `inviter`. */
  async attest(from: number, request: Uint8Array, inviter: Inviter): Promise<Uint8Array> {
    const other = decodeAttestation(request);
    this.#checkLevel(from, other);
    this.#parts.contacts.asked(from);
    this.#take(from, other);
    if (other.recognised) await this.#parts.records.remember(from, other);
    return encodeAttestation({
      ...this.#own(from),
      historyThere: this.#parts.state.history.at(other.history.end),
      termThere: this.#histories.committedTerm(other.applied.index),
      invitation: inviter.tokenFor(from, other.asksToRejoin),
    });
  }

  /**
   * Asks these members now, and resolves when each has answered, or after `timeouts` election
   * timeouts. A later answer still counts. Calls that overlap share one exchange with each member.
   */
  async refresh(ids: readonly number[], timeouts = 1): Promise<void> {
    const { clock, driver } = this.#parts;
    await waitAtMost(clock, timeouts * driver.electionMillis, Promise.all(ids.map((id) => this.#refreshOne(id))));
  }

  #refreshOne(id: number): Promise<void> {
    const { driver, transport } = this.#parts;
    if (transport === null || id === driver.id) return Promise.resolve();
    let refresh = this.#refreshing.get(id);
    if (refresh === undefined) {
      refresh = this.#exchange(id, this.#own(id), transport)
        .then((answer) => {
          if (answer !== null && this.#isAsked(id)) this.#take(id, answer);
        })
        .finally(() => this.#refreshing.delete(id));
      this.#refreshing.set(id, refresh);
    }
    return refresh;
  }

  #askAll(): void {
    for (const id of this.#review.members) if (id !== this.#parts.driver.id) this.#ask(id);
  }

  /** Asks one member repeatedly, until it leaves the configuration. */
  #ask(id: number): void {
    if (this.#asked.has(id)) return;
    this.#asked.add(id);
    void this.#rounds(id).finally(() => this.#asked.delete(id));
  }

  async #rounds(id: number): Promise<void> {
    const { driver, transport, records, votes, quarantine, clock, signal, failure } = this.#parts;
    while (transport !== null && this.#isAsked(id)) {
      const wasRecognised = this.#review.recognised;
      // Taken before the report, so that a change after it ends the pause.
      const pauses = this.#pauses.signal;
      const own = this.#own(id);
      const answer = await this.#exchange(id, own, transport);
      if (!this.#isAsked(id)) return;
      if (answer !== null) {
        this.#histories.answered(id, own, answer);
        this.#take(id, answer);
        this.#review.answered(id, answer);
        this.#parts.selfRepair.invited(answer.invitation, own.asksToRejoin || own.roomForCopy !== undefined);
      }
      this.#decide();
      // A member that answered before this start was recognised has not remembered it yet.
      const isSound = votes.attested && quarantine.reason === null;
      const isSettled = answer !== null && wasRecognised && isSound && driver.leaderId !== 0;
      // A hung write would occupy one of the few pool threads, which local reads need.
      if (isSettled && !records.isSaving && !driver.diskStalled)
        records.save().catch((error: unknown) => {
          // The next round writes it. A peer whose start is not remembered yet asks again.
          if (!isOutOfSpace(error)) failure.raise(error);
        });
      const pause = isSettled ? ROUND_MILLIS : driver.electionMillis / 10;
      await withAnySignal([signal, pauses], (either) => delay(clock, pause, either)).catch(() => undefined);
    }
  }

  #isAsked(id: number): boolean {
    return !this.#parts.signal.aborted && this.#review.members.has(id);
  }

  /**
   * Returns null when there is no answer. Notes when another process with this member's id is
   * connected there.
   */
  async #exchange(id: number, own: Attestation, transport: Transport): Promise<Attestation | null> {
    const { driver, contacts, clock, signal } = this.#parts;
    const millis = Math.max(ANSWER_MILLIS, driver.electionMillis);
    const expired = (): Error => new Error(`no answer within ${describeDuration(millis)}`);
    try {
      const bytes = await withDeadline(clock, millis, signal, expired, (either) =>
        transport.attest(id, encodeAttestation(own), either),
      );
      this.#conflictSince = null;
      const answer = decodeAttestation(bytes);
      this.#checkLevel(id, answer);
      if (answer.clockMicros !== undefined) clock.take(id, answer.clockMicros);
      clock.compare(driver.configuration.confState.voters);
      contacts.answered(id, [...answer.voters, ...answer.votersOutgoing]);
      return answer;
    } catch (error) {
      contacts.failed(id, errorMessage(error), subcodeOf(error));
      if (isStoreError(error) && error.is('IDENTITY_CONFLICT')) this.#takeConflict();
      return null;
    }
  }

  /**
   * Throws if the member's release is too old, so that neither attests the other. That also ends
   * this member, unless it has begun to take part in a cluster.
   */
  #checkLevel(id: number, other: Attestation): void {
    const { driver, records, reports, failure } = this.#parts;
    records.noteLevel(id, other.featureLevel);
    if (!records.isTooOld(id)) return;
    reports.take(id, other);
    const error = memberTooOld(id, driver.configuration.members.find((member) => member.id === id)?.name ?? String(id));
    if (!this.#hasTakenPart || driver.configuration.clusterId === null) failure.raise(error);
    throw error;
  }

  /** Handles what another member sent, as a request or as an answer. */
  #take(id: number, other: Attestation): void {
    const { reports, told } = this.#parts;
    told.take({ index: other.applied.index, voters: other.voters, votersOutgoing: other.votersOutgoing });
    if (!this.#parts.votes.attested) this.#askAll();
    reports.take(id, other);
    this.#judgeOwnStart(id, other);
    // Before, the configuration may lack voters, and this member would seem to be the only one.
    if (this.#review.isRecovered) this.#histories.judge(id, other);
  }

  #judgeOwnStart(id: number, { record }: Attestation): void {
    const { start, driver, log, quarantine, failure } = this.#parts;
    const found = contradiction({ ...start, place: { term: driver.term, index: log.lastIndex() } }, record);
    if (found === null) {
      this.#attestedBy.add(id);
      return;
    }
    // A member that attested this start and now knows a later one has met another process since.
    if (found === 'later-start' && this.#attestedBy.has(id)) {
      failure.raise(conflict('another process has taken the place of this member'));
      return;
    }
    const finding =
      found === 'later-start'
        ? `its data directory is a copy or was set back: it records ${start.generation - 1} earlier starts of this member, but another member has seen ${record?.generation ?? 0}`
        : `its data directory was set back: entry ${record?.acknowledged.index ?? 0} of term ${record?.acknowledged.term ?? 0}, which it had acknowledged, is missing`;
    quarantine.enter({ kind: 'set-back', finding });
  }

  /** Another process with this identity is connected to a member. */
  #takeConflict(): void {
    const { clock, failure } = this.#parts;
    const now = clock.monotonicMillis();
    this.#conflictSince ??= now;
    if (now - this.#conflictSince < CONFLICT_MILLIS) return;
    failure.raise(conflict('another process with the identity of this member is running'));
  }

  /** Returns whether this member takes part from now on. */
  #decide(): boolean {
    const begins = this.#conflictSince === null && this.#review.decide();
    this.#hasTakenPart ||= begins;
    return begins;
  }

  #own(receiver: number): Attestation {
    const { start, driver, state, records, reports } = this.#parts;
    const { voters, votersOutgoing } = driver.configuration.confState;
    const { lastTerm, lastIndex } = driver.status();
    return {
      ...start,
      recognised: this.#review.recognised,
      logEnd: { term: lastTerm, index: lastIndex },
      term: driver.term,
      voters: [...voters],
      votersOutgoing: [...votersOutgoing],
      applied: { term: state.appliedTerm, index: state.appliedIndex },
      history: state.history.current,
      historyThere: null,
      termThere: null,
      agreeing: this.#histories.agreeing,
      record: records.of(receiver),
      clockMicros: this.#parts.clock.system.nowMicros(),
      ...reports.own,
      asksToRejoin: this.#parts.selfRepair.isWanted,
      invitation: null,
    };
  }
}

/** Term and index of the last entry. */
export function endOf(log: RaftLogStore): EntryId {
  const index = log.lastIndex();
  const term = log.term(index);
  return { term: typeof term === 'number' ? term : 0, index };
}

function conflict(reason: string): StoreError<'IDENTITY_CONFLICT'> {
  const advice =
    'stop one of the two processes. To make a copy an independent cluster, run "graveyar cluster fork"; to add a member, start it with an empty data directory';
  return new StoreError('IDENTITY_CONFLICT', `${reason}: ${advice}`, { path: 'the data directory', advice });
}
