/**
 * Finds the consumers of an append. The cost depends on what the append matches, not on the number
 * of subscriptions: routes are indexed by stream id, prefix, type and tag. Each distinct filter is
 * evaluated at most once for an event. Matches that depend only on the stream id or on the type are
 * cached.
 */
import type { CompiledFilter, TextFilter } from '../../domain/query/compiled-filter.ts';
import { TOMBSTONE_TYPE } from '../../domain/query/filter.ts';
import { BoundedMemo } from '../../lib/collections/bounded-memo.ts';
import type { StoredAppend } from '../../storage/record/stored-append.ts';
import { extendRanges, tombstonedStream } from '../read/selection.ts';
import type { Ranges } from '../read/selection.ts';
import type { LiveConsumer, LiveEvents, LiveRoute } from './live-consumer.ts';
import { PrefixIndex } from './prefix-index.ts';
import { QueryIndex } from './query-index.ts';
import { Route } from './route.ts';

/** The number of stream ids, and of types, whose routes are cached. */
const MEMO_CAPACITY = 16_384;

export class RouteTable {
  /** Every route that has a consumer, by its target. */
  readonly #routes = new Map<string, Route>();
  readonly #streams = new Map<string, Route>();
  readonly #byStream = new TextIndex();
  readonly #byType = new TextIndex();
  /** The routes by stream and by type, for filters that show tombstones. */
  readonly #byShownStream = new TextIndex();
  readonly #byShownType = new TextIndex();
  readonly #queries = new QueryIndex();
  #everything: Route | null = null;
  #consumers = 0;
  /** Numbers the routed appends, so that a route knows whether the current one has touched it. */
  #turn = 0;

  /** The number of attached consumers. */
  get consumers(): number {
    return this.#consumers;
  }

  /**
   * Attaches a consumer. Returns a function that detaches it, which may be called while an append
   * is being routed.
   */
  attach(wanted: LiveRoute, consumer: LiveConsumer): () => void {
    const key = wanted.kind === 'stream' ? `stream ${wanted.streamId}` : `all ${wanted.filter?.key ?? ''}`;
    let route = this.#routes.get(key);
    if (route === undefined) {
      route = new Route(wanted.kind === 'all' ? wanted.filter : null);
      this.#routes.set(key, route);
      this.#index(wanted, route);
    }
    const attached = route;
    attached.consumers.add(consumer);
    this.#consumers += 1;
    return () => {
      if (!attached.consumers.delete(consumer)) return;
      this.#consumers -= 1;
      if (attached.consumers.size > 0) return;
      this.#routes.delete(key);
      this.#unindex(wanted, attached);
    };
  }

  /** Offers the events of the append to every consumer that they match. */
  route(append: StoredAppend, age: number): void {
    if (this.#consumers === 0) return;
    this.#turn += 1;
    const whole: Ranges = [0, append.count];
    const all: LiveEvents = { append, ranges: whole, age };
    if (this.#everything !== null) offer(this.#everything, all);
    const stream = this.#streams.get(append.streamId);
    if (stream !== undefined) offer(stream, all);
    for (const route of this.#byStream.matching(append.streamId)) offer(route, all);
    const tombstoned = this.#byShownStream.size + this.#byShownType.size > 0 ? tombstonedStream(append) : null;
    for (const route of this.#byShownStream.matching(tombstoned ?? append.streamId)) offer(route, all);
    if (this.#byType.size + this.#byShownType.size + this.#queries.size > 0) {
      this.#routeEvents(append, age, tombstoned !== null);
    }
  }

  /** Serves the routes that match single events: by type, or by query. */
  #routeEvents(append: StoredAppend, age: number, isTombstone: boolean): void {
    const touched: Route[] = [];
    const add = (routes: readonly Route[], ordinal: number): void => {
      for (const route of routes) {
        route.touch(this.#turn, touched);
        extendRanges(route.ranges, ordinal);
      }
    };
    for (let ordinal = 0; ordinal < append.count; ordinal++) {
      const facts = append.facts(ordinal);
      add(this.#byType.matching(facts.type), ordinal);
      add(this.#byShownType.matching(isTombstone ? TOMBSTONE_TYPE : facts.type), ordinal);
      this.#queries.matching(facts, (route, filter) => {
        route.touch(this.#turn, touched);
        if (route.lastOrdinal === ordinal) return;
        route.lastOrdinal = ordinal;
        if (filter.test(facts)) extendRanges(route.ranges, ordinal);
      });
    }
    for (const route of touched) {
      if (route.ranges.length > 0) offer(route, { append, ranges: route.ranges, age });
    }
  }

  #index(wanted: LiveRoute, route: Route): void {
    if (wanted.kind === 'stream') this.#streams.set(wanted.streamId, route);
    else if (wanted.filter === null) this.#everything = route;
    else if (wanted.filter.scope === 'query') this.#queries.add(wanted.filter, route);
    else this.#textIndex(wanted.filter).add(wanted.filter, route);
  }

  #unindex(wanted: LiveRoute, route: Route): void {
    if (wanted.kind === 'stream') this.#streams.delete(wanted.streamId);
    else if (wanted.filter === null) this.#everything = null;
    else if (wanted.filter.scope === 'query') this.#queries.delete(route);
    else this.#textIndex(wanted.filter).delete(wanted.filter, route);
  }

  #textIndex(filter: TextFilter): TextIndex {
    if (filter.filter.showsTombstones === true)
      return filter.scope === 'stream' ? this.#byShownStream : this.#byShownType;
    return filter.scope === 'stream' ? this.#byStream : this.#byType;
  }
}

function offer(route: Route, events: LiveEvents): void {
  for (const consumer of route.consumers) consumer.offer(events);
}

/** Routes that match one text (a stream id or a type) by a prefix or a regular expression. */
class TextIndex {
  readonly #prefixes = new PrefixIndex<Route>();
  readonly #patterns = new Map<Route, TextFilter>();
  readonly #memo = new BoundedMemo<string, readonly Route[]>(MEMO_CAPACITY, (text) => this.#find(text));

  get size(): number {
    return this.#prefixes.size + this.#patterns.size;
  }

  matching(text: string): readonly Route[] {
    return this.size === 0 ? [] : this.#memo.get(text);
  }

  add(filter: TextFilter, route: Route): void {
    const prefix = prefixOf(filter);
    if (prefix === null) this.#patterns.set(route, filter);
    else this.#prefixes.set(prefix, route);
    this.#memo.clear();
  }

  delete(filter: TextFilter, route: Route): void {
    const prefix = prefixOf(filter);
    if (prefix === null) this.#patterns.delete(route);
    else this.#prefixes.delete(prefix);
    this.#memo.clear();
  }

  #find(text: string): readonly Route[] {
    const found = this.#prefixes.prefixesOf(text);
    for (const [route, filter] of this.#patterns) if (filter.test(text)) found.push(route);
    return found;
  }
}

function prefixOf({ filter }: CompiledFilter): string | null {
  return filter.kind === 'stream-prefix' || filter.kind === 'type-prefix' ? filter.prefix : null;
}
