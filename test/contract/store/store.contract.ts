/**
 * The contract of every store. `storeContract(name, open)` runs it on the stores that `open`
 * returns, and compares every read with a plain list of the written events.
 */
import { afterEach, describe, expect, it } from 'vitest';
import type { ProposedEvent } from '../../../src/domain/event.ts';
import { defined } from '../../../src/lib/assert.ts';
import type { ReadDirection } from '../../../src/storage/ports/store-reads.ts';
import type { Store } from '../../../src/storage/ports/store.ts';
import { eventId, proposed } from '../../support/events.ts';
import { runs } from '../../support/runs.ts';
import { storeReads } from './store-reads.contract.ts';
import { collect, StoreSubject } from '../../support/store/store-subject.ts';

export interface OpenedStore {
  /** An empty store. */
  readonly store: Store;
  /** Closes the store and opens it again. Only for persistent stores. */
  readonly reopen?: () => Promise<Store>;
  /** Closes the store and deletes its files. */
  readonly dispose: () => Promise<void>;
}

const DIRECTIONS: readonly ReadDirection[] = ['forwards', 'backwards'];
const SIGNAL = new AbortController().signal;
const END = Number.MAX_SAFE_INTEGER;

/** Returns an event without an id; the position determines the id. */
function event(overrides: Partial<ProposedEvent> = {}): Omit<ProposedEvent, 'id'> {
  return proposed(0, overrides);
}

/**
 * @param numRuns Runs of each property.
 * @param outlivesClose Whether the store is persistent. It must then have `reopen`.
 */
export function storeContract(
  name: string,
  open: () => Promise<OpenedStore>,
  numRuns = runs(30),
  outlivesClose = true,
): void {
  describe(`store: ${name}`, () => {
    let opened: OpenedStore | undefined;
    const fresh = async (): Promise<StoreSubject> => {
      await opened?.dispose();
      opened = await open();
      return new StoreSubject(opened.store, (await opened.store.grant(SIGNAL)).epoch);
    };
    afterEach(async () => {
      await opened?.dispose();
      opened = undefined;
    });
    storeReads(fresh, numRuns);

    it('is empty at first', async () => {
      const { store } = await fresh();
      expect(store.appliedEnd).toBe(0);
      expect(await store.grant(SIGNAL)).toMatchObject({ nextPosition: 0, lastCreatedAt: 0 });
      expect(await store.stream('a')).toBeNull();
      expect(await store.positionOf('a', 0)).toBeNull();
      expect(await store.positionAtTime(0)).toBe(0);
      expect(await store.listStreams('', null, 10)).toEqual([]);
      for (const direction of DIRECTIONS) {
        for (const from of [0, 7, END]) {
          expect(await collect(store.readAll(from, direction))).toEqual([]);
          expect(await collect(store.readStream('a', from, direction))).toEqual([]);
          expect(await collect(store.readQuery({ items: [{ types: ['t'], tags: [] }] }, from, direction))).toEqual([]);
        }
      }
      const streams = new Map([['a', [{ id: eventId(1) }]]]);
      expect(await store.loadForDecision({ streams })).toMatchObject({ heads: new Map(), revisions: new Map() });
    });

    it('commits groups in the order of the calls and notifies listeners of every event once', async () => {
      const subject = await fresh();
      const { store } = subject;
      await subject.write({ streamId: 'before', events: [event()] });
      const heard: number[] = [];
      const visible: Promise<unknown>[] = [];
      const stop = store.onApplied((appends) => {
        for (const { firstPosition, count } of appends) {
          expect(store.appliedEnd).toBeGreaterThanOrEqual(firstPosition + count);
          for (let i = 0; i < count; i += 1) heard.push(firstPosition + i);
        }
        const last = appends.at(-1);
        if (last !== undefined) visible.push(store.positionOf(last.streamId, last.firstRevision));
      });
      let settled = 0;
      const commits = Array.from({ length: 60 }, async (_, i) => {
        const outcome = await subject.commit({ streamId: `s${i % 7}`, events: [event(), event()] });
        expect(outcome).toBe('committed');
        expect(settled).toBe(i);
        settled += 1;
      });
      await Promise.all(commits);
      await store.waitForApplied(121, AbortSignal.timeout(20_000));
      expect(heard).toEqual(Array.from({ length: 120 }, (_, i) => i + 1));
      expect(await Promise.all(visible)).not.toContain(null);
      const grant = await store.grant(SIGNAL);
      expect(grant.nextPosition).toBe(121);
      expect(grant.lastCreatedAt).toBe(subject.log.at(-1)?.createdAt);
      expect(await collect(store.readAll(0, 'forwards'))).toEqual(subject.expected('forwards', 'position', 0));
      stop();
      await subject.write({ streamId: 'after', events: [event()] });
      expect(heard.length).toBe(120);
    });

    it('shows applied events to decisions and linearizable reads', async () => {
      const subject = await fresh();
      for (let i = 0; i < 30; i += 1) {
        await subject.write({ streamId: 's', events: [event()] });
        await subject.store.awaitLinearizable(AbortSignal.timeout(20_000));
        const need = { streams: new Map([['s', [{ id: eventId(i) }]]]) };
        const { heads, revisions } = await subject.store.loadForDecision(need);
        expect(heads.get('s')?.lastRevision).toBe(i);
        expect(revisions.get('s')?.get(eventId(i))).toBe(i);
      }
    });

    it('waits until a position is applied or the signal is aborted', async () => {
      const subject = await fresh();
      const { store } = subject;
      await store.waitForApplied(0, AbortSignal.timeout(20_000));
      const waiting = store.waitForApplied(2, AbortSignal.timeout(20_000));
      const controller = new AbortController();
      const aborted = store.waitForApplied(2, controller.signal);
      controller.abort(new Error('enough'));
      await expect(aborted).rejects.toThrow('enough');
      await expect(store.waitForApplied(2, controller.signal)).rejects.toThrow('enough');
      await expect(store.awaitLinearizable(controller.signal)).rejects.toThrow('enough');
      await subject.write({ streamId: 's', events: [event()] });
      await subject.write({ streamId: 's', events: [event()] });
      await waiting;
    });

    it('reports its gauges as finite numbers', async () => {
      const subject = await fresh();
      await subject.write({ streamId: 's', events: [event()] });
      const gauges = await subject.store.gauges();
      expect(gauges.size).toBeGreaterThan(0);
      for (const [gauge, value] of gauges) expect(Number.isFinite(value), gauge).toBe(true);
    });

    it('finishes pending commits when it is closed, and rejects new ones', async () => {
      const subject = await fresh();
      const commits = Array.from({ length: 10 }, () => subject.commit({ streamId: 's', events: [event()] }));
      const closing = Promise.all([subject.store.close(), subject.store.close()]);
      expect(await Promise.all(commits)).toEqual(commits.map(() => 'committed'));
      await closing;
      const late = subject.commit({ streamId: 's', events: [event()] });
      await expect(late).rejects.toHaveProperty('code', expect.stringMatching(/^(NOT_SERVING|OUTCOME_UNKNOWN)$/));
    });

    if (!outlivesClose) return;

    it('has all its contents after it is reopened', async () => {
      const reopenable = await fresh();
      const reopen = defined(opened?.reopen, 'a persistent store to have `reopen`');
      for (let round = 0; round < 4; round += 1) {
        const commits = Array.from({ length: 5 }, (_, i) =>
          reopenable.commit(
            { streamId: `s${i}`, events: [event({ tags: ['g'] })] },
            { streamId: 'large', events: [event({ data: Buffer.alloc(60_000, round) })] },
          ),
        );
        await Promise.all(commits);
        reopenable.store = await reopen();
        const grant = await reopenable.store.grant(SIGNAL);
        reopenable.epoch = grant.epoch;
        expect(grant).toMatchObject({
          nextPosition: reopenable.log.length,
          lastCreatedAt: reopenable.log.at(-1)?.createdAt,
        });
        await reopenable.store.waitForApplied(reopenable.log.length, AbortSignal.timeout(20_000));
        expect(await collect(reopenable.store.readAll(0, 'forwards'))).toEqual(
          reopenable.expected('forwards', 'position', 0),
        );
        expect((await reopenable.store.stream('large'))?.lastRevision).toBe(5 * (round + 1) - 1);
      }
    });
  });
}
