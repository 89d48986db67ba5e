/**
 * Two event states with the same random history, of which one reclaims space. Everything that users
 * can learn from them must be equal.
 */
import * as fc from 'fast-check';
import { encodeErasure, ERASURE_EVENT_TYPE, ERASURES_STREAM } from '../../../src/domain/removal/erasure.ts';
import type { RecordedEvent } from '../../../src/domain/event.ts';
import { changeRetention, encodeRetention, KEEP_ALL, tombstone } from '../../../src/domain/removal/retention.ts';
import type { Retention } from '../../../src/domain/removal/retention.ts';
import { isSystemStream, subjectOf } from '../../../src/domain/removal/stream-metadata.ts';
import { EventState } from '../../../src/storage/state/event-state.ts';
import { encodeGroup } from '../../../src/storage/record/group.ts';
import type { KeyRange } from '../../../src/storage/state/keys.ts';
import type { WriteBatch } from '../../../src/storage/key-value/key-value.ts';
import { MemoryKeyValue } from '../../../src/storage/key-value/memory-key-value.ts';
import { Reclaimer } from '../../../src/storage/reclaim/reclaimer.ts';
import type { Store } from '../../../src/storage/ports/store.ts';
import type { StoredAppend } from '../../../src/storage/record/stored-append.ts';
import { proposed } from '../events.ts';
import { ManualClock } from '../manual-clock.ts';
import { Decider } from './decided.ts';
import type { Wanted } from './decided.ts';

const SIGNAL = new AbortController().signal;
const NAMES = ['a', 'b', 'c', 'd'];

export type TwinStep =
  | { readonly kind: 'append'; readonly parts: readonly (readonly [name: string, count: number, bytes: number])[] }
  | { readonly kind: 'change'; readonly name: string; readonly document: string }
  | { readonly kind: 'jump'; readonly name: string; readonly skipped: number; readonly leavesEmpty: boolean }
  | { readonly kind: 'tombstone'; readonly name: string }
  | { readonly kind: 'erase'; readonly name: string; readonly from: number; readonly to: number }
  | { readonly kind: 'reclaim' };

const name = fc.constantFrom(...NAMES);
const bytes = fc.oneof(
  { weight: 9, arbitrary: fc.constant(10) },
  { weight: 1, arbitrary: fc.constantFrom(3000, 33_000) },
);
const limit = fc.oneof(
  fc.nat({ max: 12 }).map((before) => `{"$tb":${before}}`),
  fc.integer({ min: 1, max: 4 }).map((count) => `{"$maxCount":${count}}`),
  fc.integer({ min: 1, max: 5 }).map((age) => `{"$maxAge":${age}}`),
  fc.constant('{"$tb":9223372036854775807}'),
);
const document = fc.oneof(
  limit,
  limit.map((text) => text.replace('}', ',"$forgetRemovedIds":true}')),
);
/** Any step of a history. */
export const anyTwinStep: fc.Arbitrary<TwinStep> = fc.oneof(
  {
    weight: 8,
    arbitrary: fc.record({
      kind: fc.constant('append' as const),
      parts: fc.array(fc.tuple(name, fc.integer({ min: 1, max: 4 }), bytes), { minLength: 1, maxLength: 5 }),
    }),
  },
  { weight: 3, arbitrary: fc.record({ kind: fc.constant('change' as const), name, document }) },
  { weight: 1, arbitrary: fc.record({ kind: fc.constant('tombstone' as const), name }) },
  {
    weight: 2,
    arbitrary: fc.record({
      kind: fc.constant('erase' as const),
      name,
      from: fc.nat({ max: 8 }),
      to: fc.nat({ max: 8 }),
    }),
  },
  {
    weight: 2,
    arbitrary: fc.record({
      kind: fc.constant('jump' as const),
      name,
      skipped: fc.constantFrom(1, 3, 50_000),
      leavesEmpty: fc.boolean(),
    }),
  },
  { weight: 4, arbitrary: fc.constant({ kind: 'reclaim' as const }) },
);

type Change = readonly [key: Uint8Array, value: Uint8Array | null];

/** Remembers its writes, so that a test can continue as after a crash behind any of them. */
class RecordedKeyValue extends MemoryKeyValue {
  readonly writes: Change[][] = [];
  readonly compacted: KeyRange[] = [];

  override compact(range?: KeyRange): Promise<void> {
    if (range !== undefined) this.compacted.push(range);
    return Promise.resolve();
  }

  override write(fill: (batch: WriteBatch) => void): Promise<void> {
    const changes: Change[] = [];
    fill({
      put: (key, value) => changes.push([new Uint8Array(key), new Uint8Array(value)]),
      delete: (key) => changes.push([new Uint8Array(key), null]),
    });
    this.writes.push(changes);
    return super.write((batch) => {
      replay(changes, batch);
    });
  }

  /** What a crash leaves after the first `count` writes. */
  async after(count: number): Promise<MemoryKeyValue> {
    const left = new MemoryKeyValue();
    for (const changes of this.writes.slice(0, count)) {
      await left.write((batch) => {
        replay(changes, batch);
      });
    }
    return left;
  }
}

function replay(changes: readonly Change[], batch: WriteBatch): void {
  for (const [key, value] of changes)
    if (value === null) batch.delete(key);
    else batch.put(key, value);
}

/** A reclaimer that works only when it is told to. `report` receives its log lines. */
export function reclaimerOf(
  state: Pick<EventState, 'reclaimable'>,
  clock: ManualClock,
  report: (message: string, fields: object) => void = () => undefined,
  isDiskFull: () => boolean = () => false,
): Reclaimer {
  return new Reclaimer({
    state: state.reclaimable,
    clock,
    report,
    isDiskFull,
    bytesPerSecond: Number.MAX_SAFE_INTEGER,
    forgetLog: () => Promise.resolve(),
    trimLog: () => Promise.resolve(),
  });
}

/** Two states with the same history, of which one reclaims. */
export class Twins {
  readonly clock = new ManualClock();
  readonly decider = new Decider();
  readonly plain: EventState;
  readonly reclaimed: EventState;
  readonly reclaimedKeys: RecordedKeyValue;
  readonly plainKeys: MemoryKeyValue;
  readonly reclaimer: Reclaimer;
  /** Other states that get the same entries from now on. */
  readonly others: EventState[] = [];
  readonly #retentions = new Map<string, Retention>();
  /** Index of the last entry. */
  index = 0;

  private constructor(keys: readonly [MemoryKeyValue, RecordedKeyValue], states: readonly [EventState, EventState]) {
    [this.plainKeys, this.reclaimedKeys] = keys;
    [this.plain, this.reclaimed] = states;
    this.reclaimer = reclaimerOf(this.reclaimed, this.clock);
  }

  static async open(): Promise<Twins> {
    const keys = [new MemoryKeyValue(), new RecordedKeyValue()] as const;
    const shape = { runBits: 3, bucketBits: 1, mergeBits: 1 };
    const clock = new ManualClock();
    const states = [
      await EventState.open(keys[0], undefined, shape, { clock }),
      await EventState.open(keys[1], undefined, shape, { clock }),
    ] as const;
    return new Twins(keys, states);
  }

  async play(one: TwinStep): Promise<void> {
    const createdAt = (this.index + 1) * 1_000_000;
    switch (one.kind) {
      case 'append':
        return this.#apply(
          one.parts
            .filter(([streamId]) => this.#retentions.get(streamId)?.state !== 'tombstoned')
            .map(([streamId, count, size]) => ({
              streamId,
              createdAt,
              events: Array.from({ length: count }, () =>
                proposed(0, {
                  ...(isSystemStream(streamId) ? { type: '$noted' } : {}),
                  data: Buffer.alloc(size, 7),
                  tags: [streamId, `${streamId}${count}`],
                }),
              ),
            })),
        );
      case 'jump':
        return this.#jump(one, createdAt);
      case 'change':
      case 'tombstone':
        return this.#change(one, createdAt);
      case 'erase': {
        const last = this.#last(one.name);
        if (last === null || one.from > one.to || one.to > last) return;
        const data = encodeErasure({ streamId: one.name, ranges: [[one.from, one.to]], reason: '' });
        return this.#apply([
          { streamId: ERASURES_STREAM, createdAt, events: [proposed(0, { type: ERASURE_EVENT_TYPE, data })] },
        ]);
      }
      case 'reclaim':
        if (this.reclaimed.reclaimable.erasures.any) await this.reclaimer.erase(SIGNAL);
        await this.reclaimer.pass('full', SIGNAL);
    }
  }

  async #change(one: Extract<TwinStep, { kind: 'change' | 'tombstone' }>, createdAt: number): Promise<void> {
    const before = this.#retentions.get(one.name) ?? KEEP_ALL;
    if (before.state === 'tombstoned') return;
    const last = this.#last(one.name);
    const data = new TextEncoder().encode(one.kind === 'change' ? one.document : '{}');
    const retention =
      one.kind === 'change' ? changeRetention(before, data, last, createdAt) : tombstone(last, before.skippedBelow);
    this.#retentions.set(one.name, retention);
    const event = proposed(0, { type: '$metadata', data, metadata: encodeRetention(retention) });
    await this.#apply([{ streamId: `$$${one.name}`, createdAt, events: [event] }]);
  }

  async #jump(
    { name: streamId, skipped, leavesEmpty }: Extract<TwinStep, { kind: 'jump' }>,
    createdAt: number,
  ): Promise<void> {
    const before = this.#retentions.get(streamId) ?? KEEP_ALL;
    if (before.state === 'tombstoned') return;
    const skippedBelow = (this.#last(streamId) ?? -1) + 1 + skipped;
    const retention: Retention = {
      ...before,
      skippedBelow,
      removedBelow: skippedBelow + Number(leavesEmpty),
      state: 'open',
    };
    this.#retentions.set(streamId, retention);
    const change = proposed(0, { type: '$metadata', data: Buffer.from('{}'), metadata: encodeRetention(retention) });
    const event = proposed(0, { tags: [streamId], sourcePosition: { commit: createdAt, prepare: createdAt - 1 } });
    await this.#apply([
      { streamId: `$$${streamId}`, createdAt, events: [change], continues: true },
      { streamId, createdAt, events: [event], skipped },
    ]);
  }

  #last(streamId: string): number | null {
    return this.decider.log.findLast((event) => event.streamId === streamId)?.revision ?? null;
  }

  async #apply(appends: readonly Wanted[]): Promise<void> {
    if (appends.length === 0) return;
    this.index += 1;
    const group = encodeGroup(appends.map((one) => this.decider.decide(one)));
    for (const state of [this.plain, this.reclaimed, ...this.others])
      await state.apply([{ index: this.index, term: 1, group }]);
  }
}

async function eventsOf(chunks: AsyncIterable<readonly StoredAppend[]>): Promise<readonly unknown[]> {
  const events: unknown[] = [];
  const plain = ({ data, metadata, ...event }: RecordedEvent): unknown => ({
    ...event,
    data: Buffer.from(data).toString('hex').slice(0, 30),
    metadata: Buffer.from(metadata).toString('hex'),
  });
  try {
    for await (const chunk of chunks) {
      for (const append of chunk) for (let i = 0; i < append.count; i += 1) events.push(plain(append.event(i)));
    }
  } catch (error) {
    return [(error as Error).message];
  }
  return events;
}

interface AnsweringState extends Pick<EventState, 'loadForDecision'> {
  readonly reads: Pick<Store, 'listStreams' | 'readAll' | 'readStream' | 'readQuery' | 'metadata' | 'positionOf'>;
}

/** Everything that users can learn from a state. */
export async function answersOf(state: AnsweringState, ids: readonly RecordedEvent[]): Promise<unknown> {
  const { reads } = state;
  const answers: unknown[] = [await reads.listStreams('', null, 100)];
  for (const direction of ['forwards', 'backwards'] as const) {
    const from = direction === 'forwards' ? 0 : Number.MAX_SAFE_INTEGER;
    answers.push(await eventsOf(reads.readAll(from, direction)));
    for (const streamId of NAMES) {
      answers.push(await eventsOf(reads.readStream(streamId, from, direction)));
      const tagged = await eventsOf(reads.readQuery({ items: [{ types: [], tags: [streamId] }] }, from, direction));
      answers.push(tagged.filter((event) => (event as RecordedEvent).tags.includes(streamId)));
    }
  }
  const streams = Map.groupBy(ids, ({ streamId }) => streamId);
  const facts = await state.loadForDecision({ streams });
  for (const streamId of [...facts.revisions.keys()].sort()) {
    const found = facts.revisions.get(streamId) ?? [];
    const { forgottenBelow = 0, state: life } = facts.retentions.get(streamId) ?? {};
    const subject = subjectOf(streamId);
    const isTombstoned = subject !== null && (await reads.metadata(subject).catch(() => null)) === null;
    // Nothing can be appended to them, so no id matters.
    if (life === 'tombstoned' || isTombstoned) continue;
    const known = [...found].filter(([, revision]) => revision >= forgottenBelow);
    if (known.length > 0) answers.push([streamId, known.sort()]);
  }
  for (const { streamId, revision } of ids) answers.push(await reads.positionOf(streamId, revision));
  return answers;
}
