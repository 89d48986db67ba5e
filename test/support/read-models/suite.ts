/**
 * What a read model promises, on any database. The read model lists the positions that it got, so
 * a gap, a duplicate and a wrong order all show.
 */
import { expect, it, onTestFinished } from 'vitest';
import { DeadlineExceededError, GraveyarClient, StoreChangedError } from '../../../src/client/index.ts';
import type { BatchReadModelOptions, ReadModelOptions, ReadModelDatabase } from '../../../src/client/index.ts';
import { startTestStore } from '../../../src/testing/index.ts';
import { eventually } from '../eventually.ts';

export interface ListDatabase<Tx> {
  /** The database, as one more instance reaches it. */
  readonly open: () => ReadModelDatabase<Tx>;
  readonly reset: (tx: Tx) => unknown;
  readonly add: (tx: Tx, position: number) => unknown;
  /** The committed list. */
  readonly list: () => number[] | Promise<number[]>;
}

interface Counted {
  type: 'counted';
}
const ONCE = { untilCaughtUp: true };
const CONFLICT = { code: 'PROJECTION_CONFLICT' };
const upTo = (count: number): number[] => Array.from({ length: count }, (_, at) => at);

async function startStore(warnings: string[] = []): Promise<GraveyarClient> {
  const store = await startTestStore();
  onTestFinished(() => store.stop());
  const client = new GraveyarClient(store.address, {
    deadlineMillis: 60_000,
    onWarning: (message) => warnings.push(message),
  });
  onTestFinished(() => client.close());
  return client;
}

export function readModelSuite<Tx>(create: () => Promise<ListDatabase<Tx>>): void {
  async function scene(count: number) {
    const warnings: string[] = [];
    const client = await startStore(warnings);
    const db = await create();
    const append = async (more: number, stream = 'in') =>
      (
        await client.append(
          stream,
          upTo(more).map(() => ({ type: 'counted' })),
        )
      ).lastPosition;
    const define = (options: Partial<ReadModelOptions<Counted, Tx>> = {}, of = client) =>
      of.typed<Counted>().readModel({
        name: "o'list",
        database: db.open(),
        filter: { kind: 'stream-prefix', prefix: 'in' },
        reset: db.reset,
        handle: (event, tx) => db.add(tx, event.position),
        batchSize: 10,
        takeOverMillis: 250,
        ...options,
      });
    /** The handler fails after its writes, if it gets one of the `bad` positions. */
    const batches: number[][] = [];
    const inBatches = (bad: readonly number[], options: Partial<BatchReadModelOptions<Counted, Tx>> = {}) =>
      client.typed<Counted>().readModel({
        name: 'batches',
        database: db.open(),
        filter: { kind: 'stream-prefix', prefix: 'in' },
        reset: db.reset,
        async handleBatch(events, tx) {
          batches.push(events.map(({ position }) => position));
          for (const { position } of events) await db.add(tx, position);
          if (events.some(({ position }) => bad.includes(position))) throw new Error('no good');
        },
        batchSize: 10,
        ...options,
      });
    const start = (options: Partial<ReadModelOptions<Counted, Tx>> = {}) => {
      const abort = new AbortController();
      const running = define(options).run({ signal: abort.signal });
      const stop = (): Promise<void> => (abort.abort(), running);
      onTestFinished(stop);
      return stop;
    };
    await append(count);
    return { client, warnings, db, append, define, start, inBatches, batches };
  }

  it('applies old and new events once, stops quietly, and goes on where it stopped', async () => {
    const { db, append, define, start } = await scene(25);
    expect(await define().lag()).toMatchObject({ positions: 25 });
    // Without the first one's farewell, the second would wait for longer than the test.
    const stop = start({ takeOverMillis: 3_600_000 });
    await define().until(await append(5));
    await stop();
    const last = await append(3);
    await expect(define().until(last, { deadlineMillis: 50 })).rejects.toThrow(DeadlineExceededError);
    expect([await db.list(), await define().lag()]).toMatchObject([upTo(30), { positions: 3 }]);
    start({ takeOverMillis: 3_600_000 });
    await define().until(last);
    expect([await db.list(), await define().lag()]).toEqual([upTo(33), { positions: 0, millis: 0, skipped: 0 }]);
  });

  it('does not wait for events that are not its own', async () => {
    const { append, define, start } = await scene(2);
    const stop = start();
    await define().until(1);
    await stop();
    await define().until(await append(1, 'other'));
    expect(await define().lag()).toEqual({ positions: 0, millis: 0, skipped: 0 });
  });

  it('does not wait for a command without a position', async () => {
    const { define } = await scene(2);
    await expect(define().until(null)).resolves.toBeUndefined();
  });

  it('names the event at which a handler fails, and keeps nothing of that event', async () => {
    const { db, define } = await scene(25);
    const handle: ReadModelOptions<Counted, Tx>['handle'] = async ({ position }, tx) => {
      await db.add(tx, position);
      if (position === 14) throw new Error('no good');
    };
    await expect(define({ handle }).run()).rejects.toMatchObject({
      code: 'PROJECTION_FAILED',
      message: `the read model "o'list" failed at event 14 of "in" (position 14): no good`,
    });
    await define().run(ONCE);
    await define().until(24);
    expect(await db.list()).toEqual(upTo(25));
  });

  it('is rebuilt while it runs', async () => {
    const { db, append, define, start } = await scene(25);
    let handled = 0;
    start({ handle: (event, tx) => (handled++, db.add(tx, event.position)) });
    await define().until(24);
    await define().rebuild();
    await define().until(await append(1));
    expect([await db.list(), handled]).toEqual([upTo(26), 51]);
  });

  it('has one active instance, and another one takes over when it stops', async () => {
    const { db, append, define, start } = await scene(5);
    const by = new Set<string>();
    const instance = (name: string) => ({
      handle: (event: { position: number }, tx: Tx) => (by.add(name), db.add(tx, event.position)),
      takeOverMillis: 5_000,
    });
    const stop = start(instance('first'));
    await define().until(4);
    const database = db.open();
    let looks = 0;
    start({
      ...instance('second'),
      database: { ...database, checkpoint: (name) => (looks++, database.checkpoint(name)) },
    });
    await eventually('the second to look', () => looks > 0);
    await define().until(await append(5));
    expect([...by]).toEqual(['first']);
    await stop();
    await define().until(await append(5));
    expect([await db.list(), [...by]]).toEqual([upTo(15), ['first', 'second']]);
  });

  it('applies each event once while impatient instances take it from each other', async () => {
    const { db, append, define, start } = await scene(1);
    for (const id of upTo(3)) start({ takeOverMillis: id === 0 ? 1_000 : 10 });
    let last = 0;
    while (last < 200) last = await append(5);
    await define().until(last);
    expect(await db.list()).toEqual(upTo(last + 1));
  });

  it('runs until it has caught up: without events, alone, and beside an active instance', async () => {
    const { db, append, define, start } = await scene(25);
    await define({ name: 'empty' }, await startStore()).run(ONCE);
    expect(await db.list()).toEqual([]);
    await define().run(ONCE);
    expect(await db.list()).toEqual(upTo(25));
    start({ takeOverMillis: 3_600_000 });
    await define().until(await append(1));
    await append(30);
    await append(1, 'other');
    await define({ takeOverMillis: 3_600_000 }).run(ONCE);
    expect(await db.list()).toEqual(upTo(56));
  });

  it('is rebuilt by a higher version, and never written by a lower one again', async () => {
    const { db, warnings, append, define, start } = await scene(3);
    const database = db.open();
    let looks = 0;
    start({ version: 9, database: { ...database, checkpoint: (name) => (looks++, database.checkpoint(name)) } });
    await define({ version: 9 }).until(2);
    const higher = define({ version: 10, handle: ({ position }, tx) => db.add(tx, position + 100) });
    expect(await higher.lag()).toMatchObject({ positions: 3 });
    await expect(higher.until(2, { deadlineMillis: 50 })).rejects.toThrow(DeadlineExceededError);
    await higher.run(ONCE);
    await append(1);
    const before = looks;
    await eventually('more looks than a take-over needs', () => looks > before + 7);
    await expect(define({ version: 9 }).rebuild()).rejects.toMatchObject(CONFLICT);
    expect(warnings).toEqual([expect.stringContaining('has version 9, but its database has version 10')]);
    await expect(define().run(ONCE)).rejects.toMatchObject(CONFLICT);
    expect(await db.list()).toEqual([100, 101, 102]);
  });

  it('notices another read model of the same name', async () => {
    const { db, warnings, define } = await scene(3);
    const filter = { kind: 'type-prefix', prefix: 'c' } as const;
    await define().run(ONCE);
    await define({ filter }).run(ONCE);
    await define({ version: 1 }).run(ONCE);
    await define({ version: 1, handle: () => 0 }).run(ONCE);
    expect(warnings).toEqual([expect.stringContaining('another filter'), expect.stringContaining('other code')]);
    await expect(define({ version: 1, filter }).run()).rejects.toMatchObject(CONFLICT);
    await expect(define({ version: 1, filter }).until(0)).rejects.toMatchObject(CONFLICT);
    expect(await db.list()).toEqual(upTo(3));
  });

  it('skips and records bad and unreadable events, but not one that fails only once', async () => {
    const { client, db, append, define } = await scene(12);
    await client.append('in', [{ type: 'counted', data: Buffer.from('{'), contentType: 'application/json' }]);
    await append(2);
    const bad = [0, 4, 5, 14];
    const failsOnce = new Set([7]);
    await define({
      async handle({ position }, tx) {
        await db.add(tx, position);
        if (bad.includes(position) || failsOnce.delete(position)) throw new Error('no good');
      },
      skip: ({ event, error }, tx) => db.add(tx, event.position + (error.message === 'no good' ? 100 : 200)),
    }).run(ONCE);
    expect(await db.list()).toEqual([100, 1, 2, 3, 104, 105, 6, 7, 8, 9, 10, 11, 212, 13, 114]);
    await append(1, 'other');
    await append(1);
    await define().run(ONCE);
    expect(await define().lag()).toEqual({ positions: 0, millis: 0, skipped: 5 });
    await define().rebuild();
    expect(await define().lag()).toMatchObject({ skipped: 0 });
  });

  it('gives whole batches to a handler, and ends them at a removal', async () => {
    const { client, db, append, inBatches, batches } = await scene(13);
    await client.eraseEvents('in', [1], { reason: 'asked' });
    const last = await append(2);
    const readModel = inBatches([], { handleRemoval: ({ toRevision }, tx) => db.add(tx, toRevision + 100) });
    await readModel.run(ONCE);
    expect(batches).toEqual([upTo(10), [10, 11, 12], [last - 1, last]]);
    expect(await db.list()).toEqual([...upTo(13), 101, last - 1, last]);
    const idle = { lagPositions: 0, lagMillis: 0, skipped: 0, stopped: 0 };
    expect(await readModel.metrics()).toEqual({ ...idle, handled: 16, failures: 0, outages: 0 });
  });

  it('skips only the bad and the unreadable events of a batch', async () => {
    const { client, warnings, db, append, inBatches, batches } = await scene(22);
    await client.append('in', [{ type: 'counted', data: Buffer.from('{'), contentType: 'application/json' }]);
    await append(3);
    const readModel = inBatches([4, 13], { skip: ({ event }, tx) => db.add(tx, event.position + 100) });
    await readModel.run(ONCE);
    expect(await db.list()).toEqual(upTo(26).map((at) => ([4, 13, 22].includes(at) ? at + 100 : at)));
    expect(batches.at(-1)?.length).toBeGreaterThan(1);
    expect(warnings[0]).toMatch(/failed at a batch that ends at position 9, .* one by one: no good$/);
    expect(await readModel.metrics()).toMatchObject({ skipped: 3, failures: 6, stopped: 0 });
  });

  it('names the event at which a batch fails, and counts the failure', async () => {
    const { inBatches } = await scene(25);
    const readModel = inBatches([14]);
    await expect(readModel.run(ONCE)).rejects.toThrow('failed at event 14 of "in" (position 14): no good');
    const metrics = await readModel.metrics();
    expect(metrics).toMatchObject({ stopped: 1, failures: 2 });
    expect(metrics.lagPositions).toBeGreaterThanOrEqual(11);
  });

  it('counts outages while the lag is unknown', async () => {
    const { warnings, db, define } = await scene(1);
    const database = {
      ...db.open(),
      checkpoint: () => Promise.reject(new Error('gone')),
      isTransientError: () => true,
    };
    const readModel = define({ database });
    const abort = new AbortController();
    const running = readModel.run({ signal: abort.signal });
    await eventually('an outage', async () => (await readModel.metrics()).outages > 0);
    abort.abort();
    await running;
    expect(await readModel.metrics()).toMatchObject({ lagPositions: NaN, lagMillis: NaN, stopped: NaN, handled: 0 });
    expect(warnings).toContain(`the lag of the read model "o'list" is unknown: gone`);
    await expect(readModel.metrics({ signal: abort.signal })).rejects.toBe(abort.signal.reason);
  });

  it('reports its metrics after 5 seconds if the database gives no answer', async () => {
    const { warnings, db, define } = await scene(1);
    const readModel = define({ database: { ...db.open(), checkpoint: () => new Promise(() => undefined) } });
    expect(await readModel.metrics()).toMatchObject({ lagPositions: NaN, handled: 0 });
    expect(warnings).toEqual([expect.stringMatching(/^the lag of .* is unknown: .*\b5(000 ms| s)/)]);
  });

  it('reports a failed run that no checkpoint could keep, and each new cause of an unknown lag', async () => {
    const { warnings, db, define } = await scene(1);
    await define().run(ONCE);
    const inner = db.open();
    let isGone = false;
    const database: ReadModelDatabase<Tx> = {
      checkpoint: (name) => (isGone ? Promise.reject(new Error('gone')) : inner.checkpoint(name)),
      transaction: () => Promise.reject(new Error('read-only')),
      isTransientError: () => false,
    };
    const readModel = define({ database });
    await expect(readModel.run()).rejects.toThrow('read-only');
    for (isGone of [true, true, false, true]) {
      expect(await readModel.metrics()).toMatchObject({ stopped: 1, lagMillis: isGone ? NaN : 0 });
    }
    expect(warnings.filter((warning) => warning.endsWith('gone'))).toHaveLength(2);
  });

  it('takes only one of the two handlers', async () => {
    const { define, inBatches } = await scene(1);
    expect(() => inBatches([], { handle: (() => 0) as never })).toThrow(/options.handleBatch.*only one of them/);
    expect(() => define({ handle: undefined as never })).toThrow('options.handle');
  });

  it('stops after too many skips in a row, also after a restart', async () => {
    const { db, define } = await scene(8);
    const options: Partial<ReadModelOptions<Counted, Tx>> = {
      handle: ({ position }, tx) =>
        [2, 6].includes(position) ? db.add(tx, position) : Promise.reject(new Error('no')),
      skip: () => 0,
    };
    for (let run = 0; run < 2; run++) {
      await expect(define({ ...options, skipsInARowMax: 2 }).run(ONCE)).rejects.toThrow(
        /event 5 .*skipsInARowMax is 2/,
      );
    }
    await define({ ...options, skipsInARowMax: 3 }).run(ONCE);
    expect([await db.list(), await define().lag()]).toMatchObject([[2, 6], { skipped: 6 }]);
  });

  it('learns of the expired events of its streams', async () => {
    const { client, db, append, define, start } = await scene(1);
    for (const stream of ['a', 'in-count']) await client.setStreamMetadata(stream, { maxCount: 2 });
    await client.setStreamMetadata('in-age', { maxAgeSeconds: 1 });
    const removals = new Set<string>();
    start({
      expiryCheckMillis: 100,
      handleRemoval({ kind, streamId, fromRevision, toRevision }, tx) {
        removals.add(`${kind} ${streamId} ${fromRevision} ${toRevision}`);
        return db.add(tx, toRevision + 100);
      },
    });
    await define().until(0);
    for (const stream of ['a', 'in-count', 'in-age']) await append(5, stream);
    await eventually('the removal of the old events', async () => (await db.list()).includes(104));
    expect([...removals].sort()).toEqual(['truncated in-age 0 4', 'truncated in-count 0 2']);
  });

  it('stops if the policy throws, and never skips a removal', async () => {
    const { client, define } = await scene(3);
    const fail = (): Promise<never> => Promise.reject(new Error('no good'));
    await expect(define({ handle: fail, skip: fail }).run()).rejects.toThrow('failed at event 0');
    await client.eraseEvents('in', [1], { reason: 'asked' });
    await expect(define({ handleRemoval: fail, skip: () => 0 }).run()).rejects.toThrow(
      'failed at the removal of events of "in"',
    );
  });

  it('applies removals in order with the events, and waits for them', async () => {
    const { client, db, append, define } = await scene(3);
    const readModel = define({ handleRemoval: ({ toRevision }, tx) => db.add(tx, toRevision + 100) });
    await readModel.run(ONCE);
    const erased = await client.eraseEvents('in', [0, 2], { reason: 'asked' });
    await expect(readModel.until(erased, { deadlineMillis: 50 })).rejects.toThrow(DeadlineExceededError);
    expect(await readModel.lag()).toMatchObject({ positions: 1 });
    const appended = await append(1);
    await client.setStreamMetadata('in', { truncateBefore: 2 });
    await readModel.run(ONCE);
    expect(await db.list()).toEqual([0, 1, 2, 100, 102, appended, 101]);
  });

  it('refuses a store that its checkpoint is not from, until it is rebuilt', async () => {
    const { db, define, start } = await scene(3);
    const stop = start();
    await define().until(2);
    await stop();
    const other = await startStore();
    await other.append(
      'in',
      upTo(5).map(() => ({ type: 'counted' })),
    );
    await expect(define({}, other).run()).rejects.toThrow(StoreChangedError);
    await expect(define({}, other).until(1)).rejects.toThrow(StoreChangedError);
    await define({}, other).rebuild();
    expect([await db.list(), await define({}, other).lag()]).toMatchObject([[], { positions: 5 }]);
  });
}
