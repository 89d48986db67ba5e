// Reclaiming: random histories of a state with and without it. Reads, decisions and the offline
// check must not notice it, except for the space.
import * as fc from 'fast-check';
import { describe, expect, it, vi } from 'vitest';
import type { RecordedEvent } from '../../../../src/domain/event.ts';
import { yieldToEventLoop } from '../../../../src/lib/clock.ts';
import { recordSource } from '../../../../src/storage/ports/record-source.ts';
import { checkState } from '../../../../src/storage/check/check-state.ts';
import { EventState } from '../../../../src/storage/state/event-state.ts';
import { joinGroup } from '../../../../src/storage/record/group.ts';
import { keyKinds, pageKey } from '../../../../src/storage/state/keys.ts';
import { MemoryKeyValue } from '../../../../src/storage/key-value/memory-key-value.ts';
import { eraseContent } from '../../../../src/storage/reclaim/erase-content.ts';
import type { Pace } from '../../../../src/lib/flow/pace.ts';
import { PagePass } from '../../../../src/storage/reclaim/page-pass.ts';
import { ManualClock } from '../../../support/manual-clock.ts';
import { runs } from '../../../support/runs.ts';
import { answersOf, anyTwinStep, reclaimerOf, Twins } from '../../../support/store/state-twins.ts';

const SIGNAL = new AbortController().signal;
const DELETION = '{"$tb":9223372036854775807}';
const EVERYTHING = { gte: Uint8Array.of(0), lt: Uint8Array.of(0xff) };

describe('pages that are merged during a read', () => {
  /** The pages of a deleted stream are merged as soon as a read has fetched its first chunk. */
  async function mergedDuringRead() {
    const twins = await Twins.open();
    for (let i = 0; i < 100; i += 1) await twins.play({ kind: 'append', parts: [['a', 1, 3000]] });
    await twins.play({ kind: 'change', name: 'a', document: DELETION });
    const keys = twins.reclaimedKeys;
    const scan = keys.scan.bind(keys);
    keys.scan = async (range, options) => {
      const entries = await scan(range, options);
      if (range.gte[0] !== keyKinds.page || options.reverse === true) return entries;
      keys.scan = scan;
      await twins.reclaimer.pass('full', SIGNAL);
      return entries;
    };
    return twins;
  }

  it('leave no gap in a snapshot', async () => {
    const { reclaimed } = await mergedDuringRead();
    const source = recordSource((from) => reclaimed.records(from, 'forwards'), reclaimed.appliedEnd);
    const items = (await Array.fromAsync(source.records(0))).flat();
    expect(items.reduce((sum, { count }) => sum + count, 0)).toBe(reclaimed.appliedEnd);
  });

  it('are not taken for diverged records when they arrive again', async () => {
    const { reclaimed, plain } = await mergedDuringRead();
    await reclaimed.applyRecords(joinGroup((await Array.fromAsync(plain.records(0, 'forwards'))).flat()));
    expect(reclaimed.appliedEnd).toBe(plain.appliedEnd);
  });
});

describe('reclaiming', () => {
  it('changes no answer, whatever was removed and erased, and leaves a sound state', async () => {
    await fc.assert(
      fc.property(fc.array(anyTwinStep, { minLength: 3, maxLength: 30 }), async (steps) => {
        const twins = await Twins.open();
        for (const one of [...steps, { kind: 'reclaim' } as const]) {
          await twins.play(one);
          if (one.kind !== 'reclaim') continue;
          expect(await answersOf(twins.reclaimed, twins.decider.log)).toEqual(
            await answersOf(twins.plain, twins.decider.log),
          );
          expect((await checkState(twins.reclaimedKeys)).problems).toEqual([]);
          expect((await checkState(twins.plainKeys)).problems).toEqual([]);
        }
        const again = await EventState.open(twins.reclaimedKeys, undefined, undefined, { clock: twins.clock });
        expect(await answersOf(again, twins.decider.log)).toEqual(await answersOf(twins.plain, twins.decider.log));
        await bringUp(twins.reclaimed, twins.plain, twins.decider.log);
        await bringUp(twins.plain, twins.reclaimed, twins.decider.log);
      }),
      { numRuns: runs(200) },
    );
  }, 120_000);

  it('continues after a crash at any moment', async () => {
    await fc.assert(
      fc.property(fc.array(anyTwinStep, { minLength: 10, maxLength: 40 }), async (steps) => {
        const twins = await Twins.open();
        for (const one of steps) if (one.kind !== 'reclaim') await twins.play(one);
        const before = twins.reclaimedKeys.writes.length;
        await twins.play({ kind: 'reclaim' });
        const wanted = await answersOf(twins.plain, twins.decider.log);
        for (let count = before; count < twins.reclaimedKeys.writes.length; count += 1) {
          const left = await twins.reclaimedKeys.after(count);
          expect((await checkState(left)).problems).toEqual([]);
          const state = await EventState.open(left, undefined, undefined, { clock: twins.clock });
          expect(await answersOf(state, twins.decider.log)).toEqual(wanted);
          const reclaimer = reclaimerOf(state, twins.clock);
          if (state.reclaimable.erasures.any) await reclaimer.erase(SIGNAL);
          await reclaimer.pass('full', SIGNAL);
          expect(await answersOf(state, twins.decider.log)).toEqual(wanted);
          expect((await checkState(left)).problems).toEqual([]);
        }
      }),
      { numRuns: runs(50) },
    );
  }, 120_000);

  it('leaves no gap in a stream that is deleted during a pass', async () => {
    const twins = await Twins.open();
    for (let i = 0; i < 40; i += 1) await twins.play({ kind: 'append', parts: [['a', 1, 3000]] });
    const end = twins.reclaimed.appliedEnd;
    const pass = new PagePass(
      twins.reclaimed.reclaimable,
      { next: 0, end, since: end },
      { clock: twins.clock, signal: SIGNAL },
    );
    await pass.step();
    expect(pass.done).toBe(false);
    await twins.play({ kind: 'change', name: 'a', document: '{"$tb":9223372036854775807}' });
    while (pass.progress.next < end) await pass.step();
    await twins.play({ kind: 'append', parts: [['a', 1, 10]] });
    for (const again of [false, true]) {
      if (again) await twins.play({ kind: 'reclaim' });
      const wanted = await answersOf(twins.plain, twins.decider.log);
      expect(await answersOf(twins.reclaimed, twins.decider.log)).toEqual(wanted);
      expect((await checkState(twins.reclaimedKeys)).problems).toEqual([]);
    }
  });

  it('makes an erasure compact the ranges of events that were reclaimed before it', async () => {
    const twins = await Twins.open();
    for (const name of ['a', 'b', 'a']) await twins.play({ kind: 'append', parts: [[name, 2, 3000]] });
    await twins.play({ kind: 'change', name: 'a', document: '{"$tb":9223372036854775807}' });
    await twins.play({ kind: 'reclaim' });
    const { compacted } = twins.reclaimedKeys;
    compacted.splice(0);
    await twins.play({ kind: 'erase', name: 'a', from: 0, to: 1 });
    await twins.play({ kind: 'reclaim' });
    const key = pageKey(0);
    expect(compacted.some(({ gte, lt }) => Buffer.compare(gte, key) <= 0 && Buffer.compare(key, lt) < 0)).toBe(true);
  });

  it('carries an erasure out within a pass, and completes the pass', async () => {
    const twins = await Twins.open();
    for (let i = 0; i < 200; i += 1) await twins.play({ kind: 'append', parts: [['a', 1, 3000]] });
    await twins.play({ kind: 'change', name: 'a', document: '{"$tb":150}' });
    const pass = twins.reclaimer.pass('full', SIGNAL);
    await twins.play({ kind: 'erase', name: 'a', from: 160, to: 160 });
    await pass;
    expect(twins.reclaimed.reclaimable.erasures.pending).toBe(0);
    expect(twins.reclaimer.remaining).toBe(0);
    expect(await answersOf(twins.reclaimed, [])).toEqual(await answersOf(twins.plain, []));
  });

  it('lets an erasure that was applied during another one not wait for a whole pass', async () => {
    const twins = await Twins.open();
    for (let i = 0; i < 100; i += 1) await twins.play({ kind: 'append', parts: [['a', 1, 3000]] });
    await twins.play({ kind: 'change', name: 'a', document: '{"$tb":50}' });
    const remaining: number[] = [];
    const reclaimer = reclaimerOf(twins.reclaimed, twins.clock, (message) => {
      if (message === 'erasures carried out') remaining.push(reclaimer.remaining);
    });
    const stop = new AbortController();
    const running = reclaimer.run(stop.signal).catch(() => undefined);
    const turns = async (isOver: () => boolean): Promise<void> => {
      for (let turn = 0; turn < 1000 && !isOver(); turn += 1) {
        twins.clock.advance(1000);
        await yieldToEventLoop();
      }
    };
    // The first check sees that metadata has changed, and a pass is due at the second.
    let checks = 0;
    await turns(() => (checks += 1) > 2);
    await twins.play({ kind: 'erase', name: 'a', from: 60, to: 60 });
    const keys = twins.reclaimedKeys;
    const flush = keys.flush.bind(keys);
    keys.flush = async () => {
      keys.flush = flush;
      await twins.play({ kind: 'erase', name: 'a', from: 70, to: 70 });
    };
    await turns(() => remaining.length === 2);
    expect(remaining).toEqual([0, expect.toSatisfy((left: number) => left > 0)]);
    stop.abort();
    await running;
  });

  it('carries an erasure out before it has freed the space of all event ids', async () => {
    const twins = await Twins.open();
    for (const name of ['a', 'b']) await twins.play({ kind: 'append', parts: [[name, 50, 10]] });
    await twins.play({ kind: 'change', name: 'a', document: DELETION });
    const keys = twins.reclaimedKeys;
    keys.compact = async (range) => {
      if (range?.gte[0] !== keyKinds.eventId || twins.reclaimed.hasErasures) return;
      await twins.play({ kind: 'erase', name: 'b', from: 0, to: 0 });
    };
    const reports: string[] = [];
    await reclaimerOf(twins.reclaimed, twins.clock, (message) => reports.push(message)).pass('full', SIGNAL);
    expect(reports).toEqual(['reclaiming space', 'erasures carried out', 'space reclaimed']);
  });

  it('removes a stream that is deleted while the beginning of a pass is sought', async () => {
    const twins = await Twins.open();
    for (const name of ['a', 'b']) await twins.play({ kind: 'append', parts: [[name, 1, 3000]] });
    await twins.play({ kind: 'change', name: 'b', document: DELETION });
    const keys = twins.reclaimedKeys;
    const scan = keys.scan.bind(keys);
    keys.scan = async (range, options) => {
      if (range.gte[0] === keyKinds.type) {
        keys.scan = scan;
        await twins.play({ kind: 'change', name: 'a', document: DELETION });
      }
      return scan(range, options);
    };
    const stop = new AbortController();
    const running = twins.reclaimer.run(stop.signal).catch(() => undefined);
    const content = Buffer.alloc(100, 7);
    const isLeft = async (): Promise<boolean> => {
      const entries = await scan(EVERYTHING, { limit: 10_000 });
      return entries.some(({ value }) => Buffer.from(value).includes(content));
    };
    for (let turn = 0; turn < 1000 && (await isLeft()); turn += 1) {
      twins.clock.advance(1000);
      await yieldToEventLoop();
    }
    expect(await isLeft()).toBe(false);
    stop.abort();
    await running;
  });

  it('does not wait for the hourly pass when the disk is full', async () => {
    const twins = await Twins.open();
    await twins.play({ kind: 'change', name: 'a', document: '{"$maxCount":1}' });
    let isFull = false;
    const reclaimer = reclaimerOf(twins.reclaimed, twins.clock, undefined, () => isFull);
    const stop = new AbortController();
    const running = reclaimer.run(stop.signal).catch(() => undefined);
    const freedLater = async (): Promise<number | undefined> => {
      for (let turn = 0; turn < 300; turn += 1) {
        twins.clock.advance(1000);
        await yieldToEventLoop();
      }
      return reclaimer.gauges().get('reclaim_freed_bytes_total');
    };
    await freedLater();
    for (let n = 0; n < 3; n += 1) await twins.play({ kind: 'append', parts: [['a', 1, 3000]] });
    expect(await freedLater()).toBe(0);
    isFull = true;
    expect(await freedLater()).toBeGreaterThan(5000);
    stop.abort();
    await running;
  });

  it('lets an erasure find its pages again after a crash, even if the stream was deleted since', async () => {
    const twins = await Twins.open();
    for (const name of ['a', 'b', 'a']) await twins.play({ kind: 'append', parts: [[name, 2, 3000]] });
    await twins.play({ kind: 'erase', name: 'a', from: 0, to: 1 });
    await twins.play({ kind: 'change', name: 'a', document: '{"$tb":9223372036854775807}' });
    const { erasures } = twins.reclaimed.reclaimable;
    const wait = { clock: twins.clock, signal: SIGNAL };
    const pace = { begin: () => undefined, spend: () => Promise.resolve() } as unknown as Pace;
    const erase = () => eraseContent(twins.reclaimed.reclaimable, erasures.beginRound(), pace, wait);
    for (let time = 0; time < 2; time += 1) {
      expect(await erase()).toEqual({ pages: 1, ranges: [[0, 2]] });
    }
  });

  it('counts each removed event once, also if its place or its id stays', async () => {
    const twins = await Twins.open();
    const removedAfterPass = async (): Promise<number | undefined> => {
      await twins.reclaimer.pass('full', SIGNAL);
      return twins.reclaimer.gauges().get('reclaim_removed_events_total');
    };
    await twins.play({ kind: 'append', parts: [['a', 3, 10]] });
    await twins.play({ kind: 'change', name: 'a', document: DELETION });
    expect(await removedAfterPass()).toBe(3);
    await twins.play({ kind: 'append', parts: [['a', 2, 10]] });
    expect(await removedAfterPass()).toBe(3);
    for (let i = 0; i < 2; i += 1) await twins.play({ kind: 'append', parts: [['b', 1, 10]] });
    await twins.play({ kind: 'change', name: 'b', document: '{"$maxCount":1}' });
    expect(await removedAfterPass()).toBe(4);
    expect(await checkState(twins.reclaimedKeys)).toMatchObject({ removedEvents: 4 });
  });

  it('returns to a removed record that it had to leave to an erasure', async () => {
    const twins = await Twins.open();
    await twins.play({ kind: 'append', parts: [['a', 2, 10]] });
    await twins.play({ kind: 'append', parts: [['a', 1, 10]] });
    await twins.play({ kind: 'erase', name: 'a', from: 0, to: 0 });
    await twins.play({ kind: 'change', name: 'a', document: DELETION });
    const { reclaimer } = twins;
    const removed = (): number | undefined => reclaimer.gauges().get('reclaim_removed_events_total');
    await reclaimer.pass('changes', SIGNAL);
    expect(removed()).toBe(0);
    const stop = new AbortController();
    const running = reclaimer.run(stop.signal).catch(() => undefined);
    // Far less than the hour until the next pass over everything.
    for (let turn = 0; turn < 1000 && removed() === 0; turn += 1) {
      twins.clock.advance(1000);
      await yieldToEventLoop();
    }
    stop.abort();
    await running;
    expect(removed()).toBe(3);
  });

  it('compacts the deleted events of a stream too, because the erased one may be a copy', async () => {
    const twins = await Twins.open();
    await twins.play({ kind: 'append', parts: [['a', 1, 10]] });
    await twins.play({ kind: 'change', name: 'a', document: '{"$tb":9223372036854775807}' });
    await twins.play({ kind: 'append', parts: [['a', 1, 10]] });
    await twins.play({ kind: 'erase', name: 'a', from: 1, to: 1 });
    const { reclaimable } = twins.reclaimed;
    const pace = { begin: () => undefined, spend: () => Promise.resolve() } as unknown as Pace;
    const wait = { clock: twins.clock, signal: SIGNAL };
    expect((await eraseContent(reclaimable, reclaimable.erasures.beginRound(), pace, wait)).ranges).toEqual([[0, 3]]);
  });

  it('looks a record up once, however many erased ranges it has', async () => {
    const twins = await Twins.open();
    for (let i = 0; i < 2; i += 1) await twins.play({ kind: 'append', parts: [['a', 20, 10]] });
    for (let at = 0; at < 40; at += 2) await twins.play({ kind: 'erase', name: 'a', from: at, to: at });
    const { reclaimable } = twins.reclaimed;
    const pace = { begin: () => undefined, spend: () => Promise.resolve() } as unknown as Pace;
    const [scan, getMany] = [vi.spyOn(twins.reclaimedKeys, 'scan'), vi.spyOn(twins.reclaimedKeys, 'getMany')];
    const wait = { clock: twins.clock, signal: SIGNAL };
    expect(await eraseContent(reclaimable, reclaimable.erasures.beginRound(), pace, wait)).toMatchObject({ pages: 2 });
    // The first record is found without a scan.
    expect(getMany.mock.calls.filter(([[key]]) => key?.[0] === keyKinds.streamIndex)).toHaveLength(2);
    expect(scan).toHaveBeenCalledTimes(2);
  });

  it('erases a stream with more pages than it holds at once', async () => {
    const twins = await Twins.open();
    for (let i = 0; i < 5; i += 1) await twins.play({ kind: 'append', parts: [['a', 1, 3000]] });
    await twins.play({ kind: 'erase', name: 'a', from: 0, to: 4 });
    const { reclaimable } = twins.reclaimed;
    const pace = { begin: () => undefined, spend: () => Promise.resolve() } as unknown as Pace;
    const wait = { clock: twins.clock, signal: SIGNAL };
    const erased = await eraseContent(reclaimable, reclaimable.erasures.beginRound(), pace, wait, 2);
    expect(erased).toEqual({ pages: 5, ranges: [[0, 5]] });
    const entries = await twins.reclaimedKeys.scan(EVERYTHING, { limit: 10_000 });
    expect(entries.filter(({ value }) => Buffer.from(value).includes(Buffer.alloc(100, 7)))).toEqual([]);
  });

  it('holds one large record at a time, when it erases and when it removes', async () => {
    const twins = await Twins.open();
    for (let i = 0; i < 6; i += 1) await twins.play({ kind: 'append', parts: [['a', 1, 33_000]] });
    const { writes } = twins.reclaimedKeys;
    const largest = (): number => {
      const changed = writes
        .splice(0)
        .map((changes) => changes.filter(([key]) => key[0] === keyKinds.largeRecord).length);
      return Math.max(...changed);
    };
    largest();
    await twins.play({ kind: 'erase', name: 'a', from: 0, to: 2 });
    await twins.play({ kind: 'reclaim' });
    expect(largest()).toBe(1);
    await twins.play({ kind: 'change', name: 'a', document: '{"$tb":9223372036854775807}' });
    await twins.play({ kind: 'reclaim' });
    expect(largest()).toBe(1);
    expect(await answersOf(twins.reclaimed, [])).toEqual(await answersOf(twins.plain, []));
  });

  it('leaves next to nothing of pages whose events are all removed', async () => {
    const twins = await Twins.open();
    for (let i = 0; i < 200; i += 1) await twins.play({ kind: 'append', parts: [['a', 4, 3000]] });
    await twins.play({ kind: 'append', parts: [['b', 1, 10]] });
    await twins.play({ kind: 'tombstone', name: 'a' });
    await twins.play({ kind: 'reclaim' });
    const entries = await twins.reclaimedKeys.scan(EVERYTHING, { limit: 10_000 });
    const pages = entries.filter(({ key }) => key[0] === 2);
    expect(pages.length).toBe(3);
    expect(pages.reduce((sum, { value }) => sum + value.length, 0)).toBeLessThan(1000);
    const ids = entries.filter(({ key }) => key[0] === 6);
    // 12 bytes for each event before.
    expect(ids.reduce((sum, { value }) => sum + value.length, 0)).toBeLessThan(12 * 80);
    expect(await twins.reclaimed.reads.stream('b')).toMatchObject({ firstPosition: 800 });
  });
});

/** A new member gets everything from `source`, as in a snapshot, and answers as `other`. */
async function bringUp(source: EventState, other: EventState, log: readonly RecordedEvent[]): Promise<void> {
  const keyValue = new MemoryKeyValue();
  const fresh = await EventState.open(
    keyValue,
    undefined,
    { runBits: 3, bucketBits: 1, mergeBits: 1 },
    { clock: new ManualClock() },
  );
  for await (const items of source.records(0, 'forwards')) await fresh.applyRecords(joinGroup(items));
  expect(fresh.appliedEnd).toBe(source.appliedEnd);
  expect(await answersOf(fresh, log)).toEqual(await answersOf(other, log));
  expect((await checkState(keyValue)).problems).toEqual([]);
}
