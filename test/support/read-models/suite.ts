/**
 * What a projection promises, on any database. The read model lists the positions that it got, so
 * a gap, a duplicate and a wrong order all show.
 */
import { expect, it, onTestFinished } from 'vitest';
import { DeadlineExceededError, StoreChangedError } from '../../../src/client/index.ts';
import type { GraveyarClient, ProjectionOptions, ReadModelDatabase } from '../../../src/client/index.ts';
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
const upTo = (count: number): number[] => Array.from({ length: count }, (_, at) => at);

async function startStore(): Promise<GraveyarClient> {
  const store = await startTestStore();
  onTestFinished(() => store.stop());
  return store.client;
}

export function projectionSuite<Tx>(create: () => Promise<ListDatabase<Tx>>): void {
  async function scene(count: number) {
    const [client, db] = [await startStore(), await create()];
    const append = async (more: number, stream = 'in') =>
      (
        await client.append(
          stream,
          upTo(more).map(() => ({ type: 'counted' })),
        )
      ).lastPosition;
    const define = (options: Partial<ProjectionOptions<Counted, Tx>> = {}, of = client) =>
      of.typed<Counted>().projection({
        name: "o'list",
        database: db.open(),
        filter: { kind: 'stream-prefix', prefix: 'in' },
        reset: db.reset,
        handle: (event, tx) => db.add(tx, event.position),
        batchSize: 10,
        takeOverMillis: 250,
        ...options,
      });
    const start = (options: Partial<ProjectionOptions<Counted, Tx>> = {}) => {
      const abort = new AbortController();
      const running = define(options).run({ signal: abort.signal });
      const stop = (): Promise<void> => (abort.abort(), running);
      onTestFinished(stop);
      return stop;
    };
    await append(count);
    return { db, append, define, start };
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
    expect([await db.list(), await define().lag()]).toEqual([upTo(33), { positions: 0, millis: 0 }]);
  });

  it('does not wait for events that are not its own', async () => {
    const { append, define, start } = await scene(2);
    const stop = start();
    await define().until(1);
    await stop();
    await define().until(await append(1, 'other'));
    expect(await define().lag()).toEqual({ positions: 0, millis: 0 });
  });

  it('does not wait for a command without a position', async () => {
    const { define } = await scene(2);
    await expect(define().until(null)).resolves.toBeUndefined();
  });

  it('names the event at which a handler fails, and keeps nothing of its batch', async () => {
    const { db, define, start } = await scene(25);
    const handle: ProjectionOptions<Counted, Tx>['handle'] = async ({ position }, tx) => {
      await db.add(tx, position);
      if (position === 14) throw new Error('no good');
    };
    await expect(define({ handle }).run()).rejects.toMatchObject({
      code: 'PROJECTION_FAILED',
      message: `the projection "o'list" failed at event 14 of "in" (position 14): no good`,
    });
    start();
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
    await define({}, other).rebuild();
    expect([await db.list(), await define({}, other).lag()]).toMatchObject([[], { positions: 5 }]);
  });
}
