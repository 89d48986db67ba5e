/**
 * A seeded run of interleaved appends, removals, erasures and disturbances. After each step, reads
 * by stream and by query must equal a scan of the store, which uses neither the cache nor an index.
 */
import { deepStrictEqual } from 'node:assert/strict';
import { isStoreError } from '../../../src/domain/errors.ts';
import { CompiledQuery } from '../../../src/domain/query/compiled-query.ts';
import { defined } from '../../../src/lib/assert.ts';
import type { ComposedPipeline } from '../../../src/pipeline/create-pipeline.ts';
import { INLINE_PAGE_BYTES } from '../../../src/storage/record/page.ts';
import { proposed } from '../events.ts';
import { SeededRandom } from '../seeded-random.ts';
import { appendOfStep } from '../store/life-steps.ts';
import type { LifeStep } from '../store/life-steps.ts';
import { collectEvents, decodeBatch } from './decoded-batch.ts';
import type { LoadSubject } from './load-subjects.ts';

const { signal } = new AbortController();
const consistency = { kind: 'linearizable' } as const;
const NAMES = ['a', 'b', 'c', 'd'];
const TYPES = ['opened', 'geändert', 'x'];
const TAGS = ['x', 'café:1', 'café:2', 'long'.repeat(40)];
const MISSING = ['STREAM_NOT_FOUND', 'STREAM_TOMBSTONED'];
export const REFUSED = [...MISSING, 'BEYOND_END', 'NOT_LEADER', 'NOT_SERVING', 'OUTCOME_UNKNOWN'];

/** Runs one seed, and closes the subject. Throws if a read differs. */
export async function runCachedReads(open: (cacheBytes: number) => Promise<LoadSubject>, seed: number): Promise<void> {
  const random = new SeededRandom(seed);
  const subject = await open(seed % 2 === 0 ? 32 * 1024 : 4 * 1024 * 1024);
  const eventOf = (id: number) =>
    proposed(id, {
      type: defined(random.pick(TYPES), 'a type'),
      tags: TAGS.filter(() => random.chance(0.3)),
      data: Buffer.alloc(random.chance(0.001) ? INLINE_PAGE_BYTES : random.below(200), id),
    });
  let ids = 1;
  try {
    for (let round = 1; round <= 16; round += 1) {
      subject.clock?.advance(1000);
      const leader = await subject.leader();
      const appends = Array.from({ length: 12 }, () => {
        const step = anyStep(random, subject.clock !== null);
        const own = Array.from({ length: step.kind === 'append' ? step.count : 1 }, () => ids++);
        return appendOfStep(step, own, step.kind === 'append' ? eventOf : undefined);
      });
      await Promise.all(appends.map((append) => leader.append(append, signal).catch(emptyIf(REFUSED))));
      // The reads run while the node reclaims. Other subjects replace their readers meanwhile.
      const disturbed = round % 4 === 0 ? subject.disturb() : null;
      if (subject.clock === null) await disturbed;
      await Promise.all([disturbed, ...subject.readers().map((reader) => compare(reader, random))]);
    }
  } catch (cause) {
    throw new Error(`seed ${seed}: ${String(cause)}`, { cause });
  } finally {
    await subject.close();
  }
}

/** Returns an append, or sometimes a removal or an erasure. */
export function anyStep(random: SeededRandom, mayExpire: boolean): LifeStep {
  const [name, expected] = [defined(random.pick(NAMES), 'a name'), 'any'] as const;
  const maybe = (max: number): number | null => (random.chance(0.3) ? random.between(1, max) : null);
  const kind = random.weighted({ append: 300, metadata: 8, soft: 2, tombstone: 1, erase: 12 });
  if (kind === 'append') return { kind, name, expected, count: maybe(40) ?? 1, alone: false };
  if (kind === 'erase') return { kind, name, expected, from: random.below(20), count: maybe(9) };
  if (kind !== 'metadata') return { kind, name, expected };
  return { kind, name, maxCount: maybe(200), maxAgeSeconds: mayExpire ? maybe(9) : null, truncateBefore: maybe(50) };
}

async function compare(reader: ComposedPipeline, random: SeededRandom): Promise<void> {
  const scan = { direction: 'forwards', from: null, limit: null, filter: null, consistency } as const;
  const all = await collectEvents(reader.readAll(scan, signal));
  const reads = [...NAMES, ...NAMES].map(async (streamId) => {
    const direction = random.chance(0.5) ? 'forwards' : 'backwards';
    const sign = direction === 'forwards' ? 1 : -1;
    const limit = random.pick([null, null, 1, 20]) ?? null;
    const start = random.chance(0.5) ? random.pick(all.filter((one) => one.streamId === streamId)) : undefined;
    const rest = (sign === 1 ? all : all.toReversed()).filter(
      ({ position }) => start === undefined || sign * position >= sign * start.position,
    );
    const wanted = (test: (event: (typeof all)[number]) => boolean) => rest.filter(test).slice(0, limit ?? Infinity);

    const read = { streamId, direction, fromRevision: start?.revision ?? null, limit, consistency } as const;
    const found = await collectEvents(reader.readStream(read, signal)).catch(emptyIf(MISSING));
    deepStrictEqual(
      found,
      wanted((event) => event.streamId === streamId),
      JSON.stringify(read),
    );

    const loaded = await reader
      .loadStream({ ...read, mayBeLong: true }, signal)
      .then((one) => one?.batch, emptyIf(MISSING));
    if (loaded != null && 'wire' in loaded) deepStrictEqual(decodeBatch(loaded), found, `long ${JSON.stringify(read)}`);

    const items = Array.from({ length: random.between(1, 2) }, () => {
      const tags = TAGS.filter(() => random.chance(0.3));
      return { tags, types: TYPES.slice(random.below(tags.length === 0 ? 3 : 5)) };
    });
    const query = new CompiledQuery({ items });
    const from = start === undefined ? null : ({ kind: 'position', position: start.position } as const);
    const search = { direction, from, limit, filter: { kind: 'query', query: { items } }, consistency } as const;
    const matches = await collectEvents(reader.readAll(search, signal));
    deepStrictEqual(
      matches,
      wanted((event) => query.test(event)),
      JSON.stringify(search),
    );
  });
  await Promise.all(reads);
}

/** Returns a handler that accepts errors with these codes. */
export function emptyIf(codes: readonly string[]): (error: unknown) => never[] {
  return (error) => {
    if (isStoreError(error) && codes.includes(error.code)) return [];
    throw error;
  };
}
