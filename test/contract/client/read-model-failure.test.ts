// A read model's failure reaches those who wait for it, or measure it.
import { DatabaseSync } from 'node:sqlite';
import { expect, it } from 'vitest';
import { memoryDatabase, sqliteDatabase } from '../../../src/client/index.ts';
import type { ReadModelDatabase } from '../../../src/client/index.ts';
import { serviceOfTest } from '../../support/grpc/service-of-test.ts';

const FAILED = { code: 'PROJECTION_FAILED', message: expect.stringMatching(/of "s" .*: no rate$/u) as unknown };

async function start(database: ReadModelDatabase<unknown>, types: string[]) {
  const client = (await serviceOfTest()).client();
  const { lastPosition } = await client.append(
    's',
    types.map((type) => ({ type })),
  );
  const state = { isMended: false };
  const handle = ({ type }: { type: string }) => {
    if (type === 'bad' && !state.isMended) throw new Error('no rate');
  };
  const model = () => client.typed().readModel({ name: 'm', version: 1, database, reset: () => 0, handle });
  return { model, lastPosition, state };
}

it.each([[['bad']], [['good', 'bad']]])('names it to another instance, until one runs again: %j', async (types) => {
  using db = new DatabaseSync(':memory:');
  const { model, lastPosition, state } = await start(sqliteDatabase(db), types);
  const other = model();
  const waiting = expect(other.until(lastPosition)).rejects.toMatchObject(FAILED);
  await expect(model().run()).rejects.toMatchObject(FAILED);
  await waiting;
  expect(await other.lag()).toMatchObject({ positions: 1, failure: FAILED.message });
  if (lastPosition > 0) await other.until(lastPosition - 1);

  state.isMended = true;
  const mended = model();
  await Promise.all([mended.run({ untilCaughtUp: true }), mended.until(lastPosition)]);
  await other.until(lastPosition);
  expect(await other.lag()).toEqual({ positions: 0, millis: 0, skipped: 0 });
});

it('names it in memory, where the failure takes the checkpoint away', async () => {
  const { model, lastPosition } = await start(memoryDatabase(null), ['good', 'bad']);
  const own = model();
  await expect(own.run()).rejects.toMatchObject(FAILED);
  await expect(own.until(lastPosition)).rejects.toMatchObject(FAILED);
  expect(await own.lag()).toMatchObject({ failure: FAILED.message });
});
