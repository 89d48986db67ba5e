/**
 * What a row of the benchmark is, and the events that the rows use. An event has about 250 bytes of
 * JSON, metadata and one tag.
 */
import { repeat, upTo } from '../measure.ts';
import type { Subject } from './subject.ts';

/** The input of one run of a row. */
export interface Job {
  readonly subject: Subject;
  /** The size of the job. A filled store has this many events. */
  readonly events: number;
  /** The number of streams over which these events are spread. */
  readonly streams: number;
  /** A name that nothing has yet. */
  readonly id: string;
}

export interface Row {
  readonly name: string;
  readonly unit: 'event' | 'call' | 'stream';
  /** The rows share a filled store. An empty one is new, because writes leave work behind. */
  readonly store: 'empty' | 'filled';
  /** Does what is not measured. Returns the number of units, and the work that is measured. */
  readonly prepare: (job: Job) => Work | Promise<Work>;
}

type Work = readonly [units: number, run: () => Promise<unknown>];

// An interface would not be assignable to the SDK's type of JSON.
export type Parcel = {
  readonly type: string;
  readonly tags: string[];
  readonly metadata: { readonly correlationId: string };
  readonly data: Record<string, string | number | boolean | Record<string, string> | Record<string, string | number>[]>;
};

export function note(i: number): string {
  return `parcel ${i} was left with the neighbour at number ${i % 97}, because nobody was at home when we rang`;
}

export function parcel(i: number): Parcel {
  return {
    type: `parcel-${['sent', 'sorted', 'loaded', 'delivered'][i % 4]}`,
    tags: [`depot:${i % 500}`],
    metadata: { correlationId: `trip-${i >> 3}` },
    data: {
      parcel: i,
      grams: 250 + (i % 900),
      customer: { id: `c${i % 4999}`, country: 'DE' },
      note: note(i),
      fragile: i % 7 === 0,
    },
  };
}

export function list<T>(count: number, make: (i: number) => T, from = 0): T[] {
  return Array.from({ length: count }, (_, i) => make(from + i));
}

/** Makes `count` calls, 16 at a time. */
export function calls(count: number, call: (i: number) => Promise<unknown>): Promise<unknown> {
  return repeat(16, upTo(count), call);
}
