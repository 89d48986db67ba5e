// Read models in memory and in SQLite. `test/acceptance/cluster/applications` has PostgreSQL.
import { join } from 'node:path';
import { DatabaseSync } from 'node:sqlite';
import { describe, expect, it, onTestFinished } from 'vitest';
import { DeadlineExceededError, GraveyarClient, memoryDatabase, sqliteDatabase } from '../../../src/client/index.ts';
import type { ReadModelDatabase } from '../../../src/client/index.ts';
import { yieldToEventLoop } from '../../../src/lib/clock.ts';
import { startTestStore } from '../../../src/testing/index.ts';
import { eventually } from '../../support/eventually.ts';
import { readModelSuite } from '../../support/read-models/suite.ts';
import { temporaryDirectory } from '../../support/temporary-directory.ts';

describe('a read model in memory', () => {
  readModelSuite(() => {
    const list: number[] = [];
    const database = memoryDatabase(list);
    return Promise.resolve({
      open: () => database,
      reset: (tx: number[]) => tx.splice(0),
      add: (tx: number[], position) => tx.push(position),
      list: () => list,
    });
  });
});

describe('a read model in SQLite', () => {
  readModelSuite<DatabaseSync>(async () => {
    const directory = await temporaryDirectory();
    onTestFinished(directory.remove);
    const connect = (): DatabaseSync => {
      const connection = new DatabaseSync(join(directory.path, 'model.db'));
      connection.exec('pragma journal_mode = wal; pragma synchronous = off');
      return connection;
    };
    const reader = connect();
    return {
      open: () => sqliteDatabase(connect()),
      reset: (tx) => tx.exec('drop table if exists list; create table list (position integer)'),
      add: (tx, position) => tx.prepare('insert into list values (?)').run(position),
      list: () =>
        reader
          .prepare('select position from list order by rowid')
          .all()
          .map((row) => Number(row['position'])),
    };
  });
});

describe('four events and a table in SQLite', () => {
  async function scene() {
    const store = await startTestStore();
    onTestFinished(() => store.stop());
    const warnings: string[] = [];
    const client = new GraveyarClient(store.address, {
      deadlineMillis: 60_000,
      onWarning: (message) => warnings.push(message),
    });
    onTestFinished(() => client.close());
    await client.append(
      'in',
      Array.from({ length: 4 }, () => ({ type: 'counted' })),
    );
    const db = new DatabaseSync(':memory:');
    const options = {
      name: 'n',
      database: sqliteDatabase(db),
      reset: () => db.exec('create table list (position integer not null on conflict rollback, padding blob)'),
      handle: ({ position }: { position: number | null }) =>
        db.prepare('insert into list values (?, zeroblob(9000))').run(position),
    };
    const list = () =>
      db
        .prepare('select position from list')
        .all()
        .map((row) => row['position']);
    return { events: client.typed(), db, options, list, warnings };
  }

  it.each([
    'select 1 from gone',
    'select gone from list',
    'insert into list (gone) values (1)',
    'select gone()',
    'insert into list (position) values (1) on conflict (position) do nothing',
  ])('skips no event for a missing part of the schema: %s', async (sql) => {
    const { events, db, options, list } = await scene();
    const broken = events.readModel({ ...options, handle: () => db.exec(sql), skip: () => 0 });
    await expect(broken.run({ untilCaughtUp: true })).rejects.toThrow(/failed at event 0 .* (?:gone|UNIQUE)/u);
    await events.readModel(options).run({ untilCaughtUp: true });
    expect(list()).toEqual([0, 1, 2, 3]);
  });

  it('saves no checkpoint without its events when a handler hides a rollback', async () => {
    const { events, options, list } = await scene();
    const handle = ({ position }: { position: number }): void => {
      if (position === 2) expect(() => options.handle({ position: null })).toThrow('NOT NULL');
      else options.handle({ position });
    };
    await expect(events.readModel({ ...options, handle }).run()).rejects.toThrow(/event 2 .* has ended early/u);
    expect([list(), await options.database.checkpoint('n')]).toMatchObject([[0, 1], { position: 1 }]);
  });

  it('names the lower version that has taken over after the checkpoint was removed', async () => {
    const { events, db, options, warnings } = await scene();
    const stop = new AbortController();
    const readModel = events.readModel({ ...options, version: 2, takeOverMillis: 500 });
    const running = readModel.run({ signal: stop.signal });
    await readModel.until(3);
    await options.database.transaction('n', () => {
      db.exec('drop table list');
      return Promise.resolve({ position: null, store: null, claim: 'v1:' });
    });
    await readModel.until(3);
    stop.abort();
    await running;
    expect(warnings).toEqual([expect.stringContaining('an instance with version 1 has taken it over')]);
  });

  it('waits for space, and skips nothing meanwhile', async () => {
    const { events, db, options, list, warnings } = await scene();
    db.exec('pragma max_page_count = 9');
    const running = events.readModel({ ...options, skip: () => 0 }).run({ untilCaughtUp: true });
    await eventually('three attempts', () => warnings.length >= 3);
    db.exec('pragma max_page_count = 1000');
    await running;
    expect([list(), warnings[0]]).toEqual([[0, 1, 2, 3], expect.stringContaining('disk is full')]);
  });

  it('applies nothing twice when an adapter with only two methods loses the answer to a commit', async () => {
    const { events, options, list, warnings } = await scene();
    let commits = 0;
    const database: ReadModelDatabase<unknown> = {
      checkpoint: (name) => options.database.checkpoint(name),
      async transaction(name, work) {
        await options.database.transaction(name, work);
        if (++commits === 2) throw new Error('lost');
      },
    };
    await events
      .readModel({ ...options, database, version: 1, batchSize: 2, takeOverMillis: 100 })
      .run({ untilCaughtUp: true });
    expect([list(), warnings]).toEqual([[0, 1, 2, 3], [expect.stringContaining('its database failed: lost')]]);
  });

  it('shares one poll among waiting calls, each with its own deadline', async () => {
    const { events, options } = await scene();
    let looks = 0;
    const checkpoint = (name: string) => (looks++, options.database.checkpoint(name));
    const readModel = events.readModel({ ...options, database: { ...options.database, checkpoint } });
    const impatient = readModel.until(3, { deadlineMillis: 1 });
    const waiting = Array.from({ length: 1_000 }, (_, at) => readModel.until(at % 4));
    await expect(impatient).rejects.toThrow(DeadlineExceededError);
    await Promise.all([...waiting, events.readModel(options).run({ untilCaughtUp: true })]);
    expect(looks).toBeLessThan(250);
  });

  it('stops at its signal while it waits for a lock, and does not claim to have caught up', async () => {
    const { events, options } = await scene();
    const stop = new AbortController();
    const transaction = () => new Promise<never>(() => stop.abort(new Error('stopped')));
    const readModel = events.readModel({ ...options, database: { ...options.database, transaction } });
    await expect(readModel.run({ signal: stop.signal, untilCaughtUp: true })).rejects.toThrow('stopped');
  });
});

it('reports a handler that fails while the read model stops', async () => {
  const store = await startTestStore();
  onTestFinished(() => store.stop());
  await store.client.append('in', [{ type: 'counted' }]);
  const stop = new AbortController();
  const handle = async (): Promise<void> => {
    stop.abort();
    await yieldToEventLoop();
    throw new Error('no good');
  };
  const readModel = store.client.typed().readModel({ name: 'n', database: memoryDatabase({}), reset: () => 0, handle });
  await expect(readModel.run({ signal: stop.signal })).rejects.toMatchObject({ code: 'PROJECTION_FAILED' });
});

describe('while the database does not answer', () => {
  function silentReadModel() {
    const client = new GraveyarClient('127.0.0.1:1', { deadlineMillis: 20 });
    onTestFinished(() => client.close());
    const database = { ...memoryDatabase({}), checkpoint: () => new Promise<never>(() => undefined) };
    return client.typed().readModel({ name: 'n', database, reset: () => 0, handle: () => 0 });
  }

  it('a waiting instance stops at its signal', async () => {
    const stop = new AbortController();
    const running = silentReadModel().run({ signal: stop.signal });
    stop.abort();
    await expect(running).resolves.toBeUndefined();
  });

  it('until and lag end at their deadline, and at their signal', async () => {
    const readModel = silentReadModel();
    await expect(readModel.until(0)).rejects.toThrow(DeadlineExceededError);
    await expect(readModel.lag()).rejects.toThrow(DeadlineExceededError);
    const abort = new AbortController();
    const waiting = readModel.until(0, { signal: abort.signal, deadlineMillis: 3_600_000 });
    abort.abort(new Error('gone'));
    await expect(waiting).rejects.toThrow('gone');
  });
});

it.each([
  [{ batchSize: 0 }, 'options.batchSize'],
  [{ takeOverMillis: 0 }, 'options.takeOverMillis'],
  [{ database: new DatabaseSync(':memory:') }, 'options.database.checkpoint'],
  [{ version: 0 }, 'options.version'],
  [{ skip: true }, 'options.skip'],
  [{ handleRemoval: null }, 'options.handleRemoval'],
  [{ reset: undefined }, 'options.reset'],
  [{ stream: 'in' }, 'options.stream'],
  [{ filter: { prefix: 'in' } }, 'filter.kind'],
])('refuses the options %j', (wrong, field) => {
  using client = new GraveyarClient('127.0.0.1:1');
  const nothing = (): void => undefined;
  const options = {
    name: 'n',
    database: memoryDatabase({}),
    reset: nothing,
    handle: nothing,
    version: 1,
    batchSize: 1,
    takeOverMillis: 1,
  };
  client.typed().readModel(options);
  expect(() => client.typed().readModel({ ...options, ...(wrong as object) })).toThrow(`${field}: `);
});

it.each([0, 2])('waits for a position beyond the end of a store with %i events', async (count) => {
  await using store = await startTestStore();
  const append = () => store.client.append('in', [{ type: 't' }]);
  for (let at = 0; at < count; at++) await append();
  const memory = memoryDatabase({});
  let looks = 0;
  const database = { ...memory, checkpoint: (name: string) => (looks++, memory.checkpoint(name)) };
  const readModel = store.client.typed().readModel({ name: 'n', database, reset: () => 0, handle: () => 0 });
  await readModel.run({ untilCaughtUp: true });
  await readModel.until(0);
  looks = 0;
  let isReached = false;
  const waiting = readModel.until(Math.max(1, count), { deadlineMillis: 60_000 }).then(() => (isReached = true));
  await eventually('a second look', () => isReached || looks > 1);
  expect(isReached).toBe(false);
  await Promise.all([append(), append()]);
  await Promise.all([waiting, readModel.run({ untilCaughtUp: true })]);
});

it('is rebuilt by a handler that awaits the rebuild itself', async () => {
  await using store = await startTestStore();
  await store.client.append('in', [{ type: 't' }]);
  const stop = new AbortController();
  const steps: string[] = [];
  const handle = async (): Promise<void> => {
    if (steps.push('handle') === 2) await readModel.rebuild();
    else stop.abort();
  };
  const options = { name: 'n', database: memoryDatabase({}), takeOverMillis: 250 };
  const readModel = store.client.typed().readModel({ ...options, reset: () => steps.push('reset'), handle });
  await readModel.run({ signal: stop.signal });
  expect(steps).toEqual(['reset', 'handle', 'reset', 'handle']);
});

it('passes smaller batches while the database times out, and names an event that is too slow alone', async () => {
  const store = await startTestStore();
  onTestFinished(() => store.stop());
  const warnings: string[] = [];
  const client = new GraveyarClient(store.address, { onWarning: (message) => warnings.push(message) });
  onTestFinished(() => client.close());
  await client.append(
    'in',
    Array.from({ length: 25 }, () => ({ type: 'counted' })),
  );
  const db = new DatabaseSync(':memory:');
  const timeout = new Error('timeout');
  const readModel = client.typed<{ type: 'counted' }>().readModel({
    name: 'slow',
    database: { ...sqliteDatabase(db), isTransientError: (error) => error === timeout },
    reset: (tx) => tx.exec('create table list (position integer)'),
    handleBatch(events, tx) {
      for (const { position } of events) tx.prepare('insert into list values (?)').run(position);
      if (events.length > 7 || events.some(({ position }) => position === 20)) throw timeout;
    },
  });
  const abort = new AbortController();
  const running = readModel.run({ signal: abort.signal });
  await eventually('the slow event', () => warnings.some((warning) => warning.endsWith('(position 20)')));
  abort.abort();
  await running;
  const positions = db
    .prepare('select position from list')
    .all()
    .map((row) => row['position']);
  expect(positions).toEqual(Array.from({ length: 20 }, (_, position) => position));
});
