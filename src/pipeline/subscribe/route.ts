/**
 * One distinct target (a stream, a filter or everything) and the consumers that share it.
 */
import type { CompiledFilter } from '../../domain/query/compiled-filter.ts';
import type { LiveConsumer } from './live-consumer.ts';

export class Route {
  readonly filter: CompiledFilter | null;
  readonly consumers = new Set<LiveConsumer>();
  /**
   * While an append is routed: its events that match this route, and the last ordinal that was
   * evaluated.
   */
  ranges: number[] = [];
  lastOrdinal = -1;
  #turn = 0;

  constructor(filter: CompiledFilter | null) {
    this.filter = filter;
  }

  /**
   * Resets `ranges` for the append with this number, and adds the route to `touched`; both once per
   * append.
   */
  touch(turn: number, touched: Route[]): void {
    if (this.#turn === turn) return;
    this.#turn = turn;
    this.ranges = [];
    this.lastOrdinal = -1;
    touched.push(this);
  }
}
