/**
 * The background work of a member that gives disk space back and carries erasures out. It waits
 * until there is something to do, works in small steps at a limited rate, and resumes after a
 * restart where it was.
 *
 * Invariants: one task at a time. An erasure counts as carried out only when its bytes are in no
 * file of the state and of the log. Records that are not archived stay, unless the disk is full;
 * erasures never wait for that.
 */
import { membershipRefused } from '../../domain/errors.ts';
import { RECLAIMED_EVENTS } from '../../domain/removal/erasure.ts';
import { delay } from '../../lib/clock.ts';
import { Pace } from '../../lib/flow/pace.ts';
import { MiB } from '../../lib/sizes.ts';
import type { Overrun } from '../ports/backups.ts';
import { PAGE_BYTES } from '../record/page.ts';
import { metaKeys } from '../state/keys.ts';
import { PIECE_BYTES_MAX, recordBytes } from './compact-ranges.ts';
import { onConsistentState } from './consistent-work.ts';
import { runErasureRound } from './erasure-round.ts';
import type { ErasureParts, RoundProgress } from './erasure-round.ts';
import { hasChanges, RemovedRecords } from './find-removed.ts';
import { purgeTextTags } from '../migrations/text-tags.ts';
import { forgetIds } from './forget-ids.ts';
import { FREED_SHARE_MIN, FreedSpace } from './freed-space.ts';
import { PagePass } from './page-pass.ts';
import { decodeProgress, encodeProgress, NOTHING_RECLAIMED } from './progress.ts';
import type { ReclaimProgress } from './progress.ts';
import { FOUND_PAGES_MAX } from './stream-records.ts';

/** What can be tuned. Both engines pass this object on as a whole. */
export interface ReclaimOptions {
  /** Bytes read and written per second. 0: only erasures are carried out, at the default rate. */
  readonly bytesPerSecond?: number;
  /** How often to check whether there is work. */
  readonly checkMillis?: number;
  /**
   * Retention by age and count removes events without an event that says so. Therefore a pass over
   * all streams with such limits begins after this time, or after ten times as long as the last one
   * took, whichever is longer.
   */
  readonly everythingMillis?: number;
}

export interface ReclaimerParts extends ErasureParts, ReclaimOptions {
  /** Receives a line for the log when work begins and ends. */
  readonly report: (message: string, fields: Readonly<Record<string, unknown>>) => void;
  /**
   * While it is true, the wait before a pass is at most half a minute, and nothing waits for the
   * archive. By default the disk never counts as full.
   */
  readonly isDiskFull?: () => boolean;
  /**
   * While it is true, space is freed as eagerly, but the archive is awaited. The size of this
   * member's data then shows what a new copy would take.
   */
  readonly isOtherDiskFull?: () => boolean;
  /**
   * Returns the position below which the archive has all records. The default is Infinity, for a
   * store without an archive.
   */
  readonly archivedEnd?: () => Promise<number>;
  /** Called after a pass that has reclaimed records that were not archived. */
  readonly overran?: (overrun: Overrun) => void;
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
/** A pass is followed by a pause of the same length, up to this. */
const PAUSE_MILLIS_MAX = 600_000;
/** The pause after a pass over all limits is at least this many times as long as the pass. */
const LIMITS_PAUSE_FACTOR = 10;
/** An event has about this many bytes in the event id index and the built-in indexes. */
const ENTRY_BYTES = 32;
/** Fewer bytes of surplus index entries are never worth a full pass. */
export const SURPLUS_BYTES_MIN = 4 * MiB;

/**
 * What a pass covers: the streams whose metadata has changed, also those with a maximum count or
 * age, or all pages.
 */
export type PassKind = 'changes' | 'limits' | 'full';

export class Reclaimer {
  readonly #parts: ReclaimerParts;
  readonly #pace: Pace;
  readonly #freed: FreedSpace;
  #task: 'idle' | 'reclaiming' | 'erasing' = 'idle';
  #progress: ReclaimProgress = NOTHING_RECLAIMED;
  #round: RoundProgress | null = null;
  /** The removed events that the current pass has found, and not yet visited. */
  #foundEvents = 0;
  /** When the next pass over the streams with limits is due. */
  #limitsPassAt = 0;
  /** When it is due on a full disk. */
  #urgentPassAt = 0;
  /** Whether an operator waits for a full pass that has not begun yet. */
  #isRequested = false;
  /** The changes of metadata at the last check, and since when a pass has waited for their end. */
  #changesBefore = 0;
  #changingSince: number | null = null;
  /** All work that was due at this time is done. */
  #caughtUpAt: number;
  /** The next round of erasures does not begin before this time. */
  #roundAt = 0;
  /** The total time of all rounds of erasures, measured by `Pace.activeMillis`. */
  #erasingMillis = 0;
  #throttledUntil = 0;
  #workedBytes = 0;
  #freedBytes = 0;
  #removedEvents = 0;
  #passes = 0;
  #erasures = 0;
  #overrun: Overrun | null = null;

  constructor(parts: ReclaimerParts) {
    this.#parts = parts;
    const { state, clock, bytesPerSecond = DEFAULT_RECLAIM_RATE } = parts;
    this.#pace = new Pace(clock, bytesPerSecond || DEFAULT_RECLAIM_RATE, () => state.view().end);
    this.#freed = new FreedSpace(state);
    this.#caughtUpAt = clock.monotonicMillis();
  }

  /** Works until the signal is aborted. Then rejects with its reason, or before with a failure. */
  async run(signal: AbortSignal): Promise<never> {
    const { clock, state, bytesPerSecond, checkMillis = CHECK_MILLIS } = this.#parts;
    const [stored = null] = await state.keyValue.getMany([metaKeys.reclaim]);
    if (stored !== null) this.#progress = decodeProgress(stored);
    this.#foundEvents = 0;
    this.#limitsPassAt = clock.monotonicMillis() + this.#everythingMillis;
    for (;;) {
      await delay(clock, checkMillis, signal);
      this.#pace.begin();
      await purgeTextTags(state, this.#pace, signal);
      if (this.#isRoundDue) await this.erase(signal);
      if (bytesPerSecond === 0 || clock.monotonicMillis() < this.#throttledUntil) continue;
      const kind = await onConsistentState(state, { clock, signal }, () => this.#duePass());
      if (kind !== null) await this.pass(kind, signal);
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

  /** Such a round runs a pass itself, so it cannot take turns with one. */
  get #erasureNeedsPass(): boolean {
    return this.#parts.state.erasures.of(RECLAIMED_EVENTS) !== null;
  }

  /** A clock for the length of passes. It stands still during erasures and stalls. */
  get #passMillis(): number {
    return this.#pace.activeMillis - this.#erasingMillis;
  }

  /** Positions that the current pass still has to look at; 0: none runs. */
  get remaining(): number {
    return Math.max(0, this.#progress.end - this.#progress.next) + this.#foundEvents;
  }

  /** How far the current round of erasures is, or null if none runs. */
  get erasureProgress(): Readonly<RoundProgress> | null {
    return this.#round && { ...this.#round };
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
      ['reclaim_worked_bytes_total', this.#workedBytes + (this.#round?.doneBytes ?? 0)],
      ['reclaim_freed_bytes_total', this.#freedBytes],
      ['reclaim_removed_events_total', this.#removedEvents],
      ['reclaim_erasures_total', this.#erasures],
      ['reclaim_erasures_pending', this.#parts.state.erasures.pending],
    ]);
  }

  /** Runs a pass. Rounds of erasures take turns with it. */
  async pass(kind: PassKind, signal: AbortSignal): Promise<void> {
    const { state, clock, report } = this.#parts;
    const archived = await onConsistentState(state, { clock, signal }, () => this.#archivedEnd());
    const overrun = this.#overrun;
    const started = clock.monotonicMillis();
    const activeSince = this.#passMillis;
    const begin = this.#beginProgress(kind);
    const pass = new PagePass(state, begin, { clock, signal }, (page, bytes) => this.#freed.add(page, bytes));
    this.#pace.begin();
    report('reclaiming space', kind === 'full' ? { kind, from: begin.next, to: begin.end } : { kind });
    this.#task = 'reclaiming';
    const steps = kind === 'full' ? this.#allPages(pass, archived) : this.#removedPages(pass, kind, archived);
    await this.#follow(pass, kind, steps, signal);
    await state.keyValue.write((batch) => {
      batch.put(metaKeys.reclaim, encodeProgress(this.#progress));
      if (kind === 'full' && begin.next === 0) state.garbage.removeEvents(batch);
    });
    if (this.#overrun !== overrun && this.#overrun !== null) this.#parts.overran?.(this.#overrun);
    this.#passes += 1;
    this.#freedBytes += pass.freedBytes;
    this.#task = 'idle';
    const now = clock.monotonicMillis();
    const worked = this.#passMillis - activeSince;
    if (kind !== 'changes') {
      const pause = kind === 'limits' ? LIMITS_PAUSE_FACTOR * worked : 0;
      this.#limitsPassAt = now + Math.max(this.#everythingMillis, pause);
      this.#urgentPassAt = now + Math.max(DISK_FULL_MILLIS, pause);
    }
    this.#throttledUntil = now + Math.min(worked, PAUSE_MILLIS_MAX);
    this.#caughtUpAt = started;
    const { readBytes, freedBytes, removedEvents } = pass;
    report('space reclaimed', { readBytes, freedBytes, removedEvents, millis: Math.round(now - started) });
  }

  /** An interrupted full pass keeps its progress. */
  #beginProgress(kind: PassKind): ReclaimProgress {
    const { end } = this.#parts.state.view();
    if (this.#progress.next < this.#progress.end) return this.#progress;
    if (kind === 'full') {
      this.#isRequested = false;
      this.#progress = { next: 0, end, since: end, expiredAt: end };
    } else this.#progress = { ...this.#progress, next: end, end };
    return this.#progress;
  }

  /** Takes the steps of a full pass, and yields their bytes. */
  async *#allPages(pass: PagePass, archived: number): AsyncGenerator<number> {
    while (!pass.done) {
      const bytes = await pass.step(this.#limit(archived));
      this.#progress = pass.progress;
      this.#count(pass, archived);
      yield bytes;
    }
  }

  /** Takes the steps of any other pass. It collects pages first, because streams share them. */
  async *#removedPages(pass: PagePass, kind: PassKind, archived: number): AsyncGenerator<number> {
    const { since, expiredAt = 0 } = this.#progress;
    let end = this.#removalsEnd(archived);
    const removed = new RemovedRecords(this.#parts.state);
    // The periodic pass also frees archived records whose removal is not archived yet.
    const searchEnd = kind === 'limits' ? this.#removalsEnd(Infinity) : end;
    const searches = [removed.byChanges(since, searchEnd)];
    if (kind === 'limits' && expiredAt < searchEnd) searches.push(removed.byLimits(expiredAt));
    for (const search of searches) {
      for (let isOver = false; !isOver;) {
        const pages = new Set<number>();
        let events = 0;
        while (!isOver && pages.size < FOUND_PAGES_MAX) {
          const found = await search.next();
          isOver = found.done === true;
          for (const { pagePosition, count } of found.done === true ? [] : found.value) {
            if (pagePosition >= end) continue;
            pages.add(pagePosition);
            events += count;
          }
          this.#foundEvents = events;
          yield PAGE_BYTES;
        }
        for (const left = [...pages].sort((a, b) => a - b); left.length > 0;) {
          const below = this.#limit(archived);
          end = Math.min(end, below);
          const bytes = await pass.visit(left, below);
          this.#foundEvents = Math.ceil((events * left.length) / pages.size);
          this.#count(pass, archived);
          yield bytes;
        }
      }
    }
    const covered = { since: Math.max(since, end), expiredAt: Math.max(expiredAt, kind === 'limits' ? end : 0) };
    this.#progress = { ...this.#progress, ...covered };
  }

  /** Paces the steps of a pass, and gives back the space that they free, where that pays. */
  async #follow(pass: PagePass, kind: PassKind, steps: AsyncGenerator<number>, signal: AbortSignal): Promise<void> {
    const { state, indexes, trimLog } = this.#parts;
    const pace = this.#paceWithErasures();
    // This rewrites whole runs, so it waits for the end of the pass if possible.
    const removeEntries = async (): Promise<void> => {
      const onBytes = (bytes: number): void => void (this.#workedBytes += bytes);
      const shareMin = kind === 'full' ? 0 : FREED_SHARE_MIN;
      await indexes?.remove(pass.gone, { shareMin, onBytes }, signal);
      this.#pace.begin();
      this.#freedBytes += await forgetIds(state, pass.forgotten, pace, signal);
      pass.gone.clear();
      pass.forgotten.clear();
    };
    let compacted = 0;
    let compactAt = PIECE_BYTES_MAX;
    for await (const bytes of steps) {
      await pace.spend(bytes, signal);
      if (pass.gone.isFull) await removeEntries();
      if (pass.readBytes < compactAt) continue;
      compacted += await this.#freed.compactRecords(this.#isUrgent, pace, signal);
      compactAt = pass.readBytes + PIECE_BYTES_MAX;
    }
    await removeEntries();
    compacted += await this.#freed.compactRecords(this.#isUrgent, pace, signal);
    if (compacted === 0 && kind !== 'full' && !(this.#isUrgent && pass.freedBytes > 0)) return;
    await this.#freed.compactEntries(compacted, pace, signal);
    await indexes?.compact(signal);
    // Removed events also take space in the Raft log and in the engine's write-ahead log.
    await trimLog();
  }

  /** Counts the records of the last step, and notes those that were not archived. */
  #count({ reclaimed }: PagePass, archived: number): void {
    for (const { count } of reclaimed) this.#removedEvents += count;
    const first = reclaimed.find(({ firstPosition }) => firstPosition >= archived);
    if (first === undefined) return;
    const own = { position: first.firstPosition, from: first.createdAt };
    const earlier = this.#overrun !== null && this.#overrun.position >= archived ? this.#overrun : own;
    this.#overrun = { ...(earlier.position < own.position ? earlier : own), to: this.#parts.state.lastCreatedAt() };
  }

  get #isDiskFull(): boolean {
    return this.#parts.isDiskFull?.() === true;
  }

  get #isUrgent(): boolean {
    return this.#isDiskFull || this.#parts.isOtherDiskFull?.() === true;
  }

  #archivedEnd(): Promise<number> {
    return this.#parts.archivedEnd?.() ?? Promise.resolve(Infinity);
  }

  /**
   * Returns the position below which a pass may follow removals now. Waiting erasures go first,
   * because they cost least while the stream index still leads to their pages.
   */
  #removalsEnd(archived: number): number {
    const { state } = this.#parts;
    const isWaiting = state.erasures.any && !this.#erasureNeedsPass;
    return Math.min(isWaiting ? state.erasures.through : state.view().end, this.#limit(archived));
  }

  /**
   * Returns the position below which records may be reclaimed now. Each step asks again, because
   * the archived records may have made enough room.
   */
  #limit(archived: number): number {
    return this.#isDiskFull ? Infinity : archived;
  }

  /** The pace of a pass. A pass may take hours, so erasures are carried out meanwhile. */
  #paceWithErasures(): Pick<Pace, 'spend'> {
    return {
      spend: async (bytes, signal) => {
        this.#workedBytes += bytes;
        await this.#pace.spend(bytes, signal);
        if (!this.#isRoundDue || this.#erasureNeedsPass) return;
        await this.erase(signal);
        this.#task = 'reclaiming';
        this.#pace.begin();
      },
    };
  }

  /** Carries out the erasures that are applied now. */
  async erase(signal: AbortSignal): Promise<void> {
    const { clock, report, checkMillis = CHECK_MILLIS } = this.#parts;
    const activeSince = this.#pace.activeMillis;
    const progress = { doneBytes: 0, totalBytes: 0 };
    this.#task = 'erasing';
    this.#round = progress;
    this.#pace.begin();
    const reclaim = (): Promise<void> => this.#reclaimAll(signal);
    const done = await runErasureRound(this.#parts, this.#pace, progress, signal, reclaim).finally(() => {
      this.#workedBytes += progress.doneBytes;
      this.#round = null;
    });
    const worked = this.#pace.activeMillis - activeSince;
    this.#erasingMillis += worked;
    // The pause leaves time for a pass, and the erasures that arrive in it share the next round.
    this.#roundAt = clock.monotonicMillis() + Math.min(Math.max(worked, checkMillis), this.#waitMillisMax);
    this.#erasures += done.erasures;
    this.#task = 'idle';
    report('erasures carried out', done);
  }

  /** An operator who has paused reclaiming may want to save removed events, so they stay. */
  async #reclaimAll(signal: AbortSignal): Promise<void> {
    if (this.#parts.bytesPerSecond === 0 || !this.#parts.state.retentions.any) return;
    if (this.#progress.next < this.#progress.end) await this.pass('full', signal);
    await this.pass('limits', signal);
    this.#task = 'erasing';
  }

  /** Returns the pass that must begin now, or null if there is nothing to do. */
  async #duePass(): Promise<PassKind | null> {
    const { state, clock } = this.#parts;
    if (!state.retentions.any) return null;
    const archived = await this.#archivedEnd();
    if (this.#limit(archived) === 0) return null;
    const { next, end, since } = this.#progress;
    if (next < end || this.#isRequested) return 'full';
    const limitsAt = Math.min(this.#limitsPassAt, this.#isUrgent ? this.#urgentPassAt : Infinity);
    if (clock.monotonicMillis() >= limitsAt) return (await this.#hasSurplusEntries()) ? 'full' : 'limits';
    const { changes } = state.retentions;
    const hasChanged = changes !== this.#changesBefore;
    this.#changesBefore = changes;
    this.#changingSince ??= clock.monotonicMillis();
    if (hasChanged && clock.monotonicMillis() - this.#changingSince < this.#waitMillisMax) return null;
    this.#changingSince = null;
    return (await hasChanges(state.view(), since, this.#removalsEnd(archived))) ? 'changes' : null;
  }

  /** Returns whether small removals have left so many index entries that a full pass pays. */
  async #hasSurplusEntries(): Promise<boolean> {
    const { state } = this.#parts;
    const { end } = state.view();
    // The CQL engine knows no sizes, so its entries are weighed against those of all events.
    const storeBytes = (await recordBytes(state.keyValue, 0, end)) || end * ENTRY_BYTES;
    return state.garbage.events * ENTRY_BYTES >= Math.max(SURPLUS_BYTES_MIN, storeBytes * FREED_SHARE_MIN);
  }
}
