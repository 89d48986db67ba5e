/**
 * The background work of a member that gives disk space back and carries erasures out. It waits
 * until there is something to do, works in small steps at a limited rate, and resumes after a
 * restart where it was.
 *
 * Invariants: one task at a time. An erasure counts as carried out only when its bytes are in no
 * file of the state and of the log. Records that are not archived stay, unless the disk is full;
 * erasures never wait for that. Must not know who decides what is removed.
 */
import { membershipRefused } from '../../domain/errors.ts';
import { mergeRanges } from '../../domain/removal/erasure.ts';
import { delay } from '../../lib/clock.ts';
import type { Clock } from '../../lib/clock.ts';
import type { Overrun } from '../../ports/backups.ts';
import type { ReclaimableState } from '../state/reclaimable-state.ts';
import { kindRange, largeRecordKey, metaKeys, pageKey, streamIndexKey } from '../state/keys.ts';
import { changedFrom } from './changed-from.ts';
import { compactRange, compactRanges } from './compact-ranges.ts';
import { onConsistentState } from './consistent-work.ts';
import { eraseContent, GAP_MAX } from './erase-content.ts';
import type { PositionRange } from './erase-content.ts';
import { forgetIds } from './forget-ids.ts';
import { ForgottenPositions } from './forgotten-positions.ts';
import { hashSomeTags } from './hash-tags.ts';
import { noteReclaimed, removeReclaimedContent } from './index-removal.ts';
import type { IndexRemoval } from './index-removal.ts';
import { Pace } from '../../lib/flow/pace.ts';
import { PAGE_BYTES } from '../../record/page.ts';
import { PagePass } from './page-pass.ts';
import { decodeProgress, NOTHING_RECLAIMED } from './progress.ts';
import type { ReclaimProgress } from './progress.ts';

export interface ReclaimerParts {
  readonly state: ReclaimableState;
  /** Removes index entries. It is absent if the state has no indexes. */
  readonly indexes?: IndexRemoval;
  readonly clock: Clock;
  /** Receives a line for the log when work begins and ends. */
  readonly report: (message: string, fields: Readonly<Record<string, unknown>>) => void;
  /** Bytes read and written per second. 0: only erasures are carried out, at the default rate. */
  readonly bytesPerSecond: number;
  /** How often to check whether there is work. */
  readonly checkMillis?: number;
  /**
   * Retention by age and count removes events without an event that says so. Therefore a pass over
   * everything begins after this time, or after ten times as long as the last one took, whichever
   * is longer.
   */
  readonly everythingMillis?: number;
  /**
   * While it is true, the wait before a pass is at most half a minute, and nothing waits for the
   * archive. By default the disk never counts as full.
   */
  readonly isDiskFull?: () => boolean;
  /**
   * Returns the position below which the archive has all records. The default is Infinity, for a
   * store without an archive.
   */
  readonly archivedEnd?: () => Promise<number>;
  /** Called after a pass that has reclaimed records that were not archived. */
  readonly overran?: (overrun: Overrun) => void;
  /**
   * Removes all entries that are applied now from the files of the log. Everything applied is made
   * durable in the state before.
   */
  readonly forgetLog: (signal: AbortSignal) => Promise<void>;
  /**
   * Removes what is no longer needed from the files of the log, and from the engine's write-ahead
   * log.
   */
  readonly trimLog: () => Promise<void>;
}

export const DEFAULT_RECLAIM_RATE = 32 * 1024 * 1024;
export const CHECK_MILLIS = 1000;
/**
 * A pass begins when no metadata has changed between two checks, so that one pass covers the
 * deletion of many streams, or after the time of this many checks. The pause between two rounds of
 * erasures has the same limit.
 */
export const CHECKS_MAX = 30;
const EVERYTHING_MILLIS = 3_600_000;
const DISK_FULL_MILLIS = 30_000;
/** The pause after a full pass is at least this many times as long as the pass. */
const FULL_PASS_PAUSE_FACTOR = 10;
/** Space is given back after so many bytes were read, if at least a tenth of them is gone. */
const COMPACTION_BYTES = 256 * 1024 * 1024;
const FREED_SHARE_MIN = 0.1;
const ALL_PAGES: readonly PositionRange[] = [[0, Infinity]];

export class Reclaimer {
  readonly #parts: ReclaimerParts;
  readonly #pace: Pace;
  /** The reclaimed events that the current pass has met, and whose index entries may remain. */
  readonly #reclaimed = new ForgottenPositions();
  #task: 'idle' | 'reclaiming' | 'erasing' = 'idle';
  #progress: ReclaimProgress = NOTHING_RECLAIMED;
  /** When the next pass over everything is due. */
  #fullPassAt = 0;
  /** Whether an operator waits for a pass over everything that has not begun yet. */
  #isRequested = false;
  /** When it is due on a full disk. */
  #urgentPassAt = 0;
  /** The changes of metadata at the last check, and since when a pass has waited for their end. */
  #changesBefore = 0;
  #changingSince: number | null = null;
  /** All work that was due at this time is done. */
  #caughtUpAt: number;
  /** The next round of erasures does not begin before this time. */
  #roundAt = 0;
  /** The total time of all rounds of erasures, measured by `Pace.activeMillis`. */
  #erasingMillis = 0;
  /** The pages whose reclaimed content may still be in the engine's files, or in an index. */
  #unpurged: readonly PositionRange[] = ALL_PAGES;
  #throttledUntil = 0;
  #freedBytes = 0;
  #removedEvents = 0;
  #passes = 0;
  #erasures = 0;
  #overrun: Overrun | null = null;

  constructor(parts: ReclaimerParts) {
    this.#parts = parts;
    const { state, clock, bytesPerSecond } = parts;
    this.#pace = new Pace(clock, bytesPerSecond || DEFAULT_RECLAIM_RATE, () => state.view().end);
    this.#caughtUpAt = clock.monotonicMillis();
  }

  /** Works until the signal is aborted. Then rejects with its reason, or before with a failure. */
  async run(signal: AbortSignal): Promise<never> {
    const { clock, state, bytesPerSecond, checkMillis = CHECK_MILLIS } = this.#parts;
    await this.#restore();
    this.#reclaimed.clear();
    this.#fullPassAt = clock.monotonicMillis() + this.#everythingMillis;
    for (;;) {
      await delay(clock, checkMillis, signal);
      if (state.tagKeys.haveText) await this.hashTags(signal);
      if (this.#isRoundDue) await this.erase(signal);
      if (bytesPerSecond === 0 || clock.monotonicMillis() < this.#throttledUntil) continue;
      const { end: since } = state.view();
      const from = await onConsistentState(state, { clock, signal }, () => this.#passFrom());
      if (from !== null) await this.reclaim(from, signal, since);
      else if (this.#changingSince === null) this.#caughtUpAt = clock.monotonicMillis();
    }
  }

  /** See `ClusterAdmin.reclaim`. */
  request(): void {
    if (this.#parts.bytesPerSecond === 0) throw membershipRefused('reclaiming is paused, because --reclaim-rate is 0');
    this.#isRequested = true;
  }

  get #everythingMillis(): number {
    return this.#parts.everythingMillis ?? EVERYTHING_MILLIS;
  }

  get #waitMillisMax(): number {
    return CHECKS_MAX * (this.#parts.checkMillis ?? CHECK_MILLIS);
  }

  get #isRoundDue(): boolean {
    return this.#parts.state.erasures.any && this.#parts.clock.monotonicMillis() >= this.#roundAt;
  }

  /** A clock for the length of passes. It stands still during erasures and stalls. */
  get #passMillis(): number {
    return this.#pace.activeMillis - this.#erasingMillis;
  }

  /** Positions that the current pass still has to look at; 0: none runs. */
  get remaining(): number {
    return Math.max(0, this.#progress.end - this.#progress.next);
  }

  /** Null means that no record was reclaimed before it was archived, since this member started. */
  get overrun(): Overrun | null {
    return this.#overrun;
  }

  /** Values for metrics, by name. */
  gauges(): ReadonlyMap<string, number> {
    const { clock, bytesPerSecond } = this.#parts;
    const lagMillis = bytesPerSecond === 0 ? 0 : clock.monotonicMillis() - this.#caughtUpAt;
    return new Map([
      ['reclaim_lag_seconds', Math.floor(lagMillis / 1000)],
      ['reclaim_running', this.#task === 'idle' ? 0 : 1],
      ['reclaim_remaining_positions', this.remaining],
      ['reclaim_passes_total', this.#passes],
      ['reclaim_freed_bytes_total', this.#freedBytes],
      ['reclaim_removed_events_total', this.#removedEvents],
      ['reclaim_erasures_total', this.#erasures],
      ['reclaim_erasures_pending', this.#parts.state.erasures.pending],
    ]);
  }

  /**
   * Removes everything that can go, from the page at or after `from` to the current end. Rounds of
   * erasures take turns with the pass. Changes of metadata from the position `since` on are left to
   * the next pass.
   */
  async reclaim(from: number, signal: AbortSignal, since: number = this.#parts.state.view().end): Promise<void> {
    const { state, clock, report } = this.#parts;
    const archived = await onConsistentState(state, { clock, signal }, () => this.#archivedEnd());
    const overrun = this.#overrun;
    const { end } = state.view();
    const isResumed = this.#progress.next < this.#progress.end;
    const begin = isResumed ? this.#progress : { next: from, end, since };
    const started = clock.monotonicMillis();
    const activeSince = this.#passMillis;
    if (begin.next === 0 && !isResumed) this.#isRequested = false;
    this.#progress = begin;
    const pass = new PagePass(state, begin, { clock, signal });
    const pace = this.#paceWithErasures();
    this.#pace.begin();
    report('reclaiming space', { from: begin.next, to: begin.end });
    this.#task = 'reclaiming';
    let pieceFrom = begin.next;
    let pieceRead = 0;
    let pieceFreed = 0;
    do {
      await pace.spend(await this.#step(pass, archived), signal);
      await this.#removeIndexEntries(pass, signal);
      this.#progress = pass.progress;
      if (pass.forgotten.isFull || pass.done) {
        this.#freedBytes += await forgetIds(state, pass.forgotten, pace, signal);
        pass.forgotten.clear();
      }
      const read = pass.readBytes - pieceRead;
      const freed = pass.freedBytes - pieceFreed;
      if (read < COMPACTION_BYTES && !pass.done) continue;
      if (freed > read * FREED_SHARE_MIN) await this.#compact([[pieceFrom, pass.progress.next]], pace, signal);
      pieceFrom = pass.progress.next;
      pieceRead = pass.readBytes;
      pieceFreed = pass.freedBytes;
    } while (!pass.done);
    if (this.#overrun !== overrun && this.#overrun !== null) this.#parts.overran?.(this.#overrun);
    if (pass.freedBytes > pass.readBytes * FREED_SHARE_MIN)
      await this.#compactIndexes(begin.next, pass.progress.next, pace, signal);
    // Removed events also take space in the Raft log and in the engine's write-ahead log.
    if (pass.freedBytes > 0) await this.#parts.trimLog();
    this.#passes += 1;
    this.#freedBytes += pass.freedBytes;
    this.#task = 'idle';
    const now = clock.monotonicMillis();
    const worked = this.#passMillis - activeSince;
    if (begin.next === 0) {
      const pause = FULL_PASS_PAUSE_FACTOR * worked;
      this.#fullPassAt = now + Math.max(this.#everythingMillis, pause);
      this.#urgentPassAt = now + Math.max(DISK_FULL_MILLIS, pause);
    }
    this.#throttledUntil = now + worked;
    this.#caughtUpAt = started;
    report('space reclaimed', {
      readBytes: pass.readBytes,
      freedBytes: pass.freedBytes,
      removedEvents: pass.removedEvents,
      millis: Math.round(now - started),
    });
  }

  /**
   * Removing index entries rewrites whole runs, so it is deferred to the end of the pass if
   * possible.
   */
  async #removeIndexEntries(pass: PagePass, signal: AbortSignal): Promise<void> {
    noteReclaimed(this.#reclaimed, pass.left);
    if (!pass.done && !this.#reclaimed.isFull) return;
    await this.#parts.indexes?.remove(this.#reclaimed, 'events', signal);
    this.#reclaimed.clear();
    this.#pace.begin();
  }

  /** The disk is asked at each step: the archived records may have made enough room. */
  async #step(pass: PagePass, archived: number): Promise<number> {
    const { next: from } = pass.progress;
    const bytes = await pass.step(this.#limit(archived));
    if (pass.reclaimed.length > 0)
      this.#unpurged = mergeRanges([...this.#unpurged, [from, pass.progress.next]], GAP_MAX);
    for (const { count } of pass.reclaimed) this.#removedEvents += count;
    const first = pass.reclaimed.find(({ firstPosition }) => firstPosition >= archived);
    if (first === undefined) return bytes;
    const own = { position: first.firstPosition, from: first.createdAt };
    const earlier = this.#overrun !== null && this.#overrun.position >= archived ? this.#overrun : own;
    this.#overrun = { ...(earlier.position < own.position ? earlier : own), to: this.#parts.state.lastCreatedAt() };
    return bytes;
  }

  #archivedEnd(): Promise<number> {
    return this.#parts.archivedEnd?.() ?? Promise.resolve(Infinity);
  }

  /** Returns the position below which records may be reclaimed now. */
  #limit(archived: number): number {
    return this.#parts.isDiskFull?.() === true ? Infinity : archived;
  }

  /** The pace of a pass. A pass may take hours, so erasures are carried out meanwhile. */
  #paceWithErasures(): Pick<Pace, 'spend'> {
    return {
      spend: async (bytes, signal) => {
        await this.#pace.spend(bytes, signal);
        if (!this.#isRoundDue) return;
        await this.erase(signal);
        this.#task = 'reclaiming';
        this.#pace.begin();
      },
    };
  }

  /** Carries out the erasures that are applied now. */
  async erase(signal: AbortSignal): Promise<void> {
    const { state, clock, report, forgetLog, indexes, checkMillis = CHECK_MILLIS } = this.#parts;
    const { end } = state.view();
    const erased = state.erasures.beginRound();
    const erasures = erased.additions;
    const activeSince = this.#pace.activeMillis;
    this.#task = 'erasing';
    this.#pace.begin();
    const { pages, ranges, forgottenFrom } = await eraseContent(state, erased, this.#pace, { clock, signal, indexes });
    await state.keyValue.flush();
    // It is not known which pages had the forgotten events, so all pages that may have old values
    // are compacted. A page has fewer events than bytes.
    const unknownFrom = Math.max(0, (forgottenFrom ?? Infinity) - PAGE_BYTES);
    const hasReclaimed = this.#progress.end > 0;
    const unknown = hasReclaimed ? rangesWithin(this.#unpurged, unknownFrom, end) : [];
    await this.#compact(mergeRanges([...ranges, ...unknown]), this.#pace, signal);
    if (indexes && unknown[0]) await removeReclaimedContent(indexes, state.view(), unknown[0][0], this.#pace, signal);
    await indexes?.finishErasures(end, signal);
    await forgetLog(signal);
    await state.erasures.finishRound(state.keyValue, end);
    this.#unpurged = rangesWithin(this.#unpurged, 0, unknownFrom);
    const worked = this.#pace.activeMillis - activeSince;
    this.#erasingMillis += worked;
    // The pause leaves time for a pass, and the erasures that arrive in it share the next round.
    this.#roundAt = clock.monotonicMillis() + Math.min(Math.max(worked, checkMillis), this.#waitMillisMax);
    this.#erasures += erasures;
    this.#task = 'idle';
    report('erasures carried out', { erasures, pages, below: end });
  }

  /** Replaces the tag index entries of format 1. */
  async hashTags(signal: AbortSignal): Promise<void> {
    const { keyValue, tagKeys } = this.#parts.state;
    this.#pace.begin();
    for (let bytes = 1; bytes > 0;) {
      bytes = await hashSomeTags(keyValue);
      await this.#pace.spend(2 * bytes, signal);
    }
    await keyValue.compact(kindRange('textTag'));
    // The engine's manifest still names keys with the text of tags.
    await keyValue.renew();
    tagKeys.haveText = false;
  }

  async #restore(): Promise<void> {
    const [stored = null] = await this.#parts.state.keyValue.getMany([metaKeys.reclaim]);
    if (stored !== null) this.#progress = decodeProgress(stored);
    this.#unpurged = ALL_PAGES;
  }

  /** Where a pass must begin now; null if there is nothing to do. */
  async #passFrom(): Promise<number | null> {
    const { state, clock } = this.#parts;
    if (!state.retentions.any) return null;
    const limit = this.#limit(await this.#archivedEnd());
    if (limit === 0) return null;
    const { next, end, since } = this.#progress;
    if (next < end) return next;
    if (this.#isRequested || clock.monotonicMillis() >= this.#fullPassAt) return 0;
    if (this.#parts.isDiskFull?.() === true && clock.monotonicMillis() >= this.#urgentPassAt) return 0;
    const { changes } = state.retentions;
    const hasChanged = changes !== this.#changesBefore;
    this.#changesBefore = changes;
    this.#changingSince ??= clock.monotonicMillis();
    if (hasChanged && clock.monotonicMillis() - this.#changingSince < this.#waitMillisMax) return null;
    this.#changingSince = null;
    const view = state.view();
    return changedFrom({ ...view, end: Math.min(view.end, limit) }, since);
  }

  async #compact(ranges: readonly PositionRange[], pace: Pick<Pace, 'spend'>, signal: AbortSignal): Promise<void> {
    const { keyValue } = this.#parts.state;
    for (const keyOf of [pageKey, largeRecordKey]) await compactRanges(keyValue, keyOf, ranges, pace, signal);
  }

  async #compactIndexes(from: number, to: number, pace: Pick<Pace, 'spend'>, signal: AbortSignal): Promise<void> {
    const { keyValue } = this.#parts.state;
    await compactRange(keyValue, (number) => streamIndexKey(number, 0), from, to, pace, signal);
    for (const kind of ['type', 'tag', 'streamHead'] as const) {
      const range = kindRange(kind);
      const bytes = await keyValue.approximateSize(range);
      if (bytes > COMPACTION_BYTES) continue;
      await keyValue.compact(range);
      await pace.spend(bytes, signal);
    }
  }
}

/** Returns the parts of the ranges at first <= position < end. */
function rangesWithin(ranges: readonly PositionRange[], first: number, end: number): readonly PositionRange[] {
  const cut = ranges.map(([from, to]): PositionRange => [Math.max(from, first), Math.min(to, end)]);
  return cut.filter(([from, to]) => from < to);
}
