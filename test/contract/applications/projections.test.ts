// Projections in memory and in SQLite. `test/cluster/applications` has PostgreSQL.
import { join } from 'node:path';
import { DatabaseSync } from 'node:sqlite';
import { describe, expect, it, onTestFinished } from 'vitest';
import { DeadlineExceededError, GraveyarClient, memoryDatabase, sqliteDatabase } from '../../../src/client/index.ts';
import { yieldToEventLoop } from '../../../src/lib/clock.ts';
import { startTestStore } from '../../../src/testing/index.ts';
import { projectionSuite } from '../../support/read-models/suite.ts';
import { temporaryDirectory } from '../../support/temporary-directory.ts';

describe('a projection in memory', () => {
  projectionSuite(() => {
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

describe('a projection in SQLite', () => {
  projectionSuite<DatabaseSync>(async () => {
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

it('reports a handler that fails while the projection stops', async () => {
  const store = await startTestStore();
  onTestFinished(() => store.stop());
  await store.client.append('in', [{ type: 'counted' }]);
  const stop = new AbortController();
  const handle = async (): Promise<void> => {
    stop.abort();
    await yieldToEventLoop();
    throw new Error('no good');
  };
  const projection = store.client
    .typed()
    .projection({ name: 'n', database: memoryDatabase({}), reset: () => 0, handle });
  await expect(projection.run({ signal: stop.signal })).rejects.toMatchObject({ code: 'PROJECTION_FAILED' });
});

describe('while the database does not answer', () => {
  function silentProjection() {
    const client = new GraveyarClient('127.0.0.1:1', { deadlineMillis: 20 });
    onTestFinished(() => client.close());
    const database = { ...memoryDatabase({}), checkpoint: () => new Promise<never>(() => undefined) };
    return client.typed().projection({ name: 'n', database, reset: () => 0, handle: () => 0 });
  }

  it('a waiting instance stops at its signal', async () => {
    const stop = new AbortController();
    const running = silentProjection().run({ signal: stop.signal });
    stop.abort();
    await expect(running).resolves.toBeUndefined();
  });

  it('until and lag end at their deadline, and at their signal', async () => {
    const projection = silentProjection();
    await expect(projection.until(0)).rejects.toThrow(DeadlineExceededError);
    await expect(projection.lag()).rejects.toThrow(DeadlineExceededError);
    const abort = new AbortController();
    const waiting = projection.until(0, { signal: abort.signal, deadlineMillis: 3_600_000 });
    abort.abort(new Error('gone'));
    await expect(waiting).rejects.toThrow('gone');
  });
});

it.each([
  [{ batchSize: 0 }, 'options.batchSize'],
  [{ takeOverMillis: 0 }, 'options.takeOverMillis'],
  [{ database: new DatabaseSync(':memory:') }, 'options.database.checkpoint'],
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
    batchSize: 1,
    takeOverMillis: 1,
  };
  client.typed().projection(options);
  expect(() => client.typed().projection({ ...options, ...(wrong as object) })).toThrow(`${field}: `);
});
