/**
 * The events that a view shows. A window fills itself from a place in one direction, takes in new
 * events if it is live, and lets go of what was removed.
 *
 * It holds every match between its start and its cursor, so it continues after an error, a stop or
 * a hidden tab without reading anything twice. It keeps one event more than it shows, which tells
 * whether there is another page.
 */
import { useMemo, useState } from 'preact/hooks';
import { addFindings, mapValues } from '../../../domain/query/search-findings.ts';
import type { SearchFindings } from '../../../domain/query/search-findings.ts';
import { HttpApiError } from '../core/api.ts';
import { parseCount } from '../core/format.ts';
import type { EventPage, StoredEvent } from '../core/shapes.ts';
import { useFeed } from '../core/use-load.ts';
import type { LoadState } from '../core/use-load.ts';
import { monotonicMillis, sleep } from '../time.ts';
import {
  hasSameLoss,
  isSameEvent,
  lookUp,
  onlyIn,
  placeOf,
  readByUuid,
  readEnd,
  readPage,
  searchMillisAfter,
  selectsByContent,
} from './read-events.ts';
import type { Source } from './read-events.ts';

const POLL_MILLIS = 1_000;
/** The pause between two checks for removed events. */
export const CHECK_MILLIS = 2_000;
/** A check of very large events is slow. The pause grows by this multiple of its duration. */
const CHECK_BACKOFF = 3;
const CHECK_MILLIS_MAX = 10_000;

export interface WindowOptions {
  readonly source: Source;
  /** The maximum number of events to show. */
  readonly size: number;
  /** The last or the first place to show, as the URL has it. Without both, the window is live. */
  readonly to: string;
  readonly since: string;
  /** A further condition. It must depend only on the source. */
  readonly keeps?: (event: StoredEvent) => boolean;
  /** If all kept events have this id or correlation id, the window looks them up by index. */
  readonly uuid?: string;
}

export interface Shown {
  /** The events, newest first. */
  readonly events: readonly StoredEvent[];
  /** Whether there are more events in the direction in which the window fills. */
  readonly hasMore: boolean;
  /** The share of the store that was searched, from 0 to 1. Null means that the search is over. */
  readonly progress: number | null;
  /** Which index would help, if the search is slow. */
  readonly advice: string | undefined;
  /** What the server has noticed in the part that was searched. */
  readonly findings: SearchFindings | undefined;
  /** Whether more events arrive between two polls than the window shows. */
  readonly skips: boolean;
  /** Whether new events wait, because the user is reading. */
  readonly isHeld: boolean;
}

/** What a window shows, and the switch that stops its search. */
export interface LoadedWindow extends LoadState<Shown> {
  readonly isStopped: boolean;
  readonly setStopped: (isStopped: boolean) => void;
}

/** Keeps a window current for as long as the options stay the same. */
export function useEventWindow(options: WindowOptions): LoadedWindow {
  const own = useMemo(() => new EventWindow(options), [JSON.stringify(options)]);
  const [stopped, setStopped] = useState<EventWindow | null>(null);
  const isStopped = stopped === own;
  const loaded = useFeed<Shown>((signal, show) => own.run(isStopped, signal, show), [options, isStopped]);
  return { ...loaded, isStopped, setStopped: (stops) => setStopped(stops ? own : null) };
}

/** Returns whether rows must hold still. On a touch screen, `:hover` stays after a tap. */
export function isReading(): boolean {
  if (document.querySelector('tbody tr') === null) return false;
  const hovered = matchMedia('(hover: hover)').matches ? ', tbody:hover' : '';
  return document.querySelector(`.drawer, tbody :focus-visible${hovered}`) !== null;
}

class EventWindow {
  readonly #options: WindowOptions;
  /** The events in the order of filling. */
  #events: StoredEvent[] = [];
  #cursor: number | 'start' | 'finished' = 'start';
  /** A live window of the whole store looks for new events from this position on. */
  #end = 0;
  #store: EventPage['store'];
  #pages = 0;
  #examined = 0;
  #remaining = 0;
  #skips = false;
  #advice: string | undefined;
  #findings: SearchFindings | undefined;
  #wasFilled = false;

  constructor(options: WindowOptions) {
    this.#options = options;
  }

  /** Works until it is aborted. A stopped window only lets go of removed events. */
  async run(isStopped: boolean, signal: AbortSignal, show: (shown: Shown) => void): Promise<void> {
    for (let checkAt = 0; ;) {
      let isBehind = false;
      try {
        if (monotonicMillis() >= checkAt) checkAt = await this.#dropRemoved(signal);
        if (this.#isLive && !this.#isFilling && !isReading()) isBehind = await this.#takeNew(signal);
        if (!this.#isLive && !this.#isFilling) await this.#checkStore(signal);
        if (this.#isFilling && !isStopped) await this.#fill(signal);
      } catch (error) {
        // After a restore or a loss of rights, a new search finds out what is left.
        const isOutdated =
          error instanceof HttpApiError && ['STORE_CHANGED', 'BEYOND_END', 'PERMISSION_DENIED'].includes(error.code);
        if (this.#cursor === 'start') throw error;
        if (!isOutdated) {
          // Removed events must leave even while the member refuses searches.
          show(this.#shown());
          throw error;
        }
        this.#reset();
      }
      show(this.#shown());
      await sleep(isBehind || (this.#isFilling && !isStopped) ? 0 : POLL_MILLIS, signal);
    }
  }

  get #isLive(): boolean {
    return this.#options.to === '' && this.#options.since === '';
  }

  get #isFilling(): boolean {
    return this.#cursor !== 'finished' && this.#events.length <= this.#options.size;
  }

  #shown(): Shown {
    const { size, since } = this.#options;
    const events = this.#events.slice(0, size);
    return {
      events: since === '' ? events : events.reverse(),
      hasMore: this.#events.length > size,
      progress: this.#isFilling ? this.#examined / (this.#examined + this.#remaining || 1) : null,
      advice: this.#advice,
      findings: this.#findings,
      skips: this.#skips,
      isHeld: this.#isLive && isReading(),
    };
  }

  #reset(): void {
    this.#events = [];
    this.#cursor = 'start';
    this.#store = undefined;
    this.#pages = 0;
    this.#examined = 0;
    this.#findings = undefined;
    this.#wasFilled = false;
  }

  async #fill(signal: AbortSignal): Promise<void> {
    const { source, to, since } = this.#options;
    if (this.#cursor === 'start' && this.#isLive && source.streamId === undefined) this.#end = await readEnd(signal);
    const from = typeof this.#cursor === 'number' ? this.#cursor : (parseCount(since, 'since') ?? parseCount(to, 'to'));
    const page = await this.#read(from, since === '' ? 'backwards' : 'forwards', signal);
    const { examined = 0, remaining = 0 } = page;
    this.#store ??= page.store;
    this.#pages += 1;
    this.#examined += examined;
    this.#remaining = remaining;
    this.#cursor = page.next ?? 'finished';
    this.#keep([...this.#events, ...page.events]);
    this.#wasFilled ||= !this.#isFilling;
  }

  /** Adds the events that were appended since the last poll. Returns whether more may wait. */
  async #takeNew(signal: AbortSignal): Promise<boolean> {
    const { source, size } = this.#options;
    const [newest] = this.#events;
    const from = Math.max(this.#end, newest === undefined ? 0 : placeOf(source, newest) + 1);
    const end = source.streamId === undefined ? await readEnd(signal, this.#store) : null;
    const { events, next }: EventPage = end === from ? { events: [] } : await this.#read(from, 'forwards', signal);
    if (isReading()) return false;
    this.#skips = events.length > size;
    if (this.#skips) {
      this.#reset();
      return false;
    }
    if (end !== null) this.#end = next ?? end;
    this.#keep([...events.toReversed(), ...this.#events]);
    return next !== undefined;
  }

  /** Notices another store under a paused window. In a stream, its events reveal that, if any. */
  async #checkStore(signal: AbortSignal): Promise<void> {
    if (this.#options.source.streamId === undefined) await readEnd(signal, this.#store);
    else if (this.#events.length === 0) this.#reset();
  }

  /** Drops removed events, and the content of erased ones. Returns the time of the next check. */
  async #dropRemoved(signal: AbortSignal): Promise<number> {
    const startedAt = monotonicMillis();
    const current = new Map((await lookUp(this.#events, signal)).map((event) => [event.position, event]));
    signal.throwIfAborted();
    const kept = this.#events.filter((event) => isSameEvent(event, current.get(event.position)));
    this.#events = kept.flatMap((event) => {
      const now = current.get(event.position) ?? event;
      if (hasSameLoss(now, event)) return [event];
      // A row among the results of a search would still tell what the event contained.
      return selectsByContent(this.#options.source) ? [] : [now];
    });
    // Only another history has a different event at the same revision.
    if (kept.length < current.size) this.#reset();
    const endedAt = monotonicMillis();
    return endedAt + Math.min(CHECK_MILLIS_MAX, CHECK_MILLIS + CHECK_BACKOFF * (endedAt - startedAt));
  }

  #keep(events: readonly StoredEvent[]): void {
    const { source, size } = this.#options;
    this.#events = events.slice(0, size + 1);
    const firstDropped = events[size + 1];
    if (firstDropped !== undefined) this.#cursor = placeOf(source, firstDropped);
  }

  /** Once the window was filled, reads may overlap. They add only new fields, to count once. */
  #note(findings: SearchFindings | undefined): void {
    const known = this.#wasFilled ? this.#findings : undefined;
    const added = mapValues(addFindings(undefined, findings), (values, list) =>
      values.filter((one) => !known?.[list].some(({ source, key }) => source === one.source && key === one.key)),
    );
    this.#findings = addFindings(this.#findings, added);
  }

  async #read(from: number | undefined, direction: string, signal: AbortSignal): Promise<EventPage> {
    const { source, size, uuid, keeps = () => true } = this.#options;
    const searchMillis = source.streamId === undefined && searchMillisAfter(this.#pages);
    const query = { direction, limit: size + 1, searchMillis, ...onlyIn(this.#store) };
    // Advice means that an index is missing. One scan is then cheaper than two.
    const usesIndexes = uuid !== undefined && this.#advice === undefined;
    const page = await (usesIndexes
      ? readByUuid(uuid, source.payloadBytesMax, from, query, signal)
      : readPage(source, from, query, signal));
    signal.throwIfAborted();
    this.#advice ??= page.advice;
    this.#note(page.findings);
    return { ...page, events: page.events.filter(keeps) };
  }
}
