/**
 * The links that are not due yet: a priority queue of sorted runs, each in a stream of its own.
 * Runs of similar size are merged, so their number grows with the logarithm of the links. An empty
 * run's stream is used again.
 *
 * Invariant: every run is sorted and valid after each step of a merge, so links can fall due
 * meanwhile. The methods change the state at once, and the caller must store it with their appends.
 */
import type { StreamAppend } from '../../../domain/append.ts';
import type { EventPipeline } from '../../../pipeline/event-pipeline.ts';
import { LinkStream } from './link-stream.ts';
import type { Link } from './link-stream.ts';
import type { RunState } from './schedule-state.ts';

interface Run {
  readonly slot: number;
  readonly state: RunState;
  readonly stream: LinkStream;
  /** The first links that are not taken. */
  loaded: Link[];
}

/** The first links of several runs, in order. */
export interface Peeked {
  readonly links: readonly Link[];
  /** The span of the next link, or Infinity. */
  readonly nextSpan: number;
  /** Removes the links from their runs. */
  readonly take: () => void;
}

const MERGE_RUNS = 4;
const MERGE_LINKS = 16_384;
/** With this many runs, merges go first, because all streams must fit into one transaction. */
const RUNS_MAX = 64;
/** A new run keeps up to this many links in memory, with the due times that are known. */
const PRIMED_LINKS = 8192;

/** Orders links as a run does. */
export function compareLinks(a: Pick<Link, 'span' | 'position'>, b: Pick<Link, 'span' | 'position'>): number {
  return a.span - b.span || a.position - b.position;
}

const sizeOf = ({ state }: Run): number => state.written - state.taken;
const totalOf = (runs: readonly Run[]): number => runs.reduce((sum, run) => sum + sizeOf(run), 0);

export class Runs {
  readonly #runs: Run[] = [];
  readonly #states: RunState[];
  readonly #streamOf: (slot: number) => LinkStream;
  readonly #signal: AbortSignal;

  constructor(pipeline: EventPipeline, group: string, states: RunState[], signal: AbortSignal) {
    this.#states = states;
    this.#streamOf = (slot) => new LinkStream(pipeline, group, slot);
    this.#signal = signal;
    for (const state of states) this.#open(state);
  }

  get size(): number {
    return totalOf(this.#runs);
  }

  /** How many links are in memory. */
  get loaded(): number {
    return this.#runs.reduce((sum, { loaded }) => sum + loaded.length, 0);
  }

  get isCrowded(): boolean {
    return this.#runs.filter((run) => sizeOf(run) > 0 || this.#isMerging(run)).length >= RUNS_MAX;
  }

  /** Frees the memory. */
  forget(): void {
    for (const run of this.#runs) run.loaded = [];
  }

  /** Returns up to `most` links: those up to a span, or else those of the first span. */
  peek(lastSpan: number, most: number): Promise<Peeked> {
    return this.#peek(this.#runs, lastSpan, most);
  }

  /** Adds links. They continue a run if they can, as they do if all wait equally long. */
  add(links: readonly Link[]): StreamAppend[] {
    const sorted = links.toSorted(compareLinks);
    const [first] = sorted;
    if (first === undefined) return [];
    const fits = (run: Run): boolean =>
      sizeOf(run) > 0 && !this.#isMerging(run) && compareLinks(run.state.last, first) < 0;
    return [this.#append(this.#runs.find(fits) ?? this.#empty(), sorted)];
  }

  /** Takes a step of the smallest merge. Returns null if there is nothing to merge. */
  async merge(): Promise<StreamAppend | null> {
    const free = this.#runs.filter((run) => sizeOf(run) > 0 && !this.#isMerging(run));
    const bySize = Map.groupBy(free, (run) => Math.floor(Math.log2(sizeOf(run)) / Math.log2(MERGE_RUNS)));
    const similar = bySize.values().find(({ length }) => length >= MERGE_RUNS);
    if (similar !== undefined && !(this.isCrowded && this.#states.some(({ into }) => into !== null))) {
      const { slot } = this.#empty();
      for (const { state } of similar) state.into = slot;
    }
    const [smallest] = this.#runs
      .map((output) => ({ output, inputs: this.#runs.filter(({ state }) => state.into === output.slot) }))
      .filter(({ inputs }) => inputs.length > 0)
      .sort((a, b) => totalOf(a.inputs) - totalOf(b.inputs));
    if (smallest === undefined) return null;
    const { links, take } = await this.#peek(smallest.inputs, Infinity, MERGE_LINKS);
    take();
    return this.#append(smallest.output, links);
  }

  /** Returns the appends that remove the links which were taken. */
  async truncations(): Promise<StreamAppend[]> {
    const appends: StreamAppend[] = [];
    for (const { stream, state } of this.#runs) appends.push(...(await stream.truncation(state, this.#signal)));
    return appends;
  }

  /** A span is split only if it alone has too many links, because its order is not stored. */
  async #peek(runs: readonly Run[], lastSpan: number, most: number): Promise<Peeked> {
    const heads = runs.filter((run) => sizeOf(run) > 0).map((run) => ({ run, at: 0 }));
    const links: Link[] = [];
    const origins: Run[] = [];
    for (const { run } of heads) if (run.loaded.length === 0) await this.#load(run);
    let nextSpan: number;
    for (;;) {
      let [head, next] = [heads[0], heads[0]?.run.loaded[heads[0].at]];
      for (const other of heads) {
        const link = other.run.loaded[other.at];
        if (link !== undefined && (next === undefined || compareLinks(link, next) < 0)) [head, next] = [other, link];
      }
      nextSpan = next?.span ?? Infinity;
      if (head === undefined || next === undefined) break;
      if (links.length === most || nextSpan > Math.max(lastSpan, links[0]?.span ?? Infinity)) break;
      links.push(next);
      origins.push(head.run);
      head.at += 1;
      if (head.at === head.run.loaded.length && head.at < sizeOf(head.run)) await this.#load(head.run);
    }
    links.length = links.findLastIndex(({ span }) => span < nextSpan) + 1 || links.length;
    const take = (): void => {
      for (const [run, { length }] of Map.groupBy(origins.slice(0, links.length), (origin) => origin)) {
        run.loaded.splice(0, length);
        run.state.taken += length;
        if (sizeOf(run) === 0) run.state.into = null;
      }
    };
    return { links, nextSpan, take };
  }

  async #load({ stream, state, loaded }: Run): Promise<void> {
    const links = await stream.read(state.taken + loaded.length, this.#signal);
    if (links.length === 0)
      throw new Error(
        `the stream ${stream.streamId}, which holds the schedule of the consumer group, has lost entries: seek the consumer group to rebuild the schedule`,
      );
    loaded.push(...links);
  }

  #append(run: Run, links: readonly Link[]): StreamAppend {
    const { span, position } = links.at(-1) ?? run.state.last;
    if (run.loaded.length === sizeOf(run) && sizeOf(run) + links.length <= PRIMED_LINKS) run.loaded.push(...links);
    run.state.last = { span, position };
    return run.stream.append(run.state, links);
  }

  #isMerging({ slot, state }: Run): boolean {
    return state.into !== null || this.#states.some(({ into }) => into === slot);
  }

  #empty(): Run {
    const unused = this.#runs.find((run) => sizeOf(run) === 0 && !this.#isMerging(run));
    if (unused !== undefined) return unused;
    const state = { written: 0, taken: 0, kept: 0, last: { span: 0, position: 0 }, into: null };
    this.#states.push(state);
    return this.#open(state);
  }

  #open(state: RunState): Run {
    const slot = this.#runs.length;
    const run = { slot, state, stream: this.#streamOf(slot), loaded: [] };
    this.#runs.push(run);
    return run;
  }
}
