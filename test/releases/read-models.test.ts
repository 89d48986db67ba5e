// Projections of today's SDK beside those of 0.2.0, on the same table of checkpoints.
import { join } from 'node:path';
import { DatabaseSync } from 'node:sqlite';
import { expect, it, onTestFinished } from 'vitest';
import * as today from '../../src/client/index.ts';
import type * as Testing from '../../src/testing/index.ts';
import { checkOutRelease } from '../support/releases/checkout.ts';
import { sdkOf } from '../support/releases/run-release.ts';

const RELEASE = '8288002e';
const released = await sdkOf(RELEASE);
const { startTestStore } = (await import(
  join(checkOutRelease(RELEASE).root, 'src/testing/index.ts')
)) as typeof Testing;

async function scene() {
  const store = await startTestStore();
  onTestFinished(store.stop);
  const db = new DatabaseSync(':memory:');
  // The released adapter also stands for those that applications have written.
  const database = released.sqliteDatabase(db);
  const warnings: string[] = [];
  const start = (sdk: typeof today, letter: string, options: object = {}) => {
    const client = new sdk.GraveyarClient(store.address, {
      deadlineMillis: 60_000,
      onWarning: (message) => warnings.push(message),
    });
    const typed = client.typed();
    // Release 0.2.0 calls a read model a projection.
    const { projection: ofRelease } = typed as { projection?: typeof typed.readModel };
    const readModel: typeof typed.readModel = (ofRelease ?? typed.readModel).bind(typed);
    const projection = readModel({
      name: 'n',
      database,
      reset: (tx) => tx.exec('drop table if exists list; create table list (letter text)'),
      handle: (_, tx) => tx.prepare('insert into list values (?)').run(letter),
      takeOverMillis: 3_600_000,
      ...options,
    });
    const abort = new AbortController();
    const running = projection.run({ signal: abort.signal });
    const stop = (): Promise<void> => (abort.abort(), running.finally(() => client.close()));
    onTestFinished(stop);
    const append = async () => projection.until((await client.append('in', [{ type: 't' }])).lastPosition);
    return { append, stop };
  };
  return {
    start,
    warnings,
    list: () => db.prepare("select group_concat(letter, '') as text from list").get()?.['text'],
  };
}

it('without a version, each SDK continues where the other has stopped', async () => {
  const { start, warnings, list } = await scene();
  for (const sdk of [released, today, released, today]) {
    const instance = start(sdk, sdk === today ? 'n' : 'o');
    await instance.append();
    await instance.stop();
  }
  expect([list(), warnings]).toEqual(['onon', []]);
});

it('a version takes over from 0.2.0, and rebuilds whatever 0.2.0 has written since', async () => {
  const { start, list } = await scene();
  const old = start(released, 'o');
  await old.append();
  const versioned = start(today, 'n', { version: 1 });
  await versioned.append();
  await old.append();
  expect(list()).toBe('nnn');
  await versioned.stop();
  const impatient = start(released, 'o', { takeOverMillis: 10 });
  await impatient.append();
  await impatient.stop();
  await start(today, 'n', { version: 1 }).append();
  expect(list()).toBe('nnnnn');
});

it('does not go on without removals when the server is too old to report them', async () => {
  const { start, warnings } = await scene();
  start(today, 'n', { handleRemoval: () => 0 });
  await expect.poll(() => warnings[0]).toContain('needs servers of 0.8.0');
});
