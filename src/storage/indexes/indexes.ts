/**
 * The indexes of one state, as its reads see them. An `IndexBuilder` changes them. Where
 * that builder runs in another process, they follow its manifest.
 */
import {
  BUILT_IN_INDEXES,
  chosenIndexes,
  INDEXES_EVENT_TYPE,
  INDEXES_STREAM,
  NO_CHOICES,
} from '../../domain/query/index-definition.ts';
import type { IndexChoices, IndexDefinition, IndexStatus } from '../../domain/query/index-definition.ts';
import { answers } from '../../domain/query/lookup.ts';
import type { Lookup } from '../../domain/query/lookup.ts';
import type { Clock } from '../../lib/clock.ts';
import { ConditionWaiters } from '../../lib/flow/condition-waiters.ts';
import { Forecast } from '../../lib/flow/forecast.ts';
import type { Page } from '../record/page.ts';
import type { StoredAppend } from '../record/stored-append.ts';
import { newestMetadata } from '../state/read/newest-metadata.ts';
import type { StateView } from '../state/state-view.ts';
import { readManifest } from './index-store.ts';
import type { IndexReader } from './index-store.ts';
import { RunSearch } from './run-search.ts';
import type { Hits } from './run-search.ts';
import { hashValue } from './value-hashes.ts';
import { ValueIndex } from './value-index.ts';

/**
 * An index is ready if it lacks at most this many events. A busy builder may be that far behind.
 */
const READY_LAG = 4096;
/** Without a local builder, the manifest is read again when the copy in memory is this old. */
const MANIFEST_MILLIS = 1000;

/** What the indexes need from their builder, which may run in another process. */
interface BuilderHooks {
  /** Returns why building is paused, or null if it is not. */
  readonly pauseReason: () => string | null;
  /** Receives the pages of each write of the state, when they become visible. It must not throw. */
  readonly onPages?: (pages: readonly Page[]) => void;
}

/** Each alternative has the lookups for some of the wanted events, such as for one query item. */
export type Alternatives = readonly (readonly Lookup[])[];

export class Indexes {
  /** Wakes the builder whenever it may have new work. */
  readonly changes = new ConditionWaiters();
  /** The indexes that are switched on. The builder or {@link follow} replaces the whole list. */
  list: readonly ValueIndex[] = [];
  #builder: BuilderHooks = { pauseReason: () => null };
  #choicesVersion = 0;
  readonly #view: () => StateView;
  readonly #reader: IndexReader;
  readonly #search: RunSearch;
  readonly #followClock: Clock | null;
  #followedAt = -Infinity;
  /** The forecasts of the indexes that are being built, by name. */
  #forecasts = new Map<string, Forecast>();

  /**
   * Pass `followClock` if another process may build the indexes. They then follow the stored
   * manifest, and the built-in indexes are off by default.
   */
  constructor(view: () => StateView, reader: IndexReader, followClock: Clock | null = null) {
    this.#view = view;
    this.#reader = reader;
    this.#search = new RunSearch(reader);
    this.#followClock = followClock;
  }

  /** A counter that increases whenever an administrator creates, drops or switches an index. */
  get choicesVersion(): number {
    return this.#choicesVersion;
  }

  /** Connects a builder, in place of any earlier one. */
  attach(builder: BuilderHooks): void {
    this.#builder = builder;
  }

  /** Call this with each write, when it becomes visible. */
  take(appends: readonly StoredAppend[], pages: readonly Page[]): void {
    if (appends.some((append) => append.isSystem && append.streamId === INDEXES_STREAM)) this.#choicesVersion += 1;
    this.#builder.onPages?.(pages);
    this.changes.changed();
  }

  /** Reads what administrators have chosen. */
  async choices(): Promise<IndexChoices> {
    const newest = await newestMetadata(this.#view(), INDEXES_STREAM);
    const event = newest?.event(newest.count - 1);
    return event?.type === INDEXES_EVENT_TYPE
      ? (JSON.parse(new TextDecoder().decode(event.data)) as IndexChoices)
      : NO_CHOICES;
  }

  /** Returns the index with exactly this definition. A name may have had another one before. */
  withDefinition(definition: IndexDefinition): ValueIndex | undefined {
    return this.list.find((index) => textOf(index.definition) === textOf(definition));
  }

  /** Notes how far the indexes are, to estimate when they are ready. */
  measure(clock: Clock): void {
    const before = this.#forecasts;
    this.#forecasts = new Map();
    for (const { definition, end } of this.list) {
      const lag = this.#view().end - end;
      if (lag <= READY_LAG) continue;
      const forecast = before.get(definition.name) ?? new Forecast(clock);
      forecast.note(lag, textOf(definition));
      this.#forecasts.set(definition.name, forecast);
    }
  }

  /** See `StoreReads.indexes`. */
  async statuses(): Promise<IndexStatus[]> {
    const choices = await this.choices();
    const chosen = chosenIndexes(choices, this.#followClock === null);
    if (chosen.length > 0) await this.follow(0);
    if (this.#followClock !== null) this.measure(this.#followClock);
    return [...BUILT_IN_INDEXES, ...choices.fields].map((definition) => {
      const { runs = [], memtable, end = 0 } = this.withDefinition(definition) ?? {};
      const state = chosen.includes(definition) ? this.#stateOf(end) : 'off';
      const entries = runs.reduce((sum, run) => sum + run.entries, memtable?.length ?? 0);
      const bytes = runs.reduce((sum, run) => sum + run.bytes, 0);
      return {
        ...definition,
        state,
        reason: state === 'paused' ? (this.#builder.pauseReason() ?? '') : '',
        end,
        entries,
        bytes,
        secondsLeft: state === 'building' ? this.#forecasts.get(definition.name)?.secondsLeft : undefined,
      };
    });
  }

  /**
   * Reloads the manifest of a remote builder, if the copy is `ageMillis` old. A stale copy is safe,
   * because it only covers fewer events.
   */
  async follow(ageMillis = MANIFEST_MILLIS): Promise<void> {
    const now = this.#followClock?.monotonicMillis();
    if (now === undefined || now - this.#followedAt < ageMillis) return;
    const manifest = await readManifest(this.#reader);
    this.#followedAt = now;
    this.list = manifest?.indexes.map(({ definition, runs }) => new ValueIndex(definition, runs)) ?? [];
  }

  /** Returns the position below which some index answers one of the lookups. */
  endFor(lookups: readonly Lookup[]): number {
    return Math.max(0, ...lookups.map((lookup) => this.#indexFor(lookup)?.end ?? 0));
  }

  /**
   * Like `ValueIndex.find`, with the lookup whose hits are rarest at this position. Returns null if
   * no index can answer there now.
   */
  async find(lookups: readonly Lookup[], from: number, forwards: boolean, runsMax: number): Promise<Hits | null> {
    const density = ({ hits, next }: Hits): number => (hits.length + 1) / Math.abs(next - from);
    let best: Hits | null = null;
    for (const lookup of lookups) {
      const index = this.#indexFor(lookup);
      if (index === undefined || index.end <= from) continue;
      const found = await index.find(this.#search, lookup.values.map(hashValue), from, forwards, runsMax);
      if (found === null) {
        this.changes.changed();
        await this.follow(0);
      } else if (best === null || density(found) < density(best)) best = found;
    }
    return best;
  }

  /** Like {@link find}, for the events that any of the alternatives asks for. */
  async findAny(alternatives: Alternatives, from: number, forwards: boolean, runsMax: number): Promise<Hits | null> {
    const parts = await Promise.all(alternatives.map((lookups) => this.find(lookups, from, forwards, runsMax)));
    if (!parts.every((part) => part !== null)) return null;
    const sign = forwards ? 1 : -1;
    const next = sign * Math.min(...parts.map((part) => sign * part.next));
    return { hits: parts.flatMap(({ hits }) => hits.filter(({ position }) => sign * position < sign * next)), next };
  }

  #indexFor(lookup: Lookup): ValueIndex | undefined {
    const usable = this.list.filter((index) => index.damagedRun === null && answers(index.definition, lookup));
    return usable.sort((a, b) => b.end - a.end)[0];
  }

  #stateOf(end: number): IndexStatus['state'] {
    const lag = this.#view().end - end;
    if (lag > 0 && this.#builder.pauseReason() !== null) return 'paused';
    return lag > READY_LAG ? 'building' : 'ready';
  }
}

function textOf({ name, source, paths, types }: IndexDefinition): string {
  return JSON.stringify([name, source, paths, types]);
}
