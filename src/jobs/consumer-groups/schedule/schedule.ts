/**
 * The schedule of a consumer group with due times. It files a link for each event of the source,
 * and moves the links that are due to the stream from which the consumer group delivers.
 *
 * Invariants: each write has all links up to the place that it records, so a new leader files the
 * later ones again. No link is moved while an event that is due earlier may be unfiled. After a
 * rejection, the object is ahead of the store, and must be discarded.
 */
import type { StreamAppend } from '../../../domain/append.ts';
import type { RecordedEvent } from '../../../domain/event.ts';
import { compileFilter, matchesFilter } from '../../../domain/query/compiled-filter.ts';
import type { CompiledFilter } from '../../../domain/query/compiled-filter.ts';
import { defined } from '../../../lib/assert.ts';
import { messageEvent } from '../../../storage/record/wire-events.ts';
import { MissedEvents } from '../delay/missed-events.ts';
import { checkpointAt, settledUntil } from '../dispatch/checkpoint.ts';
import type { MissedCounts } from '../dispatch/checkpoint.ts';
import { EventSource } from '../feed/event-source.ts';
import type { GroupParts } from '../group-runner.ts';
import { CheckpointStream } from '../state/checkpoint-stream.ts';
import type { GroupDefinition } from '../state/records.ts';
import { dueTimeReader, SPAN_MICROS, spanOf } from './due-time.ts';
import type { DueTimeReader } from './due-time.ts';
import { LinkStream, STEP_LINKS } from './link-stream.ts';
import type { Link } from './link-stream.ts';
import { linkedEvents } from './linked-events.ts';
import { Runs } from './runs.ts';
import type { StoredSchedule } from './schedule-state.ts';

/** What a pass has reached. Times are in microseconds since the epoch. */
export interface ScheduleProgress {
  /** The time up to which the pass has looked for events that are due. */
  readonly until: number;
  /** The events below this position are filed. */
  readonly filedEnd: number;
  /** The links that are due and may still be needed lie from `dueFirst` to below `dueEnd`. */
  readonly dueFirst: number;
  readonly dueEnd: number;
  /** Every event that is due before this time has been moved. */
  readonly movedUntil: number;
  /** How many links are not moved, and when the first is due. */
  readonly waiting: number;
  readonly nextAt: number;
  /** The stream of the event from which that time comes. */
  readonly nextStreamId?: string | undefined;
  readonly missed?: MissedCounts;
  /** With either of these, the next pass has work even if nothing is appended or falls due. */
  readonly isBehind?: boolean;
  readonly isMerging?: boolean;
}

/** A pass files for this long at most, so that it gets to the links that are due. */
const FILE_MILLIS = 50;
/** New links are written, and useless ones are truncated, at this interval. */
export const TIDY_MILLIS = 15_000;
/** Passing this many places without a link is worth a write. */
const UNSAVED_PLACES = 10_000;
/** A pass reads this many times ahead, which is enough for a few thousand events a second. */
const AHEAD_LINKS = 256;
const LINK_BYTES = 160;

const timeOf = (link: Link): number => link.dueAt ?? 0;

export class Schedule {
  readonly #parts: GroupParts;
  readonly #definition: GroupDefinition;
  readonly #stored: StoredSchedule;
  readonly #signal: AbortSignal;
  readonly #dueTimeOf: DueTimeReader;
  readonly #source: EventSource;
  readonly #missed: MissedEvents;
  readonly #gains: readonly (Record<'filed' | 'dueFrom', number> & { readonly filter: CompiledFilter })[];
  readonly #runs: Runs;
  readonly #due: LinkStream;
  /** The links that are in no run yet. */
  #fresh: Link[] = [];
  #filed: number;
  #filedEnd = 0;
  /** No event that is not filed was created before this time. */
  #filedAt = 0;
  /** No link is due before this time. */
  #nextAt = 0;
  #nextStreamId: string | undefined;
  #hasMissed = false;
  #tidyAt: number;

  constructor(parts: GroupParts, definition: GroupDefinition, stored: StoredSchedule, signal: AbortSignal) {
    const { filed, runs, gains, missed } = stored.state;
    this.#parts = parts;
    this.#definition = definition;
    this.#stored = stored;
    this.#signal = signal;
    this.#dueTimeOf = dueTimeReader(defined(definition.settings.dueAt, 'the field of a schedule'));
    this.#source = new EventSource(parts, definition, STEP_LINKS);
    const checkpoint = { ...checkpointAt(filed), missed };
    this.#missed = new MissedEvents(parts, { ...definition, startsAt: 0 }, checkpoint, () => (this.#hasMissed = true));
    this.#gains = gains.map((gain) => ({ ...gain, filter: compileFilter(gain.filter) }));
    this.#runs = new Runs(parts.pipeline, definition.name, runs, signal);
    this.#due = new LinkStream(parts.pipeline, definition.name, 'due');
    this.#filed = filed;
    this.#tidyAt = parts.clock.monotonicMillis() + TIDY_MILLIS;
  }

  /** The estimated memory that is needed, and that which {@link forget} frees. */
  get bytes(): readonly [needed: number, cached: number] {
    return [this.#fresh.length * LINK_BYTES, this.#runs.loaded * LINK_BYTES];
  }

  /** When a pass must write or truncate, on the monotonic clock. Infinity: there is no need. */
  get tidyAt(): number {
    const { due, runs } = this.#stored.state;
    const hasGarbage = due.kept < due.written || runs.some(({ kept, taken }) => kept < taken);
    return this.#isUnsaved || hasGarbage ? this.#tidyAt : Infinity;
  }

  get #isUnsaved(): boolean {
    return this.#fresh.length > 0 || this.#hasMissed || this.#filed - this.#stored.state.filed >= UNSAVED_PLACES;
  }

  forget(): void {
    this.#runs.forget();
  }

  /** Does a bounded part of each kind of work. `isAsked`: somebody will see the next due time. */
  async pass(isAsked: boolean): Promise<ScheduleProgress> {
    const { store, storeClock, clock } = this.#parts;
    const now = await storeClock.now();
    const { newestAt } = storeClock;
    // Earlier events are written by now, but they may not be applied.
    await store.awaitLinearizable(this.#signal);
    const isFiled = !this.#runs.isCrowded && (await this.#file());
    const until = isFiled ? now : Math.min(now, this.#filedAt);
    if (isAsked || this.#nextAt <= until) await this.#move(until, isAsked);
    if (clock.monotonicMillis() >= this.tidyAt) await this.#tidy();
    if (this.#fresh.length >= STEP_LINKS) await this.#write([]);
    const merged = await this.#runs.merge();
    if (merged !== null) await this.#store([merged]);
    const { due } = this.#stored.state;
    return {
      until,
      filedEnd: Math.max(this.#filedEnd, this.#filed + 1),
      dueFirst: due.taken,
      dueEnd: due.written,
      // After a clock was set back, an event may be older than `now`, but not than the newest one.
      movedUntil: Math.min(until, newestAt, spanOf(this.#nextAt) * SPAN_MICROS),
      waiting: this.#runs.size + this.#fresh.length,
      nextAt: this.#nextAt,
      nextStreamId: this.#nextStreamId,
      missed: this.#missed.counts,
      isBehind: !isFiled || this.#nextAt <= until,
      isMerging: merged !== null,
    };
  }

  /** Resolves when there is something to file. It calls `isFiled` once there is nothing now. */
  async untilUnfiled(isFiled: () => void, signal: AbortSignal): Promise<void> {
    const filed = this.#filed;
    for await (const { events, examined, isLive } of this.#source.follow(filed === -1 ? null : filed, signal)) {
      if (events.length > 0 || (examined ?? filed) - filed >= UNSAVED_PLACES) return;
      if (isLive === true) isFiled();
    }
  }

  /** Files the next events of the source. Returns whether it has reached the end. */
  async #file(): Promise<boolean> {
    const { clock, store } = this.#parts;
    const { startsAt = 0 } = this.#definition;
    const [end, late] = [store.appliedEnd, clock.monotonicMillis() + FILE_MILLIS];
    for await (const step of this.#source.follow(this.#filed === -1 ? null : this.#filed, this.#signal)) {
      const counted = this.#missed.counts.end;
      await this.#missed.pass(step, false, this.#signal);
      for (const { place, content, createdAt } of step.events.splice(0)) {
        const event = messageEvent(content);
        const dueAt = this.#dueTimeOf(event)?.micros;
        this.#filedAt = createdAt;
        if (dueAt === undefined && place >= counted) this.#missed.add(1);
        if (dueAt === undefined || dueAt < startsAt || !this.#isNew(place, event, dueAt)) continue;
        this.#fresh.push({ span: spanOf(dueAt), position: event.position, dueAt, streamId: event.streamId });
        if (dueAt < this.#nextAt) [this.#nextAt, this.#nextStreamId] = [dueAt, event.streamId];
      }
      this.#filed = step.examined ?? this.#filed;
      if (step.isLive === true) {
        this.#filedEnd = end;
        return true;
      }
      if (this.#fresh.length >= STEP_LINKS || clock.monotonicMillis() >= late) break;
    }
    return false;
  }

  /** Whether an event needs a link, although the source may be read for the second time. */
  #isNew(place: number, event: RecordedEvent, dueAt: number): boolean {
    const gains = this.#gains.filter(({ filed }) => place <= filed);
    if (gains.length === 0) return true;
    return gains.some(({ dueFrom }) => dueAt >= dueFrom) && !gains.some(({ filter }) => matchesFilter(filter, event));
  }

  /** Moves the first links that are due by this time, and drops those whose events are gone. */
  async #move(until: number, isAsked: boolean): Promise<void> {
    const stored = await this.#runs.peek(spanOf(until), STEP_LINKS);
    // A span that is split has no exact order, so its events need not be read once it is over.
    if (stored.links[0]?.span === stored.nextSpan && stored.nextSpan < spanOf(until))
      for (const link of stored.links) link.dueAt = link.span * SPAN_MICROS;
    const firstSpan = this.#fresh.reduce((first, { span }) => Math.min(first, span), stored.links[0]?.span ?? Infinity);
    const lastSpan = Math.min(Math.max(spanOf(until), firstSpan), stored.nextSpan - 1);
    const links = await this.#inOrder(
      [...stored.links, ...this.#fresh.filter(({ span }) => span <= lastSpan)],
      isAsked,
    );
    const kept = links.filter(({ dueAt }) => dueAt !== null);
    const due = kept.filter((link) => timeOf(link) <= until);
    const later = kept.slice(due.length);
    // After the last link of a span, only another look finds the next time.
    this.#nextAt = later[0]?.dueAt ?? (links.length === 0 ? Infinity : (due.at(-1)?.dueAt ?? until));
    this.#nextStreamId = later[0]?.streamId;
    if (later.length === links.length) return;
    stored.take();
    this.#fresh = [...later, ...this.#fresh.filter(({ span }) => span > lastSpan)];
    this.#missed.add(links.length - kept.length);
    await this.#write(due.length === 0 ? [] : [this.#due.append(this.#stored.state.due, due)]);
    if (later.length > 0) await this.#readAhead(spanOf(until) + 1);
  }

  /** Reads some times of the next span, whose first event would otherwise wait for all of them. */
  async #readAhead(span: number): Promise<void> {
    const { links } = await this.#runs.peek(span, 2 * STEP_LINKS);
    await this.#readTimes(links.filter((link) => link.span <= span && link.dueAt === undefined).slice(0, AHEAD_LINKS));
  }

  /** Sorts links by their exact times. With `checksFirst`, the first one is known to exist. */
  async #inOrder(links: readonly Link[], checksFirst: boolean): Promise<Link[]> {
    await this.#readTimes(links.filter(({ dueAt }) => dueAt === undefined));
    const sorted = links.toSorted((a, b) => timeOf(a) - timeOf(b) || a.position - b.position);
    if (!checksFirst) return sorted;
    await this.#readTimes(sorted.slice(0, 1));
    // Events often go together, and each would otherwise cost a pass.
    if (sorted[0]?.dueAt === null) await this.#readTimes(sorted);
    return sorted;
  }

  async #readTimes(links: readonly Link[]): Promise<void> {
    const byPosition = new Map(links.map((link) => [link.position, link]));
    for (const link of links) link.dueAt = null;
    for await (const events of linkedEvents(this.#parts.pipeline, [...byPosition.keys()], this.#signal)) {
      for (const { append, ordinal } of events) {
        const link = defined(byPosition.get(append.firstPosition + ordinal), 'the link of an event');
        link.dueAt = this.#dueTimeOf(append.event(ordinal))?.micros ?? null;
        link.streamId = append.streamId;
      }
    }
  }

  async #tidy(): Promise<void> {
    const { due } = this.#stored.state;
    const { checkpoint } = await CheckpointStream.open(this.#parts, this.#definition, this.#signal);
    due.taken = Math.max(due.taken, (settledUntil(checkpoint) ?? -1) + 1);
    const truncations = [...(await this.#due.truncation(due, this.#signal)), ...(await this.#runs.truncations())];
    if (this.#isUnsaved || truncations.length > 0) await this.#write(truncations);
    this.#tidyAt = this.#parts.clock.monotonicMillis() + TIDY_MILLIS;
  }

  /** Writes all links that are only in memory, together with `others`. */
  #write(others: readonly StreamAppend[]): Promise<void> {
    const { state } = this.#stored;
    const gains = state.gains.filter(({ filed }) => filed > this.#filed);
    Object.assign(state, { filed: this.#filed, gains, missed: this.#missed.counts });
    this.#hasMissed = false;
    return this.#store([...others, ...this.#runs.add(this.#fresh.splice(0))]);
  }

  /** An append is answered before it is applied, and links are read from what is applied. */
  async #store(appends: readonly StreamAppend[]): Promise<void> {
    await this.#stored.write(appends, this.#signal);
    await this.#parts.store.awaitLinearizable(this.#signal);
  }
}
