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
import { delay } from '../../lib/clock.ts';
import type { Clock } from '../../lib/clock.ts';
import type { Overrun } from '../../ports/backups.ts';
import type { ReclaimableState } from '../state/reclaimable-state.ts';
import { kindRange, largeRecordKey, metaKeys, pageKey, streamIndexKey } from '../state/keys.ts';
import { changedFrom } from './changed-from.ts';
import { compactRange } from './compact-ranges.ts';
import { onConsistentState } from './consistent-work.ts';
import { eraseContent } from './erase-content.ts';
import { forgetIds } from './forget-ids.ts';
import { ForgottenPositions } from './forgotten-positions.ts';
import { hashSomeTags } from './hash-tags.ts';
import { noteReclaimed, removeReclaimedContent } from './index-removal.ts';
import type { IndexRemoval } from './index-removal.ts';
import { Pace } from './pace.ts';
import { PAGE_BYTES } from '../../record/page.ts';
import { PagePass } from './page-pass.ts';
import { decodeProgress, NOTHING_RECLAIMED } from './progress.ts';
import type { ReclaimProgress } from './progress.ts';

export interface ReclaimerParts {
  readonly state: ReclaimableState;
  /** A state that has no builder of indexes has no indexes. */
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
 * deletion of many streams, or after this many checks.
 */
export const CHECKS_MAX = 30;
const EVERYTHING_MILLIS = 3_600_000;
const DISK_FULL_MILLIS = 30_000;
const FULL_PASS_REST = 10;
/** Space is given back after so many bytes were read, if at least a tenth of them is gone. */
const COMPACTION_BYTES = 256 * 1024 * 1024;
const FREED_SHARE_MIN = 0.1;

/** What was applied when a pass was decided on. It must not miss what came later. */
interface KnownChanges {
  /** The end of the state. The next pass handles changes of metadata after it. */
  readonly since: number;
  /** See `Erasures.changes`. */
  readonly erasures: number;
}

export class Reclaimer {
  readonly #parts: ReclaimerParts;
  readonly #pace: Pace;
  /** The reclaimed events that the current pass has met, and whose index entries may remain. */
  readonly #reclaimed = new ForgottenPositions();
  #task: 'idle' | 'reclaiming' | 'erasing' = 'idle';
  #progress: ReclaimProgress = NOTHING_RECLAIMED;
  /** When the next pass over everything is due. */
  #fullPassAt = 0;
  /** When the current one began, if there is one, in the active time of the pace. */
  #fullPassSince: number | null = null;
  /** Whether an operator waits for a pass over everything that has not begun yet. */
  #isRequested = false;
  /** When it is due on a full disk. */
  #urgentPassAt = 0;
  /** The changes of metadata at the last check, and the checks since a pass was due. */
  #changesBefore = 0;
  #checks = 0;
  #restUntil = 0;
  #freedBytes = 0;
  #removedEvents = 0;
  #passes = 0;
  #erasures = 0;
  #overrun: Overrun | null = null;

  constructor(parts: ReclaimerParts) {
    this.#parts = parts;
    const { state, clock, bytesPerSecond } = parts;
    this.#pace = new Pace(clock, bytesPerSecond || DEFAULT_RECLAIM_RATE, () => state.view().end);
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
      const { changes: erasures } = state.erasures;
      if (state.erasures.any) await this.erase(signal);
      if (bytesPerSecond === 0 || clock.monotonicMillis() < this.#restUntil) continue;
      const { end: since } = state.view();
      const from = await onConsistentState(state, { clock, signal }, () => this.#passFrom());
      if (from !== null) await this.reclaim(from, signal, { since, erasures });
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

  /** Whether this member may have removed events from its state. */
  get #hasReclaimed(): boolean {
    return this.#progress.end > 0;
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
    return new Map([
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
   * Removes everything that can go, from the page at or after `from` to the current end. Ends early
   * when an erasure is applied: it must not wait for a long pass, which is continued later. Takes
   * at least one step, so that a pass makes progress between many erasures.
   */
  async reclaim(from: number, signal: AbortSignal, known: KnownChanges = this.#known()): Promise<void> {
    const { state, clock, report } = this.#parts;
    const archived = await onConsistentState(state, { clock, signal }, () => this.#archivedEnd());
    const overrun = this.#overrun;
    const { end } = state.view();
    const isResumed = this.#progress.next < this.#progress.end;
    const begin = isResumed ? this.#progress : { next: from, end, since: known.since };
    const started = clock.monotonicMillis();
    const activeSince = this.#pace.activeMillis;
    if (begin.next === 0) this.#fullPassSince = activeSince;
    if (begin.next === 0 && !isResumed) this.#isRequested = false;
    this.#progress = begin;
    const pass = new PagePass(state, begin, { clock, signal });
    const isOver = (): boolean => pass.done || state.erasures.changes !== known.erasures;
    const pace = this.#paceWithErasures();
    this.#pace.begin();
    report('reclaiming space', { from: begin.next, to: begin.end });
    this.#task = 'reclaiming';
    let pieceFrom = begin.next;
    let pieceRead = 0;
    let pieceFreed = 0;
    do {
      await this.#pace.spend(await this.#step(pass, archived), signal);
      await this.#removeIndexEntries(pass, signal);
      this.#progress = pass.progress;
      if (pass.forgotten.isFull || isOver()) {
        this.#freedBytes += await forgetIds(state, pass.forgotten, pace, signal);
        pass.forgotten.clear();
      }
      const read = pass.readBytes - pieceRead;
      const freed = pass.freedBytes - pieceFreed;
      if (read < COMPACTION_BYTES && !isOver()) continue;
      if (freed > read * FREED_SHARE_MIN) await this.#compact(pieceFrom, pass.progress.next, pace, signal);
      pieceFrom = pass.progress.next;
      pieceRead = pass.readBytes;
      pieceFreed = pass.freedBytes;
    } while (!isOver());
    if (this.#overrun !== overrun && this.#overrun !== null) this.#parts.overran?.(this.#overrun);
    if (pass.freedBytes > pass.readBytes * FREED_SHARE_MIN)
      await this.#compactIndexes(begin.next, pass.progress.next, pace, signal);
    // Removed events also take space in the Raft log and in the engine's write-ahead log.
    if (pass.freedBytes > 0) await this.#parts.trimLog();
    this.#passes += pass.done ? 1 : 0;
    this.#freedBytes += pass.freedBytes;
    this.#removedEvents += pass.removedEvents;
    this.#task = 'idle';
    const now = clock.monotonicMillis();
    if (pass.done && this.#fullPassSince !== null) {
      const rest = FULL_PASS_REST * (this.#pace.activeMillis - this.#fullPassSince);
      this.#fullPassAt = now + Math.max(this.#everythingMillis, rest);
      this.#urgentPassAt = now + Math.max(DISK_FULL_MILLIS, rest);
      this.#fullPassSince = null;
    }
    this.#restUntil = now + (this.#pace.activeMillis - activeSince);
    report('space reclaimed', {
      readBytes: pass.readBytes,
      freedBytes: pass.freedBytes,
      removedEvents: pass.removedEvents,
      millis: Math.round(now - started),
    });
  }

  /** Whole runs are rewritten for this, so it waits for the end of the pass if it can. */
  async #removeIndexEntries(pass: PagePass, signal: AbortSignal): Promise<void> {
    noteReclaimed(this.#reclaimed, pass.left);
    if (!pass.done && !this.#reclaimed.isFull) return;
    await this.#parts.indexes?.remove(this.#reclaimed, 'events', signal);
    this.#reclaimed.clear();
    this.#pace.begin();
  }

  /** The disk is asked at each step: the archived records may have made enough room. */
  async #step(pass: PagePass, archived: number): Promise<number> {
    const bytes = await pass.step(this.#limit(archived));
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

  /**
   * The pace of the work between and after the steps of a pass. It may take hours, so erasures are
   * carried out meanwhile.
   */
  #paceWithErasures(): Pick<Pace, 'spend'> {
    return {
      spend: async (bytes, signal) => {
        await this.#pace.spend(bytes, signal);
        if (!this.#parts.state.erasures.any) return;
        await this.erase(signal);
        this.#task = 'reclaiming';
        this.#pace.begin();
      },
    };
  }

  #known(): KnownChanges {
    const { state } = this.#parts;
    return { since: state.view().end, erasures: state.erasures.changes };
  }

  /** Carries out the erasures that are applied now. */
  async erase(signal: AbortSignal): Promise<void> {
    const { state, clock, report, forgetLog, indexes } = this.#parts;
    const { end } = state.view();
    const erased = state.erasures.beginRound();
    const erasures = erased.additions;
    this.#task = 'erasing';
    this.#pace.begin();
    const { pages, ranges, forgottenFrom } = await eraseContent(state, erased, this.#pace, { clock, signal, indexes });
    await state.keyValue.flush();
    // Pages that were rewritten earlier may have old values with erased content in the engine's
    // files. It is not known which pages, so all are compacted. A page has fewer events than bytes.
    const unknownFrom = this.#hasReclaimed && forgottenFrom !== null ? Math.max(0, forgottenFrom - PAGE_BYTES) : end;
    for (const [from, to] of ranges) await this.#compact(from, Math.min(to, unknownFrom), this.#pace, signal);
    await this.#compact(unknownFrom, end, this.#pace, signal);
    if (indexes && unknownFrom < end)
      await removeReclaimedContent(indexes, state.view(), unknownFrom, this.#pace, signal);
    await indexes?.finishErasures(end, signal);
    await forgetLog(signal);
    await state.erasures.finishRound(state.keyValue, end);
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
    this.#checks = hasChanged ? this.#checks + 1 : 0;
    if (hasChanged && this.#checks < CHECKS_MAX) return null;
    this.#checks = 0;
    const view = state.view();
    return changedFrom({ ...view, end: Math.min(view.end, limit) }, since);
  }

  async #compact(from: number, to: number, pace: Pick<Pace, 'spend'>, signal: AbortSignal): Promise<void> {
    const { keyValue } = this.#parts.state;
    for (const keyOf of [pageKey, largeRecordKey]) await compactRange(keyValue, keyOf, from, to, pace, signal);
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
