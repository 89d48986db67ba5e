/**
 * Decides whether a store has grown during a soak. It compares sizes with counts of operations, and
 * never with time. Pure.
 */
import { KiB, MiB } from '../../../src/lib/sizes.ts';
import { nth } from '../../support/nth.ts';

/**
 * The operations of the load so far. `rememberedAppends` are removed appends whose ids the store
 * keeps. `changes` are those of tokens and consumer groups.
 */
export type Counts = Record<'events' | 'rememberedAppends' | 'deletions' | 'erasures' | 'changes', number>;

export interface Limit {
  /** By how much two samples may differ without any growth, in a run of any length. */
  readonly noise: number;
  /** What each operation may add. */
  readonly each?: Partial<Counts>;
  /** How often each erasure may add the size of the tables, whose files it rewrites. */
  readonly rewrites?: number;
}

/**
 * The bytes that stay for good, from the sizing page, docs/operating/production.md. A change is an
 * event with about 300 bytes of data. Forgotten events leave a gap beside whatever stays.
 */
const GAP = 46;
const LASTING = { rememberedAppends: 158 + GAP, deletions: 930 + GAP, erasures: 330 + GAP, changes: 600 + GAP };

/** Descriptors and series are counts for the cluster. The others are bytes, for one member. */
export const LIMITS = {
  tables: { noise: 256 * KiB, each: LASTING },
  // The Raft log and RocksDB's own logs grow and shrink.
  disk: { noise: 32 * MiB, each: LASTING },
  archive: { noise: 256 * KiB, each: LASTING },
  written: { noise: 64 * MiB, each: { events: 8 * KiB, erasures: 8 * MiB }, rewrites: 6 },
  heap: { noise: 16 * MiB },
  // The cache of the Raft log may still be filling after the warm-up.
  buffers: { noise: 32 * MiB },
  // So may the block cache of RocksDB.
  resident: { noise: 96 * MiB },
  descriptors: { noise: 30 },
  // A slow scrape can show the consumer groups of an earlier moment.
  series: { noise: 50 },
} as const satisfies Record<string, Limit>;

export type Quantity = keyof typeof LIMITS;
export type Sizes = Readonly<Record<Quantity, number>>;

export interface Sample {
  readonly minutes: number;
  readonly counts: Readonly<Counts>;
  readonly sizes: Sizes;
}

/** How a quantity has changed between an early and a late sample. */
export interface Slope {
  readonly quantity: Quantity;
  readonly growth: number;
  readonly allowed: number;
  readonly perMinute: number;
  readonly perEvent: number;
  readonly ok: boolean;
}

/**
 * Compares the first third of the samples with the last third. Each third is represented by its
 * median, so a single outlier decides nothing in a long run. Throws without two samples.
 */
export function judge(samples: readonly Sample[]): Slope[] {
  if (samples.length < 2) throw new Error(`a soak needs at least 2 samples, but has ${samples.length}`);
  const third = Math.ceil(samples.length / 3);
  return (Object.keys(LIMITS) as Quantity[]).map((quantity) => {
    const { noise, each = {}, rewrites = 0 }: Limit = LIMITS[quantity];
    const explained = ({ counts }: Sample): number =>
      Object.entries(each).reduce((sum, [name, bytes]) => sum + bytes * counts[name as keyof Counts], 0);
    const median = (part: readonly Sample[]): Sample =>
      nth(
        part.toSorted((a, b) => a.sizes[quantity] - b.sizes[quantity]),
        Math.floor(third / 2),
      );
    const [early, late] = [median(samples.slice(0, third)), median(samples.slice(-third))];
    const growth = late.sizes[quantity] - early.sizes[quantity];
    const rewritten = rewrites * late.sizes.tables * (late.counts.erasures - early.counts.erasures);
    const allowed = noise + rewritten + explained(late) - explained(early);
    const perMinute = growth / (late.minutes - early.minutes);
    const perEvent = growth / (late.counts.events - early.counts.events);
    return { quantity, growth, allowed, perMinute, perEvent, ok: growth <= allowed };
  });
}
